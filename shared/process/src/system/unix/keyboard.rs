//! Reads secrets from a terminal. rpassword would not show which bytes were typed, and its Ctrl-C would not reach a
//! calling script.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsFd;

use rustix::process::{Signal, kill_current_process_group};
use rustix::termios::{LocalModes, OptionalActions, SpecialCodeIndex, tcgetattr, tcsetattr};
use zeroize::Zeroizing;

use super::deferred::DeferredSignals;

const CTRL_C: u8 = 3;
const CTRL_D: u8 = 4;

/// Reserved at once: a buffer that grows is moved in memory, and leaves copies of the secret behind.
const MAX_KEYS: usize = 64 << 10;

/// A signal does not end a read, and macOS cannot poll `/dev/tty`. So a read ends after this time without a key.
const READ_LIMIT_TENTHS_OF_SECOND: u8 = 1;

/// Standard input without the buffer of `Stdin`, which nobody can erase.
pub fn unbuffered_input() -> io::Result<impl Read> {
    Ok(File::from(io::stdin().as_fd().try_clone_to_owned()?))
}

/// The bytes that the terminal sends before Enter, including corrections such as Backspace.
pub(crate) fn read_hidden_keys(question: &str) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut terminal = File::options().read(true).write(true).open("/dev/tty")?;
    let usual = tcgetattr(&terminal)?;

    // With ISIG, Ctrl-C would end this process before it can switch the echo on again.
    let mut hidden = usual.clone();
    hidden.local_modes -= LocalModes::ECHO | LocalModes::ECHONL | LocalModes::ICANON | LocalModes::ISIG;
    hidden.special_codes[SpecialCodeIndex::VMIN] = 0;
    hidden.special_codes[SpecialCodeIndex::VTIME] = READ_LIMIT_TENTHS_OF_SECOND;

    // The system stops a background job at this call, until it is in the foreground. A signal must still end it there.
    tcsetattr(&terminal, OptionalActions::Now, &usual)?;

    let signals = DeferredSignals::begin()?;
    tcsetattr(&terminal, OptionalActions::Now, &hidden)?;
    let keys = terminal.write_all(question.as_bytes()).and_then(|()| read_until_enter(&terminal, &signals));
    tcsetattr(&terminal, OptionalActions::Now, &usual)?;
    terminal.write_all(b"\n")?;
    drop(signals);

    // A terminal sends this signal to the whole job.
    if keys.as_ref().is_err_and(|error| error.kind() == ErrorKind::Interrupted) {
        kill_current_process_group(Signal::INT)?;
    }
    keys
}

fn read_until_enter(terminal: &File, signals: &DeferredSignals) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut keys = Zeroizing::new(Vec::with_capacity(MAX_KEYS));
    loop {
        let is_full = keys.len() == MAX_KEYS;
        match read_key(terminal, signals)? {
            b'\n' | b'\r' if is_full => return Err(io::Error::other(format!("it has {MAX_KEYS} bytes or more"))),
            b'\n' | b'\r' => return Ok(keys),
            CTRL_C => return Err(ErrorKind::Interrupted.into()),
            CTRL_D if keys.is_empty() => return Err(ErrorKind::UnexpectedEof.into()),
            // Read on, so that the shell does not get the rest of the line.
            _ if is_full => {}
            key => keys.push(key),
        }
    }
}

fn read_key(mut terminal: &File, signals: &DeferredSignals) -> io::Result<u8> {
    let mut key = [0];
    while signals.arrived().is_none() {
        match terminal.read(&mut key) {
            // A terminal that was closed sends nothing either, but then this fails.
            Ok(0) => _ = tcgetattr(terminal)?,
            Ok(_) => return Ok(key[0]),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Err(io::Error::other("a signal has ended the question"))
}
