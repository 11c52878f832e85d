//! Lets a command wait for a save or a restore, during which the nodes are down and the files change.

use std::thread;
use std::time::Duration;

use tally_net::files::Layout;
use tally_net::files::holder::Holder;
use tally_net::network::State;
use tally_process::lines::say;
use tally_process::waiting;

/// After this time, the user learns why nothing happens.
const NOTE_AFTER: Duration = Duration::from_secs(4);

const PAUSE: Duration = Duration::from_millis(10);

/// Whether the network is being saved, restored or stopped: by its `up`, or by another command that has its lock.
pub fn is_busy(layout: &Layout) -> bool {
    let is_in_job = match State::load(layout) {
        Ok(Some(state)) => state.is_busy,
        Ok(None) => Holder::load(layout).is_none() && layout.settings().exists(),
        Err(_) => false,
    };
    is_in_job && layout.is_locked().unwrap_or(false)
}

pub fn wait(layout: &Layout) {
    if waiting::until(NOTE_AFTER, PAUSE, || (!is_busy(layout)).then_some(())).is_some() {
        return;
    }

    say("note: the network is being saved, restored or stopped; this command waits, and Ctrl-C cancels it");
    while is_busy(layout) {
        thread::sleep(PAUSE);
    }
}

/// Looks at the nodes before a save or a restore has stopped them, or after they are back.
pub fn look<T>(layout: &Layout, look: impl Fn() -> T) -> T {
    loop {
        wait(layout);
        let seen = look();
        if !is_busy(layout) {
            return seen;
        }
    }
}
