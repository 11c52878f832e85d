//! `wallet name` gives an address a name that `wallet send` accepts in its place.
//!
//! Names are not labels. Labels also come from payment links and imported files, so a stranger could choose where a
//! name leads. Only this command writes names.

use clap::Args;
use serde_json::json;
use tally_present::names::{Name, Names};
use tally_wallet_library::files::replace::write_beside_wallet;

use super::Printed;
use crate::context::read_names;
use crate::formats::render;
use crate::{Context, ProgramError, Result};

#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  wallet name bob ttally1…
  wallet send bob 12.5
  wallet name bob --remove
  wallet name")]
pub struct NameArgs {
    /// Letters, digits and hyphens [default: list all names]
    pub name: Option<Name>,
    /// The address that gets the name
    pub address: Option<String>,
    /// Remove the name
    #[arg(long, requires = "name", conflicts_with = "address")]
    pub remove: bool,
}

pub(crate) fn run(context: &Context, options: &NameArgs) -> Result<Printed> {
    if let Some(name) = options.name.as_ref().filter(|_| options.remove || options.address.is_some()) {
        change(context, name, options.address.as_deref())?;
    }
    let shown = match options.name.as_ref().filter(|_| !options.remove) {
        Some(name) => Names(vec![(name.clone(), context.address_named(name)?)]),
        None => context.names()?,
    };
    let report: Vec<_> = shown.0.iter().map(|(name, address)| json!({ "name": name, "address": address })).collect();
    let rows = shown.0.iter().map(|(name, address)| [name.to_string(), address.to_string()]);
    Ok(Printed::new(context, &report, render(["name", "address"], rows)))
}

/// Sets a name, or removes it.
fn change(context: &Context, name: &Name, address: Option<&str>) -> Result<()> {
    let mut wallet = context.open()?;
    let address = address.map(|text| context.address_in(text.trim(), &wallet.params)).transpose()?;
    let _lock = wallet.lock()?;
    let (all, mut own) = (context.names()?, read_names(&context.own_names())?);
    let problem = match (&address, all.addresses_of(name).first()) {
        (Some(_), Some(old)) if address.as_ref() != Some(old) => format!("{name} is the name of {old} already"),
        (None, _) if own.addresses_of(name).is_empty() => format!("you have given no address the name {name}"),
        _ => {
            own.remove(name);
            own.0.extend(address.map(|address| (name.clone(), address)));
            return Ok(write_beside_wallet(&context.own_names(), own.to_toml().as_bytes())?);
        }
    };
    Err(ProgramError::Name { problem })
}
