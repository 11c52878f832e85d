//! The wallets of the network's people. The wallet program makes them like any other wallet. A configuration beside
//! each names all nodes of the network.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tally_local::testnet::address_list;
use tally_primitives::address::Address;
use tally_primitives::units::Amount;
use tally_process::files::{Readers, beside, replace, sync_name};
use tally_process::system::replace_file;
use tally_process::{shell, threads};
use tally_testnet_core::answer::Payment;
use tally_testnet_core::topology::{home, node_name};

use super::people::{Added, Person, home_node, publish_names};
use super::seed::Seed;
use super::{NodeState, Program, State, rules};
use crate::files::{self, Error, Kind, Layout, MINER};

/// Nothing can listen at port 0.
const NOBODY: &str = "http://127.0.0.1:0";

/// Follows the owner's name while [`Wallet::renew`] makes the new wallet.
pub(super) const FRESH: &str = ".fresh";

/// A person's wallet, as the wallet program shows it.
#[derive(Clone, Debug)]
pub struct Wallet<'a> {
    program: &'a Program,
    layout: &'a Layout,
    person: &'a str,
    /// Options that name nodes. Without them the wallet follows its configuration.
    nodes: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct Balance {
    /// In blocks.
    pub confirmed: Amount,
    /// In payments that wait for a block.
    pub pending: Amount,
}

/// The balances of these people's wallets; `None` for a wallet that does not answer.
pub fn balances(wallet: &Program, layout: &Layout, people: &[Person]) -> Vec<Option<Amount>> {
    let nodes = State::load(layout).ok().flatten().unwrap_or_default().nodes;
    let ask = |person: &Person| Wallet::of(wallet, layout, &person.name).by_way_of_home(&nodes).balance().ok();
    threads::in_parallel(people, |person| Some(ask(person)?.confirmed))
}

/// What the genesis block pays to these people.
pub fn first_balances(layout: &Layout, people: &[Person]) -> Vec<Option<Amount>> {
    let coins = rules::load(layout).map(|params| params.allocations).unwrap_or_default();
    let sum = |person: &Person| {
        Amount::checked_sum(coins.iter().filter(|coin| coin.address == person.address).map(|coin| coin.value))
    };
    people.iter().map(sum).collect()
}

/// What a wallet says about its keys without asking a node.
#[derive(Clone, Debug, Deserialize)]
pub struct Outline {
    pub xpub: String,
    /// How many addresses were paid or given out, up to the last one.
    pub receive_addresses: u32,
    pub change_addresses: u32,
    /// The index of the address that `wallet address` has last shown.
    #[serde(default)]
    current_address: u32,
    policy_keys: u32,
    /// Their names.
    policies: Vec<String>,
}

/// The part that we need of `create --json` and `address --json`.
#[derive(Deserialize)]
struct WithAddress {
    address: Address,
}

/// The part that we need of `partial create --json` and `partial sign --json`.
#[derive(Deserialize)]
struct WithPartial {
    partial: String,
}

/// The part that we need of `partial finalise --json`.
#[derive(Deserialize)]
struct Finished {
    hex: String,
}

impl<'a> Wallet<'a> {
    pub fn of(program: &'a Program, layout: &'a Layout, person: &'a str) -> Wallet<'a> {
        Wallet { program, layout, person, nodes: Vec::new() }
    }

    /// Makes it ask this node first, and the others if it does not answer.
    pub fn by_way_of(mut self, nodes: &[NodeState], first: usize) -> Wallet<'a> {
        let (before, from_first) = nodes.split_at(first.min(nodes.len()));
        for node in from_first.iter().chain(before) {
            if let Some(addresses) = node.reachable() {
                let cookie = self.layout.cookie(&node.name).display().to_string();
                self.nodes.extend(["--rpc".to_owned(), addresses.rpc_url(), "--cookie".to_owned(), cookie]);
            }
        }
        if self.nodes.is_empty() { self.offline() } else { self }
    }

