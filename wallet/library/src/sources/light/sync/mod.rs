//! One synchronisation with peers: decides what to ask which peer next, and draws conclusions. It knows neither connections nor a clock.
//!
//! First come the headers of every peer: the chain with the most work counts. Then the peers are compared as far as they have that chain: all must
//! name the same filter headers, or the block in question shows who lies. Then one peer sends the filters, and the blocks that match ([`filters`]). Where
//! miners commit to the filters ([`commitments`]), it is caught even if no other peer contradicts it.
//! Last come unconfirmed transactions: those that the peer has announced, and
//! the wallet's own, which are sent to the peer again if it does not have them. At most one question is open at any time. If a peer fails or lies, the others continue from the
//! comparison.

mod commitments;
pub mod filters;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use commitments::Vouched;
use filters::Watch;
use tally_consensus::transaction::check_loose_transaction;
use tally_primitives::block::Block;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, FilterHash, FilterHeader, Txid, Wtxid};
use tally_primitives::merkle;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Height, Timestamp};
use tally_wallet_core::keys::Addresses;
use tally_wallet_core::ledger::{ChangeSet, KnownBlock, SearchWindow, Update};
use tally_wire::limits::{MAX_GET_DATA_ITEMS, MAX_HEADERS};
use tally_wire::{InventoryItem, Message};

use super::chain::{Branch, HeaderChain};
use super::memory::{Findings, Scanned};
use super::transactions::Own;
use super::{LightError, PeerFault};

/// The wallet remembers at most this many announced transactions of a peer.
const MAX_ANNOUNCED: usize = 5_000;

#[derive(Debug)]
pub struct Peer {
    /// The peer's address, for messages.
    pub name: String,
    /// The height that the peer claims.
    pub height: Height,
    /// Why the peer is not asked any more.
    pub fault: Option<PeerFault>,
    /// The last block of its chain, and the last one in common with the best chain at that time.
    best: Option<(BlockHash, Height)>,
    /// Where its chain leaves the best one, if it does, and the fault to report for it.
    leaves: Option<(Height, PeerFault)>,
    pub announced: BTreeSet<Wtxid>,
}

impl Peer {
    pub fn new(name: String, height: Height) -> Peer {
        Peer { name, height, fault: None, best: None, leaves: None, announced: BTreeSet::new() }
    }

    fn note_announced(&mut self, items: &[InventoryItem]) {
        for item in items {
            if let (InventoryItem::Transaction(wtxid), true) = (item, self.announced.len() < MAX_ANNOUNCED) {
                self.announced.insert(*wtxid);
            }
        }
    }
}

/// The connections to the peers, and what happens beside them.
pub trait Outside {
    fn ask(&mut self, peer: usize, question: Vec<Message>) -> Result<(), PeerFault>;

    /// The next message of the peer that was asked.
    fn hear(&mut self, peer: usize) -> Result<Message, PeerFault>;

    /// What this peer announces in the moment after the handshake. `None` when that is over.
    fn overhear(&mut self, peer: usize) -> Option<Message>;

    /// There are enough findings to save them now.
    fn save(&mut self, _chain: &HeaderChain, _findings: &Findings) -> Result<(), LightError> {
        Ok(())
    }

    /// How many of the known blocks are scanned.
    fn show(&mut self, _scanned: Height, _known: Height) {}
}

enum Break {
    /// The peer that was asked last is gone or cannot be used. The others continue.
    Fault(PeerFault),
    /// What is known about the peers has changed.
    Again,
    Error(LightError),
}

type Outcome<T> = Result<T, Break>;

impl From<PeerFault> for Break {
    fn from(fault: PeerFault) -> Break {
        Break::Fault(fault)
    }
}

impl<E: Into<LightError>> From<E> for Break {
    fn from(error: E) -> Break {
        Break::Error(error.into())
    }
}

pub struct Found {
    pub update: Update,
    pub changes: ChangeSet,
    /// The last block about which at least two peers have agreed. Later blocks are the word of one peer.
    pub witnessed: Option<Height>,
}

struct LightSync<'a> {
    addresses: &'a mut Addresses,
    window: SearchWindow,
    chain: &'a mut HeaderChain,
    findings: &'a mut Findings,
    watch: Watch,
    peers: &'a mut [Peer],
    asked: usize,
    /// The last block whose filter was scanned in this round.
    position: Height,
    outside: &'a mut dyn Outside,
    now: Timestamp,
    /// Filter headers on which all peers agree that have these blocks.
    agreed: BTreeMap<Height, FilterHeader>,
    witnessed: Option<Height>,
    has_asked_again: bool,
    /// Set during a scan, if miners commit to the filters.
    vouched: Option<Vouched>,
}

