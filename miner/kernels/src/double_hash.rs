//! A header's double hash with every shortcut. A kernel's word may be one number, or a vector of them.
//!
//! The shortcuts depend on SHA-256 and not on the instruction set. So they are written once, as a macro, and each
//! kernel's file has the operations. (Generic functions would be enough for numbers. But functions on vectors need the
//! kernel's `target_feature`, which a generic function cannot have.)
//!
//! Without shortcuts each nonce takes three compressions: two for the header's blocks, and one for the digest. This is
//! what the kernels leave out:
//!
//! - the first 64 bytes are compressed once for each header, which gives the midstate;
//! - rounds 0 to 3 of the second block: the nonce is the fourth word, so it is only added to two of the eight words;
//! - schedule words 16 and 17, and the constant parts of 18 to 31, because ten of the sixteen words are padding;
//! - the same for the padding of the digest's block;
//! - the last three rounds of the second hash, and half of the four before: its top word is final after round 60;
//! - the second block's message schedule, if several versions of a header are tried, because it is the same for all of
//!   them. It is computed once with the round constants, and read from memory for each version.
//!
//! `FirstHash` and `SecondHash` advance one round at a time, so that a kernel can run them one after the other or side
//! by side. `orders.rs` has both orders.
//!
//! Each round makes its `e`, and then the `a` of the round before. After that, nobody reads the oldest word of either half
//! again, so an instruction may overwrite it. Otherwise the compiler would have to copy it first, because instructions for
//! three operands overwrite one of them.

/// The sum of single words, from the left.
macro_rules! sum {
    ($first:expr $(, $more:expr)* $(,)?) => {{
        let total = $first;
        $( let total = add(total, $more); )*
        total
    }};
}

/// Repeats statements with a constant that takes these values: a list, or a range below 64.
macro_rules! unroll {
    ($index:ident in $first:literal..=$last:literal $body:block) => {
        unroll!($index in [
            0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21,
            22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42,
            43, 44, 45, 46, 47, 48, 49, 50, 51, 52, 53, 54, 55, 56, 57, 58, 59, 60, 61, 62, 63,
        ] {
            if const { matches!($index, $first..=$last) } $body
        })
    };
    ($index:ident in [$($value:expr),+ $(,)?] $body:block) => {
        $( { const $index: usize = $value; $body } )+
    };
}

/// Computes the schedule word with this index, stores it in place of the one sixteen before, and returns it with its
/// constant. `$term`s replace the usual four terms.
macro_rules! extended {
    ($w:expr, $index:expr) => {
        extended!(
            $w,
            $index,
            $w[$index % 16],
            $w[($index + 9) % 16],
            small_sigma_0($w[($index + 1) % 16]),
            small_sigma_1($w[($index + 14) % 16])
        )
    };
    ($w:expr, $index:expr, $($term:expr),+) => {{
        $w[$index % 16] = sum!($($term),+);
        add($w[$index % 16], splat(K[$index]))
    }};
}

