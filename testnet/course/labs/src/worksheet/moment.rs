//! A small simulated network at the moment of a question: its payments, and the tree of the blocks that its nodes know.

use std::sync::Arc;

use tally_present::miner_name::MinerName;
use tally_primitives::block::Block as Body;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Amount;
use tally_sim::play::{Play, Story};
use tally_sim::world::news::What;

/// The number of heights that are shown.
pub const COLUMNS: u32 = 7;

pub struct Moment {
    /// The link to this moment. It may say what happens afterwards.
    pub story: Story,
    pub play: Play,
    /// In the order of time. People are counted from 0.
    pub payments: Vec<Payment>,
    /// In the order of their letters.
    pub blocks: Vec<Block>,
}

#[derive(Clone, Debug)]
pub struct Payment {
    pub txid: Txid,
    pub from: &'static str,
    pub to: &'static str,
    pub amount: Amount,
    /// The first coin that it spends. `None` if no block has the payment.
    pub coin: Option<OutPoint>,
}

#[derive(Clone, Debug)]
pub struct Block {
    pub hash: BlockHash,
    /// The place of the block before it, if that is shown.
    pub parent: Option<usize>,
    pub height: u32,
    pub column: u32,
    /// Each branch has a row.
    pub row: u32,
    /// `None`: an attacker, who does not say who she is.
    pub miner: Option<String>,
    /// The places of the payments in it.
    pub payments: Vec<usize>,
}

impl Moment {
    /// The moment of a link. `None` if something in the link is not possible there.
    pub fn open(link: &str) -> Option<Moment> {
        let story: Story = link.parse().ok()?;
        let mut play = Play::open(&story).ok()?;
        play.run_until(story.look_at_ms);
        Moment::of(story, play)
    }

    pub fn of(mut story: Story, mut play: Play) -> Option<Moment> {
        if play.refused().is_some() {
            return None;
        }
        story.check = play.checked_story().check;
        let mut moment = Moment { story, payments: Vec::new(), blocks: Vec::new(), play };
        moment.read_payments();
        moment.read_blocks()?;
        // A fork below the picture would make two trees.
        (moment.blocks.iter().filter(|block| block.parent.is_none()).count() == 1).then_some(moment)
    }

    fn read_payments(&mut self) {
        for news in self.play.take_news() {
            if let What::Paid { txid, from, to, amount, .. } = news.what {
                let name = |person: usize| self.play.people().get(person).map_or("", |person| person.name);
                self.payments.push(Payment { txid, from: name(from), to: name(to), amount, coin: None });
            }
        }
    }

    fn read_blocks(&mut self) -> Option<()> {
        let bodies = self.bodies()?;
        let place = |hash| bodies.iter().position(|(_, _, body)| body.hash() == hash);
        let lowest = bodies.first()?.0;
        for (height, row, body) in &bodies {
            let mut payments = Vec::new();
            for transaction in &body.transactions {
                let txid = transaction.txid();
                if let Some(place) = self.payments.iter().position(|payment| payment.txid == txid) {
                    self.payments[place].coin = transaction.inputs.first().map(|input| input.outpoint);
                    payments.push(place);
                }
            }
            payments.sort_unstable();
            self.blocks.push(Block {
                hash: body.hash(),
                parent: place(body.header.prev_block),
                height: *height,
                column: height - lowest,
                row: *row,
                miner: body.transactions.first().and_then(MinerName::of_coinbase).map(String::from),
                payments,
            });
        }
        Some(())
    }

