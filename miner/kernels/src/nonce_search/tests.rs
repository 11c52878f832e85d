use super::{NONCES, NonceSearch};
use crate::sha256::{meets, sha256d};

fn with_nonce(mut header: [u8; 80], nonce: u32) -> [u8; 80] {
    header[76..].copy_from_slice(&nonce.to_le_bytes());
    header
}

#[test]
fn any_number_of_threads_finds_the_lowest_nonce() {
    // One hash in 256 is enough, so several threads find a nonce at the same time.
    let mut target = [0xff; 32];
    target[0] = 0;

    for header in (0..40).map(|byte| [byte; 80]) {
        let lowest = (0..).find(|nonce| meets(&sha256d(&with_nonce(header, *nonce)), &target));

        for threads in [1, 2, 7] {
            let search = NonceSearch { threads, ..NonceSearch::new(&header, &target) };
            assert_eq!(search.finish(), lowest);
        }
    }
}

#[test]
fn no_more_is_tried_than_allowed() {
    let mut search = NonceSearch::new(&[0; 80], &[0; 32]);
    assert!(search.step(5).is_none());
    assert_eq!(search.tries(), 5);
    assert!(!search.is_exhausted());

    search.next = NONCES - 3;
    for _ in 0..2 {
        assert!(search.step(u64::MAX).is_none());
        assert_eq!(search.tries(), NONCES);
        assert!(search.is_exhausted());
    }
    assert_eq!(search.finish(), None);
}
