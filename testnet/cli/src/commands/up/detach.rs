//! `up --detach`: runs the same command again as a second process, and returns when its network is ready.

use std::env;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use tally_net::files::{Error, Kind};
use tally_net::network::programs;
use tally_net::terminal::{print_line, tell_line};
use tally_process::lines::say;
use tally_process::system::{detach, leave_terminal};

use super::UpArgs;
use super::token_guard::TokenGuard;

/// The start of a line that belongs on standard error.
const NOTE: &str = "note: ";

/// The first process: repeats what the second one prints, up to the empty line that means "ready".
pub(super) fn start(args: &UpArgs) -> Result<(), Error> {
    let mut token_guard = TokenGuard::for_stdout();
    let program = programs::this()?;
    let options = env::args_os().skip(1).skip_while(|word| !word.as_encoded_bytes().starts_with(b"-"));
    let mut command = program.command_with_settings();
    command.args(["up", "--in-background"]).args(options);
    // With our own outputs, it would keep `$(testnet up --detach)` waiting.
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());

    let files = [&args.from, &args.certificate.tls_certificate, &args.certificate.tls_key];
    detach(&mut command, &Vec::from_iter(files.into_iter().filter_map(|file| file.as_deref())));
    let mut child = command.spawn().map_err(program.start_error())?;

    let lines = child.stdout.take().into_iter().flat_map(|output| BufReader::new(output).lines().map_while(Result::ok));
    for line in lines {
        match line.as_str() {
            "" => return Ok(()),
            note if note.starts_with(NOTE) => say(note),
            line => print_line(&token_guard.check(line))?,
        }
    }

    let ended = child.wait_with_output().map_err(Error::system("wait for the network"))?;
    if ended.status.success() {
        return Err(Error::new(Kind::Interrupted, "the network was stopped before it was ready"));
    }
    Err(Error::said(&ended.stderr, ended.status.code()))
}

/// Passes a remark from the second process to the user.
pub(super) fn note(text: &str) {
    // If the first process is gone, `release` fails too.
    let _ = tell_line(&format!("{NOTE}{}", text.trim_start_matches(NOTE)));
}

/// Lets the first process print these lines and return. Until then, Ctrl-C reaches both processes.
pub(super) fn release(lines: &[String]) -> Result<(), Error> {
    leave_terminal();
    lines.iter().try_for_each(|line| tell_line(line))?;
    tell_line("")
}
