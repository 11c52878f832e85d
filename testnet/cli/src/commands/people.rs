//! `testnet person` adds a person with a wallet and money; `pay`, `up` and the control room then know the name.

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_net::files::{Error, Kind, Layout, MINER, PEOPLE};
use tally_net::network::people::{self, Added, parse_name};
use tally_net::network::seed::Seed;
use tally_net::network::{Programs, Settings, State, Wallet, wallets};
use tally_net::terminal::print_done;
use tally_primitives::address::Address;
use tally_primitives::units::Amount;
use tally_process::lines::say;

use super::{CommonArgs, turns};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet person carol             add carol, with 100 TALLY
  testnet person carol --with 50   add her with 50 TALLY, or give her 50 more
  testnet pay 2.5 --to carol

The money comes from the miners' wallet, or from alice or bob while that has too little. If the network's directory already \
contains a wallet carol.wallet without a passphrase, carol gets that one.")]
pub struct PersonArgs {
    /// Name, of small letters, digits and hyphens
    #[arg(value_parser = |text: &str| parse_name(&text.to_ascii_lowercase()))]
    pub name: String,
    /// Money that the person gets, in TALLY
    #[arg(long = "with", value_name = "AMOUNT", default_value = "100")]
    pub amount: Amount,
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Serialize)]
struct Introduced {
    name: String,
    address: Address,
    wallet: std::path::PathBuf,
    /// The wallet that paid the money; `None` for an amount of 0.
    from: Option<&'static str>,
    amount: Amount,
    txid: Option<String>,
}

pub fn add_person(args: &PersonArgs) -> Result<(), Error> {
    let layout = args.common.dir.open()?;
    let state = turns::look(&layout, || layout.require_running().and_then(|()| State::of_running(&layout)))?;
    let programs = Programs::find()?;
    let known = Added::load(&layout, &args.name)?;
    let is_new = known.is_none();
    let mut person = match known {
        Some(person) => person,
        None => introduce(&programs, &layout, &state, &args.name)?,
    };
    person.save(&layout, &args.name)?;
    // `up` will do this too, but only in its next round, and the next command may need the name and the nodes.
    publish_everybody(&layout, &state)?;
    if is_new && wallets::has_own_settings(&layout, &args.name) {
        let settings = layout.wallet_config(&args.name);
        say(&format!(
            "note: {} stays as it is, so {}'s own commands ask the nodes there",
            settings.display(),
            args.name
        ));
    }
    let gift = match args.amount {
        Amount::ZERO => None,
        amount => Some(give(&programs, &layout, &state, &person.address, amount)?),
    };
    person.given = person.given.checked_add(args.amount).unwrap_or(person.given);
    person.save(&layout, &args.name)?;
    let introduced = Introduced {
        name: args.name.clone(),
        address: person.address,
        wallet: layout.wallet(&args.name),
        from: gift.as_ref().map(|(from, _)| *from),
        amount: args.amount,
        txid: gift.map(|(_, txid)| txid),
    };
    print_done(args.common.json, &introduced, || in_words(&introduced, is_new))
}

/// Makes a wallet, unless there is a wallet of this name: it may be the person's own.
fn introduce(programs: &Programs, layout: &Layout, state: &State, name: &str) -> Result<Added, Error> {
    let wallet = Wallet::of(&programs.wallet, layout, name);
    let is_made_here = !layout.wallet(name).exists();
    let address = match is_made_here {
        true => wallet.create(Seed::of_network(layout))?,
        false => wallet.by_way_of(&state.nodes, 0).address()?,
    };
    Ok(Added { address, given: Amount::ZERO, is_made_here })
}

/// Tells the wallets everybody's name. If another command adds a person in the meantime, this one may overwrite the
/// longer list, so it writes again until its list is complete.
fn publish_everybody(layout: &Layout, state: &State) -> Result<(), Error> {
    let settings = Settings::of_existing(layout)?;
    let mut published = Vec::new();
    loop {
        let everybody = people::all(layout, &settings)?;
        if everybody == published {
            return Ok(());
        }
        wallets::publish(layout, state, &everybody)?;
        published = everybody;
    }
}

/// Pays from the first wallet that has enough. Returns its owner and the payment's id.
fn give(
    programs: &Programs,
    layout: &Layout,
    state: &State,
    to: &Address,
    amount: Amount,
) -> Result<(&'static str, String), Error> {
    let (to, amount) = (to.to_string(), amount.to_string());
    let mut last_asked = MINER;
    for from in [MINER, PEOPLE[0], PEOPLE[1]] {
        let wallet = Wallet::of(&programs.wallet, layout, from);
        match wallet.by_way_of_home(&state.nodes).send(&to, &amount, None, None) {
            Ok(sent) => {
                if sent.may_be_sent() {
                    say(
                        "note: no node has answered, so the money may have been sent; the wallet sends it again automatically",
                    );
                }
                return Ok((from, sent.txid));
            }
            Err(error) if error.kind() == Kind::NotEnoughFunds => last_asked = from,
            Err(error) => return Err(error),
        }
    }
    let hint = match layout.control().exists() {
        true => "`testnet mine --blocks 100` earns more for the miners' wallet, or give less with --with",
        false => "give less with --with",
    };
    let message = format!("no wallet has {amount} TALLY, not even that of {last_asked}");
    Err(Error::new(Kind::NotEnoughFunds, message).with_hint(hint))
}

fn in_words(introduced: &Introduced, is_new: bool) -> String {
    let Introduced { name, amount, .. } = introduced;
    let amount = amount.short();
    match (is_new, introduced.from) {
        (true, None) => format!("{name} has a wallet without money"),
        (false, None) => format!("{name} has a wallet already"),
        (true, Some(from)) => format!("{name} has a wallet, and {amount} TALLY from {from} with the next block"),
        (false, Some(from)) => format!("{name} gets {amount} TALLY more from {from} with the next block"),
    }
}
