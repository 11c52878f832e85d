//! The wallet beside a local testnet: whose wallet a command means, and hints that name the testnet's people.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use clap::error::ContextKind;
use tally_local::testnet::{self, LocalTestnet, NodeError, elsewhere};
use tally_present::names::Name;
use tally_primitives::parsing::printable::one_line;
use tally_process::arguments;
use tally_process::files::is_missing;
use tally_process::shell::{self, take_option};
use tally_process::system::is_own;
use tally_wallet_core::policies::PolicyUseError;
use tally_wallet_library::files::replace::is_same_file;
use tally_wallet_library::files::wallet_file::FileError;
use tally_wallet_library::payments::WalletError;
use tally_wallet_library::sources::NodesError;

use super::args::{Arguments, Command};
use super::context::{Config, Context, ContextError, default_wallet};
use super::options::Global;
use super::person::wallet_of_person;
use super::{Notices, ProgramError, person};

/// The person whose wallet stands in for a missing default wallet.
const STAND_IN: &str = "alice";

/// The options that name a second wallet.
const SECOND_WALLETS: [&str; 2] = ["--other-wallet", "--from-wallet"];

/// Chooses the wallet of a command, and resolves its settings.
pub fn context_for(command: &Command, global: Global, notices: &Notices) -> Result<Context, ProgramError> {
    let may_be_person = !matches!(command, Command::Create(_) | Command::Restore(_));
    let typed = global.wallet.clone();
    if let Some(wallet) = typed.as_deref().filter(|_| may_be_person).and_then(|typed| wallet_of_person(typed, notices))
    {
        let mut context = context_of_person(wallet, global, notices)?;
        context.name = typed;
        return Ok(context);
    }
    let Some(wallet) = stand_in(command, &global) else { return Context::resolve(global, notices) };

    // A file of that name would come before the person.
    let name = if Path::new(STAND_IN).is_file() { wallet.clone() } else { STAND_IN.into() };
    let mut context = context_of_person(wallet, global, notices)?;
    context.is_named = false;
    context.name = Some(name);

    let note = format!("you have no wallet, so this is {STAND_IN}'s of the local testnet");
    match command {
        // These may need no wallet, or take it from a state file.
        Command::Swap(_) | Command::Channel(_) | Command::Partial(_) | Command::Combine(_) => {
            context.note_on_opening = Some(note);
        }
        _ => notices.note(note),
    }
    Ok(context)
}

fn context_of_person(wallet: PathBuf, global: Global, notices: &Notices) -> Result<Context, ProgramError> {
    elsewhere::note_skipped();
    let config = person::settings(&wallet, global.network.as_deref())?;
    Context::with_settings(wallet.clone(), config, Global { wallet: Some(wallet), ..global }, notices)
}

/// Whether Alice's wallet would do for this command line.
fn accepts_stand_in(command: &Command, global: &Global) -> bool {
    let needs_own_wallet =
        matches!(command, Command::Create(_) | Command::Restore(_) | Command::Passphrase(_) | Command::Sweep(_));
    let needs_no_wallet =
        matches!(command, Command::Broadcast(_) | Command::VerifyMessage(_) | Command::Completions { .. });
    !needs_own_wallet && !needs_no_wallet && global.wallet.is_none() && !global.has_connection_options()
}

fn stand_in(command: &Command, global: &Global) -> Option<PathBuf> {
    if !accepts_stand_in(command, global) {
        return None;
    }

    // Settings without a wallet name a network or a node, too.
    let default = default_wallet().ok()?;
    if !is_missing(&default) || !is_missing(&Config::path_for(&default)) {
        return None;
    }

    let network_file = LocalTestnet::at(&testnet::find_directory(None)?)?.network_file();
    let is_local = |network: &str| testnet::is_local(network) || is_same_file(Path::new(network), &network_file);
    testnet::wallet_of(STAND_IN).filter(|_| global.network.as_deref().is_none_or(is_local))
}

