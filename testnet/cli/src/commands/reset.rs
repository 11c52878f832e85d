//! `testnet reset` starts a new chain for the same people, with the same addresses and settings. A seeded network
//! starts again as its seed gives it.

use std::io::{self, IsTerminal};
use std::path::PathBuf;

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_class::bridge;
use tally_net::cleanup::{added_wallets, clean_up, delete_added, delete_nodes, take_over};
use tally_net::files::holder::{Holder, StopRequest};
use tally_net::files::{self, Error, FIRST_OWNERS, Kind, Layout};
use tally_net::network::seed::Seed;
use tally_net::network::{self, Program, Programs, Settings, Wallet, people, rules, wallets};
use tally_net::terminal::{confirm, print_json, print_line};
use tally_process::lines::say;
use tally_process::shell;
use tally_process::tally::typed;

use super::CommonArgs;

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet reset                    stop the network; the next `testnet up` starts a new chain
  testnet reset --spacing 10       the same, with a block every 10 seconds

Wallets, addresses and settings stay. Everybody gets the money that they had at first. The seats of a class become free.

A network of `up --seed` is made again from its seed instead, with new wallets and without added people. \
On a terminal it asks before it deletes their wallets. Otherwise it keeps copies beside the network's directory.")]
pub struct ResetArgs {
    /// Seconds between blocks of the new chain [default: as before]
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..=3600))]
    pub spacing: Option<u32>,
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Serialize)]
struct Reset {
    people: Vec<String>,
    spacing_seconds: u32,
    /// The directory with copies of the deleted wallets.
    #[serde(skip_serializing_if = "Option::is_none")]
    copies: Option<PathBuf>,
}

pub fn run(args: &ResetArgs) -> Result<(), Error> {
    let layout = args.common.dir.open_here()?;
    network::refuse_strangers(&layout)?;
    let mut settings = Settings::of_existing(&layout)?;
    let old = rules::load(&layout)?;
    // A damaged file is reported before anything stops.
    people::added(&layout)?;
    bridge::check_saved(&layout)?;
    let programs = Programs::find()?;
    refuse_temporary(&layout)?;
    let seed = Seed::of(&old);
    let mut may_delete = Vec::new();
    if let Some(seed) = seed {
        require_keys_of(seed, &layout, &programs.wallet)?;
        may_delete = ask_consent(args, added_wallets(&layout))?;
    }

    let lock = take_over(&layout, StopRequest::DeleteChain)?;
    clean_up(&layout)?;
    let params = rules::again(old, settings.made_for_hashrate, args.spacing)?;
    let spacing_seconds = params.spacing_seconds;
    let mut copies = None;
    match seed {
        Some(seed) => {
            copies = copy_added_wallets(&layout, &may_delete)?;
            renew_seeded_wallets(seed, &layout, &programs.wallet)?;
        }
        None => FIRST_OWNERS.iter().try_for_each(|name| Wallet::of(&programs.wallet, &layout, name).renew())?,
    }
    let params = network::with_money(params, &layout, &programs.wallet, [&settings.alice, &settings.bob])?;
    // If this is interrupted, the next `up` starts either the old chain from its genesis block or the new one.
    network::renew_chain_id(&layout)?;
    delete_nodes(&layout)?;
    files::replace(&layout.network_file(), &params.to_toml())?;
    settings.clock_ahead_seconds = 0;
    settings.save(&layout)?;
    bridge::free_seats(&layout)?;
    drop(lock);
    let people: Vec<String> = people::all(&layout, &settings)?.into_iter().map(|person| person.name).collect();
    if args.common.json {
        return print_json(&Reset { people, spacing_seconds, copies });
    }
    let dir = shell::word(layout.dir());
    let next = match seed {
        Some(seed) => format!("again from the seed {seed}"),
        None => format!("a new one for {}", people.join(", ")),
    };
    print_line(&format!("the chain in {dir} is deleted; the next `{} up` starts {next}", typed("testnet")))
}

