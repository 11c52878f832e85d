//! What the owners of hosts do: they mine, pay, and send hostile messages.

use std::sync::Arc;

use tally_node_core::testing;
use tally_primitives::block::Block;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, FilterHash, LockHash};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_wire::Message;

use crate::events::short;
use crate::world::hostile::{self, Flaw, Malice, Mischief};
use crate::world::news::What;
use crate::world::timeline::{Event, Next};
use crate::world::traffic::Miner;
use crate::world::{World, start_time};

// Mining.
impl World {
    pub fn start_mining(&mut self, miners: Vec<Miner>) {
        let count = miners.len();
        self.mining.start(miners);

        for miner in 0..count {
            self.schedule_block(miner);
        }
    }

    pub fn stop_mining(&mut self) {
        self.mining.stop();
    }

    fn schedule_block(&mut self, miner: usize) {
        let micros = self.mining.micros_to_next_block(miner, &mut self.random);
        self.timeline.push_after_micros(micros, Next::Mine { miner: short(miner) });
    }

    pub(super) fn find_block(&mut self, miner: usize) {
        if let Some(host) = self.mining.host_of(miner) {
            self.mine_on(host);
            self.schedule_block(miner);
        }
    }

    /// Finds a block on a host now, with real but trivial work, and submits it to the host's node.
    pub fn mine_on(&mut self, host: usize) {
        self.find_block_on(host, testing::lock_of(&testing::key(1_000)), &[]);
    }

    /// The same for this reward, with these bytes in the coinbase. `None` if the node does not run.
    pub(crate) fn find_block_on(&mut self, host: usize, reward: LockHash, memo: &[u8]) -> Option<(BlockHash, Height)> {
        self.find_block_with(host, reward, memo, false)
    }

    /// A miner on this host finds a block that commits to wrong filters. Nodes without that rule accept it.
    pub fn mine_wrong_on(&mut self, host: usize) -> Option<(BlockHash, Height)> {
        self.find_block_with(host, testing::lock_of(&testing::key(1_000)), &[], true)
    }

    pub(crate) fn find_block_with(
        &mut self,
        host: usize,
        reward: LockHash,
        memo: &[u8],
        is_wrong: bool,
    ) -> Option<(BlockHash, Height)> {
        let mut template = self.node(host)?.template(self.host_time(host));
        if is_wrong {
            template.filter_commitment = Some(FilterCommitment::after(None, &FilterHash::default()));
        }

        // The number makes the block differ from all others.
        let extra = [memo, &self.statistics.blocks().to_le_bytes()].concat();
        let block = Arc::new(testing::mine_template(&template, reward, &extra));
        let hash = block.hash();
        let height = template.height;

        self.statistics.note_block(&block);
        self.timeline.note(host, "mine", hash.as_bytes());
        self.timeline.trace(host, || format!("mines {hash}"));
        let transactions = block.transactions.len();
        self.tell(What::Mined { node: host, hash, prev: template.prev_block, height, transactions });

        if let Some(millis) = self.submits_after_ms {
            for other in (0..self.hosts.len()).filter(|other| *other != host) {
                self.schedule(millis, Event::SubmitBlock { host: other, block: block.clone() });
            }
        }
        self.submit_block(host, block);
        Some((hash, height))
    }

    /// Submits a block to a host's node, in the steps of the daemon's `submitblock`: the node stages the block, which
    /// checks and stores it and sends it to the peers that want it at once, and connects it with its next ticks.
    pub(crate) fn submit_block(&mut self, host: usize, block: Arc<Block>) {
        let hash = block.hash();
        let staged = self.with_node(host, |node, now| node.stage_block(now, block));
        while self.hosts[host].is_tick_due(self.now()) {
            self.tick(host);
        }

        // The block was made from a node's own template, so every node must accept it. A node that crashed on the way
        // says nothing.
        let refused = match staged {
            Some(Err(error)) => Some(error),
            _ => self.node(host).and_then(|node| node.fate_of(&hash).err()),
        };
        if let Some(error) = refused {
            self.invariants.report(format!("host {host} refuses a template's block: {error}"));
        }
    }
}