/// A hint that knows the local testnet, if that helps with this error. `words` is the command line.
pub fn hint(error: &ProgramError, words: &[OsString]) -> Option<String> {
    match error {
        ProgramError::NotOfTestnet { wallet, .. } => {
            let command = SECOND_WALLETS.into_iter().find_map(|option| with_other_file(wallet, option, words));
            let command = command.unwrap_or_else(|| with_file(wallet, words));
            Some(format!("if you trust this wallet and its settings, give its path: `{command}`"))
        }
        ProgramError::Context(ContextError::Node(error)) => error.hint(),
        ProgramError::Context(ContextError::Scheme(missing)) => Some(missing.hint()),
        ProgramError::Wallet(WalletError::File(FileError::Missing { path })) => for_missing_wallet(path),
        ProgramError::Wallet(WalletError::Policy(PolicyUseError::Unknown { .. })) => for_payer(words),
        ProgramError::UnknownName { name, testnet: Some(testnet), .. } => Some(for_new_person(testnet, name)),
        ProgramError::UnknownName { name, testnet: None, .. } => {
            for_payer(words).or_else(|| for_outside_wallet(name, words))
        }
        ProgramError::Wallet(WalletError::Nodes(NodesError::Unreachable { testnet: Some(dir), .. })) => {
            Some(match LocalTestnet::at(dir).filter(LocalTestnet::is_running) {
                Some(running) => format!("`testnet status{}` shows which nodes are down", dir_option(&running)),
                None => format!("start it again with `{}`", testnet::start_command(dir)),
            })
        }
        ProgramError::Wallet(WalletError::Nodes(NodesError::Unreachable { is_running: false, .. })) => {
            let testnet = testnet::find(None).ok().filter(LocalTestnet::is_running)?;
            Some(format!("{}. {}: `wallet -w {STAND_IN} balance`", error.hint()?, describe("The", &testnet)))
        }
        _ => None,
    }
}

/// If no testnet runs here: the same command line for each of the user's testnets that runs elsewhere.
pub fn other_testnets(error: &ProgramError, words: &[OsString]) -> Option<String> {
    let recipient = match error {
        ProgramError::Context(ContextError::Testnet(error) | ContextError::Node(NodeError::Testnet(error)))
            if error.is_not_running() =>
        {
            return elsewhere::hint_with_variable("wallet");
        }
        ProgramError::UnknownName { name, testnet: None, .. } | ProgramError::NoNames { name, .. } => {
            Some(name.to_string())
        }
        ProgramError::Wallet(
            WalletError::File(FileError::Missing { .. })
            | WalletError::Nodes(NodesError::Unreachable { testnet: Some(_), .. }),
        ) => None,
        _ => return None,
    };
    if testnet::find(None).is_ok_and(|here| here.is_running()) {
        return None;
    }

    let Arguments { command, global } = arguments::try_parse(words.to_vec()).ok()?;
    let person = match &global.wallet {
        Some(typed) => typed.to_str()?.parse::<Name>().ok()?.to_string().to_ascii_lowercase(),
        None => (accepts_stand_in(&command, &global) && global.network.is_none()).then(|| STAND_IN.to_owned())?,
    };

    elsewhere::hint(|dir| {
        let testnet = LocalTestnet::at(dir).filter(|_| is_own(dir))?;
        let knows_recipient = recipient.as_ref().is_none_or(|name| testnet.address_of(name).is_some());

        // With its path, the wallet would not be checked any more.
        let wallet = dir.join(format!("{person}.wallet"));
        (knows_recipient && person::settings(&wallet, None).is_ok()).then(|| with_file(&wallet, words))
    })
}

/// Changes `wallet balance bob` into `wallet --wallet bob balance`. Returns `error`, which the parser has found in
/// `words`, unless that is about the name of a wallet in a command that only reads.
pub fn name_as_option(error: clap::Error, words: &[OsString]) -> Result<Vec<OsString>, clap::Error> {
    let is_wallet = |name: &String| Path::new(name).is_file() || testnet::wallet_of(name).is_some();
    let Some(name) = unexpected_word(&error).filter(is_wallet) else { return Err(error) };

    // The same word may also be the value of an option.
    let found = (1..words.len()).filter(|index| words[*index] == *name).find_map(|index| {
        let rest = [&words[..index], &words[index + 1..]].concat();
        let arguments = arguments::try_parse::<Arguments>(rest.clone()).ok()?;
        only_reads(&arguments.command).then_some((rest, arguments.global.wallet))
    });
    let Some((mut rest, wallet)) = found else { return Err(error) };

    // A wallet from the environment is only a default.
    match wallet.filter(|_| names_a_wallet(&rest)) {
        Some(wallet) if wallet == Path::new(&name) => {}
        Some(wallet) => {
            let problem = format!("'{name}' and --wallet {} are two wallets: name only one", shell::word(wallet));
            return Err(clap::Error::raw(clap::error::ErrorKind::ArgumentConflict, one_line(&problem)));
        }
        None => rest.insert(1, format!("--wallet={name}").into()),
    }
    Ok(rest)
}

fn names_a_wallet(words: &[OsString]) -> bool {
    let is_option = |word: &OsString| ["-w", "--wallet"].iter().any(|start| word.to_string_lossy().starts_with(*start));
    words.iter().skip(1).any(is_option)
}

