//! Waits for something that sends no event, such as a file or the end of a process.

use std::thread;
use std::time::{Duration, Instant};

/// Asks again and again, with a pause between, until there is an answer. `None` if there is none in time.
pub fn until<T>(limit: Duration, pause: Duration, mut ask: impl FnMut() -> Option<T>) -> Option<T> {
    let end = Instant::now() + limit;
    loop {
        let answer = ask();
        if answer.is_some() || Instant::now() >= end {
            return answer;
        }
        thread::sleep(pause);
    }
}
