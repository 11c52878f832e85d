//! `testnet lab`: questions about networks, answered by the simulator. [`crate::simulated`] has the labs themselves.
//! Here is the command line of each.

pub mod all;
mod balancer;
mod bitflip;
mod encodings;
pub mod measure;
pub mod plot;
mod real;
pub mod timings;
mod worlds;

use std::ops::RangeInclusive;

use clap::builder::TypedValueParser;
use clap::{Args as ClapArgs, Subcommand, ValueEnum};
use serde::Serialize;
use tally_net::files::Error;
use tally_net::terminal::{number_in, print_json, print_line};
use tally_process::help::{self, Groups};
use tally_process::lines::note_slow_build;
use tally_testnet_core::attack::formula::{Race, Rule};
use tally_testnet_core::words::share_in;

use crate::simulated::accounts::AccountsLab;
use crate::simulated::cap::Cap;
use crate::simulated::churn::{self, Churn};
use crate::simulated::double_spend::DoubleSpend;
use crate::simulated::eclipse::{self, Eclipse};
use crate::simulated::fees::{Fees, LOADS};
use crate::simulated::gossip::{self, Gossip};
use crate::simulated::intervals::{Intervals, MAX_CONFIRMATIONS};
use crate::simulated::latency::{self, Latency};
use crate::simulated::line::{LineLab, MAX_MBIT};
use crate::simulated::lookup::LookupLab;
use crate::simulated::partition::{self, Partition};
use crate::simulated::pow::{MAX_SEARCHES, MAX_ZERO_BITS, Pow};
use crate::simulated::retarget::Retarget;
use crate::simulated::routers::{MAX_PERCENT, Routers};
use crate::simulated::selfish::Selfish;
use crate::simulated::spv::{MAX_TRANSACTIONS, Spv};
use crate::simulated::streamlet::Finality;
use crate::simulated::upgrade::Upgrade;
use crate::simulated::utxo::Utxo;
use crate::simulated::votes::Votes;
use all::AllArgs;
use balancer::BalancerArgs;
use bitflip::BitflipArgs;
use encodings::EncodingsArgs;
use measure::MeasureArgs;
use worlds::{ReplayArgs, WorldsArgs};

/// Every lab is in one group.
const GROUPS: &Groups = &[
    ("Run and replay", &["list", "all", "worlds", "replay"]),
    ("Network", &["gossip", "latency", "line", "churn", "routers", "lookup", "balancer"]),
    ("Mining", &["pow", "intervals", "retarget", "upgrade"]),
    ("Transactions", &["fees", "utxo", "accounts", "spv", "encodings"]),
    ("Faults and attacks", &["partition", "cap", "votes", "bitflip", "eclipse", "double-spend", "selfish"]),
];

#[derive(Clone, Debug, ClapArgs)]
#[command(mut_subcommands = help::group_commands(GROUPS), after_help = "\
Examples:
  testnet lab list                            list all labs
  testnet lab latency                         measure stale blocks
  testnet lab double-spend --share 0.1        measure double spends by a tenth of the hash rate
  testnet lab churn --seed 7 --plot churn.svg
  testnet lab worlds --seeds 10000 --json     test many random networks
  testnet lab all --quick                     run every lab for a short time
  testnet lab replay \"v1&seed=7&at=120\"       run the world of a playground link

Exit codes: 0 the lab passes, 1 it fails, 2 wrong usage.")]
pub struct LabArgs {
    #[command(subcommand)]
    pub lab: LabCommand,
}

