//! `testnet down`: stops the `up` of a directory, and nodes that an earlier `up` left behind.

use std::io::{self, IsTerminal};

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_net::cleanup::{added_wallets, clean_up, delete, delete_added, take_over};
use tally_net::files::{Error, FIRST_OWNERS};
use tally_net::network::{self};
use tally_net::nodes::our_processes;
use tally_net::terminal::{confirm, print_json, print_line};

use super::DirArgs;

#[derive(Clone, Debug, ClapArgs)]
pub struct DownArgs {
    #[command(flatten)]
    pub dir: DirArgs,
    /// Also delete the chain, the wallets and all other files that `up` made; asks first on a terminal
    #[arg(long, visible_alias = "reset")]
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
    let found = if args.delete { args.dir.open_here() } else { args.dir.open() };
    let layout = match found {
        Ok(layout) => layout,
        // Without a directory there is nothing to stop.
        Err(Error::NotRunning { .. }) => return report(args, 0, false, "nothing runs there".to_owned()),
        Err(error) => return Err(error),
    };
    let running = our_processes(&layout).len();
    match network::refuse_strangers(&layout) {
        Ok(()) => {}
        Err(Error::NotOurs { dir, .. }) if running == 0 => {
            let added = added_wallets(&layout);
            let mut text = format!("nothing runs in {}", dir.display());
            // An earlier `down --delete` left these wallets, and told how to delete them.
            let is_deleted = args.delete && args.yes && !added.is_empty();
            if is_deleted {
                delete_added(&layout, &added)?;
                text.push_str(&format!("; the wallets of {} are deleted", added.join(", ")));
            }
            return report(args, 0, is_deleted, text);
        }
        Err(error) => return Err(error),
    }
    let added = added_wallets(&layout);
    let Some(may_delete_added) = permission(args, &added)? else {
        return report(args, 0, false, "nothing was stopped or deleted".to_owned());
    };
    let is_up = layout.is_locked()?;
    let lock = take_over(&layout)?;
    clean_up(&layout)?;
    let dir = layout.dir().display();
    let mut text = match running {
        // Not every system lists the nodes.
        0 if is_up => format!("stopped the network in {dir}"),
        0 => format!("nothing runs in {dir}"),
        1 => format!("stopped 1 node in {dir}"),
        count => format!("stopped {count} nodes in {dir}"),
    };
    if args.delete {
        delete(&layout)?;
        text.push_str("; the network is deleted");
        if may_delete_added {
            delete_added(&layout, &added)?;
        } else if !added.is_empty() {
            text.push_str(&format!("; the wallets of {} stay: --yes deletes them too", added.join(", ")));
        }
    }
    drop(lock);
    report(args, running, args.delete, text)
}

fn report(args: &DownArgs, stopped: usize, deleted: bool, text: String) -> Result<(), Error> {
    if args.json { print_json(&Stopped { stopped, deleted }) } else { print_line(&text) }
}

/// Whether the wallets of added people may be deleted too. `None` if the user does not want to delete anything. Scripts
/// are not asked, and keep these wallets unless they say `--yes`.
fn permission(args: &DownArgs, added: &[String]) -> Result<Option<bool>, Error> {
    if !args.delete || args.yes || args.json || !io::stdin().is_terminal() {
        return Ok(Some(args.yes));
    }
    let names: Vec<&str> = FIRST_OWNERS.into_iter().chain(added.iter().map(String::as_str)).collect();
    let question = format!("Delete the chain and the wallets of {} for good?", names.join(", "));
    Ok(confirm(&question)?.then_some(true))
}

#[cfg(test)]
mod tests;
