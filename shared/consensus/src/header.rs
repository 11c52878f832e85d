//! Rules about a header, with what the chain knows about its parent (HDR-01 to HDR-07).

use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::{CompactTarget, Target};
use tally_primitives::units::Timestamp;

use crate::error::{BitsFault, ParentFault, RuleError};

/// The number of headers whose median time counts (HDR-05).
pub const MEDIAN_TIME_SPAN: usize = 11;

/// How far a header's time may be ahead of our own clock, in seconds (HDR-06).
pub const MAX_SECONDS_AHEAD: u32 = 2 * 60 * 60;

/// The top three bits of every version (HDR-07). Miners may change others to get more headers to hash (BIP 320).
pub const VERSION_TOP_BITS: u32 = 0b001 << 29;

/// The bits that HDR-07 looks at.
pub(crate) const VERSION_TOP_MASK: u32 = 0b111 << 29;

/// What the chain knows about the block that a header names as its parent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ParentInfo {
    /// The parent's hash.
    pub hash: BlockHash,
    /// Whether it, or a block below it, broke a rule.
    pub invalid: bool,
}

/// The facts that the rules about a header need, looked up by the caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeaderContext {
    /// The parent, if it is known.
    pub parent: Option<ParentInfo>,
    /// [`median_time_past`] of the parent and the headers below it.
    pub median_time_past: u32,
    /// The result of [`next_bits`](crate::difficulty::next_bits) for this height, on this branch.
    pub expected_bits: CompactTarget,
    /// Our own clock.
    pub now: Timestamp,
    /// The easiest target of the network.
    pub limit: Target,
}

/// Checks all rules about a header: first the cheap ones that need nothing else, then those about its place in the
/// chain.
///
/// # Errors
/// The first rule that is broken.
pub fn check_header(header: &Header, context: &HeaderContext) -> Result<(), RuleError> {
    check_header_alone(header, &context.limit)?;
    check_parent(header, context.parent.as_ref())?;
    check_expected_bits(header, context.expected_bits)?;
    check_time_after_median(header, context.median_time_past)?;
    check_time_not_ahead(header, context.now)
}

/// Checks the rules that need nothing but the header and the network's limit: HDR-02, HDR-01 and HDR-07. They cost the
/// node one hash. An attacker must do a block's work to pass them, so nobody can flood a node with headers.
///
/// # Errors
/// The first rule that is broken.
pub fn check_header_alone(header: &Header, limit: &Target) -> Result<(), RuleError> {
    check_bits(header, limit)?;
    check_work(header, limit)?;
    check_version(header)
}

/// HDR-01: the header's hash is at most its target. The hash is read as a number, and the target is what its bits stand
/// for.
///
/// # Errors
/// [`RuleError::HashAboveTarget`], or [`RuleError::UnacceptableBits`] if the bits stand for no target at all.
pub fn check_work(header: &Header, limit: &Target) -> Result<(), RuleError> {
    let target = acceptable_target(header.bits, limit)?;
    let hash = header.hash();
    if target.is_met_by(&hash) { Ok(()) } else { Err(RuleError::HashAboveTarget { hash, target }) }
}

/// HDR-02: bits is canonical, positive and no easier than the network's limit. Each target has exactly one form, so
/// that no two programs can disagree about a header.
///
/// # Errors
/// [`RuleError::UnacceptableBits`].
pub fn check_bits(header: &Header, limit: &Target) -> Result<(), RuleError> {
    acceptable_target(header.bits, limit).map(|_| ())
}

/// HDR-03: bits is what the difficulty rule asks for at this height. Miners cannot choose how hard their work is.
///
/// # Errors
/// [`RuleError::WrongBits`].
pub fn check_expected_bits(header: &Header, expected: CompactTarget) -> Result<(), RuleError> {
    if header.bits == expected { Ok(()) } else { Err(RuleError::WrongBits { bits: header.bits, expected }) }
}

/// HDR-04: the parent is known and not invalid.
///
/// # Errors
/// [`RuleError::BadParent`].
pub fn check_parent(header: &Header, parent: Option<&ParentInfo>) -> Result<(), RuleError> {
    let fault = match parent {
        Some(info) if info.hash != header.prev_block => ParentFault::Unknown,
        None => ParentFault::Unknown,
        Some(info) if info.invalid => ParentFault::Invalid,
        Some(_) => return Ok(()),
    };
    Err(RuleError::BadParent { parent: header.prev_block, fault })
}

/// HDR-05: time is greater than the median of the last 11 headers'.
///
/// # Errors
/// [`RuleError::TimeTooOld`].
pub fn check_time_after_median(header: &Header, median_time_past: u32) -> Result<(), RuleError> {
    if header.time > median_time_past {
        Ok(())
    } else {
        Err(RuleError::TimeTooOld { time: header.time, median_time_past })
    }
}

/// HDR-06: time is at most 2 hours ahead of now. A header that breaks only this rule may be accepted later.
///
/// # Errors
/// [`RuleError::TimeTooFarAhead`].
pub fn check_time_not_ahead(header: &Header, now: Timestamp) -> Result<(), RuleError> {
    let latest = now.saturating_add_millis(u64::from(MAX_SECONDS_AHEAD) * 1_000);
    if Timestamp::from_seconds(header.time) <= latest {
        Ok(())
    } else {
        Err(RuleError::TimeTooFarAhead { time: header.time, now: now.as_seconds() })
    }
}

/// HDR-07: version's top three bits are 001.
///
/// # Errors
/// [`RuleError::BadVersion`].
pub fn check_version(header: &Header) -> Result<(), RuleError> {
    if header.version & VERSION_TOP_MASK == VERSION_TOP_BITS {
        Ok(())
    } else {
        Err(RuleError::BadVersion { version: header.version })
    }
}

/// The median of the times of the last [`MEDIAN_TIME_SPAN`] headers, given in any order.
///
/// Near genesis there are fewer. If their number is even, the later of the two middle ones counts, as in Bitcoin.
/// Without any header the result is 0. Only the first eleven times count, should the caller pass more.
pub fn median_time_past(times: &[u32]) -> u32 {
    let count = times.len().min(MEDIAN_TIME_SPAN);
    let mut sorted = [0u32; MEDIAN_TIME_SPAN];
    let recent = &mut sorted[..count];
    recent.copy_from_slice(&times[..count]);
    recent.sort_unstable();
    recent.get(count / 2).copied().unwrap_or(0)
}

/// The target that the bits stand for, if a block of this network may have them (HDR-02).
fn acceptable_target(bits: CompactTarget, limit: &Target) -> Result<Target, RuleError> {
    let fault = match bits.to_target() {
        Ok(target) if target <= *limit => return Ok(target),
        Ok(_) => BitsFault::TooEasy { limit: limit.to_compact() },
        Err(source) => BitsFault::NoTarget { source },
    };
    Err(RuleError::UnacceptableBits { bits, fault })
}
