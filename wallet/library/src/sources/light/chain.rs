//! Headers, checked like a node checks them: links, proof of work, difficulty, times. Of all chains that peers show, the one with the most work is
//! kept.

use tally_consensus::RuleError;
use tally_consensus::deployment::{DeploymentStatus, signals};
use tally_consensus::difficulty::{ANCHOR_HEIGHT, next_bits};
use tally_consensus::header::{HeaderContext, MEDIAN_TIME_SPAN, ParentInfo, check_header, median_time_past};
use tally_consensus::inputs::InputContext;
use tally_primitives::block::Header;
use tally_primitives::deployment::{DeploymentState, RuleChange};
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::{Target, Work};
use tally_primitives::units::{Height, Timestamp};

use super::PeerFault;

/// 160 MB, or four years with a block every minute. A chain without end must not fill the memory.
pub const MAX_HEADERS: u32 = 2_000_000;

/// The latest time that a header can have.
const END_OF_TIME: Timestamp = Timestamp::from_seconds(u32::MAX);

/// A locator begins with this many consecutive blocks. Then the steps double.
const DENSE_ENTRIES: u32 = 10;

/// The chain with the most work that any peer has shown. Each header takes 80 bytes and contains the hash of its parent.
#[derive(Debug)]
pub struct HeaderChain {
    params: Params,
    limit: Target,
    /// Whether the nodes may date blocks ahead of every clock (`setclockahead`). Blocks on demand do so.
    moves_date: bool,
    headers: Vec<Header>,
    tip: BlockHash,
    /// The lowest fork of all reorganisations since [`HeaderChain::take_left_at`].
    left_at: Option<Height>,
}

/// The chain of one peer, compared with the kept one.
#[derive(Debug)]
pub struct Branch {
    fork: u32,
    /// The headers after the fork.
    headers: Vec<Header>,
    pub tip: BlockHash,
    work: Work,
    /// The work of the kept chain above the fork.
    rival: Work,
}

impl Branch {
    pub fn fork(&self) -> Height {
        Height::new(self.fork)
    }

    /// Whether the branch is a part of the kept chain.
    pub fn is_kept(&self) -> bool {
        self.headers.is_empty()
    }
}

impl HeaderChain {
    pub fn new(params: Params) -> HeaderChain {
        let genesis = params.genesis().header;
        let (tip, limit) = (genesis.hash(), params.target_limit());
        let moves_date = ![Params::mainnet(), Params::testnet()].iter().any(|public| public.genesis_hash() == tip);
        HeaderChain { params, limit, moves_date, headers: vec![genesis], tip, left_at: None }
    }

    /// Continues with headers that were checked and saved before, as far as they are undamaged: each must have the hash that the next one contains,
    /// and the last one must be `tip`.
    pub fn resume(&mut self, kept: &[[u8; Header::SIZE]], tip: &BlockHash) {
        let mut next = kept.iter().map(Header::from_bytes).peekable();
        while let Some(header) = next.next().filter(|header| header.prev_block == self.tip) {
            let hash = header.hash();
            if next.peek().map_or(*tip, |next| next.prev_block) != hash {
                break;
            }
            self.push(header, hash);
        }
    }

    fn push(&mut self, header: Header, hash: BlockHash) {
        self.headers.push(header);
        self.tip = hash;
    }

    pub fn height(&self) -> Height {
        Height::new(u32::try_from(self.headers.len()).unwrap_or(u32::MAX).saturating_sub(1))
    }

    pub fn tip(&self) -> BlockHash {
        self.tip
    }

    /// Genesis first.
    pub fn headers(&self) -> &[Header] {
        &self.headers
    }

    pub fn header_at(&self, height: Height) -> Option<&Header> {
        self.headers.get(usize::try_from(height.get()).ok()?)
    }

    pub fn hash_at(&self, height: Height) -> Option<BlockHash> {
        match self.header_at(height.next()) {
            Some(next) => Some(next.prev_block),
            None => (height == self.height()).then_some(self.tip),
        }
    }

    /// The facts for checking the inputs of a transaction in the next block.
    pub fn next_context(&self) -> InputContext {
        InputContext {
            height: self.height().next(),
            coinbase_maturity: self.params.coinbase_maturity,
            genesis: self.hash_at(Height::GENESIS).unwrap_or_default(),
        }
    }

    /// The first block that has to obey a change of the rules, if enough miners have signalled it.
    pub fn active_since(&self, change: RuleChange) -> Option<Height> {
        let deployment = self.params.deployment(change)?;
        let mut status = DeploymentStatus::first(deployment);
        let mut height = Height::GENESIS;
        for window in self.headers.chunks_exact(deployment.window as usize) {
            height = height.saturating_add(deployment.window);
            let signalling = window.iter().filter(|header| signals(header.version, deployment.bit)).count();
            status = status.next(deployment, height, u32::try_from(signalling).unwrap_or(u32::MAX));
        }
        (status.state == DeploymentState::Active).then_some(status.since)
    }

