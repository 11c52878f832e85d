//! The list of all commands, and the function that runs each. The arguments of a command are in its own file in
//! [`super::commands`].

use clap::{CommandFactory, Parser, Subcommand};
use clap_complete::Shell;
use tally_process::arguments;
use tally_process::help::{self, Groups};

use super::commands::contracts::{channel, swap};
use super::commands::fee_bumping::{FeeBumpArgs, bump, cancel, speed_up};
use super::commands::partial::PartialCommand;
use super::commands::{
    Printed, addresses, coins, create, history, messages, names, orders, outline, partial, policy, send, sweep,
    transaction,
};
use super::options::Global;
use super::{Context, Result};

/// The wallet of Tallystick
#[derive(Debug, Parser)]
#[command(name = "wallet", version, about, after_help = EXAMPLES, mut_subcommands = help::group_commands(GROUPS))]
pub struct Arguments {
    #[command(flatten)]
    pub global: Global,
    #[command(subcommand)]
    pub command: Command,
}

/// Every command is in one group.
const GROUPS: &Groups = &[
    ("Every day", &["balance", "send", "receive", "history", "transaction", "coins"]),
    ("Start and back up", &["create", "restore", "words", "passphrase", "xpub", "sweep"]),
    ("A payment is stuck", &["orders", "retry", "bump", "speed-up", "cancel", "abandon"]),
    (
        "Addresses and records",
        &["address", "addresses", "name", "label", "labels", "dump", "sign-message", "verify-message"],
    ),
    ("Together with others", &["policy", "partial", "sign", "combine", "broadcast", "swap", "channel"]),
    ("Help", &["completions"]),
];

const EXAMPLES: &str = "\
Examples:
  wallet send bob 12.5             pay in the local testnet; without a wallet of your own, alice pays
  wallet -w bob balance            use the wallet of another person there
  wallet create --network local    make your default wallet, for the local testnet
  wallet create --network devnet   the same for a node of your own (`node --network devnet`)
  wallet --wallet shop.wallet --rpc http://127.0.0.1:19741 --cookie node/.cookie history

Exit codes: 0 done, 1 failed, 2 wrong usage, 3 not enough funds, 4 refused by a node, or ruled out by an earlier \
order, 5 no node reachable (a payment may have been sent: `wallet retry` of its order is safe), 6 sent, but --wait has failed \
(do not pay again). With --json, the last line of standard error names the kind of error.";

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Make a new wallet and show its recovery phrase
    #[command(alias = "new")]
    Create(create::Create),
    /// Restore a wallet from its recovery phrase (BIP 39)
    Restore(create::Restore),
    /// Show an address where others can pay you, with a QR code
    Receive(addresses::Receive),
    /// Print only an address where others can pay you: the first unused one
    Address(addresses::AddressArgs),
    /// List the wallet's addresses
    Addresses(addresses::AddressesArgs),
    /// Label an address, a transaction or an output
    Label(addresses::LabelArgs),
    /// Export all labels for another wallet, or import them from one
    #[command(subcommand)]
    Labels(addresses::LabelsCommand),
    /// Give an address a name that `wallet send` accepts in its place, or list the names
    Name(names::NameArgs),
    /// Show the balance
    Balance,
    /// Pay one recipient or several
    Send(send::Send),
    /// List what you have asked the wallet to pay, with the status of each order; sends nothing
    Orders(orders::OrdersArgs),
    /// Do what an order needs to get paid; it never pays the order twice
    Retry(send::retry::Retry),
    /// Raise the fee of an unconfirmed transaction by replacing it (RBF)
    Bump(bump::Bump),
    /// Speed up an unconfirmed transaction, from you or to you, with a child that pays for its parent (CPFP)
    SpeedUp(FeeBumpArgs),
    /// Cancel an unconfirmed transaction by replacing it with one to yourself
    Cancel(FeeBumpArgs),
    /// End a stuck order and free its coins, although it may still confirm
    Abandon(orders::Abandon),
    /// Move all coins of another recovery phrase, wallet file or private keys into this wallet
    Sweep(sweep::Sweep),
    /// List the transactions, newest first
    #[command(alias = "transactions")]
    History(history::HistoryArgs),
    /// Show the inputs, outputs and fee of a transaction
    Transaction(transaction::TransactionArgs),
    /// List the coins (UTXOs), freeze some, or merge small ones
    #[command(aliases = ["utxos", "utxo"])]
    Coins(coins::CoinsArgs),
    /// Export all transactions for accounting
    Dump(history::DumpArgs),
    /// Send a fully signed transaction to the network
    Broadcast(partial::Broadcast),
    /// Spending policies (multisig, time locks, HTLCs): say who may spend coins, and get the address
    #[command(subcommand)]
    Policy(policy::PolicyCommand),
    /// Partially signed transactions (like Bitcoin's PSBT): sign together with others
    #[command(subcommand)]
    Partial(PartialCommand),
    /// Short for `wallet partial sign`
    Sign(partial::SignPartial),
    /// Short for `wallet partial combine`
    Combine(partial::CombinePartials),
    /// Atomic swap: trade coins of two networks with a partner that you need not trust
    #[command(subcommand)]
    Swap(swap::SwapCommand),
    /// Payment channel: pay one receiver many times with only two transactions
    #[command(subcommand)]
    Channel(channel::ChannelCommand),
    /// Sign a message to prove that an address is yours
    SignMessage(messages::SignMessage),
    /// Check a signed message
    VerifyMessage(messages::VerifyMessage),
    /// Show the recovery phrase
    Words(create::WordsArgs),
    /// Show the extended public key, for a watch-only wallet
    Xpub,
    /// For the testnet: print the extended public key, the policies and the numbers of keys in use, as JSON
    #[command(hide = true)]
    Outline,
    /// Change, set or remove the passphrase of the wallet file
    Passphrase(create::PassphraseArgs),
    /// Print a completion script for a shell
    Completions {
        /// The shell
        shell: Shell,
    },
}

