//! Counts the operations of a double hash. The words here have no value. They only know whether the compiler could
//! compute it.

use std::cell::Cell;

use crate::bound::{self, Operations};
use crate::prepared::Prepared;

thread_local! {
    static COUNT: Cell<Operations> = Cell::default();
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Word {
    /// The same for all nonces: computed once a header, or by the compiler.
    Known,
    Unknown,
}

/// One more operation, unless all of its operands are known.
fn operation(operands: &[Word], counter: fn(&mut Operations) -> &mut u32) -> Word {
    if operands.iter().all(|word| *word == Word::Known) {
        return Word::Known;
    }
    let mut count = COUNT.get();
    *counter(&mut count) += 1;
    COUNT.set(count);
    Word::Unknown
}

fn splat(_number: u32) -> Word {
    Word::Known
}

fn add(a: Word, b: Word) -> Word {
    operation(&[a, b], |all| &mut all.additions)
}

/// Not counted: it is a part of `majority`.
fn xor(a: Word, _b: Word) -> Word {
    a
}

fn choose(e: Word, f: Word, g: Word) -> Word {
    operation(&[e, f, g], |all| &mut all.choices)
}

fn majority(a: Word, b: Word, c: Word, _ab: Word, _bc: Word) -> Word {
    choose(a, b, c)
}

fn big_sigma_0(x: Word) -> Word {
    operation(&[x], |all| &mut all.big_sigmas)
}

fn small_sigma_0(x: Word) -> Word {
    operation(&[x], |all| &mut all.small_sigmas)
}

use big_sigma_0 as big_sigma_1;
use small_sigma_0 as small_sigma_1;

double_hash!();

/// Counts the operations of this function.
fn counted<T>(work: impl FnOnce() -> T) -> (Operations, T) {
    COUNT.set(Operations::default());
    let result = work();
    (COUNT.get(), result)
}

#[test]
fn the_bounds_are_of_these_operations() {
    let prepared = Prepared::new(&[0; 80], &[0; 32]);
    let (fixed, start) = (FixedWords::new(&prepared), Start::new(&prepared, &prepared.midstates()[0]));
    let mut schedule = SharedSchedule([Word::Known; 64]);
    let (of_schedule, ()) = counted(|| schedule.compute(Word::Unknown, &fixed));
    let (of_hash, top) = counted(|| second_hash(&first_hash(&start, Word::Unknown, &schedule)));
    assert!(top == Word::Unknown);
    assert_eq!((of_schedule, of_hash), (bound::SCHEDULE, bound::HASH));
    let (of_single, _) = counted(|| second_hash(&single_first_hash(&start, Word::Unknown, &fixed)));
    let (of_both, _) = counted(|| {
        schedule.compute(Word::Unknown, &fixed);
        second_hash(&first_hash(&start, Word::Unknown, &schedule))
    });
    assert_eq!(of_single, of_both);
}

#[cfg(target_arch = "x86_64")]
#[test]
fn the_book_has_the_right_operation_counts() {
    assert_eq!([1, 16].map(|versions| bound::instructions(bound::AVX512, versions)), [2848.0, 2387.0 + 461.0 / 16.0]);
}
