//! `wallet policy`: who may spend, in words. It also lists what the remembered policies hold, and the payments to and from them.

use std::collections::BTreeSet;
use std::fs::OpenOptions;
use std::io::Write;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;
use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::hash::PreimageHash;
use tally_primitives::keys::PublicKey;
use tally_primitives::parsing::printable::is_misleading;
use tally_primitives::spending::{Preimage, SpendingPolicy};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};
use tally_process::system::{OpenOptionsExt, close_to_others};
use tally_process::tally::commands_in;
use tally_wallet_core::ledger::{ChangeSet, CoinStatus, Entry, KnownPolicy, OwnedCoin, Record, sum};
use tally_wallet_core::policies::{
    AtHand, Condition, KeyNames, ME, NamedPolicy, PolicyUseError, UnixTime, Way, depends_on_tip, full_text, keys_of,
    needs_signature, parse, risks, short_text, tree, ways,
};
use tally_wallet_library::files::replace::FileLock;
use tally_wallet_library::files::wallet_file::FileError;
use tally_wallet_library::payments::dates::Dates;
use tally_wallet_library::payments::{OnlineWallet, Wallet, WalletError};
use tally_wallet_library::sources::Nodes;
use zeroize::Zeroizing;

use super::Printed;
use crate::formats::{self, render, text_or};
use crate::saved_output::{AFTER_POLICY, BEFORE_FORGOTTEN, BEFORE_POLICY, find_policy};
use crate::{Context, ProgramError, Result, prompt};

const EXAMPLES: &str = "\
The language:
  alice                              a signature of the key called alice
  2 of (alice, bob, carol)           multisig: two of three signatures
  me and after(height 200000)        a time lock: savings that open at a height; `me` is this wallet
  me or (heir and older(52560 blocks))   me at any time, my heir if the coins have not moved for that many blocks
  (shop and hash(SHA256)) or (buyer and after(height 9000))   an HTLC: to the shop with the secret, or back to the buyer

Keys are 64 hexadecimal digits (`wallet policy key`). Name them in the text (alice=KEY) or with --key alice=KEY.";

#[derive(Debug, Subcommand)]
pub enum PolicyCommand {
    /// Show a new public key of this wallet, for a policy with others
    Key,
    /// Make a secret (preimage) for a hash(…) condition, and show its hash
    Secret {
        /// New file to write the secret to
        #[arg(value_name = "FILE")]
        file: PathBuf,
    },
    /// Show a policy: its address, its tree, and what each way of spending costs
    #[command(after_help = EXAMPLES)]
    Show(PolicyText),
    /// Remember a policy under a name, so that the wallet finds its coins
    #[command(after_help = EXAMPLES)]
    Add(AddPolicy),
    /// List the remembered policies and what they hold
    List,
    /// List the coins of the remembered policies
    Coins,
    /// List the transactions of the remembered policies, newest first
    History,
    /// Forget a policy; its coins stay where they are
    Forget(ForgetPolicy),
}

#[derive(Debug, Args)]
pub struct PolicyText {
    /// The policy in words, or the name of a remembered one; `-` is standard input
    #[arg(value_name = "POLICY")]
    pub text: String,
    /// Name a key
    #[arg(long, value_name = "NAME=PUBLIC_KEY")]
    pub key: Vec<String>,
}

#[derive(Debug, Args)]
pub struct AddPolicy {
    /// The policy's name
    #[arg(value_parser = parse_name)]
    pub name: String,
    #[command(flatten)]
    pub policy: PolicyText,
    /// Do not ask, even if coins could be locked for years or spent without a signature
    #[arg(long, short)]
    pub yes: bool,
}

fn parse_name(text: &str) -> Result<String, &'static str> {
    match text.contains(is_misleading) {
        true => Err("a name is one line of text, without control characters and direction marks"),
        false => Ok(text.to_owned()),
    }
}