/// Returns the people whose wallets the user agrees to delete. Scripts are not asked, and agree to none.
fn ask_consent(args: &ResetArgs, added: Vec<String>) -> Result<Vec<String>, Error> {
    if added.is_empty() || args.common.json || !io::stdin().is_terminal() {
        return Ok(Vec::new());
    }

    let names = added.join(", ");
    if confirm(&format!("The seed does not bring back {names}. Delete these wallets for good?"))? {
        return Ok(added);
    }
    let error =
        Error::new(Kind::Conflict, format!("nothing was reset, because that would delete the wallets of {names}"));
    Err(error.with_hint("`testnet save FILE` keeps the network as it is now"))
}

/// Copies the wallets of added people, except those that the user agrees to delete. Returns their directory.
fn copy_added_wallets(layout: &Layout, may_delete: &[String]) -> Result<Option<PathBuf>, Error> {
    let mut owners = added_wallets(layout);
    owners.retain(|name| !may_delete.contains(name) && layout.wallet(name).exists());
    if owners.is_empty() {
        return Ok(None);
    }

    let dir = wallets::copy_out(layout, &owners).map_err(|error| {
        error.with_hint("nothing was deleted; on a terminal, `testnet reset` asks and needs no copies")
    })?;
    say(&format!("note: {} has copies of the wallets of {}", dir.display(), owners.join(", ")));
    Ok(Some(dir))
}

/// The people of the network whose wallets exist.
fn wallet_owners(layout: &Layout) -> Result<Vec<String>, Error> {
    let names = FIRST_OWNERS.map(str::to_owned).into_iter().chain(people::added_names(layout)?);
    Ok(names.filter(|name| layout.wallet(name).exists()).collect())
}

/// The seed can only bring back its own keys.
fn require_keys_of(seed: Seed, layout: &Layout, program: &Program) -> Result<(), Error> {
    for name in wallet_owners(layout)? {
        let problem = match Wallet::of(program, layout, &name).has_keys_of(seed) {
            Ok(true) => continue,
            Ok(false) => format!("the wallet of {name} has other keys than the seed {seed} gives"),
            Err(error) => format!("cannot compare the keys of {name} with the seed's: {error}"),
        };

        let dir = shell::word(layout.dir());
        let hint =
            format!("to start again, copy what you need, and delete the network: `testnet down --delete --dir {dir}`");
        return Err(Error::new(Kind::Conflict, problem).with_hint(&hint));
    }
    Ok(())
}

/// Deletes the added people, and makes the first wallets again. Says what the seed does not bring back.
fn renew_seeded_wallets(seed: Seed, layout: &Layout, program: &Program) -> Result<(), Error> {
    // Somebody may have been added while the network stopped.
    require_keys_of(seed, layout, program)?;
    let added = added_wallets(layout);

    let mut losses = Vec::from_iter(added.iter().map(|name| format!("the wallet of {name}")));
    for name in FIRST_OWNERS.into_iter().chain(added.iter().map(String::as_str)) {
        if layout.wallet(name).exists() {
            let additions = Wallet::of(program, layout, name).additions()?;
            losses.extend(additions.into_iter().map(|what| format!("the {what} of {name}")));
        }
    }
    losses.extend(layout.channels().exists().then(|| "the payment channels".to_owned()));
    losses.push("the records of all payments".to_owned());

    delete_added(layout, &added)?;
    // A wallet that somebody has brought stays.
    for name in people::added_names(layout)? {
        files::remove_if_there(&people::file_of(layout, &name))?;
    }
    FIRST_OWNERS.iter().try_for_each(|name| Wallet::of(program, layout, name).renew_from(seed))?;

    say(&format!("note: also deleted: {}", losses.join(", ")));
    Ok(())
}

/// A reset keeps the wallets, but `up --delete` deletes them as soon as it stops.
fn refuse_temporary(layout: &Layout) -> Result<(), Error> {
    let options = Holder::load(layout).and_then(|holder| holder.options).unwrap_or_default();
    if options.contains_key("--delete") && layout.is_locked()? {
        let error =
            Error::new(Kind::Conflict, "this network runs with --delete, so stopping it would also delete its wallets");
        return Err(error.with_hint("`testnet save FILE` keeps it, and `testnet down` deletes it"));
    }
    Ok(())
}