impl Command {
    /// Whether it first does what is urgent for swaps and channels, if it asks a node. The others send nothing unasked.
    fn meets_deadlines(&self) -> bool {
        let paying = match self {
            Command::Cancel(_) | Command::Abandon(_) | Command::Orders(_) => return false,
            Command::Send(args) => &args.paying,
            Command::Retry(args) => &args.paying,
            Command::Bump(args) => &args.common.paying,
            Command::SpeedUp(args) => &args.paying,
            Command::Sweep(args) => &args.paying,
            Command::Coins(coins::CoinsArgs { action: Some(coins::CoinsAction::Merge(paying)) }) => paying,
            _ => return true,
        };
        !paying.consent.dry_run
    }
}

pub(super) fn run_command(context: &Context, command: Command) -> Result<Printed> {
    let mut context = context.clone();
    context.meets_deadlines = command.meets_deadlines();

    let context = &context;
    match command {
        Command::Create(options) => create::create(context, &options),
        Command::Restore(options) => create::restore(context, &options),
        Command::Receive(options) => addresses::receive(context, &options),
        Command::Address(options) => addresses::show_address(context, &options),
        Command::Addresses(options) => addresses::list_addresses(context, &options),
        Command::Label(options) => addresses::set_label(context, &options),
        Command::Labels(command) => addresses::move_labels(context, &command),
        Command::Name(options) => names::run(context, &options),
        Command::Balance => coins::show_balance(context),
        Command::Send(options) => send::send(context, &options),
        Command::Retry(options) => send::retry::retry(context, &options),
        Command::Abandon(options) => orders::abandon(context, &options),
        Command::Orders(options) => orders::run(context, &options),
        Command::Bump(options) => bump::bump(context, &options),
        Command::SpeedUp(options) => speed_up::speed_up(context, &options),
        Command::Cancel(options) => cancel::cancel(context, &options),
        Command::Sweep(options) => sweep::run(context, &options),
        Command::History(options) => history::show_history(context, &options),
        Command::Transaction(options) => transaction::run(context, &options),
        Command::Coins(options) => coins::show_or_change_coins(context, &options),
        Command::Dump(options) => history::dump(context, &options),
        Command::Broadcast(options) => partial::broadcast(context, &options),
        Command::Policy(command) => policy::run(context, &command),
        Command::Partial(command) => partial::run(context, &command),
        Command::Sign(options) => partial::run(context, &PartialCommand::Sign(options)),
        Command::Combine(options) => partial::run(context, &PartialCommand::Combine(options)),
        Command::Swap(command) => swap::run(context, &command),
        Command::Channel(command) => channel::run(context, &command),
        Command::SignMessage(options) => messages::sign(context, &options),
        Command::VerifyMessage(options) => messages::verify(context, &options),
        Command::Words(options) => create::show_words(context, &options),
        Command::Xpub => create::show_xpub(context),
        Command::Outline => outline::run(context),
        Command::Passphrase(options) => create::change_passphrase(context, &options),
        Command::Completions { shell } => Ok(Printed::plain(script(shell))),
    }
}

fn script(shell: Shell) -> String {
    let script = arguments::completions(shell, Arguments::command(), "wallet");
    String::from_utf8_lossy(&script).trim_end().to_owned()
}
