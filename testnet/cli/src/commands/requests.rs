//! Sends requests to the running `up`, which Ctrl-Z may have suspended. Its nodes keep running then.
//!
//! The system accepts connections for a suspended process, and keeps their requests until it continues. A payment would
//! then be made long after its command was interrupted. So a harmless request always goes first.

use std::sync::{Mutex, Once};
use std::thread;
use std::time::Duration;

use tally_control_room::access::{self, Client};
use tally_net::files::{Error, Layout};
use tally_net::network::last_addresses;
use tally_primitives::sync::lock;
use tally_process::lines::say;
use tally_process::{signals, threads};
use tally_testnet_core::answer::Answer;
use tally_testnet_core::controls::Action;

use super::nodes::moved_ports;
use super::turns;

/// After this time without an answer, the user learns why nothing happens.
const PATIENCE: Duration = Duration::from_secs(4);

/// Long, because each attempt leaves a connection in the queue of the suspended process.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(600);

pub const UP_IS_SILENT: &str = "note: `testnet up` does not answer; if you pressed Ctrl-Z, type `fg` in its terminal";

/// The request that was sent, and has no answer yet.
static PENDING: Mutex<Option<Request>> = Mutex::new(None);

#[derive(Clone, Copy, Debug)]
enum Request {
    Payment,
    Other,
}

/// Sends a control, and prints its warning.
pub fn ask(layout: &Layout, action: &Action) -> Result<Answer, Error> {
    let request = if action.pays() { Request::Payment } else { Request::Other };
    let outcome = send_as(request, layout, || access::ask_with_warning(layout, action))?;
    if let Some(warning) = outcome.warning {
        say(&format!("warning: {warning}"));
    }
    Ok(outcome.answer)
}

/// Sends a request that changes something, as soon as `up` answers.
pub fn send<T>(layout: &Layout, post: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    send_as(Request::Other, layout, post)
}

fn send_as<T>(request: Request, layout: &Layout, post: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    wait_for_up(layout);
    access::of_running(layout)?;

    static WATCH: Once = Once::new();
    WATCH.call_once(|| note_later_silence(layout.clone()));
    report_interruption();

    let addresses = last_addresses(layout);
    *lock(&PENDING) = Some(request);
    let answer = post();
    *lock(&PENDING) = None;

    moved_ports(layout, &addresses).iter().for_each(|note| say(note));
    answer
}

/// Waits until `up` can take a request. If no control room runs, the next request reports that.
pub fn wait_for_up(layout: &Layout) {
    turns::wait(layout);
    if is_up_silent(layout) {
        say(UP_IS_SILENT);
        say("note: this command waits, and has sent nothing yet; Ctrl-C cancels it");
        while is_silent_for(layout, ASK_AGAIN_AFTER) {}
    }
}

pub fn is_up_silent(layout: &Layout) -> bool {
    is_silent_for(layout, PATIENCE)
}

fn is_silent_for(layout: &Layout, limit: Duration) -> bool {
    Client::of(layout).is_ok_and(|client| client.is_silent_for(limit))
}

/// Ctrl-Z may also come while `up` works on the request. The thread ends with the command.
fn note_later_silence(layout: Layout) {
    let _ = threads::spawn("watch-up", move || {
        loop {
            thread::sleep(PATIENCE);
            if is_up_silent(&layout) && lock(&PENDING).is_some() {
                return say(UP_IS_SILENT);
            }
        }
    });
}

/// From now on, a signal that ends the command warns of a pending request, and prints the JSON line of the failure. If
/// the system refuses this, the command ends without both.
pub fn report_interruption() {
    static WATCH: Once = Once::new();
    WATCH.call_once(|| drop(signals::before_ending(print_interruption)));
}

fn print_interruption() {
    let pending = *lock(&PENDING);
    if pending.is_some() {
        say("warning: the request was sent, and may still be carried out; check before you repeat it");
    }

    let error = match pending {
        Some(Request::Payment) => Error::maybe_sent("a signal has ended the command"),
        Some(Request::Other) | None => Error::Interrupted,
    };
    error.failure().print_json();
}