    /// Makes it ask its owner's home node first.
    ///
    /// Even `balance` sends a node the payments that it lacks. Through another node, they would cross a split.
    pub fn by_way_of_home(self, nodes: &[NodeState]) -> Wallet<'a> {
        let home = home_node(self.layout, self.person, nodes.len());
        self.by_way_of(nodes, home)
    }

    /// Makes it ask no node, not even one in its configuration, which somebody else may have written.
    pub fn offline(self) -> Wallet<'a> {
        let cookie = self.layout.cookie(&node_name(0)).display().to_string();
        Wallet { nodes: vec!["--rpc".to_owned(), NOBODY.to_owned(), "--cookie".to_owned(), cookie], ..self }
    }

    /// Makes a wallet without a passphrase, and returns its first address. With a seed, the keys follow from it and
    /// from the owner's name.
    pub fn create(&self, seed: Option<Seed>) -> Result<Address, Error> {
        let created = match seed {
            Some(seed) => self.restore(&seed.words(self.person)?),
            None => self.ask(&["create", "--no-passphrase", "--json"]).map(|WithAddress { address }| address),
        };
        created.map_err(Error::into_program_failure)
    }

    /// Makes a wallet from a recovery phrase, without asking a node. Returns its first address.
    fn restore(&self, words: &str) -> Result<Address, Error> {
        // Nobody has used these keys on this network, so the smallest gap is enough.
        let arguments = ["restore", "--json", "--no-passphrase", "--gap", "20", "--words-file", "-"];
        let restored: WithAddress = self.clone().offline().ask_about(&arguments, &format!("{words}\n"))?;
        Ok(restored.address)
    }

    /// What the wallet's keys follow from: its recovery phrase, or its public key if it only watches. Fails if the
    /// wallet has a passphrase.
    pub(super) fn keys(&self) -> Result<Value, Error> {
        let wallet = self.clone().offline();
        wallet.ask(&["words", "--yes", "--json"]).or_else(|error| wallet.ask(&["xpub", "--json"]).map_err(|_| error))
    }

    pub fn has_keys_of(&self, seed: Seed) -> Result<bool, Error> {
        Ok(self.keys()? == json!({ "words": seed.words(self.person)? }))
    }

    /// What the owner has put into the wallet, and no recovery phrase brings back.
    pub fn additions(&self) -> Result<Vec<&'static str>, Error> {
        let wallet = self.clone().offline();
        let has_labels = !wallet.run(&["labels", "export", "--json"], "")?.trim_ascii().is_empty();
        let has_policies = !wallet.outline()?.policies.is_empty();
        let has_names = beside(&self.layout.wallet(self.person), NAMES).exists();

        let all = [("labels", has_labels), ("spending policies", has_policies), ("address book", has_names)];
        Ok(all.into_iter().filter_map(|(what, is_there)| is_there.then_some(what)).collect())
    }

    /// The address of an existing wallet. Fails if the wallet has a passphrase.
    pub fn address(&self) -> Result<Address, Error> {
        self.ask(&["address", "--json"]).map(|WithAddress { address }| address)
    }

    pub fn balance(&self) -> Result<Balance, Error> {
        self.ask(&["balance", "--json"])
    }

    pub fn outline(&self) -> Result<Outline, Error> {
        self.ask(&["outline", "--json"])
    }

    /// The miners get a coin with every block. A command that reads all of them gets slower every day.
    fn is_large(&self) -> bool {
        self.person == MINER
    }

    /// What the wallet has to tell its owner: warnings and notes, some of which it gives only once. So call this only
    /// where somebody reads them.
    pub fn notices(&self) -> Vec<String> {
        let command = if self.is_large() { "outline" } else { "balance" };
        let output = self.command().arg(command).stdin(Stdio::null()).output();
        let said = output.map(|output| output.stderr).unwrap_or_default();
        let is_notice = |line: &&str| line.starts_with("warning: ") || line.starts_with("note: ");
        String::from_utf8_lossy(&said).lines().filter(is_notice).map(str::to_owned).collect()
    }

    /// Pays, also if an equal payment is in doubt: each click is a payment of its own.
    pub fn send(
        &self,
        to: &str,
        amount: &str,
        fee_rate: Option<&str>,
        confirm_within: Option<u32>,
    ) -> Result<Payment, Error> {
        // One word, so that the wallet cannot take the rate for another option.
        let fee_rate = fee_rate.map(|rate| format!("--fee-rate={rate}"));
        let target = confirm_within.map(|blocks| format!("--confirm-within={blocks}"));

        let mut arguments = vec!["send", "--new-order", "--yes", "--json"];
        arguments.extend(fee_rate.as_deref());
        arguments.extend(target.as_deref());
        arguments.extend(self.is_large().then_some("--few-coins"));
        arguments.extend(["--", to, amount]);
        self.ask(&arguments)
    }

    /// Prepares a payment that somebody has still to sign.
    pub fn prepare(&self, to: &Address, amount: &str) -> Result<String, Error> {
        let prepared: WithPartial = self.ask(&["partial", "create", "--json", "--", &to.to_string(), amount])?;
        Ok(prepared.partial)
    }

    /// Signs a prepared payment, and returns the transaction in hex. It is not sent.
    pub fn sign(&self, prepared: &str) -> Result<String, Error> {
        let signed: WithPartial = self.ask_about(&["partial", "sign", "-", "--yes", "--json"], prepared)?;
        let finished: Finished = self.ask_about(&["partial", "finalise", "-", "--json"], &signed.partial)?;
        Ok(finished.hex)
    }

    /// Runs a command with `--json`, and reads its answer. If the program refuses, the error has its message and its
    /// kind.
    pub fn ask<T: DeserializeOwned>(&self, arguments: &[&str]) -> Result<T, Error> {
        self.ask_about(arguments, "")
    }

    fn ask_about<T: DeserializeOwned>(&self, arguments: &[&str], input: &str) -> Result<T, Error> {
        serde_json::from_slice(&self.run(arguments, input)?).map_err(|error| Error::Wallet {
            command: format!("wallet {}", arguments.first().unwrap_or(&"")),
            reason: format!("cannot read its answer: {error}"),
        })
    }

    fn command(&self) -> Command {
        let mut command = self.program.command_in(self.layout.dir());
        command.arg("--wallet").arg(self.layout.wallet(self.person));
        // A wallet that somebody brought along may have settings for another network.
        command.arg("--network").arg(self.layout.network_file()).args(&self.nodes);
        command
    }

    /// Runs a command that may read standard input, and returns what it prints. What the wallet tells its owner only
    /// once stays for the owner.
    fn run(&self, arguments: &[&str], input: &str) -> Result<Vec<u8>, Error> {
        let mut command = self.command();
        command.arg("--background").args(arguments);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().map_err(self.program.start_error())?;
        if let Some(mut stdin) = child.stdin.take() {
            // If the program ends before it reads this, its own error says why.
            let _ = stdin.write_all(input.as_bytes());
        }
        let output = child.wait_with_output().map_err(self.program.start_error())?;
        // A payment without an answer is no failure: somebody would pay again.
        let is_under_way = || serde_json::from_slice(&output.stdout).is_ok_and(|sent: Payment| sent.may_be_sent());
        // The caller explains this refusal of `bump` in the user's language.
        let names_descendant =
            || serde_json::from_slice(&output.stdout).is_ok_and(|answer: Value| answer["raise_instead"].is_string());
        if output.status.success() || is_under_way() || names_descendant() {
            return Ok(output.stdout);
        }

        if output.status.code().is_none() && matches!(arguments, ["send" | "bump", ..]) {
            return Err(Error::maybe_sent("a signal has ended the wallet"));
        }

        let error = Error::said(&output.stderr, output.status.code());
        Err(match error.kind() {
            Kind::PassphraseNeeded => self.explain_passphrase(),
            // The testnet has named that file, not the user.
            Kind::FileMissing => error.into_program_failure(),
            _ => error,
        })
    }

    /// The wallet's own advice cannot be followed, because it gets neither the user's options nor their settings.
    fn explain_passphrase(&self) -> Error {
        let wallet = format!("wallet --wallet {}", shell::word(self.layout.wallet(self.person)));
        let message = format!("the wallet of {} has a passphrase, so the testnet cannot use it", self.person);
        let hint = format!("use it yourself with `{wallet}`, or run `{wallet} passphrase --remove`");
        Error::new(Kind::PassphraseNeeded, message).with_hint(&hint)
    }

    /// Makes the wallet again for a new chain: from its words, with its addresses, policies and labels, but without the
    /// payments of the old chain. A wallet that does not show its words (it has a passphrase, or only watches) stays as
    /// it is. The old wallet stays until the new one is complete.
    pub fn renew(&self) -> Result<(), Error> {
        let old = self.clone().offline();
        let words = match old.ask::<Value>(&["words", "--yes", "--json"]) {
            Ok(answer) => answer["words"].as_str().map(str::to_owned),
            Err(Error::Refused(_)) => None,
            Err(error) => return Err(error),
        };
        if let Some(words) = words {
            self.replace(&words, |fresh| fresh.learn_from(&old))?;
        }
        forget_chain(self.layout, self.person)
    }

    /// Makes the wallet again as the seed gives it, with nothing of the old one.
    pub fn renew_from(&self, seed: Seed) -> Result<(), Error> {
        self.replace(&seed.words(self.person)?, |_| Ok(()))?;
        remove(self.layout, self.person, &[NAMES, address_list::ENDING])?;
        forget_chain(self.layout, self.person)
    }

    /// Puts a new wallet with these words in this one's place, after `prepare` has worked on it.
    fn replace(&self, words: &str, prepare: impl FnOnce(&Wallet<'_>) -> Result<(), Error>) -> Result<(), Error> {
        let name = format!("{}{FRESH}", self.person);
        // An interrupted reset may have left one.
        remove(self.layout, &name, &ENDINGS)?;
        let fresh = Wallet::of(self.program, self.layout, &name).offline();
        fresh.restore(words)?;
        prepare(&fresh)?;

        let from = self.layout.wallet(&name);
        let to = self.layout.wallet(self.person);
        replace_file(&from, &to).and_then(|()| sync_name(&to)).map_err(Error::file("replace", to))?;
        remove(self.layout, &name, &ENDINGS)?;
        remove(self.layout, self.person, &[RECEIPTS])
    }

    /// Tells a new wallet what the old one knows and the words do not say. Nothing of this depends on the chain.
    fn learn_from(&self, old: &Wallet<'_>) -> Result<(), Error> {
        let outline = old.outline()?;
        self.advance_current_address(outline.current_address)?;
        // A wallet looks for payments to the addresses that it has given out, and to a few more.
        self.give_out_addresses(outline.receive_addresses)?;

        for _ in 0..outline.policy_keys {
            self.ask::<Value>(&["policy", "key", "--json"])?;
        }
        for name in &outline.policies {
            let policy: Value = old.ask(&["policy", "show", "--json", "--", name])?;
            let text = policy["text"].as_str().unwrap_or_default();
            self.ask::<Value>(&["policy", "add", "--yes", "--json", "--", name, text])?;
        }
        let labels = old.run(&["labels", "export", "--json"], "")?;
        let is_of_address =
            |line: &&str| serde_json::from_str::<Value>(line).is_ok_and(|label| label["type"] == "addr");
        let labels: String =
            String::from_utf8_lossy(&labels).lines().filter(is_of_address).map(|label| format!("{label}\n")).collect();
        if !labels.is_empty() {
            self.run(&["labels", "import", "-"], &labels)?;
        }
        Ok(())
    }

    /// Makes `wallet address` of a new wallet show the address with this index.
    fn advance_current_address(&self, index: u32) -> Result<(), Error> {
        if index == 0 {
            return Ok(());
        }
        self.give_out_addresses(index)?;

        // Once the current address has a label, the first that was never given out takes its place.
        let first = self.address()?.to_string();
        self.run(&["label", &first, "reset"], "")?;
        self.address()?;
        self.run(&["label", &first, "--remove"], "")?;
        Ok(())
    }

    /// Gives out further addresses until there are `count`.
    fn give_out_addresses(&self, count: u32) -> Result<(), Error> {
        for _ in self.outline()?.receive_addresses..count {
            self.run(&["address", "--new"], "")?;
        }
        Ok(())
    }
}

