//! Header chains that have not shown enough work: followed, but not kept.
//!
//! The index keeps every header forever, and headers can be cheap: blocks that are hours apart stay at the network's
//! easiest target. So a chain is kept only if its work comes near that of our tip, and reaches what the operator
//! demands.
//!
//! A long chain shows its work only at its end, so it comes **twice**. The first time the node checks each header in
//! full, adds its work, and forgets it. Of every [`LOW_WORK_MARK_EVERY`]th header it remembers one bit of a salted
//! hash. When the sum is enough, it asks for the chain again. A header enters the index once enough of the bits above
//! it have matched. Nobody else can compute the bits, so nobody can show one chain and then send another. (The method
//! is that of Bitcoin Core's `headerssync.h`, 2022.)

use std::collections::VecDeque;

use tally_consensus::difficulty;
use tally_consensus::error::RuleError;
use tally_consensus::header::{HeaderContext, MEDIAN_TIME_SPAN, ParentInfo, check_header, median_time_past};
use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::limits::{MAX_HEADERS, MAX_LOCATOR_HASHES};

use crate::chain::Chain;
use crate::chain::index::{BlockIndex, EntryId, work_of};
use crate::node::discovery::buckets::{Purpose, Secret};
use crate::node::limits::{LOW_WORK_MARK_EVERY, MAX_LOW_WORK_HELD, MAX_LOW_WORK_MARKS};
use crate::node::output::Output;
use crate::node::peers::peer::PeerId;
use crate::node::sync::ChainSync;

