//! `testnet down`: stops the `up` of a directory, and nodes that an earlier `up` left behind.

use std::io::{self, IsTerminal};

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_local::testnet::elsewhere;
use tally_net::cleanup::{added_wallets, clean_up, clean_up_to_delete, delete, delete_added, stop_nodes, take_over};
use tally_net::files::holder::StopRequest;
use tally_net::files::{Error, FIRST_OWNERS, Layout};
use tally_net::network::{self};
use tally_net::nodes::our_processes;
use tally_net::terminal::{confirm, print_json, print_line};
use tally_present::human::counted;
use tally_primitives::parsing::printable::one_line;
use tally_process::files::{FileLock, is_held};
use tally_process::lines::say;
use tally_process::shell;

use super::DirArgs;

#[derive(Clone, Debug, ClapArgs)]
pub struct DownArgs {
    #[command(flatten)]
    pub dir: DirArgs,
    /// Also delete the chain, the wallets and all other files that `up` made; asks first on a terminal
    #[arg(long)]
    pub delete: bool,
    /// With --delete: do not ask, and also delete the wallets of added people
    #[arg(long, requires = "delete")]
    pub yes: bool,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

#[derive(Serialize)]
struct Stopped {
    stopped: usize,
    deleted: bool,
}

pub fn run(args: &DownArgs) -> Result<(), Error> {
    let found = if args.delete { args.dir.open_here() } else { args.dir.open_unchecked() };
    let layout = match found {
        Ok(layout) => layout,
        // Nodes end by themselves when their directory is gone.
        Err(Error::NotRunning { .. }) => {
            report(args, 0, false, "nothing runs there".to_owned())?;
            name_running_networks(args);
            return Ok(());
        }
        Err(error) => return Err(error),
    };

    let running = our_processes(&layout).len();
    let is_up = is_held(&layout.lock_file());
    let dir = layout.dir().display();
    let text = match running {
        0 if is_up => format!("stopped the network in {dir}"),
        0 => format!("nothing runs in {dir}"),
        count => format!("stopped {} in {dir}", counted(count, "node")),
    };
    if running == 0 && !is_up && !args.delete {
        name_running_networks(args);
    }

    // An untrusted network can be stopped too, but its files are left alone.
    if let Err(error) = layout.check() {
        let _lock = is_up.then(|| take_over(&layout, StopRequest::KeepChain)).transpose()?;
        stop_nodes(&layout)?;
        say(&one_line(&format!("note: {error}; other commands need --trust-dir")));
        return report(args, running, false, text);
    }

    match network::refuse_strangers(&layout) {
        Ok(()) if args.delete => stop_and_delete(args, &layout, running, text),
        Ok(()) => stop(&layout, StopRequest::KeepChain).and_then(|_| report(args, running, false, text)),
        Err(Error::NotOurs { .. }) if running == 0 => delete_remaining_wallets(args, &layout, text),
        Err(error) => Err(error),
    }
}

/// Returns the lock, or `None` if `up --delete` has removed the directory.
fn stop(layout: &Layout, request: StopRequest) -> Result<Option<FileLock>, Error> {
    let clean_up = if request == StopRequest::DeleteNetwork { clean_up_to_delete } else { clean_up };
    let stopped = take_over(layout, request).and_then(|lock| clean_up(layout).map(|_| lock));
    if layout.dir().exists() { stopped.map(Some) } else { Ok(None) }
}

fn stop_and_delete(args: &DownArgs, layout: &Layout, running: usize, mut text: String) -> Result<(), Error> {
    let added = added_wallets(layout);
    let Some(may_delete_added) = permission(args, &added)? else {
        return report(args, 0, false, "nothing was stopped or deleted".to_owned());
    };

    text.push_str("; the network is deleted");
    if let Some(_lock) = stop(layout, StopRequest::DeleteNetwork)? {
        delete(layout)?;
        if may_delete_added {
            delete_added(layout, &added)?;
        } else if !added.is_empty() {
            text.push_str(&format!("; the wallets of {} stay: --yes deletes them too", added.join(", ")));
        }
    }
    report(args, running, true, text)
}

/// An earlier `down --delete` may have left the wallets of added people, and said that `--yes` deletes them.
fn delete_remaining_wallets(args: &DownArgs, layout: &Layout, mut text: String) -> Result<(), Error> {
    let added = added_wallets(layout);
    let is_deleted = args.delete && args.yes && !added.is_empty();
    if is_deleted {
        delete_added(layout, &added)?;
        text.push_str(&format!("; the wallets of {} are deleted", added.join(", ")));
    }
    report(args, 0, is_deleted, text)
}

fn name_running_networks(args: &DownArgs) {
    let hint = elsewhere::hint(|dir| Some(format!("testnet down --dir {}", shell::word(dir))));
    for line in hint.iter().filter(|_| !args.json).flat_map(|hint| hint.lines()) {
        say(&format!("note: {}", one_line(line.trim())));
    }
}

fn report(args: &DownArgs, stopped: usize, deleted: bool, text: String) -> Result<(), Error> {
    if args.json { print_json(&Stopped { stopped, deleted }) } else { print_line(&text) }
}

/// Whether the wallets of added people may be deleted too. `None` if the user does not want to delete anything. Scripts
/// are not asked, and keep these wallets unless they say `--yes`.
fn permission(args: &DownArgs, added: &[String]) -> Result<Option<bool>, Error> {
    if args.yes || args.json || !io::stdin().is_terminal() {
        return Ok(Some(args.yes));
    }
    let names: Vec<&str> = FIRST_OWNERS.into_iter().chain(added.iter().map(String::as_str)).collect();
    let question = format!("Delete the chain and the wallets of {} for good?", names.join(", "));
    Ok(confirm(&question)?.then_some(true))
}

#[cfg(test)]
mod tests;