/// The endings of a wallet's own files, after `NAME.wallet`. A copy that the user made has another ending.
pub const ENDINGS: [&str; 8] = ["", ".toml", NAMES, ".cache", ".lock", ".headers", ".light", RECEIPTS];

/// The finished purposes of a busy wallet. Unlike the caches, they cannot be found again.
pub(crate) const RECEIPTS: &str = ".receipts";

/// The address book.
const NAMES: &str = ".names";

/// What a wallet remembers of the chain. It finds all of this again.
pub(super) const CACHES: [&str; 3] = [".cache", ".headers", ".light"];

/// What a saved network keeps beside each wallet file.
pub(crate) const SAVED: [&str; 2] = [RECEIPTS, NAMES];

/// Copies what cannot be found again of these people's wallets into a new directory, and returns that. It is beside the
/// network's, which `down --delete` must be able to remove.
pub fn copy_out(layout: &Layout, owners: &[String]) -> Result<PathBuf, Error> {
    let parent = beside(layout.dir(), "-deleted-wallets");
    let mut numbered = (1_u64..).map(|number| parent.join(number.to_string()));
    let dir = numbered.find(|dir| !dir.exists()).expect("no directory has that many entries");
    files::make_private_directory(&dir)?;

    for owner in owners {
        for ending in [""].into_iter().chain(SAVED) {
            let name = format!("{owner}.wallet{ending}");
            let original = layout.dir().join(&name);
            let copy = dir.join(&name);

            if original.exists() {
                let content = files::read(&original).map_err(Error::file("read", &original))?;
                replace(&copy, &content, Readers::Owner).map_err(Error::file("write", &copy))?;
            }
        }
    }
    Ok(dir)
}

