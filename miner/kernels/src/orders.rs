//! The loop over nonces and versions, in two orders. Both do the same operations, and find the same hits.
//!
//! Each round of SHA-256 needs the result of the round before. In the *serial* order a lane has one hash under way, so a
//! processor with many vector units leaves some of them idle while it waits. The *overlapped* order gives them work
//! that waits for something else: the first hash of the next header, round by round beside the second hash of this one.
//!
//! ```text
//! serial       first 0 | second 0 | first 1  | second 1 | first 2 | second 2
//!
//! overlapped   first 0 | first 1  | first 2  |
//!                      | second 0 | second 1 | second 2
//! ```
//!
//! These two fit together. The first hash needs eight registers, because its schedule is in memory. The second needs
//! eight, and sixteen for its schedule. AVX-512 has 32. Two whole double hashes would need 48, and are slower than one.
//! AVX2 has only sixteen registers, and gains nothing from overlapping.

/// Defines `scan`, the serial order, in a kernel's module. It uses the functions that [`double_hash`] defines there,
/// and `LANES`, `nonces_from` (the words of the next `LANES` nonces), and `lanes_without` (a bit for each lane that has
/// none of these bits).
macro_rules! scan {
    ($(#[$attribute:meta])*) => {
        use crate::candidates;

        /// Tries all versions with all nonces, `LANES` nonces at a time.
        $(#[$attribute])*
        pub(super) fn scan(prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
            let fixed = FixedWords::new(prepared);
            let starts = Start::all(prepared);
            let zeros = candidates::zero_bits(prepared.target_top);
            let mut schedule = SharedSchedule([splat(0); 64]);

            for run in candidates::runs(nonces, LANES) {
                let words = nonces_from(run.nonce(0));
                if starts.len() > 1 {
                    schedule.compute(words, &fixed);
                }

                for (version, start) in starts.iter().enumerate() {
                    let digest = match starts.len() {
                        1 => single_first_hash(start, words, &fixed),
                        _ => first_hash(start, words, &schedule),
                    };
                    let lanes = lanes_without(zeros, second_hash(&digest));
                    if lanes != 0 {
                        run.confirm(prepared, version, 0, lanes, hits);
                    }
                }
            }
        }
    };
}

/// Defines `overlapped_scan` beside the `scan` of [`scan`].
#[cfg_attr(not(target_arch = "x86_64"), allow(unused_macros, reason = "only `avx512` and a test use it"))]
macro_rules! overlapped_scan {
    ($(#[$attribute:meta])*) => {
        /// Headers between their first hash and their second.
        struct Waiting {
            run: candidates::NonceRun,
            version: usize,
        }

        /// Hashes `digest`, and replaces it by the digest of the next headers. Returns the top word of the old digest's
        /// hash, as `second_hash` does.
        #[inline(never)] // Inside the loop it is slower.
        $(#[$attribute])*
        fn overlapped_step(digest: &mut [Word; 8], start: &Start, nonces: Word, schedule: &SharedSchedule) -> Word {
            let mut second = SecondHash::begin(digest);
            let mut first = FirstHash::begin(start, nonces);

            // The first hash begins at a later word, because it skips its first rounds.
            let first_words = &schedule.0[3..];
            unroll!(I in 4..=58 {
                first.turn(first_words[I]);
                second.turn::<I>();
            });

            // It also has no early end.
            first.turn(schedule.0[62]);
            first.turn(schedule.0[63]);

            let top_word = second.top_word();
            *digest = first.digest(start);
            top_word
        }

        /// Tries all versions with all nonces. With a single version, the next headers are those of the next nonces.
        $(#[$attribute])*
        fn overlapped_scan(prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
            let fixed = FixedWords::new(prepared);
            let starts = Start::all(prepared);
            let zeros = candidates::zero_bits(prepared.target_top);
            let mut schedule = SharedSchedule([splat(0); 64]);

            // In the first step no headers are waiting, so its second hash means nothing.
            let mut waiting = None;
            let mut digest = [splat(0); 8];

            for run in candidates::runs(nonces, LANES) {
                let words = nonces_from(run.nonce(0));
                schedule.compute(words, &fixed);

                for (version, start) in starts.iter().enumerate() {
                    let lanes = lanes_without(zeros, overlapped_step(&mut digest, start, words, &schedule));
                    let finished = waiting.replace(Waiting { run, version });
                    if lanes != 0 && let Some(finished) = finished {
                        finished.run.confirm(prepared, finished.version, 0, lanes, hits);
                    }
                }
            }

            // One more step finishes the last headers, and its first hash means nothing. With a call of `second_hash`
            // here, the compiler would no longer inline that function in `scan`, which would get slower.
            if let Some(last) = waiting {
                let top_word = overlapped_step(&mut digest, &starts[last.version], splat(0), &schedule);
                last.run.confirm(prepared, last.version, 0, lanes_without(zeros, top_word), hits);
            }
        }
    };
}
