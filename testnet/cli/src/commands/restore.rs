//! `testnet restore`: takes a network back to a file of `testnet save`.

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_control_room::access;
use tally_net::cleanup::forget_run;
use tally_net::files::{Error, Kind, Layout};
use tally_net::network::saved::restore::{Reply, Request, Restored, restore_stopped, unpack};
use tally_net::network::{self, Programs, Settings};
use tally_net::nodes::{our_processes, require_ended};
use tally_net::terminal::{confirm, print_done};
use tally_primitives::parsing::printable::one_line;
use tally_process::files::FileLock;
use tally_process::lines::say;

use super::{CommonArgs, requests, turns};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet save start.tar.gz
  testnet restore start.tar.gz         go back to it, as often as you like
  testnet restore start.tar.gz --yes   also delete the people who were added since

The chain, the mempools, the links, the miners, the date and the network's wallets go back. The nodes' ports and the \
control room's address stay. The network may run, or be stopped.")]
pub struct RestoreArgs {
    /// File that `testnet save` wrote of this network
    pub file: PathBuf,
    /// Do not ask before deleting the people who were added later, with their wallets
    #[arg(long)]
    pub yes: bool,
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Serialize)]
struct Report<'a> {
    file: &'a Path,
    #[serde(flatten)]
    restored: &'a Restored,
}

pub fn run(args: &RestoreArgs) -> Result<(), Error> {
    let layout = args.common.dir.open_here()?;
    network::refuse_strangers(&layout)?;
    Settings::of_existing(&layout)?;
    let lock = lock_if_stopped(&layout)?;

    let programs = Programs::find()?;
    let unpacked = unpack(&args.file, &layout, &programs.node).map_err(|error| match error.hint() {
        Some(_) => error,
        None => error.with_hint("nothing was restored, and the network is as it was"),
    })?;
    let mut request = Request { id: unpacked.id(), may_delete: Vec::new() };
    let restored = loop {
        let reply = match lock {
            Some(_) => restore_stopped(&layout, &programs.wallet, &request)?,
            None => requests::send(&layout, || access::restore(&layout, &request))?,
        };
        match reply {
            Reply::Restored(restored) => break restored,
            Reply::NeedsConsent { people } => request.may_delete = ask_consent(args, people)?,
        }
    };

    for name in &restored.kept {
        say(&one_line(&format!("note: {name} is your own file, so it stays as it is")));
    }
    let report = Report { file: &args.file, restored: &restored };
    print_done(args.common.json, &report, || in_words(&report))
}

/// Waits for an earlier save or restore. `None` if an `up` runs the network.
pub(super) fn lock_if_stopped(layout: &Layout) -> Result<Option<FileLock>, Error> {
    let try_lock = || match layout.is_locked()? {
        true => access::of_running(layout).map(|_| None),
        false => layout.lock(Duration::ZERO).map(Some),
    };
    let lock = loop {
        turns::wait(layout);
        match try_lock() {
            Err(_) if turns::is_busy(layout) => {}
            Ok(None) => return Ok(None),
            lock => break lock?,
        }
    };

    if !our_processes(layout).is_empty() {
        return Err(Error::Orphans { dir: layout.dir().to_owned() });
    }
    require_ended(layout)?;
    forget_run(layout)?;
    Ok(lock)
}

/// Returns the people if they may be deleted. Scripts are not asked.
fn ask_consent(args: &RestoreArgs, people: Vec<String>) -> Result<Vec<String>, Error> {
    let names = people.join(", ");
    let question = format!("The file lacks {names}. Delete these wallets for good?");
    let may_ask = !args.common.json && io::stdin().is_terminal();
    if args.yes || (may_ask && confirm(&question)?) {
        return Ok(people);
    }

    let error =
        Error::new(Kind::Conflict, format!("nothing was restored, because that would delete the wallets of {names}"));
    Err(error.with_hint("they were added after the network was saved; --yes deletes them"))
}

fn in_words(report: &Report<'_>) -> String {
    let text = format!("the network is back at {}", report.file.display());
    match &report.restored.deleted[..] {
        [] => text,
        people => format!("{text}; the wallets of {} are deleted", people.join(", ")),
    }
}