#[derive(Debug, Args)]
pub struct ForgetPolicy {
    /// The policy's name
    pub name: String,
    /// Do not ask, even if it holds coins
    #[arg(long, short)]
    pub yes: bool,
}

/// For a policy that can be satisfied without a signature.
const ANYBODYS: &str = "Warning: one way of spending needs no signature. Anybody can take the coins as soon as its time lock ends or its \
                        secret is known.";

pub(crate) fn run(context: &Context, command: &PolicyCommand) -> Result<Printed> {
    match command {
        PolicyCommand::Key => {
            let key = context.open()?.new_policy_key()?;
            Ok(Printed::new(context, &json!({ "key": key }), key.to_string()))
        }
        PolicyCommand::Secret { file } => make_secret(context, file),
        PolicyCommand::Show(text) => explain(context, text),
        PolicyCommand::Add(options) => add(context, options),
        PolicyCommand::List => list(context),
        PolicyCommand::Coins => coins(context),
        PolicyCommand::History => history(context),
        PolicyCommand::Forget(options) => forget(context, options),
    }
}

#[derive(Serialize)]
struct ShownSecret<'a> {
    hash: PreimageHash,
    file: &'a Path,
}

fn make_secret(context: &Context, file: &Path) -> Result<Printed> {
    let preimage = random_preimage()?;
    let text = Zeroizing::new(format!("{preimage}\n"));
    let new = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file);
    let mut new = new.map_err(FileError::io("write", file))?;
    // On Windows, a new file has the rights of its directory. Some drives know no rights at all.
    let _ = close_to_others(file);
    new.write_all(text.as_bytes()).and_then(|()| new.sync_all()).map_err(FileError::io("write", file))?;

    let hash = preimage.hash();
    let text = format!("hash({hash})\nThe secret is in {}. It opens whatever is locked to its hash.", file.display());
    Ok(Printed::new(context, &ShownSecret { hash, file }, text))
}

pub(super) fn random_preimage() -> Result<Preimage, FileError> {
    let mut bytes = Zeroizing::new([0; 32]);
    getrandom::fill(&mut *bytes).map_err(|error| FileError::NoRandomness { reason: error.to_string() })?;
    Ok(Preimage::from_bytes(*bytes))
}

/// The policy that was typed, or the remembered one of that name. With the wallet's lock, `me` keeps its meaning from now on.
fn read(wallet: &mut Wallet, lock: Option<&FileLock>, typed: &PolicyText) -> Result<NamedPolicy> {
    if let Ok(known) = wallet.policy_named(&typed.text) {
        return Ok(NamedPolicy { policy: known.policy.clone(), names: known.names.clone() });
    }
    let text = match typed.text.as_str() {
        "-" => find_policy(&formats::read_text_file(Path::new("-"), 65_536)?)?,
        text => text.to_owned(),
    };
    let mut names = KeyNames::default();
    for argument in &typed.key {
        let wrong = || PolicyUseError::KeyArgument { text: argument.clone() };
        let (name, key) = argument.split_once('=').ok_or_else(wrong)?;
        names.add(name, key.parse().map_err(|_| wrong())?).map_err(PolicyUseError::from)?;
    }
    let known = wallet.known_names()?;
    let mut named = parse(&text, &names, &known).map_err(PolicyUseError::from)?;
    if let Some(lock) = lock
        && named.names.key(ME).is_some_and(|key| known.key(ME) == Some(key))
    {
        wallet.decide_me(lock);
    }
    // In somebody else's text `me` is that person. If this wallet kept the name, it would one day lock its own coins to their key.
    if let Some(key) = named.names.key(ME)
        && wallet.own_keys(&BTreeSet::from([key]))?.is_empty()
    {
        named.names.set_me(None);
    }
    Ok(named)
}

#[derive(Serialize)]
struct ShownPolicy {
    address: Address,
    /// The text with all keys, for the other participants.
    text: String,
    policy: SpendingPolicy,
    own_keys: Vec<PublicKey>,
    ways: Vec<ShownWay>,
}

