//! A phone's seat: drives the node as the daemon does, with cables in place of sockets and the chain in memory.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;

use serde::Serialize;
use tally_class_core::frames::{MAX_PIECE_BYTES, join, split};
use tally_class_core::words::{self, SeatState, ToPhone};
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_node_core::node::{Node, NodeConfig, Output};
use tally_primitives::address::Address;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height, Timestamp};
use tally_rpc::events::Event;
use tally_wallet_core::orders::Effect;
use tally_wallet_core::plan::PaymentError;
use tally_wallet_core::policies::UnixTime;
use tally_wallet_core::selection::SelectionError;
use tally_wire::Message;
use tally_wire::connection::{self, ConnectionError, Encoder, PeerConnection};
use tally_wire::identity::NodeKey;

use crate::diary::{BRANCH_SHOWN, Diary, DiaryEntry, LINES_KEPT, describe, lines_of};
use crate::miner::Miner;
use crate::people::{People, payer_of};
use crate::view::{BlockView, Catch, Fraud, LineView, Reorg, Trouble, View};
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

const BLOCKS_SHOWN: u32 = 6;

/// The rule that a wrong signature breaks.
const SIGNATURE_RULE: &str = "IN-06";

struct Cable {
    connection: PeerConnection,
    /// `None` until the peer understands messages.
    encoder: Option<Encoder>,
    peer: SocketAddr,
    direction: Direction,
}

pub struct Phone {
    node: Node,
    store: MemoryStore,
    params: Arc<Params>,
    key: NodeKey,
    pub wallet: Wallet,
    miner: Miner,
    name: String,
    people: People,
    cables: BTreeMap<u32, Cable>,
    /// Peers that got much, and get more when the page has sent it.
    served: BTreeSet<PeerId>,
    /// The cable whose bytes the node reads now, and the one that brought the tip.
    reads: Option<u32>,
    tip_from: Option<u32>,
    /// The payer of the payment that the node reads now.
    offered_by: Option<String>,
    diary: Diary,
    /// Whether payments may have to be sent again.
    has_moved: bool,
    last_found: Option<BlockView>,
    told: Option<SeatState>,
    told_at: Timestamp,
    out: VecDeque<Out>,
}

/// Why a payment was not made. The page says it in the reader's language.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum NotPaid {
    #[error("nobody in the class has this name, and it is not an address of this network")]
    Nobody,
    #[error("this is not an amount")]
    NoAmount,
    #[error("the wallet cannot spend that much and the fee")]
    TooMuch,
    #[error("the amount is too small to send")]
    TooLittle,
    #[error("{0}")]
    Other(String),
}

