//! Attackers who play by the nodes' protocol: their blocks are real ones, and the honest nodes follow their own rules.
//!
//! One attacker is at work at a time. She has a few hosts beyond those of the network, which run only when needed.

pub mod eclipse;
mod race;
pub mod selfish;

use std::sync::Arc;

use serde_json::json;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};
use tally_testnet_core::attack::{PRICE_TALLY, PRICE_WITH_CHANGE_TALLY, PrivateBlock};
use tally_testnet_core::languages::LocalizedMessage;

use crate::play::actions::nobody_mines;
use crate::play::hosts::{SPARE_HOSTS, spare_host};
use crate::play::people::Order;
use crate::play::settings::within;
use crate::play::{Play, Refusal};
use crate::world::news::What;

/// The greatest share of the whole hash rate that an attacker can have, in percent.
const MAX_SHARE_PERCENT: u32 = 95;

/// Who attacks, and who is deceived.
const ATTACKER: usize = 0;
const MERCHANT: usize = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Attack,
    Selfish,
    Eclipse,
}

/// All attackers so far, the last one of each kind.
#[derive(Debug, Default)]
pub(super) struct Attacker {
    pub attack: Option<race::Race>,
    pub selfish: Option<selfish::Pool>,
    pub eclipse: Option<eclipse::Siege>,
    at_work: Option<Kind>,
    /// Counts attackers. An alarm of an earlier one means nothing.
    turn: u32,
}

/// Two payments of the same coins. A chain can contain only one of them.
#[derive(Clone, Debug)]
struct DoubleSpend {
    /// To the merchant.
    payment: Arc<Transaction>,
    /// Back to the attacker.
    conflict: Arc<Transaction>,
}

impl Kind {
    /// The key of its name.
    const fn name(self) -> &'static str {
        match self {
            Kind::Attack => "attacker.attack",
            Kind::Selfish => "attacker.selfish",
            Kind::Eclipse => "attacker.eclipse",
        }
    }
}

impl Play {
    fn check_attacker(&self, share_percent: u32) -> Result<(), Refusal> {
        if let Some(kind) = self.attacker.at_work {
            return Err(Refusal::new("refusal.busy", json!({ "what": LocalizedMessage::plain(kind.name()) }))
                .with_hint("hint.wait"));
        }
        within("range.attacker", share_percent.into(), 1, MAX_SHARE_PERCENT.into())?;
        if self.mining.has_hash_rate() { Ok(()) } else { Err(nobody_mines()) }
    }

    fn begin_attacking(&mut self, kind: Kind) {
        self.attacker.at_work = Some(kind);
        self.attacker.turn += 1;
        self.follow([]);
        self.world.tell(What::Attackers);
    }

    fn check_at_work(&self, kind: Kind) -> Result<(), Refusal> {
        let is_at_work = self.attacker.at_work == Some(kind);
        let nothing = || Refusal::new("refusal.nothing", json!({ "what": LocalizedMessage::plain(kind.name()) }));
        is_at_work.then_some(()).ok_or_else(nothing)
    }

    fn end_attacking(&mut self) {
        self.attacker.at_work = None;
        self.follow([]);
        self.mining.remove_attacker(&mut self.world);
        for number in 0..SPARE_HOSTS {
            let host = spare_host(&self.world, number);
            self.world.kill(host);
        }
        self.world.tell(What::Attackers);
    }

    /// From now on the attacker acts when one of these hosts has a new tip.
    fn follow(&mut self, hosts: impl IntoIterator<Item = usize>) {
        self.world.follow(hosts);
    }

    pub(super) fn attacker_sees_tip(&mut self, host: usize) {
        match self.attacker.at_work {
            Some(Kind::Attack) => self.continue_race(),
            Some(Kind::Selfish) => self.pool_sees_tip(host),
            // The victim's chain is also of interest when its peers are honest again.
            Some(Kind::Eclipse) | None => self.watch_victim(),
        }
        self.world.tell(What::Attackers);
    }