    /// The height of a block on this chain. Searches from the end, because most questions are about new blocks.
    pub fn height_of(&self, hash: &BlockHash) -> Option<Height> {
        if self.tip == *hash {
            return Some(self.height());
        }
        let child = self.headers.iter().rposition(|header| header.prev_block == *hash)?;
        Some(Height::new(u32::try_from(child.checked_sub(1)?).ok()?))
    }

    /// The last block in common with the chain at the time of the last call, if there was a reorganisation since.
    pub fn take_left_at(&mut self) -> Option<Height> {
        self.left_at.take()
    }

    /// Hashes that show a peer where this chain runs. They begin with the tip's parent, so that a peer on the same chain always has something to
    /// answer.
    pub fn locator(&self) -> Vec<(Height, BlockHash)> {
        let mut locator = Vec::new();
        let (mut height, mut step) = (self.height().get().saturating_sub(1), 1);
        while height > 0 {
            locator.extend(self.hash_at(Height::new(height)).map(|hash| (Height::new(height), hash)));
            if height < self.height().get().saturating_sub(DENSE_ENTRIES) {
                step *= 2;
            }
            height = height.saturating_sub(step);
        }
        locator.extend(self.hash_at(Height::GENESIS).map(|hash| (Height::GENESIS, hash)));
        locator
    }

    /// The chain of a peer that has this block in common.
    pub fn branch_at(&self, fork: Height, hash: BlockHash) -> Branch {
        Branch { fork: fork.get(), headers: Vec::new(), tip: hash, work: Work::ZERO, rival: Work::ZERO }
    }

    /// Adds headers to a peer's chain; each must follow the one before. As soon as that chain has more work than the kept one, it replaces it (a
    /// reorganisation). An error names the first header that breaks a rule.
    pub fn extend(&mut self, branch: &mut Branch, headers: &[Header], now: Timestamp) -> Result<(), PeerFault> {
        for header in headers {
            let next = Height::new(branch.fork).next();
            if branch.is_kept() && self.header_at(next) == Some(header) {
                branch.fork = next.get();
                branch.tip = self.hash_at(next).unwrap_or_default();
                continue;
            }
            self.check(branch, header, now)?;
            branch.tip = header.hash();
            if branch.is_kept() && branch.fork == self.height().get() {
                self.push(*header, branch.tip);
                branch.fork = self.height().get();
                continue;
            }
            if branch.is_kept() {
                branch.work = Work::ZERO;
                branch.rival = self.headers.iter().skip(next.get() as usize).map(work_of).sum();
            }
            branch.work += work_of(header);
            branch.headers.push(*header);
            if branch.work > branch.rival {
                self.switch_to(branch);
            }
        }
        Ok(())
    }

    /// Replaces the kept chain above the fork with the branch, which has more work.
    fn switch_to(&mut self, branch: &mut Branch) {
        self.headers.truncate(branch.fork as usize + 1);
        self.headers.append(&mut branch.headers);
        self.tip = branch.tip;
        let left_at = Height::new(branch.fork);
        self.left_at = Some(self.left_at.map_or(left_at, |known| known.min(left_at)));
        branch.fork = self.height().get();
    }

    fn check(&self, branch: &Branch, header: &Header, now: Timestamp) -> Result<(), PeerFault> {
        let above = u32::try_from(branch.headers.len()).unwrap_or(u32::MAX);
        let parent = branch.fork.saturating_add(above);
        if parent >= MAX_HEADERS {
            return Err(PeerFault::TooManyHeaders { max: MAX_HEADERS });
        }
        let on_branch = |height: u32| match height.checked_sub(branch.fork + 1) {
            Some(place) => branch.headers.get(place as usize),
            None => self.headers.get(height as usize),
        };
        let times: Vec<u32> = (0..)
            .take(MEDIAN_TIME_SPAN)
            .map_while(|back: u32| parent.checked_sub(back))
            .filter_map(|height| on_branch(height).map(|header| header.time))
            .collect();
        let anchor_time =
            (parent >= ANCHOR_HEIGHT.get()).then(|| on_branch(ANCHOR_HEIGHT.get()).map(|header| header.time)).flatten();
        let height = Height::new(parent).next();
        let context = HeaderContext {
            parent: Some(ParentInfo { hash: branch.tip, invalid: false }),
            median_time_past: median_time_past(&times),
            expected_bits: next_bits(&self.params, height, times.first().copied().unwrap_or(0), anchor_time),
            now: if self.moves_date { END_OF_TIME } else { now },
            limit: self.limit,
        };
        check_header(header, &context).map_err(|source| match source {
            // The peer may be right, and this machine's clock wrong.
            RuleError::TimeTooFarAhead { time, now } => PeerFault::DatedAhead { height, seconds: time - now },
            source => PeerFault::BadHeader { height, source },
        })
    }
}

fn work_of(header: &Header) -> Work {
    header.bits.to_target().map_or(Work::ZERO, |target| target.work())
}