#[derive(Clone, Debug, Subcommand)]
pub enum LabCommand {
    /// List the labs
    List {
        /// Print JSON
        #[arg(long)]
        json: bool,
    },
    /// Run every lab, one after the other
    All(AllArgs),
    /// Random networks with faults: do all nodes agree in the end?
    Worlds(WorldsArgs),
    /// Run the world of a playground link, and print what happened in it
    Replay(ReplayArgs),
    /// Gossip: the messages that it takes to spread a transaction to every node
    Gossip(MeasureArgs),
    /// Stale blocks: how many are lost because blocks take time to reach the miners
    Latency(MeasureArgs),
    /// Network partition: which blocks and transactions are lost when both sides reconnect
    Partition(MeasureArgs),
    /// Eclipse attack: how often an attacker controls all peers of a node
    Eclipse(MeasureArgs),
    /// Churn: how well nodes stay in sync if they are often offline
    Churn(MeasureArgs),
    /// One line: how slow start, old blocks and congestion control delay a new block
    #[command(after_help = "\
Examples:
  testnet lab line
  testnet lab line --mbit 2 --kilobytes 1     a header over a slow line
  testnet lab line --loss 0.001               a higher sawtooth")]
    Line {
        /// Size of the new block, a row for each
        #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "1,14,15,43,44,200,1000", value_parser = clap::value_parser!(u32).range(1..=1_000))]
        kilobytes: Vec<u32>,
        /// Speed of the line, in Mbit/s
        #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_MBIT)))]
        mbit: u32,
        /// Share of lost packets, in the experiments with loss
        #[arg(long, value_name = "P", default_value = "0.005", value_parser = share_in(0.0..=0.1, "a share from 0 to 0.1"))]
        loss: f64,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Hole punching: which nodes behind NAT can connect to each other
    #[command(after_help = "\
Examples:
  testnet lab routers
  testnet lab routers --symmetric 50 --port-restricted 50    only strict routers")]
    Routers {
        /// Share of symmetric routers, in percent, a row for each
        #[arg(long, value_name = "S,…", value_delimiter = ',', default_value = "0,10,20,30,50", value_parser = clap::value_parser!(u32).range(0..=i64::from(MAX_PERCENT)))]
        symmetric: Vec<u32>,
        /// Share of port-restricted routers, in percent
        #[arg(long, value_name = "P", default_value_t = 40, value_parser = clap::value_parser!(u32).range(0..=i64::from(MAX_PERCENT)))]
        port_restricted: u32,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Kademlia (DHT): the hops to find an identity, and the price of surrounding one
    #[command(after_help = "\
Examples:
  testnet lab lookup
  testnet lab lookup --nodes 1000 --keys 1000    an attacker who tries a million keys")]
    Lookup {
        /// Number of honest public nodes, a row for each
        #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "100,1000,10000,100000", value_parser = count(50..=1_000_000))]
        nodes: Vec<usize>,
        /// Keys that the attacker tries for each honest node
        #[arg(long, value_name = "N", default_value_t = 30, value_parser = count(1..=1_000))]
        keys: usize,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Proof of work: how many hashes a block takes, and why no block is ever due
    #[command(after_help = "\
Examples:
  testnet lab pow
  testnet lab pow --zero-bits 1,2,3 --searches 100000
  testnet lab pow --zero-bits 16 --searches 1000 --json    make about 65 million hashes")]
    Pow {
        /// Zero bits at the start of a valid hash, a row for each
        #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "4,6,8,10,12", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_ZERO_BITS)))]
        zero_bits: Vec<u32>,
        /// Headers searched for each row; at most 5,000,000 for all rows together
        #[arg(long, value_name = "N", default_value_t = 4_000, value_parser = clap::value_parser!(u64).range(1_000..=MAX_SEARCHES))]
        searches: u64,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Block intervals: the time between blocks, and how long confirmations take
    #[command(after_help = "\
Examples:
  testnet lab intervals
  testnet lab intervals --miners 1 --within 0.5      one miner, and waits below half the average
  testnet lab intervals --confirmations 1,6,60 --blocks 5000000 --plot intervals.svg")]
    Intervals {
        /// Number of miners: the second has twice the hash rate of the first, the third three times, and so on
        #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=1_000))]
        miners: u32,
        /// Confirmations to wait for, a row for each
        #[arg(long, value_name = "K,…", value_delimiter = ',', default_value = "1,2,3,6,10", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_CONFIRMATIONS)))]
        confirmations: Vec<u32>,
        /// Count the waits that are shorter than this many times the average wait
        #[arg(long, value_name = "X", default_value = "1", value_parser = number_in(0.1..=3.0, "a number from 0.1 to 3"))]
        within: f64,
        /// Number of blocks, and of random moments at which a wait starts
        #[arg(long, value_name = "N", default_value_t = 1_000_000, value_parser = clap::value_parser!(u64).range(10_000..=1_000_000_000))]
        blocks: u64,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Difficulty adjustment: ASERT compared with Bitcoin's window of 2,016 blocks
    #[command(after_help = "\
Examples:
  testnet lab retarget
  testnet lab retarget --factor 0.1,10                           more than the window can follow in one step
  testnet lab retarget --spacing 600 --half-life 288             the rules of Bitcoin Cash")]
    Retarget {
        /// Factors by which the hash rate changes, a row for each
        #[arg(long, value_name = "F,…", value_delimiter = ',', default_value = "0.25,0.5,2,4", value_parser = number_in(0.0625..=16.0, "a factor from 0.0625 to 16"))]
        factor: Vec<f64>,
        /// Seconds between blocks that the rules aim at
        #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = clap::value_parser!(u32).range(10..=3_600))]
        spacing: u32,
        /// Half-life of ASERT, in blocks
        #[arg(long, value_name = "BLOCKS", default_value_t = 120, value_parser = clap::value_parser!(u32).range(50..=1_000))]
        half_life: u32,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Light clients (SPV): how much they download, and which forgeries they detect
    #[command(after_help = "\
Examples:
  testnet lab spv
  testnet lab spv --transactions 2048,2049             see where a proof needs one hash more
  testnet lab spv --headers 10080 --payments 1 --json  one week of mainnet")]
    Spv {
        /// Transactions in a block, a row for each
        #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "1,2,10,100,1000,4000", value_parser = clap::value_parser!(u32).range(1..=i64::from(MAX_TRANSACTIONS)))]
        transactions: Vec<u32>,
        /// Headers that the client downloads [default: one year of mainnet]
        #[arg(long, value_name = "N", default_value_t = 525_600, value_parser = clap::value_parser!(u32).range(1..), hide_default_value = true)]
        headers: u32,
        /// Transactions for which the client gets a proof
        #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
        payments: u32,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Fee market: the price of block space, replace by fee (RBF), child pays for parent (CPFP)
    #[command(after_help = "\
Examples:
  testnet lab fees
  testnet lab fees --load 1.05,8 --worlds 10
  testnet lab fees --seed 7 --plot fees.svg --json")]
    Fees {
        /// Size of all unconfirmed transactions, in full blocks, a row for each
        #[arg(long, value_name = "L,…", value_delimiter = ',', default_value = "1.25,1.5,2,3", value_parser = load())]
        load: Vec<f64>,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Double spend: how often an attacker undoes a payment by mining in private
    #[command(after_help = "\
Examples:
  testnet lab double-spend --share 0.1
  testnet lab double-spend --share 0.3 --confirmations 1,2,3,6 --rule tie     like Rosenfeld's table
  testnet lab double-spend --share 0.4 --premined 1 --trials 1000000 --json")]
    DoubleSpend {
        /// The attacker's share of the hash rate, below one half
        #[arg(long, value_name = "Q", default_value = "0.3", value_parser = below_half())]
        share: f64,
        /// Confirmations that the merchant waits for, a row for each
        #[arg(long, value_name = "Z,…", value_delimiter = ',', default_value = "1,2,3,4,5,6", value_parser = clap::value_parser!(u32).range(0..=1_000))]
        confirmations: Vec<u32>,
        /// Races for each number of confirmations
        #[arg(long, value_name = "N", default_value_t = 200_000, value_parser = clap::value_parser!(u64).range(1_000..=1_000_000_000))]
        trials: u64,
        /// How long the attacker's chain must be to win
        #[arg(long, value_enum, default_value_t = RuleChoice::Strict)]
        rule: RuleChoice,
        /// Blocks that the attacker has mined in private before the payment
        #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(0..=100))]
        premined: u32,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Selfish mining: what a miner earns by withholding blocks
    #[command(after_help = "\
Examples:
  testnet lab selfish
  testnet lab selfish --share 0.25,0.3,0.4 --gamma 0.5")]
    Selfish {
        /// The selfish miner's share of the hash rate, below one half; a row for each
        #[arg(long, value_name = "A,…", value_delimiter = ',', default_value = "0.3,0.35,0.4,0.45", value_parser = below_half())]
        share: Vec<f64>,
        /// Share of the honest hash rate that mines on the selfish miner's block when two blocks compete
        #[arg(long, value_name = "G", default_value = "0", value_parser = share_in(0.0..=1.0, "a share from 0 to 1"))]
        gamma: f64,
        /// Blocks in each world
        #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1_000..=1_000_000_000))]
        blocks: u64,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// New rules: how long it takes until they apply, and what a hard fork does instead
    #[command(after_help = "\
Examples:
  testnet lab upgrade
  testnet lab upgrade --ready 50,99 --worlds 1000")]
    Upgrade {
        /// Share of the miners that are ready, in percent, a row for each
        #[arg(long, value_name = "P,…", value_delimiter = ',', default_value = "60,70,80,95", value_parser = clap::value_parser!(u32).range(50..=99))]
        ready: Vec<u32>,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Coins (UTXO): how many transactions of a block can be checked at the same time
    #[command(after_help = "\
Examples:
  testnet lab utxo
  testnet lab utxo --people 10 --payments 100 --coins 1,5,10,20
  testnet lab utxo --seed 7 --json")]
    Utxo {
        /// Number of people who pay each other
        #[arg(long, value_name = "N", default_value_t = 50, value_parser = count(2..=500))]
        people: usize,
        /// Transactions in a block
        #[arg(long, value_name = "N", default_value_t = 100, value_parser = count(1..=500))]
        payments: usize,
        /// Confirmed coins of each person before the block, a row for each
        #[arg(long, value_name = "C,…", value_delimiter = ',', default_value = "1,2,3,5,8", value_parser = count(1..=20))]
        coins: Vec<usize>,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Accounts: how many transactions must wait for each other, and replay attacks
    #[command(after_help = "\
Examples:
  testnet lab accounts
  testnet lab accounts --people 100000 --payments 100,1000,5000
  testnet lab accounts --replays 20 --json")]
    Accounts {
        /// Number of accounts
        #[arg(long, value_name = "N", default_value_t = 1_000, value_parser = count(4..=10_000_000))]
        people: usize,
        /// Transactions in a block
        #[arg(long, value_name = "B,…", value_delimiter = ',', default_value = "5,10,20,50,100,200", value_parser = count(1..=100_000))]
        payments: Vec<usize>,
        /// Blocks in each world
        #[arg(long, value_name = "N", default_value_t = 200, value_parser = count(1..=1_000_000))]
        blocks: usize,
        /// How often each transaction is replayed
        #[arg(long, value_name = "K", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1_000))]
        replays: u32,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Flipped bits: does a node detect them in messages, and repair them in its store?
    Bitflip(BitflipArgs),
    /// CAP theorem: what clients can read and write during a partition, and what is lost
    #[command(after_help = "\
Examples:
  testnet lab cap
  testnet lab cap --minority 1 --blocks 20
  testnet lab cap --minority 4 --confirmations 1,3,5 --json")]
    Cap {
        /// Number of miners on the smaller side, out of ten
        #[arg(long, value_name = "M", default_value_t = 3, value_parser = count(1..=4))]
        minority: usize,
        /// Blocks found during the partition, on both sides together
        #[arg(long, value_name = "N", default_value_t = 12, value_parser = clap::value_parser!(u32).range(1..=100))]
        blocks: u32,
        /// Confirmations after which a client trusts a payment, a row for each
        #[arg(long, value_name = "K,…", value_delimiter = ',', default_value = "1,2,3,4,5,6", value_parser = clap::value_parser!(u32).range(1..=100))]
        confirmations: Vec<u32>,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Voting instead of mining (BFT, proof of stake): nothing is undone in a partition, but who must wait?
    #[command(after_help = "\
Examples:
  testnet lab votes
  testnet lab votes --minority 4,5               neither side has a quorum
  testnet lab votes --minority 3 --traitors 4    more than a third lies
  testnet lab votes --minority 3 --stake 5       three rich validators against seven
  testnet lab votes --late 0.3                   late votes cost time
  testnet lab votes --late 0.3 --rule notarised  without Streamlet's third rule, they cost safety")]
    Votes {
        /// Number of validators on the smaller side, out of ten, a row for each
        #[arg(long, value_name = "M,…", value_delimiter = ',', default_value = "0,1,2,3", value_parser = count(0..=5))]
        minority: Vec<usize>,
        /// Validators of the larger side that vote on both sides
        #[arg(long, value_name = "F", default_value_t = 0, value_parser = count(0..=4))]
        traitors: usize,
        /// Stake of each validator on the smaller side; the others have 1
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=100))]
        stake: u32,
        /// Share of the epochs whose votes arrive one epoch late
        #[arg(long, value_name = "P", default_value = "0", value_parser = share_in(0.0..=1.0, "a share from 0 to 1"))]
        late: f64,
        /// When a block is final
        #[arg(long, value_enum, default_value_t = FinalityChoice::Streamlet)]
        rule: FinalityChoice,
        #[command(flatten)]
        measure: MeasureArgs,
    },
    /// Encodings: how many ways there are to write one transaction in Protobuf, CBOR, JSON and Tallystick
    Encodings(EncodingsArgs),
    /// Load balancing: three real nodes behind one address, with health checks and a blue-green upgrade (needs Caddy)
    Balancer(BalancerArgs),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum RuleChoice {
    /// Longer than the honest chain
    Strict,
    /// As long as the honest chain
    Tie,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum FinalityChoice {
    /// When it is the middle one of three notarised blocks of consecutive epochs
    Streamlet,
    /// As soon as it is notarised, which is not safe
    Notarised,
}

/// Runs of the labs that need no nodes.
const RACE_WORLDS: usize = 50;

pub fn run(lab: LabCommand) -> Result<(), Error> {
    if !matches!(lab, LabCommand::List { .. } | LabCommand::Balancer(_)) {
        note_slow_build("a lab");
    }
    match lab {
        LabCommand::List { json } => list(json),
        LabCommand::All(args) => all::run(&args),
        LabCommand::Worlds(args) => worlds::run(&args),
        LabCommand::Replay(args) => worlds::replay(&args),
        LabCommand::Gossip(measure) => measure.run(&Gossip, 4, &gossip::SIZES),
        LabCommand::Latency(measure) => measure.run(&Latency { blocks: 400 }, 30, &latency::DELAYS_PER_MILLE),
        LabCommand::Partition(measure) => measure.run(&Partition, 100, &partition::LENGTHS),
        LabCommand::Eclipse(measure) => measure.run(&Eclipse, 1_000, &eclipse::PERCENTS),
        LabCommand::Churn(measure) => measure.run(&Churn { cycles: 25 }, 20, &churn::SESSIONS_S),
        LabCommand::Line { kilobytes, mbit, loss, measure } => measure.run(&LineLab { mbit, loss }, 400, &kilobytes),
        LabCommand::Routers { symmetric, port_restricted, measure } => {
            measure.run(&Routers { port_percent: port_restricted }, 1_000, &symmetric)
        }
        LabCommand::Lookup { nodes, keys, measure } => measure.run(&LookupLab { keys }, 100, &nodes),
        LabCommand::Pow { zero_bits, searches, measure } => {
            measure.run(&pow_lab(searches, zero_bits.len())?, RACE_WORLDS, &zero_bits)
        }
        LabCommand::Intervals { miners, confirmations, within, blocks, measure } => {
            let lab = Intervals { miners, confirmations, within, blocks };
            measure.run(&lab, RACE_WORLDS, &lab.confirmations)
        }
        LabCommand::Retarget { factor, spacing, half_life, measure } => {
            measure.run(&Retarget { spacing, half_life: half_life * spacing }, 100, &factor)
        }
        LabCommand::Spv { transactions, headers, payments, measure } => {
            measure.run(&Spv { headers, payments }, 4, &transactions)
        }
        LabCommand::Fees { load, measure } => measure.run(&Fees, 20, &load),
        LabCommand::DoubleSpend { share, confirmations, trials, rule, premined, measure } => {
            let rule = if rule == RuleChoice::Tie { Rule::Tie } else { Rule::Strict };
            let race = Race { share, rule, premined };
            measure.run(&DoubleSpend { race, trials }, RACE_WORLDS, &confirmations)
        }
        LabCommand::Selfish { share, gamma, blocks, measure } => {
            measure.run(&Selfish { gamma, blocks }, RACE_WORLDS, &share)
        }
        LabCommand::Upgrade { ready, measure } => measure.run(&Upgrade, 200, &ready),
        LabCommand::Utxo { people, payments, coins, measure } => measure.run(&Utxo { people, payments }, 40, &coins),
        LabCommand::Accounts { people, payments, blocks, replays, measure } => {
            measure.run(&AccountsLab { people, blocks, replays }, 40, &payments)
        }
        LabCommand::Bitflip(args) => bitflip::run(&args),
        LabCommand::Cap { minority, blocks, confirmations, measure } => {
            measure.run(&Cap { minority, blocks }, 300, &confirmations)
        }
        LabCommand::Votes { minority, traitors, stake, late, rule, measure } => {
            let finality = if rule == FinalityChoice::Notarised { Finality::Notarised } else { Finality::Streamlet };
            measure.run(&Votes { traitors, stake, late, finality }, 500, &minority)
        }
        LabCommand::Encodings(args) => encodings::run(&args),
        LabCommand::Balancer(args) => balancer::run(&args),
    }
}

fn pow_lab(searches: u64, points: usize) -> Result<Pow, Error> {
    if searches.saturating_mul(points as u64) > MAX_SEARCHES {
        return Err(Error::bad(format!(
            "{searches} searches for each of {points} numbers of zero bits are too many: the lab makes at most {MAX_SEARCHES} in all"
        )));
    }
    Ok(Pow { searches })
}

fn below_half() -> impl TypedValueParser<Value = f64> {
    let why = "with one half the attacker always wins, and just below it the race takes very long";
    share_in(f64::MIN_POSITIVE..=0.49, format!("a share between 0 and 0.49: {why}"))
}

fn load() -> impl TypedValueParser<Value = f64> {
    let (least, most) = LOADS;
    number_in(least..=most, format!("a load from {least} to {most}: with less, there is space for every payment"))
}

/// Reads a number of things.
fn count(range: RangeInclusive<i64>) -> impl TypedValueParser<Value = usize> {
    clap::value_parser!(u32).range(range).map(|count| count as usize)
}

/// Subcommands that are not labs.
pub const NO_LABS: [&str; 3] = ["list", "all", "replay"];

/// Lists the subcommands, so that the names and descriptions of labs are in one place.
fn list(json: bool) -> Result<(), Error> {
    let command = LabCommand::augment_subcommands(clap::Command::new("lab"));
    let labs: Vec<Listed> = command
        .get_subcommands()
        .filter(|lab| !NO_LABS.contains(&lab.get_name()))
        .map(|lab| {
            let about = lab.get_about().map(ToString::to_string).unwrap_or_default();
            Listed { lab: lab.get_name().to_owned(), about, options: lab.get_arguments().map(Choice::of).collect() }
        })
        .collect();
    if json {
        return print_json(&labs);
    }
    labs.iter().try_for_each(|lab| print_line(&format!("{:<13}{}", lab.lab, lab.about)))
}

#[derive(Serialize)]
struct Listed {
    lab: String,
    about: String,
    options: Vec<Choice>,
}

/// An option of a lab, for programs that offer the same.
#[derive(Serialize)]
struct Choice {
    name: String,
    about: String,
    /// What the option takes, such as `N`, or `N,…` for a list. `None` for a flag.
    value: Option<String>,
    default: Option<String>,
}

impl Choice {
    fn of(argument: &clap::Arg) -> Choice {
        let values = argument.get_action().takes_values();
        let default = argument.get_default_values().first().filter(|_| values);
        Choice {
            name: argument.get_id().as_str().replace('_', "-"),
            about: argument.get_help().map(ToString::to_string).unwrap_or_default(),
            value: argument.get_value_names().filter(|_| values).map(|names| names.concat()),
            default: default.map(|default| default.to_string_lossy().into_owned()),
        }
    }
}
