//! What the owners of hosts do: they mine, pay, and send hostile messages.

use std::sync::Arc;

use tally_node_core::testing;
use tally_primitives::block::{Block, Header};
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{BlockHash, FilterHash, LockHash, Txid, Wtxid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;
use tally_wire::{AddressRecord, InventoryItem, Message, Services};

use crate::events::short;
use crate::network::address::address_of;
use crate::network::connection::peer_id;
use crate::world::hostile::{FLOOD, Flaw, MISCHIEF_MEAN_MS, Malice, noise, orphan};
use crate::world::news::What;
use crate::world::traffic::Miner;
use crate::world::{Event, Next, World};

impl World {
    pub fn blocks_mined(&self) -> u64 {
        self.blocks
    }

    pub fn payments(&self) -> usize {
        self.payer.paid
    }

    pub fn start_mining(&mut self, miners: Vec<Miner>) {
        self.mining = true;
        self.miners = miners;
        for miner in 0..self.miners.len() {
            self.schedule_block(miner);
        }
    }

    pub fn stop_mining(&mut self) {
        self.mining = false;
    }

    pub fn start_payments(&mut self, mean_ms: u64) {
        self.payments_mean_ms = Some(mean_ms);
        self.schedule_payment(mean_ms);
    }

    fn schedule_block(&mut self, miner: usize) {
        // In microseconds: with several blocks a second, whole milliseconds would change the results.
        let delay = self.random.exponential(self.miners[miner].mean_ms.saturating_mul(1_000));
        self.queue.push(self.now.plus_micros(delay), Next::Mine { miner: short(miner) });
    }

    fn schedule_payment(&mut self, mean_ms: u64) {
        let delay = self.random.exponential(mean_ms);
        self.queue.push(self.now.plus_millis(delay), Next::Pay);
    }

    pub(crate) fn find_block(&mut self, miner: usize) {
        if self.mining {
            self.mine_on(self.miners[miner].host);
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
        let extra = [memo, &self.blocks.to_le_bytes()].concat();
        let block = Arc::new(testing::mine_template(&template, reward, &extra));
        self.blocks += 1;
        self.block_bytes += block.encoded_size() as u64;
        let (hash, height) = (block.hash(), template.height);
        self.log.note(self.now, host, "mine", hash.as_bytes());
        self.log.trace(self.now, host, || format!("mines {hash}"));
        let (prev, transactions) = (template.prev_block, block.transactions.len());
        self.tell(What::Mined { node: host, hash, prev, height, transactions });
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
        while self.hosts[host].tick_at == Some(self.now) {
            self.tick(host);
        }
        let refused = match staged {
            Some(Err(error)) => Some(error),
            _ => self.node(host).and_then(|node| node.fate_of(&hash).err()),
        };
        // The block was made from a node's own template, so every node must accept it. A node that crashed on the way
        // says nothing.
        if let Some(error) = refused {
            self.violations.push(format!("host {host} refuses a template's block: {error}"));
        }
    }

    pub(crate) fn pay(&mut self) {
        let Some(mean_ms) = self.payments_mean_ms else {
            return;
        };
        let host = self.random.index(self.hosts.len());
        if let Some(node) = self.hosts[host].node.as_ref()
            && let Some(payment) = self.payer.payment(node, &mut self.random)
        {
            self.submit(host, payment);
        }
        self.schedule_payment(mean_ms);
    }

    /// Submits a payment to a host's node, and remembers its outputs for the payer. Returns whether the node accepts
    /// it.
    pub fn submit(&mut self, host: usize, payment: Transaction) -> bool {
        let accepted = self.hand_in(host, Arc::new(payment.clone()));
        self.log.trace(self.now, host, || format!("payment {}: accepted = {accepted}", payment.txid()));
        if accepted {
            self.payment_bytes += payment.encoded_size() as u64;
            self.payer.accepted(&payment);
        }
        accepted
    }

    /// Gives a payment to a host's node, as a wallet does. Returns whether the node accepts it.
    pub(crate) fn hand_in(&mut self, host: usize, payment: Arc<Transaction>) -> bool {
        let txid = payment.txid();
        let answer = self.with_node(host, |node, now| node.submit_transaction(now, payment));
        let accepted = matches!(answer, Some(Ok(_)));
        self.log.note(self.now, host, if accepted { "pay" } else { "pay refused" }, txid.as_bytes());
        accepted
    }
}

impl World {
    pub fn corrupt(&mut self, host: usize, malice: Malice) {
        self.hosts[host].malice = Some(malice);
        self.mischief_allowed = true;
        self.corrupted = true;
        if malice.acts() {
            self.schedule_mischief(host);
        }
    }

    fn schedule_mischief(&mut self, host: usize) {
        let delay = self.random.exponential(MISCHIEF_MEAN_MS).max(1);
        self.queue.push(self.now.plus_millis(delay), Next::Mischief { host: short(host) });
    }

    pub(crate) fn do_mischief(&mut self, host: usize) {
        let Some(malice) = self.hosts[host].malice.filter(|_| self.mischief_allowed) else {
            return;
        };
        let messages = match malice {
            Malice::BreaksRules => self.broken_block(host),
            Malice::Floods => self.flood(),
            Malice::Lies => self.lies(),
            Malice::Withholds | Malice::Repeats => Vec::new(),
        };
        self.log.note(self.now, host, "mischief", &[]);
        self.log.trace(self.now, host, || format!("{malice:?}: {} messages to each peer", messages.len()));
        self.send_to_all(host, &messages);
        self.schedule_mischief(host);
    }

    /// Sends messages to all peers of a host, which have not asked for them.
    pub(crate) fn send_to_all(&mut self, host: usize, messages: &[Message]) {
        for number in self.hosts[host].connections.clone() {
            let Some(end) = self.connection(number).map(|connection| connection.end_at(host)) else {
                continue;
            };
            for message in messages {
                self.send_now(host, peer_id(number, end), message.clone());
            }
        }
    }

    /// A block that breaks a rule: its header, and at once its body, since nobody would ask for it.
    fn broken_block(&mut self, host: usize) -> Vec<Message> {
        let flaw = Flaw::ALL[self.random.index(Flaw::ALL.len())];
        let number = self.random.next_u64();
        let now = self.host_time(host);
        let Some(node) = self.hosts[host].node.as_ref() else {
            return Vec::new();
        };
        let block = flaw.block(&node.template(now), &self.params, number);
        self.forged_headers += 1;
        self.log.trace(self.now, host, || format!("forges {}: {flaw:?}", block.hash()));
        vec![Message::Headers([block.header].into()), Message::Block(Arc::new(block))]
    }

    fn flood(&mut self) -> Vec<Message> {
        let number = self.random.next_u64();
        let noises = || (0..FLOOD as u64).map(|place| noise(number.wrapping_add(place)));
        let unknown_parent = self.unknown_parent(number);
        let mut messages = vec![
            Message::Inventory(noises().map(|bytes| InventoryItem::Transaction(Wtxid::from_bytes(bytes))).collect()),
            Message::Inventory(noises().map(|bytes| InventoryItem::Block(BlockHash::from_bytes(bytes))).collect()),
            Message::GetData(noises().map(|bytes| InventoryItem::Block(BlockHash::from_bytes(bytes))).collect()),
            Message::NotFound(noises().map(|bytes| InventoryItem::Block(BlockHash::from_bytes(bytes))).collect()),
            Message::Headers([unknown_parent].into()),
            Message::GetAddresses,
        ];
        let signed = orphan(&self.params, number);
        for place in 0..FLOOD as u64 / 10 {
            messages.push(Message::Ping { nonce: number.wrapping_add(place) });
            messages.push(Message::Pong { nonce: number.wrapping_add(place) });
            let locator = vec![BlockHash::from_bytes(noise(number ^ place))];
            messages.push(Message::GetHeaders { locator, stop: BlockHash::ZERO });
            // Nodes look for the coin before they check the signature, so one signature is enough for all.
            let mut orphan = signed.clone();
            orphan.inputs[0].outpoint.txid = Txid::from_bytes(noise(number.wrapping_add(place)));
            messages.push(Message::Transaction(Arc::new(orphan)));
        }
        messages
    }

    fn unknown_parent(&self, number: u64) -> Header {
        let mut header = self.params.genesis().header;
        header.prev_block = BlockHash::from_bytes(noise(number));
        header.bits = self.params.limit;
        header.version = tally_consensus::header::VERSION_TOP_BITS;
        header.mine().expect("the target is easy");
        header
    }

    /// Addresses where nobody listens, and an address of a host that exists, with a time in the future.
    fn lies(&mut self) -> Vec<Message> {
        let seen = self.start.as_seconds();
        let record = |last_seen, address| AddressRecord { last_seen, services: Services::FULL_CHAIN, address };
        let nowhere = self.hosts.len();
        let mut records: Vec<AddressRecord> =
            (0..FLOOD).map(|place| record(seen, address_of(nowhere + self.random.index(10_000) + place))).collect();
        records.push(record(u32::MAX, address_of(self.random.index(nowhere))));
        vec![Message::Addresses(records)]
    }
}