/// The owner of a wallet's file, by its name: `carol` for `carol.wallet` and for `carol.wallet.cache`.
pub fn owner_of(file: &str) -> Option<&str> {
    let (owner, ending) = file.split_once(".wallet")?;
    let is_known = ENDINGS.contains(&ending) || ending == address_list::ENDING;
    (!owner.is_empty() && is_known).then_some(owner)
}

/// Whether a person's wallet was made for the network of this name.
pub(crate) fn is_made_for(layout: &Layout, person: &str, network: &str) -> bool {
    #[derive(Deserialize)]
    struct WalletFile {
        network: String,
    }

    files::json_in(&layout.wallet(person)).is_some_and(|wallet: WalletFile| wallet.network == network)
}

fn forget_chain(layout: &Layout, person: &str) -> Result<(), Error> {
    remove(layout, person, &CACHES)
}

/// Removes those files of a person's wallet that have these endings. Its list of addresses goes with the wallet file.
pub fn remove(layout: &Layout, person: &str, endings: &[&str]) -> Result<(), Error> {
    let list = endings.contains(&"").then_some(&address_list::ENDING);
    list.into_iter()
        .chain(endings)
        .try_for_each(|ending| files::remove_if_there(&beside(&layout.wallet(person), ending)))
}

/// The configuration beside a wallet. Its paths are relative to the network's directory, so that the directory may
/// move.
#[derive(Serialize)]
struct Config<'a> {
    network: &'a Path,
    names: &'a Path,
    rpc: &'a [RpcEndpoint],
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RpcEndpoint {
    pub url: String,
    pub cookie: PathBuf,
}

