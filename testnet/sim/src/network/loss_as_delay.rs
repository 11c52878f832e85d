//! Packet loss. It delays a message and never drops one.

use tally_primitives::random::Random;

use crate::network::bandwidth::SEGMENT_BYTES;

/// Segments of a message from which on the receiver's repeated acknowledgements cause a fast retransmission (RFC 5681).
const FAST_RETRANSMIT_SEGMENTS: usize = 4;

/// The least time that a sender waits for an acknowledgement before it sends again: as Linux does (RFC 6298 has a
/// second).
const MIN_TIMEOUT_MICROS: u64 = 200_000;

/// The same packet is lost at most this often. After more losses TCP would end the connection.
const MAX_LOSSES: u32 = 6;

const MILLION: u64 = 1_000_000;

/// The delay that losses add to a message. Peers talk over TCP, which sends a lost packet again, so a loss is a delay
/// and never a gap. For the same reason nothing arrives twice or out of order on one connection. Between connections
/// everything may. `loss` counts lost packets out of a million. A packet without bytes of its own is never lost: it is
/// a further piece of a frame, which travels with the first.
pub(super) fn delay_micros(bytes: usize, one_way_micros: u64, loss: u64, random: &mut Random) -> u64 {
    let segments = bytes.div_ceil(SEGMENT_BYTES);
    if loss == 0 || segments == 0 || !random.chance(any_of(segments, loss), MILLION) {
        return 0;
    }
    let round_trip = 2 * one_way_micros;
    let mut timeout = MIN_TIMEOUT_MICROS.max(2 * round_trip);
    // The receiver notices a gap in a long message within a round trip. At a message's end only a time-out helps.
    let mut delay = if segments >= FAST_RETRANSMIT_SEGMENTS { round_trip } else { timeout };
    for _ in 1..MAX_LOSSES {
        if !random.chance(loss, MILLION) {
            break;
        }
        timeout *= 2;
        delay += timeout;
    }
    delay
}

/// The probability that one of these packets is lost, out of a million.
fn any_of(segments: usize, loss: u64) -> u64 {
    let kept = MILLION - loss.min(MILLION);
    let mut all_kept = MILLION;
    let mut square = kept;
    let mut left = segments;
    // kept ^ segments by repeated squaring, in whole millionths: the same on every machine.
    while left > 0 {
        if left % 2 == 1 {
            all_kept = all_kept * square / MILLION;
        }
        square = square * square / MILLION;
        left /= 2;
    }
    MILLION - all_kept
}
