//! A phone's seat: drives the node as the daemon does, with cables in place of sockets and the chain in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use serde::Serialize;
use tally_class::frames::{MAX_PIECE_BYTES, join, split};
use tally_class::words::{self, SeatState, ToPhone};
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::event::Event;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_node_core::node::{Node, NodeConfig, Output};
use tally_primitives::address::Address;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::miner_name::MinerName;
use tally_primitives::params::Params;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height, Timestamp};
use tally_wallet_core::outbox::Answer;
use tally_wallet_core::policies::UnixTime;
use tally_wire::Message;
use tally_wire::connection::{self, ConnectionError, Encoder, PeerConnection};
use tally_wire::identity::NodeKey;

use crate::miner::Miner;
use crate::wallet::{ENTROPY_BYTES, Wallet};

/// What the page has to do.
#[derive(Clone, Debug, PartialEq)]
pub enum Out {
    Say(words::Phone),
    Frame(Vec<u8>),
    /// Keep a block for the next time that the page is loaded.
    Keep(BlockHash, Vec<u8>),
    /// Keep this text of the wallet, in place of the last one, before any later frame leaves.
    Remember(String),
}

/// What a phone needs to begin.
#[derive(Clone, Debug)]
pub struct Start {
    /// The network file.
    pub network: String,
    pub date_ms: u64,
    /// The secret of the wallet.
    pub entropy: [u8; ENTROPY_BYTES],
    /// The last text that this phone had to remember. Empty if there is none.
    pub remembered: String,
    /// The source of the node's randomness.
    pub seed: u64,
    /// The last block that this phone kept. It has checked the signatures up to there before.
    pub trusted: Option<BlockHash>,
}

/// While more bytes than this wait in the page's WebSocket, the node serves nobody.
const MOST_BUFFERED: usize = 1 << 20;

/// Unless the tip has moved, the class hears no more often how the node is.
const TELL_MS: u64 = 1_000;

/// Calls of one turn. A node that always has something to do must not stop the page.
const STEPS_AT_ONCE: usize = 100;

const LINES_KEPT: usize = 40;
const BLOCKS_SHOWN: u32 = 6;
const CATCHES_KEPT: usize = 5;

struct Cable {
    connection: PeerConnection,
    /// `None` until the peer understands messages.
    encoder: Option<Encoder>,
    peer: SocketAddr,
    direction: Direction,
}

/// A payment from or to this phone.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Line {
    /// The other one; `None` for the reward of a block.
    other: Option<LockHash>,
    is_income: bool,
    amount: Amount,
    /// `None` while it waits.
    height: Option<Height>,
    trouble: Option<Trouble>,
}

pub struct Phone {
    node: Node,
    store: MemoryStore,
    params: Arc<Params>,
    key: NodeKey,
    pub wallet: Wallet,
    miner: Miner,
    name: String,
    people: BTreeMap<String, LockHash>,
    cables: BTreeMap<u32, Cable>,
    /// Peers that got much, and get more when the page has sent it.
    served: BTreeSet<PeerId>,
    /// The cable whose bytes the node reads now, and the one that brought the tip.
    reads: Option<u32>,
    tip_from: Option<u32>,
    lines: Vec<Line>,
    /// Whether payments may have to be sent again.
    has_moved: bool,
    found: u32,
    /// What others tried, and this node refused.
    catches: Vec<Catch>,
    told: Option<SeatState>,
    told_at: Timestamp,
    out: Vec<Out>,
}

/// Something that this node has refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Catch {
    /// Who wanted to spend a coin twice, if that was it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub twice_by: Option<String>,
    pub text: String,
}