/// Follows the chain to its tip. `None` if no peer can be used.
pub fn synchronise(
    addresses: &mut Addresses,
    window: SearchWindow,
    (chain, findings): (&mut HeaderChain, &mut Findings),
    peers: &mut [Peer],
    outside: &mut dyn Outside,
    now: Timestamp,
) -> Result<Option<Found>, LightError> {
    let watch = Watch::resume(addresses, findings.covered)?;
    let position = findings.scanned.as_ref().map_or(Height::GENESIS, |scanned| scanned.height);
    let mut sync = LightSync {
        addresses,
        window,
        chain,
        findings,
        watch,
        peers,
        asked: 0,
        position,
        outside,
        now,
        agreed: BTreeMap::new(),
        witnessed: None,
        has_asked_again: false,
        vouched: None,
    };
    sync.findings.transactions.raise(&mut sync.window, sync.addresses);
    sync.learn_chains();
    loop {
        match sync.follow() {
            Ok(true) => return sync.found().map(Some),
            Ok(false) => return Ok(None),
            Err(Break::Fault(fault)) => drop(sync.peers[sync.asked].fault.get_or_insert(fault)),
            Err(Break::Again) => {}
            Err(Break::Error(error)) => return Err(error),
        }
    }
}

impl LightSync<'_> {
    /// Everything after the headers. Returns false if no peer is left.
    fn follow(&mut self) -> Outcome<bool> {
        let Some(peer) = self.compare()? else {
            return if self.ask_stragglers() { Err(Break::Again) } else { Ok(false) };
        };
        self.scan(peer)?;
        while let Some(message) = self.outside.overhear(peer) {
            if let Message::Inventory(items) = message {
                self.peers[peer].note_announced(&items);
            }
        }
        if self.ask_stragglers() {
            return Err(Break::Again);
        }
        self.ask_for_pending(peer)?;
        Ok(true)
    }

    fn found(&self) -> Result<Found, LightError> {
        let own = Own { window: &self.window, addresses: self.addresses };
        let (tip, found) =
            (KnownBlock { height: self.chain.height(), hash: self.chain.tip() }, &self.findings.transactions);
        let update = Update::whole(tip, found.records(own)?, found.coins(own));
        Ok(Found { update, changes: ChangeSet::used_rows(&self.window.rows), witnessed: self.witnessed })
    }

    fn ask(&mut self, peer: usize, question: Vec<Message>) -> Outcome<()> {
        self.asked = peer;
        self.outside.show(self.position, self.chain.height());
        Ok(self.outside.ask(peer, question)?)
    }

    /// The first message that is an answer. Messages that were not requested change nothing.
    fn hear<T>(&mut self, answer: impl Fn(Message) -> Option<T>) -> Outcome<T> {
        loop {
            match self.outside.hear(self.asked)? {
                Message::Inventory(items) => self.peers[self.asked].note_announced(&items),
                message => {
                    if let Some(found) = answer(message) {
                        return Ok(found);
                    }
                }
            }
        }
    }

    /// One of the blocks that were requested, or a new one that the peer pushes.
    fn hear_block(&mut self, height: Height) -> Outcome<Arc<Block>> {
        let block = self.hear(|message| match message {
            Message::Block(block) => Some(Some(block)),
            Message::NotFound(_) => Some(None),
            _ => None,
        })?;
        Ok(block.ok_or(PeerFault::BlockWithheld { height })?)
    }

    /// Peers that can still be asked, in the order on the command line.
    fn usable(&self) -> impl Iterator<Item = usize> {
        self.peers.iter().enumerate().filter(|(_, peer)| peer.fault.is_none()).map(|(number, _)| number)
    }

    /// Only for blocks of the best chain.
    fn hash_at(&self, height: Height) -> BlockHash {
        self.chain.hash_at(height).unwrap_or_default()
    }

    /// Asks all peers for their headers. Then the best chain is known.
    fn learn_chains(&mut self) {
        for peer in self.usable().collect::<Vec<_>>() {
            if let Err(Break::Fault(fault)) = self.learn_chain(peer) {
                self.peers[peer].fault = Some(fault);
            }
        }
        self.judge_chains();
    }

    fn learn_chain(&mut self, peer: usize) -> Outcome<()> {
        let mut locator = self.chain.locator();
        let mut branch: Option<Branch> = None;
        loop {
            let hashes: Vec<BlockHash> = locator.iter().map(|(_, hash)| *hash).collect();
            self.ask(peer, vec![Message::GetHeaders { locator: hashes.clone(), stop: BlockHash::ZERO }])?;
            // Ignore a new block that was announced in the meantime: its parent is unknown.
            let follows = |first: &tally_primitives::block::Header| hashes.contains(&first.prev_block);
            let headers = self.hear(|message| match message {
                Message::Headers(headers) if headers.first().is_none_or(follows) => Some(headers),
                _ => None,
            })?;
            let Some(first) = headers.first() else {
                // The peer's chain ends at one of these blocks. Asking for the blocks after lower ones shows at which.
                if branch.is_none() && locator.len() > 1 {
                    locator.remove(0);
                    continue;
                }
                break;
            };
            let fork = locator.iter().find(|(_, hash)| *hash == first.prev_block).copied().unwrap_or_default();
            let branch = branch.get_or_insert_with(|| self.chain.branch_at(fork.0, fork.1));
            self.chain.extend(branch, &headers, self.now)?;
            if headers.len() < MAX_HEADERS {
                break;
            }
            locator = vec![(branch.fork(), branch.tip)];
        }
        self.peers[peer].best = branch.map(|branch| (branch.tip, branch.fork()));
        Ok(())
    }

    /// Only peers with the last block of the best chain are asked about all of it. The others are compared as far as their chains agree with it: the
    /// first peer that shows a new block must not be the only one that counts.
    fn judge_chains(&mut self) {
        let (height, tip) = (self.chain.height(), self.chain.tip());
        let left_at = self.chain.take_left_at();
        if let Some(left_at) = left_at {
            // At once, because the new chain is kept even if nobody is left to ask.
            self.findings.transactions.follow(self.chain);
            self.scan_again_from(left_at.next());
            // Agreements above the fork are about other blocks.
            self.agreed.retain(|height, _| *height <= left_at);
            self.witnessed = self.witnessed.map(|height| height.min(left_at));
        }
        for peer in self.peers.iter_mut().filter(|peer| peer.fault.is_none()) {
            peer.leaves = None;
            match peer.best {
                None if height > Height::GENESIS => {
                    peer.fault = Some(PeerFault::Behind { height: peer.height.min(height) });
                }
                Some((hash, fork)) if hash != tip => {
                    peer.leaves = Some(match self.chain.height_of(&hash) {
                        Some(height) => (height, PeerFault::Behind { height }),
                        None => {
                            let fork = left_at.map_or(fork, |left| left.min(fork));
                            (fork, PeerFault::LessWork { fork })
                        }
                    });
                }
                _ => {}
            }
        }
    }

    /// If only one peer knows the newest blocks, asks those again that were behind: they may have caught up. Returns whether there are any.
    fn ask_stragglers(&mut self) -> bool {
        if self.has_asked_again || self.usable().count() > 1 {
            return false;
        }
        self.has_asked_again = true;
        let is_late =
            |fault: &mut PeerFault| matches!(fault, PeerFault::Behind { .. } | PeerFault::FiltersMissing { .. });
        let late = self.peers.iter_mut().filter_map(|peer| peer.fault.take_if(is_late)).count();
        if late > 0 {
            self.learn_chains();
        }
        late > 0
    }

    /// Marks the chain from `height` on as not scanned; also lower blocks whose filters the peers have not agreed on yet.
    fn scan_again_from(&mut self, height: Height) {
        let Some(scanned) = self.findings.scanned.as_ref().filter(|scanned| scanned.height >= height) else { return };
        let height = match scanned.settled {
            Height::GENESIS => Height::GENESIS,
            settled => height.min(settled.next()),
        };
        self.findings.scanned = height.checked_sub_blocks(1).and_then(|last| {
            let block = self.chain.hash_at(last)?;
            Some(Scanned { height: last, block, filter_header: None, settled: last })
        });
    }
}