impl ChainSync {
    /// Begins to follow a chain whose first headers show too little work.
    pub fn begin_low_work(&mut self, id: PeerId, parent: EntryId, index: &BlockIndex, now: Timestamp) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.low_work = Some(Box::new(LowWorkChain::new(index, parent, self.secret.nonce(id, now))));
        }
    }

    pub fn continues_low_work(&self, id: PeerId, parent: &BlockHash) -> bool {
        let low_work = self.peers.get(id).and_then(|peer| peer.low_work.as_ref());
        low_work.is_some_and(|low_work| low_work.expects(parent))
    }

    /// Checks the next headers of the peer's chain. An invalid header ends the chain.
    pub fn follow_low_work(
        &mut self,
        id: PeerId,
        headers: &[Header],
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Followed, Box<InvalidHeader>> {
        let enough = self.enough_work(chain);
        let Some(peer) = self.peers.get_mut_untimed(id) else {
            return Ok(Followed::NOTHING);
        };
        let Some(mut low_work) = peer.low_work.take() else {
            return Ok(Followed::NOTHING);
        };

        let followed = low_work.follow(headers, enough, chain.params(), &self.secret, chain.date(now))?;
        peer.low_work = Some(low_work);
        Ok(followed)
    }

    /// Asks for more of the peer's chain, or stops following it. The index must have the headers to keep by then.
    pub fn continue_low_work(&mut self, id: PeerId, next: Next, chain: &Chain, now: Timestamp) -> Vec<Output> {
        let Some(peer) = self.peers.get_mut_untimed(id) else {
            return Vec::new();
        };

        match (next, peer.low_work.take()) {
            (Next::Ask, Some(low_work)) => {
                let locator = low_work.locator(chain.index());
                peer.low_work = Some(low_work);
                Vec::from_iter(self.get_headers(id, locator, now))
            }
            (Next::Proven, Some(low_work)) => {
                Vec::from_iter(self.continue_headers(id, &low_work.last.hash, chain.index(), now))
            }
            _ => self.headers_exhausted(id, chain, now),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Followed {
    /// The headers that may enter the index.
    pub keep: Vec<Header>,
    pub next: Next,
}

impl Followed {
    const NOTHING: Followed = Followed { keep: Vec::new(), next: Next::Stop };
}

/// What to do after a message of headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    Ask,
    /// The work has come a second time, and more headers follow. They are treated like those of any other chain.
    Proven,
    /// The chain ends, is too long, or is another one the second time.
    Stop,
}

#[derive(Debug)]
pub(crate) struct InvalidHeader {
    pub header: Header,
    pub error: RuleError,
}

/// A peer's chain that has not shown enough work.
#[derive(Debug)]
pub(super) struct LowWorkChain {
    /// The last header that the index has.
    start: EntryId,
    from: Cursor,
    last: Cursor,
    salt: u64,
    marks: Marks,
    pass: Pass,
}

#[derive(Debug)]
enum Pass {
    /// The chain shows its work.
    First,
    /// It comes again, to be kept.
    Second {
        /// The work that was demanded when this pass began.
        enough: Work,
        matched: usize,
        /// Headers with too few marks above them.
        held: VecDeque<Header>,
        /// The work has come a second time: what follows needs no marks.
        is_proven: bool,
    },
}

impl LowWorkChain {
    /// Follows a chain from `start` on. `salt` makes its marks unpredictable.
    fn new(index: &BlockIndex, start: EntryId, salt: u64) -> LowWorkChain {
        let from = Cursor::at(index, start);
        LowWorkChain { start, last: from.clone(), from, salt, marks: Marks::default(), pass: Pass::First }
    }

    /// Whether a header with this parent is the next one.
    fn expects(&self, parent: &BlockHash) -> bool {
        self.last.hash == *parent
    }

    /// Follows the next headers, each of which is the child of the one before. Returns those that may be kept.
    fn follow(
        &mut self,
        headers: &[Header],
        enough: Work,
        params: &Params,
        secret: &Secret,
        now: Timestamp,
    ) -> Result<Followed, Box<InvalidHeader>> {
        let mut keep = Vec::new();
        for header in headers {
            self.last.step(header, params, now).map_err(|error| Box::new(InvalidHeader { header: *header, error }))?;
            let is_marked = (u64::from(self.last.height.get()) ^ self.salt).is_multiple_of(LOW_WORK_MARK_EVERY);
            let mark = is_marked.then(|| mark(secret, self.salt, &self.last.hash));
            match &mut self.pass {
                Pass::First => {
                    if self.marks.count >= MAX_LOW_WORK_MARKS {
                        return Ok(Followed { keep, next: Next::Stop });
                    }
                    mark.into_iter().for_each(|bit| self.marks.push(bit));
                }
                Pass::Second { enough, matched, held, is_proven } => {
                    if mark.is_some() && !*is_proven {
                        if self.marks.get(*matched) != mark {
                            return Ok(Followed { keep, next: Next::Stop });
                        }
                        *matched += 1;
                    }
                    held.push_back(*header);
                    *is_proven |= self.last.work >= *enough;
                    let stay = if *is_proven { 0 } else { MAX_LOW_WORK_HELD };
                    keep.extend(held.drain(..held.len().saturating_sub(stay)));
                }
            }
        }
        Ok(Followed { keep, next: self.what_next(headers.len() == MAX_HEADERS, enough) })
    }

    /// What to do after a message. `has_more`: it was full, so more headers follow.
    fn what_next(&mut self, has_more: bool, enough: Work) -> Next {
        match &self.pass {
            Pass::First if self.last.work >= enough => {
                self.last = self.from.clone();
                self.pass = Pass::Second { enough, matched: 0, held: VecDeque::new(), is_proven: false };
                Next::Ask
            }
            Pass::Second { is_proven: true, .. } if has_more => Next::Proven,
            _ if has_more => Next::Ask,
            _ => Next::Stop,
        }
    }

    /// The locator to ask for the next headers with.
    fn locator(&self, index: &BlockIndex) -> Vec<BlockHash> {
        let mut locator = index.locator(self.start);
        if self.last.hash != self.from.hash {
            locator.insert(0, self.last.hash);
            locator.truncate(MAX_LOCATOR_HASHES);
        }
        locator
    }
}

fn mark(secret: &Secret, salt: u64, hash: &BlockHash) -> bool {
    secret.hash(Purpose::HeaderMark, &[&salt.to_le_bytes(), hash.as_bytes()]) & 1 == 1
}

/// The end of a chain of headers, with what is needed to judge the next one.
#[derive(Clone, Debug)]
struct Cursor {
    hash: BlockHash,
    height: Height,
    work: Work,
    anchor_time: Option<u32>,
    /// Times of the last headers, as many as the median is taken over. Its own is the last.
    times: VecDeque<u32>,
}

impl Cursor {
    fn at(index: &BlockIndex, id: EntryId) -> Cursor {
        let entry = index.get(id);
        let times: Vec<u32> = index.ancestry(id).take(MEDIAN_TIME_SPAN).map(|id| index.get(id).header.time).collect();
        Cursor {
            hash: entry.hash,
            height: entry.height,
            work: entry.work,
            anchor_time: index.anchor_time(id),
            times: times.into_iter().rev().collect(),
        }
    }

    /// Moves to the next header, if that is valid.
    fn step(&mut self, header: &Header, params: &Params, now: Timestamp) -> Result<(), RuleError> {
        let height = self.height.next();
        let parent_time = self.times.back().copied().unwrap_or(0);
        let context = HeaderContext {
            parent: Some(ParentInfo { hash: self.hash, invalid: false }),
            median_time_past: median_time_past(self.times.make_contiguous()),
            expected_bits: difficulty::next_bits(params, height, parent_time, self.anchor_time),
            now,
            limit: params.target_limit(),
        };
        check_header(header, &context)?;
        self.hash = header.hash();
        self.height = height;
        self.work += work_of(header.bits);
        self.anchor_time = self.anchor_time.or(Some(header.time));
        if self.times.len() >= MEDIAN_TIME_SPAN {
            self.times.pop_front();
        }
        self.times.push_back(header.time);
        Ok(())
    }
}

#[derive(Debug, Default)]
struct Marks {
    words: Vec<u64>,
    count: usize,
}

impl Marks {
    fn push(&mut self, bit: bool) {
        if self.count.is_multiple_of(64) {
            self.words.push(0);
        }
        if let Some(word) = self.words.last_mut() {
            *word |= u64::from(bit) << (self.count % 64);
        }
        self.count += 1;
    }

    fn get(&self, at: usize) -> Option<bool> {
        let word = self.words.get(at / 64).filter(|_| at < self.count)?;
        Some(word >> (at % 64) & 1 == 1)
    }
}