#[derive(Serialize)]
struct ShownWay {
    needs: Vec<Condition>,
    input_size: usize,
}

/// `wallet policy show`. It writes to the wallet file only if that does not say yet which key `me` is, and shows the policy even if that fails.
fn explain(context: &Context, text: &PolicyText) -> Result<Printed> {
    let mut wallet = context.open()?;
    let lock = match wallet.file.state().me {
        Some(_) => None,
        None => wallet.lock().ok(),
    };
    let named = read(&mut wallet, lock.as_ref(), text)?;
    if depends_on_tip(&named.policy, &wallet.params) {
        wallet = context.meet_deadlines_of(wallet);
    }
    risks_of(context, &wallet, &named).iter().for_each(|text| context.notices.warning(text));
    show(context, &mut wallet, named, "")
}

/// Asks a node for the tip's height only if the risks depend on it.
fn risks_of(context: &Context, wallet: &Wallet, named: &NamedPolicy) -> Vec<String> {
    let params = &wallet.params;
    let tip = match depends_on_tip(&named.policy, params) {
        true => context.nodes(params).ok().and_then(|mut nodes| nodes.ask(|node| node.block_count()).ok()),
        false => None,
    };
    risks(named, params, tip, UnixTime::now())
}

fn show(context: &Context, wallet: &mut Wallet, named: NamedPolicy, title: &str) -> Result<Printed> {
    let NamedPolicy { policy, names } = named;
    let own = wallet.own_keys(&keys_of(&policy).into_iter().collect())?;
    let way = |way: &Way| ShownWay { needs: way.lacks(&policy, &AtHand::NOTHING), input_size: way.input_size(&policy) };
    let ways: Vec<ShownWay> = ways(&policy).iter().map(way).collect();
    let row = |(number, way): (usize, &ShownWay)| {
        [number.to_string(), Condition::list(&way.needs, &names), way.input_size.to_string()]
    };
    let table = match ways.is_empty() {
        true => "There is no way to spend this.".to_owned(),
        false => render([">way", "needs", ">input bytes"], (1..).zip(&ways).map(row)),
    };
    let (address, text) = (wallet.address_to(policy.hash()), full_text(&policy, &names));
    let tree = tree(&policy, &names, &|key| own.contains_key(key));
    let warning = if needs_signature(&policy) { String::new() } else { format!("\n\n{ANYBODYS}") };
    let note = if own.is_empty() { format!("\n\n{AFTER_POLICY}") } else { String::new() };
    let shown = format!("{title}{address}\n\n{tree}\n\n{table}{warning}\n\n{BEFORE_POLICY}\n{text}{note}");
    let own_keys = own.into_keys().collect();
    Ok(Printed::new(context, &ShownPolicy { address, text, policy, own_keys, ways }, shown))
}

fn add(context: &Context, options: &AddPolicy) -> Result<Printed> {
    let mut wallet = context.open()?;
    let lock = wallet.lock()?;
    let named = read(&mut wallet, Some(&lock), &options.policy)?;
    let is_other = |known: &KnownPolicy| known.policy.hash() != named.policy.hash();
    if wallet.policy_named(&options.name).is_ok_and(is_other) {
        return Err(PolicyUseError::NameTaken { name: options.name.clone() }.into());
    }
    if !options.yes && !needs_signature(&named.policy) {
        context.notices.say(format_args!("{}\n{ANYBODYS}", short_text(&named.policy, &named.names)));
        prompt::agree("Remember it anyway?", false, "nothing was remembered")?;
    }
    if depends_on_tip(&named.policy, &wallet.params) {
        wallet = context.meet_deadlines_of(wallet);
    }
    prompt::accept_risks(&context.notices, &risks_of(context, &wallet, &named), options.yes, "nothing was remembered")?;
    wallet.remember_policy(&lock, &options.name, &named)?;
    let title = format!(
        "Remembered as {}. The recovery phrase is not enough to find it again: keep its text (below) with the phrase.\n",
        options.name
    );
    show(context, &mut wallet, named, &title)
}

