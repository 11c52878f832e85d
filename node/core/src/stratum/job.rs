//! What a miner works at: a block template, prepared once for all connections ([`Work`]), and the [`Job`] that one
//! connection gets of it. The job's coinbase pays that connection's address ([`User`]) and holds its extra nonce.
//!
//! The coinbase's memo has the height (8 bytes), extranonce1 (4, the connection's), extranonce2 (8, the miner's), the
//! job's number (4) and the node's tag (8). So no two jobs, connections or nodes ever hash the same header. A miner
//! gets the encoding before extranonce1 and after extranonce2. It hashes the whole to the coinbase's wtxid, and that
//! with the branch to the Merkle root.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_consensus::header::MAX_SECONDS_AHEAD;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{LockHash, MerkleRoot, Wtxid, sha256d};
use tally_primitives::params::Params;
use tally_primitives::pow::Target;
use tally_primitives::units::{Height, Timestamp};
use tally_primitives::{encode, merkle};
use tally_stratum::{Difficulty, Notify};

use crate::mining::BlockTemplate;
use crate::node::Node;
use crate::node::output::Warning;
use crate::stratum::constants::{MAX_SHARES_PER_JOB, MAX_USER_CHARS, MAX_WORKER_CHARS};
use crate::stratum::error::{Refusal, UserError};

#[derive(Debug)]
pub struct Work {
    pub template: BlockTemplate,
    /// The hashes that lead from the coinbase to the Merkle root.
    branch: Vec<MerkleRoot>,
    /// That of a block.
    pub difficulty: Difficulty,
}

impl Work {
    pub fn new(template: BlockTemplate) -> Work {
        let leaves: Vec<Wtxid> = template.transactions.iter().map(|transaction| transaction.wtxid).collect();
        let (branch, difficulty) = (merkle::coinbase_branch(&leaves), Difficulty::of_target(&template.target));
        Work { template, branch, difficulty }
    }

    /// Whether shares of this older work can still become blocks. They cannot on another tip, or if the clock was set
    /// back so far that the node refuses their time.
    pub(super) fn keeps(&self, older: &Work) -> bool {
        let (old, new) = (&older.template, &self.template);
        old.prev_block == new.prev_block && old.current_time <= new.current_time.saturating_add(MAX_SECONDS_AHEAD)
    }
}

/// Why there is no work. Miners show this text to their owners, who may not own the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoWork {
    #[error("the node has just started: stay connected, work comes in a moment")]
    Starting,
    /// A block on an old tip would never become part of the best chain.
    #[error(
        "the node is still downloading the chain (block {height} of {best}): stay connected, work comes when it is done"
    )]
    Syncing { height: Height, best: Height },
    /// The node's own clock would refuse every block ([`Warning::ChainAhead`]).
    #[error(
        "the newest blocks are dated ahead of the node's clock, so there is no work for {hours} h: the node's owner should check date and time"
    )]
    ChainAhead {
        /// How long that lasts unless somebody corrects the clock.
        hours: u32,
    },
}

