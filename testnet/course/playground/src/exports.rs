//! The functions that JavaScript calls. It asks for room, writes the question there, and reads the answer where
//! [`answer`] says.
//!
//! The attribute on each function counts as unsafe, because two functions of one name would clash. Nothing else here is
//! unsafe: JavaScript writes only into memory that `allocate` has filled with zeros before.

#![allow(unsafe_code, reason = "an export needs an attribute that counts as unsafe")]

use std::cell::RefCell;
use std::panic;

use crate::Playground;

thread_local! {
    static PLAYGROUND: RefCell<Playground> = RefCell::default();
    static QUESTION: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static ANSWER: RefCell<String> = const { RefCell::new(String::new()) };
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
extern "C" fn call(length: usize) -> usize {
    panic::set_hook(Box::new(|panic| FAILURE.set(panic.to_string())));
    let question = QUESTION.take();
    let question = String::from_utf8_lossy(&question[..length.min(question.len())]);
    tell(PLAYGROUND.with_borrow_mut(|playground| playground.call(&question)))
}

/// Makes the reason of the last trap the answer, and returns its length. It is empty if there was none.
#[unsafe(no_mangle)]
extern "C" fn failure() -> usize {
    tell(FAILURE.take())
}

fn tell(answer: String) -> usize {
    let length = answer.len();
    ANSWER.set(answer);
    length
}

/// The address of the last answer.
#[unsafe(no_mangle)]
extern "C" fn answer() -> *const u8 {
    ANSWER.with_borrow(|answer| answer.as_ptr())
}
