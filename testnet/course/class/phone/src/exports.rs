//! The functions that JavaScript calls, and the one that it offers: random bytes, without which there are no secrets.
//!
//! The page asks for room, writes a question there, and reads the answer where [`answer`] says. JavaScript writes only
//! into memory that `allocate` has filled with zeros before, and into the buffers for random bytes, which their owners
//! give for this.

#![allow(unsafe_code, reason = "exports and imports count as unsafe")]

use std::cell::RefCell;
use std::panic;
use std::time::Duration;

use crate::phone::Phone;
use crate::questions;

thread_local! {
    static PHONE: RefCell<Option<Phone>> = const { RefCell::new(None) };
    static QUESTION: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static ANSWER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static FAILURE: RefCell<String> = const { RefCell::new(String::new()) };
}

/// Makes room for a question of this length, and returns its address.
#[unsafe(no_mangle)]
extern "C" fn allocate(length: usize) -> *mut u8 {
    QUESTION.with_borrow_mut(|question| {
        question.clear();
        question.resize(length, 0);
        question.as_mut_ptr()
    })
}

/// Answers the question, and returns the length of the answer. A bug ends it with a trap.
#[unsafe(no_mangle)]
extern "C" fn call(length: usize, now_ms: f64) -> usize {
    panic::set_hook(Box::new(|panic| FAILURE.set(panic.to_string())));
    let question = QUESTION.take();
    let now = Duration::try_from_secs_f64(now_ms / 1_000.0).unwrap_or_default();
    let now_ms = u64::try_from(now.as_millis()).unwrap_or(u64::MAX);
    tell(PHONE.with_borrow_mut(|phone| questions::answer(phone, &question[..length.min(question.len())], now_ms)))
}

/// Makes the reason of the last trap the answer, and returns its length. It is empty if there was none.
#[unsafe(no_mangle)]
extern "C" fn failure() -> usize {
    tell(FAILURE.take().into_bytes())
}

fn tell(answer: Vec<u8>) -> usize {
    let length = answer.len();
    ANSWER.set(answer);
    length
}

/// The address of the last answer.
#[unsafe(no_mangle)]
extern "C" fn answer() -> *const u8 {
    ANSWER.with_borrow(|answer| answer.as_ptr())
}

#[link(wasm_import_module = "page")]
unsafe extern "C" {
    /// Fills this memory with random bytes.
    fn fill_random(address: *mut u8, length: usize);
}

/// What the crate `getrandom` calls when it is built with `getrandom_backend="custom"`.
#[unsafe(no_mangle)]
unsafe extern "Rust" fn __getrandom_v03_custom(address: *mut u8, length: usize) -> Result<(), getrandom::Error> {
    // SAFETY: the caller owns this memory, and JavaScript fills exactly that.
    unsafe { fill_random(address, length) };
    Ok(())
}
