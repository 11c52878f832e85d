//! The loop over nonces and versions.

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