/// Defines the double hash in a kernel's module. The module must have `Word`, `splat`, `add`, `xor`, `choose`, `majority`
/// and the four sigmas in scope. Every function gets the attributes.
macro_rules! double_hash {
    ($(#[$attribute:meta])*) => {
        use tally_lanes::{INITIAL, K};

        use crate::sha256;
        use crate::start::{DIGEST_A, DIGEST_BITS, DIGEST_E, FixedWords, HEADER_BITS, ONE_BIT, Start};

        /// Between two rounds: `e`, `f` and `g` are from after the last one, `a`, `b` and `c` from before it.
        #[derive(Clone, Copy)]
        struct State {
            a: Word,
            b: Word,
            c: Word,
            e: Word,
            f: Word,
            g: Word,
            /// `h` with the schedule word and the constant of the next round.
            ready: Word,
            /// What the last round added to `d`. With two more terms it becomes the new `a`.
            late: Word,
            /// `b ^ c`, which was `a ^ b` a round before. It makes the majority cheaper on processors without an
            /// instruction for that.
            bc: Word,
        }

        impl State {
            /// The first two rounds. `sums` are `h`, the schedule word and the constant of each of the first three.
            #[inline]
            $(#[$attribute])*
            fn begin([a, b, c, d, e, f, g]: [Word; 7], sums: [Word; 3]) -> State {
                let late = sum!(sums[0], choose(e, f, g), big_sigma_1(e));
                let mut state = State { a, b, c, e: add(d, late), f: e, g: f, ready: sums[1], late, bc: xor(b, c) };
                state.turn_to(sums[2]);
                state
            }

            /// One round. `next` is the schedule word of the round after it, with its constant.
            #[inline]
            $(#[$attribute])*
            fn turn(&mut self, next: Word) {
                self.turn_to(add(self.g, next));
            }

            /// One round, before one with this sum of `h`, schedule word and constant.
            #[inline]
            $(#[$attribute])*
            fn turn_to(&mut self, ready: Word) {
                let before = *self;
                self.half_turn(before.c, ready);
                self.a = before.next_a();
                (self.b, self.c, self.bc) = (before.a, before.b, xor(before.a, before.b));
            }

            /// The half of a round that makes `e` from `d`.
            #[inline]
            $(#[$attribute])*
            fn half_turn(&mut self, d: Word, ready: Word) {
                let State { e, f, g, .. } = *self;
                self.late = sum!(self.ready, choose(e, f, g), big_sigma_1(e));
                (self.e, self.f, self.g, self.ready) = (add(d, self.late), e, f, ready);
            }

            /// The half of the last round that makes `a`.
            #[inline]
            $(#[$attribute])*
            fn next_a(&self) -> Word {
                let State { a, b, c, .. } = *self;
                sum!(self.late, majority(a, b, c, xor(a, b), self.bc), big_sigma_0(a))
            }
        }

        /// The message schedule of the header's second block. It holds sixteen words at a time, each at its index modulo 16.
        struct HeaderSchedule([Word; 16]);

        impl HeaderSchedule {
            /// Computes words 16 to 31, without the terms that are zero or that do not depend on the nonces.
            #[inline]
            $(#[$attribute])*
            fn new(nonces: Word, fixed: &FixedWords) -> HeaderSchedule {
                let mut w = [splat(0); 16];
                w[0] = splat(fixed.word_16);
                w[1] = splat(fixed.word_17);
                w[2] = add(small_sigma_0(nonces), splat(fixed.word_18));
                w[3] = add(nonces, splat(fixed.word_19));
                w[4] = add(small_sigma_1(w[2]), splat(ONE_BIT));
                w[5] = small_sigma_1(w[3]);
                w[6] = add(small_sigma_1(w[4]), splat(HEADER_BITS));
                unroll!(I in [7, 8, 9, 10, 11, 12, 13] {
                    w[I] = add(small_sigma_1(w[I - 2]), w[I - 7]);
                });
                w[14] = sum!(small_sigma_1(w[12]), w[7], splat(sha256::small_sigma_0(HEADER_BITS)));

                let known = sha256::small_sigma_0(fixed.word_16).wrapping_add(HEADER_BITS);
                w[15] = sum!(small_sigma_1(w[13]), w[8], splat(known));
                HeaderSchedule(w)
            }

            /// Word `I` with its round constant. Ask for the words in order, from 7 on.
            #[inline]
            $(#[$attribute])*
            fn word<const I: usize>(&mut self) -> Word {
                let w = &mut self.0;
                match I {
                    // The padding: zeros, and the length.
                    7..=14 => splat(K[I]),
                    15 => splat(K[I].wrapping_add(HEADER_BITS)),
                    16..=31 => add(w[I % 16], splat(K[I])),
                    _ => extended!(w, I),
                }
            }
        }

        /// Words 7 to 63 of a [`HeaderSchedule`] with their round constants, in memory, where all versions read them.
        #[repr(align(64))]
        struct SharedSchedule([Word; 64]);

        impl SharedSchedule {
            $(#[$attribute])*
            fn compute(&mut self, nonces: Word, fixed: &FixedWords) {
                let mut schedule = HeaderSchedule::new(nonces, fixed);
                unroll!(I in 7..=63 {
                    self.0[I] = schedule.word::<I>();
                });
            }
        }

        /// The compression of the header's second block. After `begin`, it takes a turn with each of the words 7 to 63.
        struct FirstHash(State);

        impl FirstHash {
            /// Adds the nonces to the state after round 3, and does rounds 4 and 5.
            #[inline]
            $(#[$attribute])*
            fn begin(start: &Start, nonces: Word) -> FirstHash {
                let [a, b, c, d, e, f, g, _] = start.state;
                let [a, e] = [a, e].map(|word| add(splat(word), nonces));
                let [b, c, d, f, g] = [b, c, d, f, g].map(|word| splat(word));
                FirstHash(State::begin([a, b, c, d, e, f, g], start.sums.map(|sum| splat(sum))))
            }

            #[inline]
            $(#[$attribute])*
            fn turn(&mut self, word: Word) {
                self.0.turn(word);
            }

            /// The last round, and the sum with the midstate.
            #[inline]
            $(#[$attribute])*
            fn digest(self, start: &Start) -> [Word; 8] {
                let FirstHash(mut state) = self;
                let h = state.g;
                state.turn_to(splat(0));

                let mut digest = [state.next_a(), state.a, state.b, state.c, state.e, state.f, state.g, h];
                unroll!(I in [0, 1, 2, 3, 4, 5, 6, 7] {
                    digest[I] = add(digest[I], splat(start.midstate[I]));
                });
                digest
            }
        }

        /// The hash of the digest. After `begin`, it takes a turn with each of the words 4 to 58.
        struct SecondHash {
            state: State,
            /// Sixteen schedule words, each at its index modulo 16.
            w: [Word; 16],
        }

        impl SecondHash {
            /// Rounds 0 to 2. The initial state is known, so round 0 only adds the digest's first word to two constants.
            #[inline]
            $(#[$attribute])*
            fn begin(digest: &[Word; 8]) -> SecondHash {
                const S: [u32; 8] = INITIAL;
                let mut w = [splat(0); 16];
                w[..8].copy_from_slice(digest);

                let a = add(w[0], splat(DIGEST_A));
                let e = add(w[0], splat(DIGEST_E));
                let state = State::begin(
                    [a, splat(S[0]), splat(S[1]), splat(S[2]), e, splat(S[4]), splat(S[5])],
                    [
                        add(w[1], splat(K[1].wrapping_add(S[6]))),
                        add(w[2], splat(K[2].wrapping_add(S[5]))),
                        add(w[3], splat(K[3].wrapping_add(S[4]))),
                    ],
                );
                SecondHash { state, w }
            }

            #[inline]
            $(#[$attribute])*
            fn turn<const I: usize>(&mut self) {
                let word = self.word::<I>();
                self.state.turn(word);
            }

            /// Schedule word `I` with its round constant.
            #[inline]
            $(#[$attribute])*
            fn word<const I: usize>(&mut self) -> Word {
                let w = &mut self.w;
                match I {
                    // The digest.
                    0..=7 => add(w[I], splat(K[I])),

                    // The padding: a one bit, zeros, and the length.
                    8 => splat(K[I].wrapping_add(ONE_BIT)),
                    9..=14 => splat(K[I]),
                    15 => splat(K[I].wrapping_add(DIGEST_BITS)),

                    // A term that comes from the padding is a constant, or zero and left out.
                    16 => extended!(w, I, w[0], small_sigma_0(w[1])),
                    17 => extended!(w, I, w[1], small_sigma_0(w[2]), splat(sha256::small_sigma_1(DIGEST_BITS))),
                    18..=21 => extended!(w, I, w[I - 16], small_sigma_0(w[I - 15]), small_sigma_1(w[I - 18])),
                    22 => extended!(w, I, w[6], splat(DIGEST_BITS), small_sigma_0(w[7]), small_sigma_1(w[4])),
                    23 => extended!(w, I, w[7], w[0], splat(sha256::small_sigma_0(ONE_BIT)), small_sigma_1(w[5])),
                    24 => extended!(w, I, w[1], splat(ONE_BIT), small_sigma_1(w[6])),
                    25..=29 => extended!(w, I, w[I - 23], small_sigma_1(w[I - 18])),
                    30 => extended!(w, I, w[7], splat(sha256::small_sigma_0(DIGEST_BITS)), small_sigma_1(w[12])),
                    31 => extended!(w, I, w[8], splat(DIGEST_BITS), small_sigma_0(w[0]), small_sigma_1(w[13])),

                    _ => extended!(w, I),
                }
            }

            /// The early end. Returns the most significant word of the hash, its bytes reversed.
            ///
            /// That word is `e` after round 60, because rounds 61 to 63 only pass it on. It needs `a` from round 56, and
            /// only `e` from later rounds.
            #[inline]
            $(#[$attribute])*
            fn top_word(mut self) -> Word {
                /// The initial state's word is added together with the round constant.
                const LAST: u32 = K[60].wrapping_add(INITIAL[7]);
                let word_59 = self.word::<59>();
                let SecondHash { mut state, w } = self;
                let State { a, b, c, .. } = state;

                state.half_turn(c, add(state.g, word_59));
                let word_60 = sum!(w[12], w[5], small_sigma_0(w[13]), small_sigma_1(w[10]), splat(LAST));
                state.half_turn(b, add(word_60, state.g));
                state.half_turn(a, splat(0));
                state.e
            }
        }

        /// The headers' digests, with a schedule that was computed before.
        $(#[$attribute])*
        fn first_hash(start: &Start, nonces: Word, schedule: &SharedSchedule) -> [Word; 8] {
            let mut first = FirstHash::begin(start, nonces);
            unroll!(I in 7..=63 {
                first.turn(schedule.0[I]);
            });
            first.digest(start)
        }

        /// The headers' digests, with a schedule that is computed during the rounds: better for a single version.
        $(#[$attribute])*
        fn single_first_hash(start: &Start, nonces: Word, fixed: &FixedWords) -> [Word; 8] {
            let mut schedule = HeaderSchedule::new(nonces, fixed);
            let mut first = FirstHash::begin(start, nonces);
            unroll!(I in 7..=63 {
                first.turn(schedule.word::<I>());
            });
            first.digest(start)
        }

        /// The most significant word of each digest's hash, its bytes reversed.
        $(#[$attribute])*
        fn second_hash(digest: &[Word; 8]) -> Word {
            let mut second = SecondHash::begin(digest);
            unroll!(I in 4..=58 {
                second.turn::<I>();
            });
            second.top_word()
        }
    };
}

#[cfg(test)]
mod tests;