/// Whether a name alone may choose the wallet. A command that pays or changes something needs `--wallet`.
fn only_reads(command: &Command) -> bool {
    match command {
        Command::Balance | Command::History(_) | Command::Addresses(_) => true,
        Command::Coins(options) => options.action.is_none(),
        _ => false,
    }
}

fn unexpected_word(error: &clap::Error) -> Option<String> {
    error.get(ContextKind::InvalidArg).or(error.get(ContextKind::InvalidSubcommand)).map(ToString::to_string)
}

/// The hint for `wallet address alice`.
pub fn usage_hint(error: &clap::Error, words: &[OsString]) -> Option<String> {
    let word = unexpected_word(error).filter(|_| !names_a_wallet(words))?;
    testnet::wallet_of(&word)?;

    let mut words = words.to_vec();
    words.remove(words.iter().rposition(|other| *other == *word)?);
    arguments::try_parse::<Arguments>(words.clone()).ok()?;
    Some(format!("-w chooses a person's wallet: `{}`", as_person(&word, &words)))
}

/// The hint for `wallet send --from alice`.
fn for_payer(words: &[OsString]) -> Option<String> {
    let mut words = words.to_vec();
    let person = take_option(&mut words, "--from")?;
    testnet::wallet_of(&person)?;
    Some(format!("--from names a policy, and -w a person's wallet: `{}`", as_person(&person, &words)))
}

/// The hint for a wallet of another network that pays a person. It never replaces a wallet that the owner has chosen.
fn for_outside_wallet(recipient: &Name, words: &[OsString]) -> Option<String> {
    let testnet = testnet::find(None).ok()?;
    testnet.address_of(&recipient.to_string())?;

    let advice = match arguments::try_parse::<Arguments>(words.to_vec()).ok()?.global.wallet {
        Some(_) => format!("choose one of {} with -w NAME", testnet.list_people()),
        None => format!("`{}`", as_person(STAND_IN, words)),
    };
    Some(format!("{recipient} is in the local testnet, but this wallet is not: {advice}"))
}

fn for_missing_wallet(path: &Path) -> Option<String> {
    let testnet = testnet::find(None).ok()?;
    if let Some(name) = path.to_str().and_then(|text| text.parse().ok()) {
        return Some(for_new_person(&testnet, &name));
    }

    let create = format!("{} create --network local", super::command_for(path));
    Some(format!("{}: choose one with -w NAME, or make a wallet there with `{create}`", describe("the", &testnet)))
}

fn for_new_person(testnet: &LocalTestnet, name: &Name) -> String {
    let name = name.to_string().to_ascii_lowercase();
    format!("{}: `testnet person {name}{}` adds {name}", describe("the", testnet), dir_option(testnet))
}

fn describe(article: &str, testnet: &LocalTestnet) -> String {
    let state = match testnet.is_running() {
        true => "is running".to_owned(),
        false => format!("is stopped (`{}` starts it)", testnet::start_command(testnet.dir())),
    };
    format!("{article} local testnet {state}, and its people are {}", testnet.list_people())
}

fn dir_option(testnet: &LocalTestnet) -> String {
    if testnet.is_current() { String::new() } else { format!(" --dir {}", shell::word(testnet.dir())) }
}

/// The same command line with a person's wallet.
fn as_person(person: &str, words: &[OsString]) -> String {
    format!("wallet -w {person} {}", without_wallet(words))
}

fn with_file(wallet: &Path, words: &[OsString]) -> String {
    format!("wallet --wallet {} {}", shell::word(wallet), without_wallet(words))
}

/// The same command line with the path of its second wallet. `None` unless `option` names its person.
fn with_other_file(wallet: &Path, option: &str, words: &[OsString]) -> Option<String> {
    let mut words = words.to_vec();
    let person = take_option(&mut words, option)?;
    if testnet::wallet_of(&person)? != wallet {
        return None;
    }

    let end_of_options = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words.splice(end_of_options..end_of_options, [option.into(), wallet.into()]);

    let rest: Vec<String> = words.iter().skip(1).map(shell::word).collect();
    Some(format!("wallet {}", rest.join(" ")))
}

fn without_wallet(words: &[OsString]) -> String {
    let mut words = words.to_vec();
    take_option(&mut words, "--wallet");
    take_option(&mut words, "-w");
    // As in `-wbob`.
    let mut options = words.iter().take_while(|word| *word != "--");
    if let Some(index) = options.position(|word| word.to_string_lossy().starts_with("-w")) {
        words.remove(index);
    }

    let rest: Vec<String> = words.iter().skip(1).map(shell::word).collect();
    if rest.is_empty() { "balance".to_owned() } else { rest.join(" ") }
}
