//! Stands between `testnet examine` and the node of a student. That may be behind scripts and start other programs, and
//! all of them must end with the examination, however it ends.

use std::ffi::OsString;
use std::process::{self, Stdio};
use std::sync::Arc;
use std::time::Duration;
use std::{io, thread};

use tally_net::files::Error;
use tally_net::terminal::tell_line;
use tally_process::system::{Family, open_output};
use tally_process::threads;

/// Between two attempts to kill everything, and their number. Programs of other users can stay.
const PAUSE: Duration = Duration::from_millis(10);
const ATTEMPTS: u32 = 500;

/// Starts the program, and copies to standard output what it prints: first an empty line, or why it does not start.
/// Ends with the program, and ends it when standard input closes. The system closes it when the examiner ends.
pub fn run(program: &[OsString]) -> Result<(), Error> {
    let (mut printed, output) = open_output().map_err(Error::system("make a terminal"))?;
    let copy = output.try_clone().map_err(Error::system("make a terminal"))?;
    let mut command = process::Command::new(&program[0]);
    command.args(&program[1..]).stdin(Stdio::null()).stdout(output).stderr(copy);
    // No colours or moving lines in a report. Python keeps what it prints if there is no terminal.
    command.env("TERM", "dumb").env("PYTHONUNBUFFERED", "1");
    let family = match Family::start(&mut command) {
        Ok(family) => Arc::new(family),
        Err(error) => return tell_line(&threads::explain(error).to_string()),
    };
    // Otherwise the output would never end.
    drop(command);
    let others = Arc::clone(&family);
    threads::spawn("guard", move || {
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        for _ in 0..ATTEMPTS {
            others.kill();
            thread::sleep(PAUSE);
        }
        process::exit(1)
    })
    .inspect_err(|_| {
        family.kill();
    })
    .map_err(Error::system("start a thread"))?;
    // If the examiner has just ended, the thread above must still kill everything.
    let _ = tell_line("");
    // The end of a terminal counts as an error.
    let _ = io::copy(&mut printed, &mut io::stdout());
    family.wait();
    Ok(())
}