#[derive(Serialize)]
struct ForgottenPolicy {
    name: String,
    /// The text that brings it back with `policy add`.
    text: String,
    /// The coins that it held; `None` if no node could be asked.
    held: Option<Amount>,
}

fn forget(context: &Context, options: &ForgetPolicy) -> Result<Printed> {
    let mut wallet = context.meet_deadlines_of(context.open()?);
    let lock = wallet.lock()?;
    let name = options.name.clone();
    let known = wallet.policy_named(&name)?;
    let (policy, text) = (known.policy.clone(), full_text(&known.policy, &known.names));

    // A swap whose other network is gone for good has no other end.
    let is_open_swap = wallet.kept_swap(&policy.hash()).is_some_and(|swap| !swap.is_over);
    if is_open_swap {
        context
            .notices
            .warning(format_args!("{name} is an open swap, whose deadline this wallet would no longer meet"));
        prompt::agree(&format!("Forget {name} anyway?"), options.yes, "nothing was forgotten")?;
        wallet.file.postpone(&ChangeSet::contract(policy.hash(), None));
    }

    let nodes = context.nodes(&wallet.params).map_err(ProgramError::from);
    let forgotten = |name, text, held| {
        let shown = format!("Forgot {name}. {BEFORE_FORGOTTEN}\n{text}");
        Ok(Printed::new(context, &ForgottenPolicy { name, text, held }, shown))
    };
    let held = match nodes.and_then(|mut nodes| Ok(wallet.forget_empty_policy(&lock, &mut nodes, &policy)?)) {
        Ok(Amount::ZERO) => return forgotten(name, text, Some(Amount::ZERO)),
        Ok(held) => {
            context.notices.warning(format_args!("{name} holds {held} TALLY, which this wallet would no longer show"));
            Some(held)
        }
        Err(error @ (ProgramError::Wallet(WalletError::Nodes(_)) | ProgramError::Context(_))) => {
            context.notices.warning(format_args!("{name} may hold coins: {error}"));
            None
        }
        Err(error) => return Err(error),
    };
    prompt::agree(&format!("Forget {name} anyway?"), options.yes || is_open_swap, "nothing was forgotten")?;
    wallet.forget_policy(&lock, &policy.hash())?;
    forgotten(name, text, held)
}

#[derive(Serialize)]
pub struct ListedPolicy {
    pub name: String,
    address: Address,
    pub confirmed: Amount,
    /// Unconfirmed coins, and mined coins that must mature.
    pub pending: Amount,
    #[serde(skip)]
    text: String,
}

fn list(context: &Context) -> Result<Printed> {
    let OnlineWallet { wallet, mut nodes } = context.online()?;
    let listed = holdings(&wallet, &mut nodes)?;
    if listed.is_empty() {
        let text = commands_in("No policy is remembered: `wallet policy add NAME POLICY` adds one.");
        return Ok(Printed::new(context, &listed, text));
    }
    let row = |policy: &ListedPolicy| {
        [policy.name.clone(), policy.confirmed.to_string(), policy.pending.to_string(), policy.text.clone()]
    };
    Ok(Printed::new(context, &listed, render(["name", ">confirmed", ">pending", "policy"], listed.iter().map(row))))
}

/// What every remembered policy holds. Asks no node if there are none.
pub fn holdings(wallet: &Wallet, nodes: &mut Nodes) -> Result<Vec<ListedPolicy>, WalletError> {
    let policies: Vec<SpendingPolicy> = wallet.policies().map(|known| known.policy.clone()).collect();
    let (tip, coins) = wallet.policy_coins(nodes, &policies)?;
    let is_confirmed = |coin: &&OwnedCoin| coin.status(tip, wallet.params.coinbase_maturity) == CoinStatus::Confirmed;
    let listed = |known: &KnownPolicy| {
        let lock = known.policy.hash();
        let held = coins.iter().filter(|coin| coin.lock == lock && coin.spent_by.is_none());
        let (confirmed, pending): (Vec<&OwnedCoin>, Vec<&OwnedCoin>) = held.partition(is_confirmed);
        let (name, address) = (known.name.clone(), wallet.address_to(lock));
        let (confirmed, pending) = (sum(confirmed), sum(pending));
        ListedPolicy { name, address, confirmed, pending, text: short_text(&known.policy, &known.names) }
    };
    let mut listed: Vec<ListedPolicy> = wallet.policies().map(listed).collect();
    listed.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(listed)
}