/// The first line of the settings that the network writes beside wallets.
const NOTE: &str = "# Written by `testnet up` at every start: ports may change.\n";

/// Whether the settings beside a wallet are its owner's: the network made neither the wallet nor its settings.
pub fn has_own_settings(layout: &Layout, person: &str) -> bool {
    has_foreign_settings(layout, person) && Added::has_brought(layout, person)
}

/// Whether there are settings beside a wallet that the network has not written. Those that cannot be read count as
/// such.
fn has_foreign_settings(layout: &Layout, person: &str) -> bool {
    let settings = files::read_if_there(&layout.wallet_config(person));
    settings.map_or(true, |text| text.is_some_and(|text| !text.starts_with(NOTE)))
}

/// The owners of all wallets in the directory, sorted.
pub fn owners(layout: &Layout) -> Result<Vec<String>, Error> {
    Ok(layout.names()?.iter().filter_map(|name| name.strip_suffix(".wallet")).map(str::to_owned).collect())
}

/// Tells the wallets and the explorers where the nodes are, and who the people are.
pub fn publish(layout: &Layout, state: &State, people: &[Person]) -> Result<(), Error> {
    publish_names(layout, people)?;

    // Also other wallets, unless somebody else has configured them. A saved network has none of these settings.
    let mut names = Vec::from_iter(people.iter().map(|person| person.name.as_str()));
    let mut others = owners(layout)?;
    others.retain(|other| !names.contains(&other.as_str()) && !has_foreign_settings(layout, other));
    names.extend(others.iter().map(String::as_str));

    let endpoint =
        |node: &NodeState| Some(RpcEndpoint { url: node.addresses?.rpc_url(), cookie: layout.cookie(&node.name) });
    configure(layout, &names, &Vec::from_iter(state.nodes.iter().filter_map(endpoint)))
}

/// Writes the configuration of these people's wallets. Each wallet asks its owner's home node first, and then the
/// others.
pub fn configure(layout: &Layout, people: &[&str], endpoints: &[RpcEndpoint]) -> Result<(), Error> {
    let mut endpoints = endpoints.to_vec();
    for endpoint in &mut endpoints {
        endpoint.cookie = relative(layout, &endpoint.cookie);
    }
    let (network, names) = (relative(layout, &layout.network_file()), relative(layout, &layout.people_names()));
    for (index, person) in people.iter().enumerate().filter(|(_, person)| !has_own_settings(layout, person)) {
        let mut own = endpoints.clone();
        own.rotate_left(home(index, endpoints.len()));
        let config = Config { network: &network, names: &names, rpc: &own };
        let text = toml::to_string(&config).map_err(Error::system("write TOML"))?;
        files::replace(&layout.wallet_config(person), &format!("{NOTE}{text}"))?;
    }
    Ok(())
}

fn relative(layout: &Layout, path: &Path) -> PathBuf {
    path.strip_prefix(layout.dir()).unwrap_or(path).to_owned()
}

#[cfg(test)]
mod tests;
