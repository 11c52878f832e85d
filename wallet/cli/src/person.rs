//! The wallet of a testnet's person, which the program has found by a name or by default.
//!
//! The user has not seen its path, and somebody else may have made its directory. So it must be for that testnet, and
//! may use only that testnet's nodes and cookies. A wallet that is given by its path keeps its settings.

use std::path::{Path, PathBuf};

use tally_local::testnet::{self, LocalTestnet};
use tally_primitives::params::Params;
use tally_process::files::is_missing;
use tally_rpc::cookie_scope::is_this_machine;
use tally_wallet_library::files::network;
use tally_wallet_library::files::replace::folder_of;
use tally_wallet_library::files::wallet_file::{Closed, Mark};

use super::context::{Config, RpcEntry};
use super::{Notices, ProgramError};

/// The second wallet of a command.
pub(super) fn file_or_person(typed: &Path, notices: &Notices) -> Result<PathBuf, ProgramError> {
    let Some(wallet) = wallet_of_person(typed, notices) else { return Ok(typed.to_owned()) };
    settings(&wallet, None).map(|_| wallet)
}

/// `--wallet alice` means the wallet of that person, unless there is a file of this name. The owner may have meant a
/// wallet in another directory, so this says what it has chosen.
pub(super) fn wallet_of_person(typed: &Path, notices: &Notices) -> Option<PathBuf> {
    let person = typed.to_str().filter(|_| is_missing(typed) || typed.is_dir())?;
    let wallet = testnet::wallet_of(person)?;

    notices.note(format_args!("{} is {}, of the local testnet", typed.display(), wallet.display()));
    Some(wallet)
}

/// Checks a person's wallet, and returns its settings with the addresses at which the testnet's nodes really are.
pub(super) fn settings(wallet: &Path, typed_network: Option<&str>) -> Result<Config, ProgramError> {
    let refuse = |problem: String| ProgramError::NotOfTestnet { wallet: wallet.to_owned(), problem };
    let dir = folder_of(wallet);
    let testnet = testnet::find(Some(&dir)).map_err(|error| refuse(error.to_string()))?;

    let mut config = Config::load(wallet)?;
    if let Some(problem) = other_network(wallet, &config, typed_network)? {
        return Err(refuse(problem));
    }
    if let Some(key) = foreign_setting(&config, &testnet) {
        let file = Config::path_for(wallet);
        return Err(refuse(format!("'{key}' in {} names something outside the local testnet", file.display())));
    }

    config.network = Some(testnet::NETWORK_FILE.to_owned());
    config.rpc = match config.rpc.is_empty() {
        true => RpcEntry::all_of(&testnet),
        false => config.rpc.into_iter().map(|entry| at_real_address(entry, &testnet)).collect(),
    };
    Ok(config)
}

/// Says why the wallet would not be on the testnet's own chain.
fn other_network(wallet: &Path, config: &Config, typed: Option<&str>) -> Result<Option<String>, ProgramError> {
    let dir = folder_of(wallet);
    let local = network::resolve(testnet::NETWORK_FILE, &dir)?;

    // An address names only the prefix of its network, so it would receive that network's coins.
    let mut public = [Params::mainnet(), Params::testnet()].into_iter();
    if let Some(public) = public.find(|public| public.address_prefix == local.address_prefix) {
        let file = dir.join(testnet::NETWORK_FILE);
        return Ok(Some(format!("{} has the addresses of {}", file.display(), public.name)));
    }

    // `testnet person` also adds people who bring the wallet of another private network.
    let is_added = wallet.with_extension("person.json").is_file() && config.network.is_some();
    let is_local =
        |mark: &Mark| mark.address_prefix == local.address_prefix && (mark.network == local.name || is_added);

    // Opening the wallet checks the whole file. Here only a refusal needs that, because the file may be damaged.
    if !Mark::peek(wallet).as_ref().is_some_and(is_local) {
        let mark = Closed::read(wallet)?.mark().clone();
        if !is_local(&mark) {
            return Ok(Some(format!("{} was made for {}, not for the local testnet", wallet.display(), mark.network)));
        }
    }

    let is_other = |name: &str, folder: &Path| {
        !network::resolve(name, folder).is_ok_and(|params| params.genesis_hash() == local.genesis_hash())
    };
    let other = match typed {
        Some(name) => (!testnet::is_local(name) && is_other(name, Path::new("."))).then_some(name),
        None => config.network.as_deref().filter(|name| is_other(name, &dir)),
    };
    Ok(other.map(|name| format!("{} would use the network {name}, not the local testnet", wallet.display())))
}

/// The key of a setting that names a server or a file that is not the testnet's.
fn foreign_setting(config: &Config, testnet: &LocalTestnet) -> Option<&'static str> {
    let Config { network: _, names, light, seed, proxy, rpc } = config;

    let is_testnet_node = |entry: &RpcEntry| {
        let has_its_cookie = entry.cookie.as_ref().is_some_and(|cookie| testnet.owner_of_cookie(cookie).is_some());
        let has_nothing_else = *entry == RpcEntry { cookie: entry.cookie.clone(), ..RpcEntry::at(entry.url.clone()) };
        has_its_cookie && has_nothing_else && is_this_machine(&entry.url)
    };
    let is_outside = |file: &PathBuf| file.parent() != Some(testnet.dir());

    let settings = [
        ("rpc", !rpc.iter().all(is_testnet_node)),
        ("light", !light.is_empty()),
        ("seed", !seed.is_empty()),
        ("proxy", proxy.is_some()),
        ("names", names.as_ref().is_some_and(is_outside)),
    ];
    settings.into_iter().find_map(|(key, is_foreign)| is_foreign.then_some(key))
}

fn at_real_address(entry: RpcEntry, testnet: &LocalTestnet) -> RpcEntry {
    match entry.running_node(testnet) {
        Some(node) => RpcEntry::of_local(node),
        // `up` has written this address, and the node may return to it during a wait.
        None if testnet.is_running() => entry,
        None => entry.unreachable(),
    }
}