/// Checks that a peer has sent the right block, and returns the hash of its filter.
pub(super) fn checked_filter(height: Height, hash: &BlockHash, block: &Block) -> Result<FilterHash, PeerFault> {
    let (root, is_mutated) = merkle::root_and_mutation(&block.wtxids());
    // The hash identifies the header, and the Merkle root the transactions.
    if block.hash() != *hash || root != block.header.merkle_root || is_mutated {
        return Err(PeerFault::AlteredBlock { height });
    }
    Ok(BlockFilter::of(block, hash).hash())
}

/// A peer's claim about the filter of one block. A filter header commits to all filters below it. So if peers name the same header for the last block,
/// they agree on everything.
#[derive(Clone, Copy)]
struct Claim {
    previous: FilterHeader,
    hash: FilterHash,
}

impl Claim {
    fn header(&self) -> FilterHeader {
        self.hash.header(&self.previous)
    }
}

impl LightSync<'_> {
    /// Compares the usable peers at the lowest block where one of them leaves the best chain, and at last at the tip. Returns the first of them.
    fn compare(&mut self) -> Outcome<Option<usize>> {
        loop {
            let leaving = self.usable().filter_map(|peer| self.peers[peer].leaves.as_ref());
            let height = leaving.map(|(height, _)| *height).min().unwrap_or(self.chain.height());
            let mut heard: Vec<(usize, Claim)> = Vec::new();
            for peer in self.usable().collect::<Vec<_>>() {
                heard.push((peer, self.claim_of(peer, height)?));
            }
            let Some((first, claim)) = heard.first().copied() else { return Ok(None) };
            if let Some((second, other)) = heard.iter().find(|(_, other)| other.header() != claim.header()) {
                self.settle_dispute([first, *second], height.get(), [claim, *other])?;
                continue;
            }
            self.agreed.insert(height, claim.header());
            if heard.len() > 1 {
                self.witnessed = Some(height);
            }
            // Stop asking peers whose chains leave the best one here.
            let mut is_tip = true;
            for peer in self.peers.iter_mut().filter(|peer| peer.fault.is_none()) {
                if let Some((_, fault)) = peer.leaves.take_if(|(left_at, _)| *left_at == height) {
                    (peer.fault, is_tip) = (Some(fault), false);
                }
            }
            if is_tip {
                return Ok(Some(first));
            }
        }
    }

    fn claim_of(&mut self, peer: usize, height: Height) -> Outcome<Claim> {
        let (previous, hashes) = self.filter_hashes(peer, height, self.hash_at(height))?;
        let hash = *hashes.first().ok_or(PeerFault::FiltersMissing { height })?;
        Ok(Claim { previous, hash })
    }

    /// The hashes of filters from `start` to the block `stop`, and the filter header before them.
    fn filter_hashes(
        &mut self,
        peer: usize,
        start: Height,
        stop: BlockHash,
    ) -> Outcome<(FilterHeader, Vec<FilterHash>)> {
        self.ask(peer, vec![Message::GetFilters { start, stop, headers_only: true }])?;
        self.hear(|message| match message {
            Message::FilterHeaders { start: first, previous, hashes } if first == start => Some((previous, hashes)),
            _ => None,
        })
    }

    /// Finds out which of two peers lies about filters. Halving leads to the first block on which they differ. A filter follows from its block, so the
    /// block shows who is right.
    fn settle_dispute(&mut self, peers: [usize; 2], mut high: u32, mut claims: [Claim; 2]) -> Outcome<()> {
        // The peers agree below the height `low`: the last filter header there is `below`. At the height `high` they disagree.
        let (mut low, mut below) = (0, FilterHeader::ZERO);
        while low < high {
            let middle = low + (high - low) / 2;
            let height = Height::new(middle);
            let heard = [self.claim_of(peers[0], height)?, self.claim_of(peers[1], height)?];
            match heard[0].header() == heard[1].header() {
                true => (low, below) = (middle + 1, heard[0].header()),
                false => (high, claims) = (middle, heard),
            }
        }
        let height = Height::new(low);
        let (_, truth) = match self.fetch_block(peers[0], height) {
            // A peer that disconnects must not help a liar to win.
            Err(Break::Fault(fault)) => {
                self.peers[peers[0]].fault = Some(fault);
                self.fetch_block(peers[1], height)?
            }
            fetched => fetched?,
        };
        for (peer, claim) in peers.into_iter().zip(claims) {
            let fault = match claim {
                Claim { hash, .. } if hash != truth => PeerFault::FalseFilter { height },
                // It has claimed something else about the blocks below.
                Claim { previous, .. } if previous != below => PeerFault::Contradiction { height },
                _ => continue,
            };
            let known = &mut self.peers[peer].fault;
            if !known.as_ref().is_some_and(PeerFault::is_lie) {
                *known = Some(fault);
            }
        }
        // The liar may have been believed before.
        self.scan_again_from(height);
        Ok(())
    }

    /// Downloads a block of the best chain. Returns it with the hash of its filter.
    fn fetch_block(&mut self, peer: usize, height: Height) -> Outcome<(Arc<Block>, FilterHash)> {
        let hash = self.hash_at(height);
        self.ask(peer, vec![Message::GetData(vec![InventoryItem::Block(hash)])])?;
        let block = self.hear_block(height)?;
        let filter = checked_filter(height, &hash, &block)?;
        Ok((block, filter))
    }
}

