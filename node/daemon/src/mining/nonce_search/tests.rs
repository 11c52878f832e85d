use std::iter;

use tally_primitives::block::Header;
use tally_primitives::params::Params;
use tally_primitives::pow::Target;

use super::{NONCES, NonceSearch};

fn header_at(time: u32) -> Header {
    Header { time, ..Params::devnet().genesis().header }
}

#[test]
fn any_number_of_threads_finds_the_lowest_nonce() {
    // One hash in 256 is enough, so several threads find a nonce at the same time.
    let mut bytes = [0xff; 32];
    bytes[0] = 0;
    let target = Target::from_be_bytes(bytes);

    for time in 0..40 {
        let mut headers = (0..).map(|nonce| Header { nonce, ..header_at(time) });
        let lowest = headers.find(|header| target.is_met_by(&header.hash()));

        for threads in [1, 2, 7] {
            let mut search = NonceSearch { threads, ..NonceSearch::new(header_at(time), target) };
            assert_eq!(iter::repeat_with(|| search.step(u64::MAX)).flatten().next(), lowest);
        }
    }
}

#[test]
fn no_more_is_tried_than_allowed() {
    let mut search = NonceSearch::new(header_at(0), Target::from_be_bytes([0; 32]));
    assert!(search.step(5).is_none());
    assert_eq!(search.tries(), 5);
    assert!(!search.is_exhausted());

    search.next = NONCES - 3;
    for _ in 0..2 {
        assert!(search.step(u64::MAX).is_none());
        assert_eq!(search.tries(), NONCES);
        assert!(search.is_exhausted());
    }
}