// Payments.
impl World {
    pub fn start_payments(&mut self, mean_ms: u64) {
        self.payments.start(mean_ms);
        self.schedule_payment();
    }

    fn schedule_payment(&mut self) {
        if let Some(millis) = self.payments.millis_to_next_payment(&mut self.random) {
            self.timeline.push_after_millis(millis, Next::Pay);
        }
    }

    pub(super) fn pay(&mut self) {
        if !self.payments.is_running() {
            return;
        }

        let host = self.random.index(self.hosts.len());
        if let Some(node) = self.hosts[host].node()
            && let Some(payment) = self.payments.draw_payment(node, &mut self.random)
        {
            self.submit(host, payment);
        }

        self.schedule_payment();
    }

    /// Submits a payment to a host's node, and remembers its outputs for the payer. Returns whether the node accepts
    /// it.
    pub fn submit(&mut self, host: usize, payment: Transaction) -> bool {
        let accepted = self.hand_in(host, Arc::new(payment.clone()));
        self.timeline.trace(host, || format!("payment {}: accepted = {accepted}", payment.txid()));

        if accepted {
            self.statistics.note_payment(&payment);
            self.payments.note_accepted(&payment);
        }
        accepted
    }

    /// Gives a payment to a host's node, as a wallet does. Returns whether the node accepts it.
    pub(crate) fn hand_in(&mut self, host: usize, payment: Arc<Transaction>) -> bool {
        let txid = payment.txid();
        let answer = self.with_node(host, |node, now| node.submit_transaction(now, payment));
        let accepted = matches!(answer, Some(Ok(_)));
        self.timeline.note(host, if accepted { "pay" } else { "pay refused" }, txid.as_bytes());
        accepted
    }
}

// Hostile owners.
impl World {
    pub fn corrupt(&mut self, host: usize, malice: Malice) {
        self.hosts[host].corrupt(malice);
        self.mischief.start();

        if malice.acts() {
            self.schedule_mischief(host);
        }
    }

    fn schedule_mischief(&mut self, host: usize) {
        let millis = Mischief::millis_to_next_act(&mut self.random);
        self.timeline.push_after_millis(millis, Next::Mischief { host: short(host) });
    }

    pub(super) fn do_mischief(&mut self, host: usize) {
        let Some(malice) = self.hosts[host].malice().filter(|_| self.mischief.is_allowed()) else {
            return;
        };

        let messages = match malice {
            Malice::BreaksRules => self.forge_block(host),
            Malice::Floods => hostile::flood(&self.params, &mut self.random),
            Malice::Lies => hostile::lies(self.hosts.len(), start_time(), &mut self.random),
            Malice::Withholds | Malice::Repeats => Vec::new(),
        };
        self.timeline.note(host, "mischief", &[]);
        self.timeline.trace(host, || format!("{malice:?}: {} messages to each peer", messages.len()));
        self.send_to_all(host, &messages);

        self.schedule_mischief(host);
    }

    /// A block that breaks a rule: its header, and at once its body, since nobody would ask for it.
    fn forge_block(&mut self, host: usize) -> Vec<Message> {
        let flaw = Flaw::ALL[self.random.index(Flaw::ALL.len())];
        let number = self.random.next_u64();
        let Some(node) = self.node(host) else {
            return Vec::new();
        };

        let block = flaw.block(&node.template(self.host_time(host)), &self.params, number);
        self.statistics.note_forged_header();
        self.timeline.trace(host, || format!("forges {}: {flaw:?}", block.hash()));

        vec![Message::Headers([block.header].into()), Message::Block(Arc::new(block))]
    }

    /// Sends messages to all peers of a host, which have not asked for them.
    pub(crate) fn send_to_all(&mut self, host: usize, messages: &[Message]) {
        let endpoints = self.hosts[host].endpoints().to_vec();
        for end in endpoints {
            for message in messages {
                self.send(host, end, message.clone());
            }
        }
    }
}