impl From<PaymentError> for NotPaid {
    fn from(error: PaymentError) -> NotPaid {
        match error {
            PaymentError::Selection(SelectionError::NotEnough { .. }) => NotPaid::TooMuch,
            PaymentError::Dust { .. } | PaymentError::FeeAboveAmount { .. } => NotPaid::TooLittle,
            error => NotPaid::Other(error.to_string()),
        }
    }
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
            people: People::default(),
            cables: BTreeMap::new(),
            served: BTreeSet::new(),
            reads: None,
            tip_from: None,
            offered_by: None,
            diary: Diary::default(),
            has_moved: true,
            last_found: None,
            told: None,
            told_at: now,
            out: VecDeque::new(),
        };
        phone.set_date(now, start.date_ms);
        phone.settle(now);
        Ok(phone)
    }

    pub fn poll_output(&mut self) -> Option<Out> {
        self.out.pop_front()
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
    pub fn handle_message(&mut self, now_ms: u64, said: ToPhone) {
        let now = Timestamp::from_millis(now_ms);
        match said {
            ToPhone::Welcome { name, date_ms, .. } => {
                self.handle_disconnected(now_ms);
                self.name = name;
                self.set_date(now, date_ms);
                self.told = None;
                self.out.push_back(Out::Say(words::Phone::Ready {}));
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
                    self.people.add(entry.name, entry.lock);
                }
            }
            ToPhone::Mine { rate, taps } => self.miner.set(rate, taps),
            ToPhone::MineNow {} => self.miner.is_ordered = true,
            ToPhone::Date { date_ms } => self.set_date(now, date_ms),
            // A phone names no identity.
            ToPhone::Meet { .. } | ToPhone::Expect { .. } => {}
            // The page shows these.
            ToPhone::Here {}
            | ToPhone::Refused { .. }
            | ToPhone::Question(_)
            | ToPhone::Place(_)
            | ToPhone::Lock { .. } => {}
        }
        self.settle(now);
    }

    /// The connection to the class has ended, and all cables with it.
    pub fn handle_disconnected(&mut self, now_ms: u64) {
        let now = Timestamp::from_millis(now_ms);
        for cable in std::mem::take(&mut self.cables).into_keys() {
            self.node.handle_peer_gone(now, id_of(cable), "the phone has lost its connection");
        }
        self.settle(now);
        // Nobody hears what was on its way.
        self.out.retain(|out| matches!(out, Out::Keep(..) | Out::Remember(_)));
    }

    /// A frame came through the WebSocket.
    pub fn handle_frame(&mut self, now_ms: u64, frame: &[u8]) {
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
                Ok(Some(connection::Event::Message(Message::Transaction(payment)))) => self.offer(&payment, id, now),
                Ok(Some(connection::Event::Message(message))) => self.node.handle_message(now, id, message),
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
        if let Some(block) = self.miner.work(&self.node, now, self.wallet.lock(), &self.name) {
            let found = describe(&self.wallet, &block, self.node.chain().tip().height.next());
            if self.node.stage_block(now, Arc::new(block)).is_ok() {
                self.last_found = Some(found);
                self.node.tick(now);
            }
        }
        self.settle(now);
        if std::mem::take(&mut self.has_moved) {
            self.send_again(now);
        }
        self.tell(now);
    }

    /// Sends payments that neither the chain nor the mempool has, such as after the page was loaded.
    fn send_again(&mut self, now: Timestamp) {
        if self.wallet.forget_settled(&self.node) {
            self.remember();
        }
        for (payment, is_lost) in self.wallet.missing(&self.node) {
            if !is_lost {
                // If the node refuses it now, the next block may change that.
                let _ = self.node.submit_transaction(now, Arc::new(payment.clone()));
            }
        }
        self.settle(now);
    }

    fn remember(&mut self) {
        self.out.push_back(Out::Remember(self.wallet.to_keep()));
    }

    pub fn tap(&mut self, now_ms: u64) {
        self.miner.tap(Timestamp::from_millis(now_ms));
    }

    /// Pays somebody by a nickname or an address.
    pub fn pay(&mut self, to: &str, amount: Amount, now_ms: u64) -> Result<Txid, NotPaid> {
        let now = Timestamp::from_millis(now_ms);
        let to = match self.people.find(to.trim()) {
            Some(lock) => lock,
            None => Address::parse_for(to.trim(), &self.params).map_err(|_| NotPaid::Nobody)?.lock,
        };
        let payment = self.wallet.sign(&self.node, &self.store, now, to, amount)?;
        let date = self.node.chain().date(now).as_millis() / 1_000;
        let date = UnixTime(u32::try_from(date).unwrap_or(u32::MAX));
        let txid = payment.txid();

        let mut sent = Ok(());
        for effect in self.wallet.begin_order(&self.node, payment.clone(), date) {
            match effect {
                Effect::Store => self.remember(),
                Effect::Send(sending) => {
                    sent = self.node.submit_transaction(now, Arc::new(payment.clone())).map(drop);
                    if sent.is_err() {
                        self.wallet.take_back(sending);
                        self.remember();
                    }
                }
                Effect::Tell(_) => {}
            }
        }

        self.settle(now);
        self.tell(now);
        sent.map(|_| txid).map_err(|error| NotPaid::Other(error.to_string()))
    }

    fn write(&mut self, cable: u32, bytes: &[u8]) {
        self.out.extend(bytes.chunks(MAX_PIECE_BYTES).map(|piece| Out::Frame(join(cable, piece))));
    }

    fn hang_up(&mut self, cable: u32) {
        if self.cables.remove(&cable).is_some() {
            self.out.push_back(Out::Say(words::Phone::HangUp { cable }));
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
                if let DisconnectReason::Violation { violation } = &reason {
                    self.blame(violation);
                }
                if let Ok(cable) = u32::try_from(peer.0) {
                    self.hang_up(cable);
                }
            }
            Output::Commit(changes) => {
                for (hash, block) in &changes.blocks {
                    self.out.push_back(Out::Keep(*hash, encode::encode(&**block)));
                }
                // In memory nothing can fail, and the core's changes fit.
                let _ = self.store.apply(*changes);
            }
            Output::Emit(event) => self.notice(&event),
            Output::Dial { target } => self.node.handle_dial_failed(now, target),
            Output::Halt { reason, .. } => self.catch(Fraud::Other, reason),
            Output::ResolveSeeds { .. } | Output::KeepAddresses { .. } => {}
        }
    }

    fn notice(&mut self, event: &Event) {
        match event {
            Event::BlockConnected { hash, height, .. } => {
                self.has_moved = true;
                if let Ok(Some(block)) = self.node.chain().block(hash) {
                    self.wallet.connect(&block, *height);
                    self.diary.connect(&self.wallet, &block, *height);
                    block.transactions.iter().for_each(|payment| self.people.watch(payment));
                }
            }
            Event::BlockDisconnected { hash, height } => {
                self.has_moved = true;
                self.wallet.disconnect(*height);
                if let Ok(Some(block)) = self.node.chain().block(hash) {
                    self.diary.disconnect(&self.wallet, &block, *height);
                }
            }
            Event::TransactionAccepted { txid, .. } => {
                self.wallet.forget_holdings(false);
                if let Some(entry) = self.node.mempool().get(txid) {
                    self.people.watch(&entry.transaction);
                    self.diary.expect(&self.wallet, &entry.transaction, self.node.chain().tip().height);
                }
            }
            Event::TransactionRemoved { .. } => self.wallet.forget_holdings(false),
            Event::TipChanged { .. } => {
                self.tip_from = self.reads;
                self.diary.finish_reorg();
            }
            Event::BlockRejected { reason, .. } => self.catch(Fraud::Block, reason.clone()),
            _ => {}
        }
    }

    fn catch(&mut self, fraud: Fraud, text: String) {
        self.diary.catch(Catch { fraud, twice_by: None, text });
    }

    /// Gives the node a payment, and sees what it makes of it. It refuses a second one with the same coin without a
    /// word, but the class should find that.
    fn offer(&mut self, payment: &Arc<Transaction>, peer: PeerId, now: Timestamp) {
        let (txid, caught) = (payment.txid(), self.diary.caught);
        self.offered_by = self.people.payer(payment).map(str::to_owned);
        self.node.handle_message(now, peer, Message::Transaction(Arc::clone(payment)));
        self.settle(now);
        let (payer, mempool) = (self.offered_by.take(), self.node.mempool());
        let mut spenders = payment.inputs.iter().filter_map(|input| mempool.spender(&input.outpoint));
        let rival = spenders.find(|spender| *spender != txid).and_then(|rival| mempool.get(&rival));
        if let Some(rival) = rival.filter(|_| caught == self.diary.caught) {
            let [kept, refused] = [&rival.transaction, payment].map(|one| self.people.receiver(one).map(str::to_owned));
            let twice_by = payer_of(payment).map(|lock| self.name_of(lock));
            let fraud = Fraud::Twice { payer, kept, refused };
            self.diary.catch(Catch { fraud, twice_by, text: rival.txid.to_string() });
        }
    }

    /// A peer has broken a rule.
    fn blame(&mut self, violation: &Violation) {
        let fraud = match violation {
            Violation::Transaction { error, .. } => match error.rule_id().code() {
                SIGNATURE_RULE => Fraud::Forged { payer: self.offered_by.clone() },
                rule => Fraud::Payment { rule },
            },
            Violation::Header { .. } | Violation::Block { .. } => Fraud::Block,
            _ => Fraud::Other,
        };
        self.catch(fraud, violation.to_string());
    }

    fn name_of(&self, lock: LockHash) -> String {
        let address = || Address::new(self.params.address_prefix.clone(), lock).to_string();
        self.people.owner(lock).map_or_else(address, str::to_owned)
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
            refusals: self.diary.refused_payments,
        };
        self.told_at = now;
        if self.told.as_ref() != Some(&state) {
            self.told = Some(state.clone());
            self.out.push_back(Out::Say(words::Phone::State(state)));
        }
    }

    pub fn balance(&self) -> Amount {
        self.wallet.balance(&self.node, &self.store)
    }

    pub fn node(&self) -> &Node {
        &self.node
    }

    /// The last blocks of the chain, the newest first.
    pub fn blocks(&self, count: u32) -> Vec<BlockView> {
        let newest = self.node.chain().tip().height.get();
        (newest.saturating_sub(count) + 1..=newest).rev().filter_map(|height| self.block(height)).collect()
    }

    fn block(&self, height: u32) -> Option<BlockView> {
        let (chain, height) = (self.node.chain(), Height::new(height));
        let block = chain.block(&chain.block_at(height)?).ok()??;
        let view = describe(&self.wallet, &block, height);
        // An attacker's blocks have no name, but their rewards have an owner.
        let owner = || self.people.owner(block.transactions.first()?.outputs.first()?.lock).map(str::to_owned);
        Some(BlockView { miner: view.miner.or_else(owner), ..view })
    }

    /// What is in no block comes first, and then the newest.
    fn lines(&self) -> Vec<LineView> {
        let mut lines = Vec::new();
        let mut add = |payment: &Transaction, trouble| {
            lines.extend(lines_of(&self.wallet, payment, None).into_iter().map(|line| DiaryEntry { trouble, ..line }));
        };
        for (payment, is_lost) in self.wallet.missing(&self.node) {
            add(payment, Some(if is_lost { Trouble::Lost } else { Trouble::Unsent }));
        }
        for (txid, payment) in self.wallet.waiting(&self.node, &self.store) {
            add(payment, self.wallet.is_unsent(txid).then_some(Trouble::Unsent));
        }
        lines.extend(self.diary.lost(|txid| self.node.mempool().contains(txid)));
        let view = |line: &DiaryEntry| LineView {
            txid: line.txid,
            other: line.other.map(|lock| self.name_of(lock)),
            is_income: line.is_income,
            amount: line.amount,
            height: line.height,
            trouble: line.trouble,
        };
        lines.iter().chain(self.diary.lines.iter().rev()).take(LINES_KEPT).map(view).collect()
    }

    pub fn view(&self) -> View {
        let (tip, progress) = (self.node.chain().tip(), self.node.sync_progress());
        let (spendable, matures_in) = self.wallet.spendable(&self.node, &self.store);
        let with_adopted = |reorg: &Reorg| {
            let adopted = (1..=BRANCH_SHOWN).filter_map(|step| self.block(reorg.fork.get() + step)).collect();
            Reorg { adopted, ..reorg.clone() }
        };
        View {
            name: self.name.clone(),
            address: self.wallet.address.clone(),
            height: tip.height,
            headers: progress.headers,
            tip: tip.hash,
            from: self.tip_from,
            peers: progress.peers,
            waiting: self.node.mempool().len(),
            balance: self.balance(),
            spendable,
            matures_in,
            found: self.diary.found,
            last_found: self.last_found.clone(),
            round: self.miner.round.clone(),
            is_syncing: progress.initial_sync,
            lines: self.lines(),
            blocks: self.blocks(BLOCKS_SHOWN),
            catches: self.diary.catches.clone(),
            caught: self.diary.caught,
            reorg: self.diary.reorg.as_ref().map(with_adopted),
            people: self.people.besides(self.wallet.lock()),
        }
    }
}

/// The node's number for the peer at the other end of a cable.
fn id_of(cable: u32) -> PeerId {
    PeerId(cable.into())
}

#[cfg(test)]
mod tests;