#[derive(Serialize)]
struct ListedCoin {
    policy: String,
    coin: OutPoint,
    value: Amount,
    height: Option<Height>,
    /// Whether it is in a block, and mature if it was mined.
    confirmed: bool,
    /// The time locks that still hold, for each way of spending.
    opens: Vec<Condition>,
}

fn coins(context: &Context) -> Result<Printed> {
    let OnlineWallet { wallet, mut nodes } = context.online()?;
    let policies: Vec<SpendingPolicy> = wallet.policies().map(|known| known.policy.clone()).collect();
    let (tip, coins) = wallet.policy_coins(&mut nodes, &policies)?;
    let listed = |coin: &OwnedCoin| {
        let policy = &wallet.file.state().policies[&coin.lock].policy;
        let at_hand = AtHand { height: Some(tip.next()), coin_height: coin.height, ..AtHand::NOTHING };
        let locks = ways(policy).into_iter().flat_map(|way| way.lacks(policy, &at_hand));
        ListedCoin {
            policy: wallet.name_of_lock(&coin.lock).unwrap_or_default(),
            coin: coin.outpoint,
            value: coin.value,
            height: coin.height,
            confirmed: coin.status(tip, wallet.params.coinbase_maturity) == CoinStatus::Confirmed,
            opens: locks.filter(Condition::is_time_lock).collect(),
        }
    };
    let listed: Vec<ListedCoin> = coins.iter().filter(|coin| coin.spent_by.is_none()).map(listed).collect();
    let row = |coin: &ListedCoin| {
        let opens = Condition::list(&coin.opens, &KeyNames::default());
        [coin.policy.clone(), coin.value.to_string(), text_or(&coin.height, "-"), opens, coin.coin.to_string()]
    };
    let heading = ["policy", ">TALLY", ">height", "still locked", "coin"];
    Ok(Printed::new(context, &listed, render(heading, listed.iter().map(row))))
}

#[derive(Serialize)]
struct PolicyPayment {
    policy: String,
    #[serde(flatten)]
    entry: Entry,
}

fn history(context: &Context) -> Result<Printed> {
    let OnlineWallet { wallet, mut nodes } = context.online()?;
    let mut payments = Vec::new();
    // One address at a time: for several a node returns only the sum.
    for known in wallet.policies() {
        let address = [wallet.address_to(known.policy.hash())];
        let found = nodes.ask(|node| node.address_history(&address, None))?;
        payments.extend(found.transactions.into_iter().map(|payment| PolicyPayment {
            policy: known.name.clone(),
            entry: Record::of(payment, Vec::new()).entry(found.height),
        }));
    }
    payments.sort_by(|a, b| Entry::newest_first(&a.entry, &b.entry));

    let dates = Dates::ask(&mut nodes, &wallet.params);
    for PolicyPayment { entry, .. } in &mut payments {
        entry.time = dates.of(entry.height, entry.time);
    }

    let row = |PolicyPayment { policy, entry }: &PolicyPayment| {
        let (net, fee, height) = (entry.net.to_string(), entry.fee.to_string(), text_or(&entry.height, "-"));
        [entry.time.to_string(), policy.clone(), net, fee, height, entry.txid.to_string()]
    };
    let heading = ["time (UTC)", "policy", ">net TALLY", ">fee", ">height", "transaction"];
    Ok(Printed::new(context, &payments, render(heading, payments.iter().map(row))))
}