    /// The last blocks of all branches, each with its height and its row.
    fn bodies(&self) -> Option<Vec<(u32, u32, Arc<Body>)>> {
        let world = self.play.world();
        let chains = || (0..world.hosts().len()).filter_map(|host| Some(world.node(host)?.chain()));
        let top = chains().map(|chain| chain.tip().height.get()).max()?;
        let lowest = top.saturating_sub(COLUMNS - 1);
        let (mut found, mut row) = (Vec::new(), 0);
        for chain in chains() {
            // First the branch that the node follows.
            for tip in chain.tips().into_iter().filter(|tip| chain.has_body(&tip.hash)) {
                let (mut hash, before) = (tip.hash, found.len());
                for height in (lowest..=tip.height.get()).rev() {
                    if found.iter().any(|(_, _, body): &(u32, u32, Arc<Body>)| body.hash() == hash) {
                        break;
                    }
                    let body = chain.block(&hash).ok()??;
                    hash = body.header.prev_block;
                    found.push((height, row, body));
                }
                row += u32::from(found.len() > before);
            }
        }
        found.sort_by_key(|(height, row, _)| (*height, *row));
        Some(found)
    }

    /// The place of the last block of a node's chain.
    pub fn tip(&self, node: usize) -> Option<usize> {
        let tip = self.play.world().node(node)?.chain().tip().hash;
        self.blocks.iter().position(|block| block.hash == tip)
    }

    /// The blocks from the first one that is shown to this one.
    pub fn chain_to(&self, tip: usize) -> Vec<usize> {
        let mut chain: Vec<usize> = std::iter::successors(Some(tip), |block| self.blocks[*block].parent).collect();
        chain.reverse();
        chain
    }

    pub fn branches(&self) -> u32 {
        self.blocks.iter().map(|block| block.row + 1).max().unwrap_or(0)
    }

    /// The blocks of two sides of a network that came after the last common one, if each side agrees and has some.
    pub fn sides(&self, first_of_other: usize) -> Option<[Vec<usize>; 2]> {
        let nodes = self.play.settings().nodes;
        let (one, other) = (self.tip(0)?, self.tip(first_of_other)?);
        let is_one_fork = self.branches() == 2;
        let agree = (0..nodes).all(|node| self.tip(node) == Some(if node < first_of_other { one } else { other }));
        let (mut one, mut other) = (self.chain_to(one), self.chain_to(other));
        let common = one.iter().zip(&other).take_while(|(a, b)| a == b).count();
        (one, other) = (one.split_off(common), other.split_off(common));
        (is_one_fork && agree && !one.is_empty() && !other.is_empty()).then_some([one, other])
    }

    /// Lets the network run until all nodes have the same chain. `None` if somebody finds a block before: then nobody
    /// could foresee the end.
    pub fn agree_later(&mut self) -> Option<()> {
        const MOST_MS: u64 = 8_000;
        const STEP_MS: u64 = 500;
        let mined = self.play.world().blocks_mined();
        let (start, nodes) = (self.play.now_ms(), self.play.settings().nodes);
        (start..start + MOST_MS).step_by(usize::try_from(STEP_MS).ok()?).find_map(|ms| {
            self.play.run_until(ms + STEP_MS);
            let tip = |node| self.play.world().node(node).map(|node| node.chain().tip().hash);
            (1..nodes).all(|node| tip(node) == tip(0)).then_some(())
        })?;
        (self.play.world().blocks_mined() == mined && self.play.refused().is_none()).then_some(())
    }

    /// Whether a block is in the chain of a node now.
    pub fn follows(&self, node: usize, block: usize) -> bool {
        let hash = self.blocks[block].hash;
        self.play.world().node(node).is_some_and(|node| node.chain().is_active(&hash))
    }

    /// The confirmations of a payment that a node sees now.
    pub fn confirmations(&self, node: usize, payment: usize) -> u32 {
        let Some(chain) = self.play.world().node(node).map(|node| node.chain()) else {
            return 0;
        };
        let txid = self.payments[payment].txid;
        let (mut confirmations, mut hash) = (1, chain.tip().hash);
        while let Ok(Some(block)) = chain.block(&hash) {
            if block.transactions.iter().any(|transaction| transaction.txid() == txid) {
                return confirmations;
            }
            (confirmations, hash) = (confirmations + 1, block.header.prev_block);
        }
        0
    }

    /// Whether a payment waits in the mempool of a node now.
    pub fn waits(&self, node: usize, payment: usize) -> bool {
        let node = self.play.world().node(node);
        node.is_some_and(|node| node.mempool().contains(&self.payments[payment].txid))
    }
}
