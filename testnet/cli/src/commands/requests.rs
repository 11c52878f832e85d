//! Sends requests to the running `up`, which Ctrl-Z may have suspended. Its nodes keep running then.
//!
//! The system accepts connections for a suspended process, and keeps their requests until it continues. A payment would
//! then be made long after its command was interrupted. So a harmless request always goes first.

use std::sync::Once;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use tally_control_room::access::{self, Client};
use tally_net::files::{Error, Layout};
use tally_net::network::last_addresses;
use tally_process::lines::say;
use tally_process::{signals, threads};
use tally_testnet_core::answer::Answer;
use tally_testnet_core::controls::Action;

use super::nodes::moved_ports;

/// After this time without an answer, the user learns why nothing happens.
const PATIENCE: Duration = Duration::from_secs(4);

/// Long, because each attempt leaves a connection in the queue of the suspended process.
const ASK_AGAIN_AFTER: Duration = Duration::from_secs(600);

pub const UP_IS_SILENT: &str = "note: `testnet up` does not answer; if you pressed Ctrl-Z, type `fg` in its terminal";

/// Whether a request was sent, and has no answer yet.
static IS_PENDING: AtomicBool = AtomicBool::new(false);

/// Sends a control, and prints its warning.
pub fn ask(layout: &Layout, action: &Action) -> Result<Answer, Error> {
    let outcome = send(layout, || access::ask_with_warning(layout, action))?;
    if let Some(warning) = outcome.warning {
        say(&format!("warning: {warning}"));
    }
    Ok(outcome.answer)
}

/// Sends a request that changes something, as soon as `up` answers.
pub fn send<T>(layout: &Layout, request: impl FnOnce() -> Result<T, Error>) -> Result<T, Error> {
    wait_for_up(layout);
    access::of_running(layout)?;

    static WATCH: Once = Once::new();
    WATCH.call_once(|| {
        warn_on_interrupt();
        note_later_silence(layout.clone());
    });

    let addresses = last_addresses(layout);
    IS_PENDING.store(true, Ordering::SeqCst);
    let answer = request();
    IS_PENDING.store(false, Ordering::SeqCst);
    moved_ports(layout, &addresses).iter().for_each(|note| say(note));

    if matches!(answer, Err(Error::NotRunning { .. })) {
        say("warning: the request got no answer, and may have been carried out; check before you repeat it");
    }
    answer
}

/// Returns at once if no control room runs. The next request reports that.
pub fn wait_for_up(layout: &Layout) {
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
            if is_up_silent(&layout) && IS_PENDING.load(Ordering::SeqCst) {
                return say(UP_IS_SILENT);
            }
        }
    });
}

/// If the system refuses this, Ctrl-C ends the command without the warning.
fn warn_on_interrupt() {
    let _ = signals::before_ending(|| {
        if IS_PENDING.load(Ordering::SeqCst) {
            say("warning: the request was sent, and may still be carried out; check before you repeat it");
        }
    });
}