/// What the page shows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct View {
    pub name: String,
    pub address: Address,
    pub height: Height,
    pub tip: BlockHash,
    pub peers: usize,
    pub waiting: usize,
    pub balance: Amount,
    /// Blocks that this phone has found since the page was loaded.
    pub found: u32,
    pub is_syncing: bool,
    pub lines: Vec<LineView>,
    /// The newest first.
    pub blocks: Vec<BlockView>,
    pub catches: Vec<Catch>,
    pub people: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LineView {
    /// A nickname or an address; missing for the reward of a block.
    pub other: Option<String>,
    pub is_income: bool,
    pub amount: Amount,
    pub height: Option<Height>,
    /// What keeps a payment of this phone from being confirmed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<Trouble>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Trouble {
    /// No other node has it yet. It is sent again.
    Unsent,
    /// Another payment has spent its coins.
    Lost,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct BlockView {
    pub height: Height,
    pub miner: Option<String>,
    pub payments: usize,
}

impl Phone {
    pub fn new(start: &Start, now_ms: u64) -> Result<Phone, String> {
        let now = Timestamp::from_millis(now_ms);
        let params = Arc::new(Params::from_toml(&start.network).map_err(|error| error.to_string())?);
        let config = NodeConfig {
            // People wait for their payments, and nobody hides who pays whom here.
            trickle_mean_ms: 200,
            finding: FindingConfig { gossip: false, ..FindingConfig::default() },
            assume_valid: start.trusted,
            ..NodeConfig::default()
        };
        let (prefix, genesis) = (params.address_prefix.clone(), params.genesis_hash());
        let wallet = Wallet::new(&start.entropy, prefix, genesis, &start.remembered);
        let store = MemoryStore::new();
        let node = Node::new(config, Arc::clone(&params), Box::new(store.clone()), start.seed, now);
        let mut phone = Phone {
            node: node.map_err(|error| error.to_string())?,
            store,
            key: NodeKey::generate().map_err(|error| error.to_string())?,
            wallet: wallet.map_err(|error| error.to_string())?,
            params,
            miner: Miner::default(),
            name: String::new(),
            people: BTreeMap::new(),
            cables: BTreeMap::new(),
            served: BTreeSet::new(),
            reads: None,
            tip_from: None,
            lines: Vec::new(),
            has_moved: true,
            found: 0,
            catches: Vec::new(),
            told: None,
            told_at: now,
            out: Vec::new(),
        };
        phone.set_date(now, start.date_ms);
        phone.settle(now);
        Ok(phone)
    }

    /// What is to be done since the last call.
    pub fn take(&mut self) -> Vec<Out> {
        std::mem::take(&mut self.out)
    }

    fn set_date(&mut self, now: Timestamp, date_ms: u64) {
        let ahead = i128::from(date_ms) - i128::from(now.as_millis());
        self.node.set_wall_clock(now, i64::try_from(ahead).unwrap_or_default());
    }

    /// Takes a block that the browser has kept. Blocks come in the order in which they were kept.
    pub fn restore(&mut self, block: &[u8], now_ms: u64) {
        let now = Timestamp::from_millis(now_ms);
        if let Ok(block) = encode::decode::<Block>(block, MAX_BLOCK_SIZE) {
            // One that does not fit is of an earlier network, or damaged. The peers have the right ones.
            let _ = self.node.stage_block(now, Arc::new(block));
            self.settle(now);
            // The browser has them already.
            self.out.retain(|out| !matches!(out, Out::Keep(..)));
        }
    }

    /// The class said something.
    pub fn hear(&mut self, said: ToPhone, now_ms: u64) {
        let now = Timestamp::from_millis(now_ms);
        match said {
            ToPhone::Welcome { name, date_ms, .. } => {
                self.lost(now_ms);
                self.name = name;
                self.set_date(now, date_ms);
                self.told = None;
                self.out.push(Out::Say(words::Phone::Ready {}));
            }
            ToPhone::Open { cable, peer, calls } => {
                let (direction, connection) = match calls {
                    true => (Direction::Outbound, PeerConnection::call(&self.key, self.params.magic, None)),
                    false => (Direction::Inbound, PeerConnection::answer(&self.key, self.params.magic, false)),
                };
                if let Ok(connection) = connection {
                    self.cables.insert(cable, Cable { connection, encoder: None, peer, direction });
                    self.follow(cable, now);
                }
            }
            ToPhone::Close { cable } => {
                if self.cables.remove(&cable).is_some() {
                    self.node.handle_peer_gone(now, id_of(cable), "the cable is gone");
                }
            }
            ToPhone::People { people } => {
                for entry in people {
                    if entry.lock == self.wallet.lock() {
                        self.name.clone_from(&entry.name);
                    }
                    // Somebody may have another name than before.
                    self.people.retain(|_, lock| *lock != entry.lock);
                    self.people.insert(entry.name, entry.lock);
                }
            }
            ToPhone::Mine { rate, taps } => self.miner.set(rate, taps),
            ToPhone::MineNow {} => self.miner.is_ordered = true,
            ToPhone::Date { date_ms } => self.set_date(now, date_ms),
            // A phone names no identity.
            ToPhone::Meet { .. } => {}
            // The page shows these.
            ToPhone::Here {} | ToPhone::Refused { .. } | ToPhone::Question(_) | ToPhone::Lock { .. } => {}
        }
        self.settle(now);
    }

    /// The connection to the class has ended, and all cables with it.
    pub fn lost(&mut self, now_ms: u64) {
        let now = Timestamp::from_millis(now_ms);
        for cable in std::mem::take(&mut self.cables).into_keys() {
            self.node.handle_peer_gone(now, id_of(cable), "the phone has lost its connection");
        }
        self.settle(now);
        // Nobody hears what was on its way.
        self.out.retain(|out| matches!(out, Out::Keep(..) | Out::Remember(_)));
    }

    /// A frame came through the WebSocket.
    pub fn carry(&mut self, frame: &[u8], now_ms: u64) {
        let now = Timestamp::from_millis(now_ms);
        let Some((number, bytes)) = split(frame) else { return };
        let Some(cable) = self.cables.get_mut(&number) else { return };
        cable.connection.push(bytes);
        self.reads = Some(number);
        self.follow(number, now);
        self.reads = None;
        self.tell(now);
    }

    /// Does what comes out of a cable, until its peer must send more.
    fn follow(&mut self, number: u32, now: Timestamp) {
        let id = id_of(number);
        while let Some(cable) = self.cables.get_mut(&number) {
            match cable.connection.poll() {
                Ok(None) => break,
                Ok(Some(connection::Event::Write(bytes))) => self.write(number, &bytes),
                Ok(Some(connection::Event::Open { encoder, .. })) => {
                    cable.encoder = Some(encoder);
                    self.node.handle_peer_connected(now, id, cable.peer, cable.direction);
                }
                Ok(Some(connection::Event::Message(message))) => {
                    self.look_for_double_spend(&message);
                    self.node.handle_message(now, id, message);
                }
                Ok(Some(connection::Event::Unknown(error))) => self.node.handle_bad_frame(now, id, error),
                Err(error) => {
                    match error {
                        ConnectionError::Frame(error) => self.node.handle_bad_frame(now, id, error),
                        error => self.node.handle_peer_gone(now, id, &error.to_string()),
                    }
                    // The node may have a last word.
                    self.settle(now);
                    self.hang_up(number);
                }
            }
            self.settle(now);
        }
    }

    /// Call this about ten times a second. `buffered` is how many bytes wait in the WebSocket.
    pub fn tick(&mut self, now_ms: u64, buffered: usize) {
        let now = Timestamp::from_millis(now_ms);
        if buffered < MOST_BUFFERED {
            for peer in std::mem::take(&mut self.served) {
                self.node.handle_send_queue(now, peer, 0);
            }
        }
        if let Some(block) = self.miner.work(&self.node, now, self.wallet.lock(), &self.name)
            && self.node.stage_block(now, Arc::new(block)).is_ok()
        {
            self.found += 1;
            self.node.tick(now);
        }
        self.settle(now);
        if std::mem::take(&mut self.has_moved) {
            self.send_again(now);
        }
        self.tell(now);
    }

    /// Sends payments that neither the chain nor the mempool has, such as after the page was loaded.
    fn send_again(&mut self, now: Timestamp) {
        if self.wallet.forget_settled(self.node.chain().tip().height) {
            self.remember();
        }
        let missing: Vec<Transaction> = self
            .wallet
            .missing(&self.node)
            .into_iter()
            .filter(|(_, is_lost)| !is_lost)
            .map(|(one, _)| one.clone())
            .collect();
        for payment in missing {
            // If the node refuses it now, the next block may change that.
            let _ = self.node.submit_transaction(now, Arc::new(payment));
        }
        self.settle(now);
    }

    fn remember(&mut self) {
        self.out.push(Out::Remember(self.wallet.to_keep()));
    }

    pub fn tap(&mut self, now_ms: u64) {
        self.miner.tap(Timestamp::from_millis(now_ms));
    }

    /// Pays somebody by a nickname or an address.
    pub fn pay(&mut self, to: &str, amount: Amount, now_ms: u64) -> Result<Txid, String> {
        let now = Timestamp::from_millis(now_ms);
        let to = match self.people.get(to.trim()) {
            Some(lock) => *lock,
            None => Address::parse_for(to.trim(), &self.params).map_err(|error| error.to_string())?.lock,
        };
        let payment = self.wallet.sign(&self.node, &self.store, now, to, amount).map_err(|error| error.to_string())?;
        let date = self.node.chain().date(now).as_millis() / 1_000;
        let written = self.wallet.write_down(payment, UnixTime(u32::try_from(date).unwrap_or(u32::MAX)));
        self.remember();
        let payment = written.transaction().clone();
        let txid = payment.txid();
        let sent = self.node.submit_transaction(now, Arc::new(payment));
        if sent.is_err() && self.wallet.note(&written, Answer::Refused) {
            self.remember();
        }
        self.settle(now);
        self.tell(now);
        sent.map(|_| txid).map_err(|error| error.to_string())
    }

    fn write(&mut self, cable: u32, bytes: &[u8]) {
        self.out.extend(bytes.chunks(MAX_PIECE_BYTES).map(|piece| Out::Frame(join(cable, piece))));
    }

    fn hang_up(&mut self, cable: u32) {
        if self.cables.remove(&cable).is_some() {
            self.out.push(Out::Say(words::Phone::HangUp { cable }));
        }
    }

    /// Carries out what the node wants done, and lets it do what is due.
    fn settle(&mut self, now: Timestamp) {
        for _ in 0..STEPS_AT_ONCE {
            while let Some(output) = self.node.poll_output() {
                self.carry_out(output, now);
            }
            if self.node.next_timeout().is_none_or(|due| due > now) {
                return;
            }
            self.node.tick(now);
        }
    }

    fn carry_out(&mut self, output: Output, now: Timestamp) {
        match output {
            Output::Send { peer, message } => {
                let Some(number) = u32::try_from(peer.0).ok() else { return };
                let Some(cable) = self.cables.get_mut(&number) else { return };
                let bytes = cable.encoder.as_mut().map(|encoder| encoder.encode(&message)).unwrap_or_default();
                if let Message::Transaction(payment) = &message
                    && self.wallet.handed_over(payment)
                {
                    self.remember();
                }
                self.write(number, &bytes);
                if message.is_bulk() {
                    self.served.insert(peer);
                }
            }
            Output::Disconnect { peer, reason, .. } => {
                if matches!(reason, DisconnectReason::Violation { .. }) {
                    self.catch(Catch { twice_by: None, text: reason.to_string() });
                }
                if let Ok(cable) = u32::try_from(peer.0) {
                    self.hang_up(cable);
                }
            }
            Output::Commit(changes) => {
                for (hash, block) in &changes.blocks {
                    self.out.push(Out::Keep(*hash, encode::encode(&**block)));
                }
                // In memory nothing can fail, and the core's changes fit.
                let _ = self.store.apply(*changes);
            }
            Output::Emit(event) => self.notice(&event),
            Output::Dial { address } => self.node.handle_dial_failed(now, address),
            Output::Halt { reason, .. } => self.catch(Catch { twice_by: None, text: reason }),
            Output::ResolveSeeds { .. } | Output::KeepAddresses { .. } => {}
        }
    }

    fn notice(&mut self, event: &Event) {
        match event {
            Event::BlockConnected { hash, height, .. } => {
                self.has_moved = true;
                if let Ok(Some(block)) = self.node.chain().block(hash) {
                    self.wallet.connect(&block, *height);
                    let new = block.transactions.iter().flat_map(|one| self.lines_of(one, Some(*height)));
                    let new: Vec<Line> = new.collect();
                    self.lines.extend(new);
                    let surplus = self.lines.len().saturating_sub(LINES_KEPT);
                    self.lines.drain(..surplus);
                }
            }
            Event::BlockDisconnected { height, .. } => {
                self.has_moved = true;
                self.wallet.disconnect(*height);
                self.lines.retain(|line| line.height != Some(*height));
            }
            Event::TransactionAccepted { .. } | Event::TransactionRemoved { .. } => self.wallet.forget_holdings(false),
            Event::TipChanged { .. } => self.tip_from = self.reads,
            Event::BlockRejected { reason, .. } => self.catch(Catch { twice_by: None, text: reason.clone() }),
            _ => {}
        }
    }

    fn catch(&mut self, catch: Catch) {
        if self.catches.last() != Some(&catch) {
            self.catches.push(catch);
            let surplus = self.catches.len().saturating_sub(CATCHES_KEPT);
            self.catches.drain(..surplus);
        }
    }

    /// The node refuses a second payment with the same coin without a word, but the class should find it.
    fn look_for_double_spend(&mut self, message: &Message) {
        let Message::Transaction(payment) = message else { return };
        let txid = payment.txid();
        let other = |spender: &Txid| *spender != txid;
        let coins = payment.inputs.iter().map(|input| &input.outpoint);
        let rival = coins.filter_map(|coin| self.node.mempool().spender(coin)).find(other);
        if let Some(rival) = rival {
            let payer = payment.inputs.first().map(|input| self.name_of(&input.witness.policy.hash()));
            self.catch(Catch { twice_by: payer, text: rival.to_string() });
        }
    }

    fn name_of(&self, lock: &LockHash) -> String {
        let known = self.people.iter().find(|(_, other)| *other == lock).map(|(name, _)| name.clone());
        known.unwrap_or_else(|| Address::new(self.params.address_prefix.clone(), *lock).to_string())
    }

    /// What a transaction means for this phone.
    fn lines_of(&self, transaction: &Transaction, height: Option<Height>) -> Vec<Line> {
        let payer = transaction.inputs.first().map(|input| input.witness.policy.hash());
        let is_income = payer.is_none_or(|payer| !self.wallet.is_own(&payer));
        let outputs = transaction.outputs.iter().filter(|output| self.wallet.is_own(&output.lock) == is_income);
        let line = |(lock, amount)| {
            let other = if is_income { payer } else { Some(lock) };
            Line { other, is_income, amount, height, trouble: None }
        };
        outputs.map(|output| line((output.lock, output.value))).collect()
    }

    /// Tells the class how the node is, if that has changed.
    fn tell(&mut self, now: Timestamp) {
        let tip = self.node.chain().tip();
        let has_moved = self.told.as_ref().is_none_or(|told| told.tip != tip.hash);
        if self.name.is_empty() || (!has_moved && now.millis_since(self.told_at) < TELL_MS) {
            return;
        }
        let count = |number: usize| u32::try_from(number).unwrap_or(u32::MAX);
        let state = SeatState {
            height: tip.height,
            tip: tip.hash,
            from: self.tip_from,
            mempool: count(self.node.mempool().len()),
            peers: count(self.node.sync_progress().peers),
            lock: Some(self.wallet.lock()),
            balance: self.balance(),
            refusals: count(self.catches.len()),
        };
        self.told_at = now;
        if self.told.as_ref() != Some(&state) {
            self.told = Some(state.clone());
            self.out.push(Out::Say(words::Phone::State(state)));
        }
    }

    pub fn balance(&self) -> Amount {
        self.wallet.balance(&self.node, &self.store)
    }

    pub fn node(&self) -> &Node {
        &self.node
    }

    pub fn view(&self) -> View {
        let (chain, progress) = (self.node.chain(), self.node.sync_progress());
        let tip = chain.tip();
        let missing = self.wallet.missing(&self.node).into_iter().flat_map(|(payment, is_lost)| {
            let trouble = if is_lost { Trouble::Lost } else { Trouble::Unsent };
            self.lines_of(payment, None).into_iter().map(move |line| Line { trouble: Some(trouble), ..line })
        });
        let waiting = self.wallet.waiting(&self.node, &self.store).iter().flat_map(|(txid, payment)| {
            let trouble = self.wallet.is_unsent(txid).then_some(Trouble::Unsent);
            self.lines_of(payment, None).into_iter().map(move |line| Line { trouble, ..line })
        });
        let line = |line: Line| LineView {
            other: line.other.map(|lock| self.name_of(&lock)),
            is_income: line.is_income,
            amount: line.amount,
            height: line.height,
            trouble: line.trouble,
        };
        let block = |height: u32| {
            let block = chain.block(&chain.block_at(Height::new(height))?).ok()??;
            let miner = block.transactions.first().and_then(MinerName::of_coinbase);
            let payments = block.transactions.len().saturating_sub(1);
            Some(BlockView { height: Height::new(height), miner: miner.map(|name| name.to_string()), payments })
        };
        let newest = tip.height.get();
        View {
            name: self.name.clone(),
            address: self.wallet.address.clone(),
            height: tip.height,
            tip: tip.hash,
            peers: progress.peers,
            waiting: self.node.mempool().len(),
            balance: self.balance(),
            found: self.found,
            is_syncing: progress.initial_sync,
            lines: missing.chain(waiting).chain(self.lines.iter().rev().cloned()).take(LINES_KEPT).map(line).collect(),
            blocks: (newest.saturating_sub(BLOCKS_SHOWN - 1).max(1)..=newest).rev().filter_map(block).collect(),
            catches: self.catches.clone(),
            people: self
                .people
                .iter()
                .filter(|(_, lock)| **lock != self.wallet.lock())
                .map(|(name, _)| name.clone())
                .collect(),
        }
    }
}

/// The node's number for the peer at the other end of a cable.
fn id_of(cable: u32) -> PeerId {
    PeerId(cable.into())
}

#[cfg(test)]
mod tests;