    pub(super) fn attacker_wakes(&mut self, turn: u32) {
        if turn != self.attacker.turn {
            return;
        }
        match self.attacker.at_work {
            Some(Kind::Attack) => self.continue_race(),
            Some(Kind::Selfish) => self.measure_tie(),
            Some(Kind::Eclipse) | None => {}
        }
        self.world.tell(What::Attackers);
    }

    /// Signs a payment to a merchant and one of the same coins to the attacker herself, with the coins that a node
    /// sees.
    fn sign_twice(&self, merchant: usize, node: usize) -> Result<DoubleSpend, Refusal> {
        let amount = Amount::from_tally(PRICE_TALLY).unwrap_or_default();
        let order = |to| Order::new(ATTACKER, to, amount);

        let with_change =
            Order::new(ATTACKER, merchant, Amount::from_tally(PRICE_WITH_CHANGE_TALLY).unwrap_or_default());
        let coins = self
            .people
            .select_coins(&self.world, &with_change, node)
            .or_else(|_| self.people.select_coins(&self.world, &order(merchant), node))?;

        let sign = |to| Arc::new(self.people.sign(&self.world, &order(to), &coins));
        Ok(DoubleSpend { payment: sign(merchant), conflict: sign(ATTACKER) })
    }

    /// Tells who pays whom, which the payments do not show, and the nodes that get them first.
    fn tell_payments(&mut self, both: &DoubleSpend, merchant: usize, node: usize, others: usize) {
        let amount = Amount::from_tally(PRICE_TALLY).unwrap_or_default();
        for (payment, to, node) in [(&both.payment, merchant, node), (&both.conflict, ATTACKER, others)] {
            self.world.tell(What::Paid { txid: payment.txid(), from: ATTACKER, to, amount, node, by_chance: false });
        }
    }

    fn pass_on_blocks(&mut self, from: usize, to: usize) {
        for block in self.missing_blocks(from, to) {
            self.world.submit_block(to, block);
        }
    }

    /// The blocks of a host's chain that another one does not have, the lowest first.
    fn missing_blocks(&self, from: usize, to: usize) -> Vec<Arc<Block>> {
        let (Some(tip), Some(there)) = (self.world.tip(from), self.world.node(to)) else {
            return Vec::new();
        };
        let mut missing = Vec::new();
        let mut hash = tip;
        while !there.chain().has_body(&hash)
            && let Some(block) = self.world.body(from, &hash)
        {
            hash = block.header.prev_block;
            missing.push(block);
        }
        missing.reverse();
        missing
    }

    /// The blocks of a host's chain above a height, the lowest first.
    fn blocks_above(&self, host: usize, height: Height) -> Vec<BlockHash> {
        let Some(chain) = self.world.node(host).map(|node| node.chain()) else {
            return Vec::new();
        };
        let heights = height.get() + 1..=chain.tip().height.get();
        heights.filter_map(|height| chain.block_at(Height::new(height))).collect()
    }

    /// Blocks of an attacker's chain, as a stage shows them.
    fn private_blocks(&self, host: usize, blocks: Vec<BlockHash>) -> Vec<PrivateBlock> {
        let Some(chain) = self.world.node(host).map(|node| node.chain()) else {
            return Vec::new();
        };
        let describe = |hash: BlockHash| {
            Some(PrivateBlock { hash, prev: chain.header(&hash)?.prev_block, height: chain.height_of(&hash)? })
        };
        blocks.into_iter().filter_map(describe).collect()
    }

    /// The confirmations of a payment that a host's node sees, if its block is above this height.
    fn confirmations(&self, host: usize, txid: &Txid, above: Height) -> u32 {
        let has_payment = |hash: &BlockHash| {
            let block = self.world.body(host, hash);
            block.is_some_and(|block| block.transactions.iter().any(|transaction| transaction.txid() == *txid))
        };
        let blocks = self.blocks_above(host, above);
        let place = blocks.iter().position(has_payment);
        place.map_or(0, |place| counted(blocks.len() - place))
    }
}

fn counted(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