/// Larger transactions count when they are confirmed.
const MAX_TRANSACTION_BYTES: usize = 100_000;

/// The limit for all unconfirmed transactions together, because peers can invent payments to the wallet.
const MAX_WAITING_BYTES: usize = 5_000_000;

/// With this limit the sum of their amounts cannot overflow.
const MAX_WAITING: usize = 5_000;

struct Pending {
    /// The wallet's own transactions that no peer has shown yet.
    own: BTreeMap<Wtxid, Txid>,
    /// The room that is left within these limits.
    count: usize,
    bytes: usize,
}

impl LightSync<'_> {
    /// Asks a peer for what it has announced. If it lacks a transaction that the wallet knows, asks the next peer too.
    /// Nothing is sent here: the orders decide what to send again.
    pub(super) fn ask_for_pending(&mut self, first: usize) -> Outcome<()> {
        let known = &self.findings.transactions;
        let bytes: usize = known.pending().map(Transaction::encoded_size).sum();
        let own: BTreeMap<Wtxid, Txid> =
            known.pending().map(|transaction| (transaction.wtxid(), transaction.txid())).collect();
        let count = MAX_WAITING.saturating_sub(own.len());
        let mut pending = Pending { own, count, bytes: MAX_WAITING_BYTES.saturating_sub(bytes) };
        let mut wanted = std::mem::take(&mut self.peers[first].announced);
        wanted.extend(pending.own.keys());
        let mut next = Some(first);
        while let Some(peer) = next {
            self.request_pending(peer, &Vec::from_iter(wanted), &mut pending)?;
            wanted = pending.own.keys().copied().collect();
            next = self.usable().find(|other| *other > peer).filter(|_| !wanted.is_empty());
        }
        // No peer has it, so its coins are free again.
        pending.own.values().for_each(|txid| self.findings.transactions.forget(txid));
        self.findings.transactions.forget_forged(self.addresses, &self.chain.next_context());
        Ok(())
    }

    fn request_pending(&mut self, peer: usize, wanted: &[Wtxid], pending: &mut Pending) -> Outcome<()> {
        for part in wanted.chunks(MAX_GET_DATA_ITEMS) {
            self.ask(peer, vec![Message::GetData(part.iter().copied().map(InventoryItem::Transaction).collect())])?;
            let mut open: BTreeSet<Wtxid> = part.iter().copied().collect();
            while !open.is_empty() {
                let (found, missing) = self.hear(|message| match message {
                    Message::Transaction(transaction) => Some((Some(transaction), Vec::new())),
                    Message::NotFound(items) => Some((None, items)),
                    _ => None,
                })?;
                for item in missing {
                    if let InventoryItem::Transaction(wtxid) = item {
                        open.remove(&wtxid);
                    }
                }
                if let Some(transaction) = found.filter(|transaction| open.remove(&transaction.wtxid())) {
                    pending.own.remove(&transaction.wtxid());
                    self.take_waiting(pending, &transaction);
                }
            }
        }
        Ok(())
    }

    fn take_waiting(&mut self, room: &mut Pending, transaction: &Transaction) {
        let size = transaction.encoded_size();
        let fits = room.count > 0 && size <= room.bytes.min(MAX_TRANSACTION_BYTES);
        if fits
            && check_loose_transaction(transaction).is_ok()
            && self.findings.transactions.take_pending(transaction, self.now.as_seconds(), self.addresses)
        {
            room.count -= 1;
            room.bytes -= size;
        }
    }
}