impl NoWork {
    pub fn of(node: &Node, now: Timestamp) -> Option<NoWork> {
        let chain = node.chain();
        if chain.is_syncing() {
            return Some(NoWork::Syncing { height: chain.tip().height, best: chain.best_header().height });
        }
        match node.chain_ahead(now) {
            Some(Warning::ChainAhead { seconds, .. }) => Some(NoWork::ChainAhead { hours: seconds.div_ceil(3_600) }),
            _ => None,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Job {
    pub(super) number: u32,
    pub(super) work: Arc<Work>,
    extranonce1: [u8; EXTRANONCE1_SIZE],
    /// The coinbase's encoding before extranonce1 and after extranonce2.
    before: Vec<u8>,
    after: Vec<u8>,
    difficulty: Difficulty,
    target: Target,
    /// Good shares so far.
    pub(super) shares: BTreeSet<Share>,
}

/// What makes a connection's coinbases different from all others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seat {
    pub extranonce1: [u8; EXTRANONCE1_SIZE],
    pub tag: [u8; TAG_SIZE],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Share {
    pub extranonce2: [u8; EXTRANONCE2_SIZE],
    pub time: u32,
    pub nonce: u32,
    pub version: u32,
}

#[derive(Clone, Debug)]
pub(crate) struct GoodShare {
    /// The difficulty that counts for the miner's hash rate.
    pub credit: Difficulty,
    /// Set when the share's hash is low enough for a block.
    pub block: Option<Arc<Block>>,
}

/// Bytes of extranonce1, which the server chooses.
pub(crate) const EXTRANONCE1_SIZE: usize = 4;

/// Bytes of extranonce2, which the miner counts up.
pub(crate) const EXTRANONCE2_SIZE: usize = 8;

/// Bytes of the node's tag, chosen at random when it starts.
pub const TAG_SIZE: usize = 8;

const NUMBER_SIZE: usize = 4;

impl Job {
    /// A job whose block pays `payout`, and whose shares must have this difficulty.
    pub fn new(number: u32, work: Arc<Work>, payout: LockHash, seat: &Seat, difficulty: Difficulty) -> Job {
        let mut extra = [0; EXTRANONCE1_SIZE + EXTRANONCE2_SIZE].to_vec();
        extra.extend_from_slice(&number.to_le_bytes());
        extra.extend_from_slice(&seat.tag);
        let mut before = encode::encode(&work.template.coinbase(payout, &extra));
        // The memo ends the encoding.
        let after = before.split_off(before.len() - NUMBER_SIZE - TAG_SIZE);
        before.truncate(before.len() - EXTRANONCE1_SIZE - EXTRANONCE2_SIZE);
        Job {
            number,
            extranonce1: seat.extranonce1,
            before,
            after,
            difficulty,
            target: difficulty.accepted_target(),
            shares: BTreeSet::new(),
            work,
        }
    }

    /// The job as the miner gets it. `clean` says that all earlier jobs are worthless.
    pub fn notify(&self, clean: bool) -> Notify {
        let template = &self.work.template;
        Notify {
            job: format!("{:x}", self.number),
            prev_block: template.prev_block,
            coinbase_1: self.before.clone(),
            coinbase_2: self.after.clone(),
            branch: self.work.branch.clone(),
            version: template.version,
            bits: template.bits,
            time: template.current_time,
            clean,
        }
    }

    /// Checks a share, and remembers it if it is good. `date` is the node's, which refuses later blocks.
    ///
    /// A hash that meets the block's target always counts, also where shares must be harder than a block.
    pub(crate) fn check_share(&mut self, share: &Share, date: Timestamp) -> Result<GoodShare, Refusal> {
        let template = &self.work.template;
        let latest = date.as_seconds().saturating_add(MAX_SECONDS_AHEAD);
        if share.time < template.min_time || share.time > latest {
            let (time, least) = (share.time, template.min_time);
            return Err(Refusal::bad(format!("ntime {time} is out of range: {least} to {latest} is allowed")));
        }
        let coinbase = self.coinbase(share);
        let header = self.header(&coinbase, share);
        let hash = header.hash();
        let is_block = template.target.is_met_by(&hash);
        let is_share = self.target.is_met_by(&hash);
        if !is_block && !is_share {
            return Err(Refusal::LowDifficulty { difficulty: self.difficulty.get() });
        }
        if self.shares.contains(share) {
            return Err(Refusal::DuplicateShare);
        }
        if self.shares.len() >= MAX_SHARES_PER_JOB && !is_block {
            return Err(Refusal::StaleJob);
        }
        if self.shares.len() < MAX_SHARES_PER_JOB {
            self.shares.insert(*share);
        }
        // A block whose hash is too high for a share counts as much as a block.
        let credit = if is_share { self.difficulty } else { self.difficulty.min(self.work.difficulty) };
        let block = if is_block { self.block(&coinbase, header) } else { None };
        Ok(GoodShare { credit, block })
    }

    fn coinbase(&self, share: &Share) -> Vec<u8> {
        [self.before.as_slice(), &self.extranonce1, &share.extranonce2, &self.after].concat()
    }

    fn header(&self, coinbase: &[u8], share: &Share) -> Header {
        let root = merkle::root_from_branch(&Wtxid::from_bytes(sha256d(coinbase)), &self.work.branch);
        let Share { version, time, nonce, .. } = *share;
        Header { version, time, nonce, ..self.work.template.header(root) }
    }

    /// The whole block. The coinbase always decodes, since the miner can only change bytes of its memo.
    fn block(&self, coinbase: &[u8], header: Header) -> Option<Arc<Block>> {
        let coinbase = encode::decode(coinbase, coinbase.len()).ok()?;
        Some(Arc::new(Block { header, ..self.work.template.block_with(coinbase) }))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct User {
    /// As the miner wrote it. Its shares repeat it.
    pub name: String,
    pub payout: Address,
    /// Whether `payout` is the node's own address, since the miner gave none.
    pub is_own: bool,
}

/// The longest name that is read as a worker's name instead of a mistyped address, unless it begins like an address.
const MAX_BARE_NAME: usize = 24;
/// How addresses of the known networks begin. A name that begins like this must be an address.
const KNOWN_PREFIXES: [&str; 3] = ["tally1", "ttally1", "dtally1"];
/// What may separate an address from a worker's name. Each pool has its own separator, and miners are used to theirs.
const SEPARATORS: [char; 7] = ['.', '_', '-', '/', ':', '+', '@'];

impl User {
    /// Reads `ADDRESS`, `ADDRESS.WORKER` (or with another separator), or a bare worker's name (empty, `x`, `rig1`)
    /// whose blocks pay `own`. What may be a mistyped address is never read as a worker's name: its owner would not be paid.
    pub fn parse(name: &str, params: &Params, own: Option<LockHash>) -> Result<User, UserError> {
        if name.len() > MAX_USER_CHARS {
            return Err(UserError::TooLong);
        }
        let (first, worker) = match name.split_once(SEPARATORS) {
            Some((address, worker)) if Address::parse_for(address, params).is_ok() => (address, worker),
            _ => name.split_once('.').unwrap_or((name, "")),
        };
        let is_plain = |text: &str| text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_+:@/.".contains(&byte));
        if worker.len() > MAX_WORKER_CHARS || !is_plain(worker) {
            return Err(UserError::BadWorker);
        }
        let (payout, is_own) = if looks_like_an_address(first, params) {
            let address = Address::parse_for(first, params);
            (address.map_err(|error| UserError::BadAddress { reason: error.to_string() })?, false)
        } else if !is_plain(first) {
            return Err(UserError::BadWorker);
        } else {
            (Address::new(params.address_prefix.clone(), own.ok_or(UserError::NoAddress)?), true)
        };
        Ok(User { name: name.to_owned(), payout, is_own })
    }
}

fn looks_like_an_address(text: &str, params: &Params) -> bool {
    let text = text.to_ascii_lowercase();
    let own = format!("{}1", params.address_prefix);
    text.len() > MAX_BARE_NAME || text.starts_with(&own) || KNOWN_PREFIXES.iter().any(|prefix| text.starts_with(prefix))
}

#[cfg(test)]
mod tests;
