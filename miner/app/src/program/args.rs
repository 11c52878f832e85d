//! The command line.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand};
use tally_kernels::{BIP_320_MASK, Kernel, kernel};
use tally_present::human::HashRate;
use tally_process::help::{self, Groups};

const EXAMPLES: &str = "\
Examples:
  miner bench
  miner run --network devnet --address dtally1…
  miner run --network local --address bob --threads 1 --limit 25k
  miner bench --kernel sha2 --threads 1 --seconds 5 --json
  miner kernels

Exit codes: 0 done, 1 failed, 2 wrong usage, 4 refused by the node, 5 no node reachable.";

/// A miner for Tallystick: gets work from a node or a pool, and hashes it on all cores.
#[derive(Parser)]
#[command(name = "miner", version, after_help = EXAMPLES)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// Mine until stopped (Ctrl-C)
    #[command(after_help = RUN_EXAMPLES)]
    Run(Box<RunArgs>),
    /// Find a nonce for a block's header, and print the header with it
    #[command(after_help = SOLVE_HELP)]
    Solve {
        /// The 80-byte header in hex; its bits say how much work it needs
        header: String,
    },
    /// Measure the hash rate of this processor with each kernel
    #[command(after_help = BENCH_EXAMPLES)]
    Bench(BenchArgs),
    /// List the kernels that run on this processor, and the one that would be chosen
    #[command(after_help = "Example:\n  miner kernels --json")]
    Kernels {
        /// Print JSON, one object per line, instead of a table
        #[arg(long)]
        json: bool,
    },
    /// Print completions for a shell
    #[command(after_help = "Example:\n  miner completions bash > ~/.local/share/bash-completion/completions/miner")]
    Completions {
        /// Shell to print completions for
        #[arg(value_name = "SHELL")]
        shell: clap_complete::Shell,
    },
}

const RUN_EXAMPLES: &str = "\
Examples:
  miner run --network local --address bob
  miner run --network devnet --address dtally1…
  miner run --rpc 127.0.0.1:29741 --cookie chain/.cookie --address dtally1…
  miner run --rpc https://10.0.0.1:9741 --rpc https://10.0.0.2:9741 --rpc-user me --address tally1…
  miner run --stratum 127.0.0.1:9743 --user tally1…
  MINER_STRATUM_PASSWORD=secret miner run --stratum stratum+tcp://pool.example:3333 --user me.desk --threads 2

With several --rpc or --stratum the miner uses the first that answers, moves on to the next when it fails, \
and returns when it is back.

With --json each line is an object with an `event`: started, connected, work, block, share, no_work, lost, notice, \
fault, status, stopping, ended.";

/// The options that `miner run -h` only names.
const RUN_HEADINGS: &Groups = &[
    ("Authentication", &["password", "rpc-user", "rpc-password", "token-file", "certificate"]),
    ("Tuning", &["kernel", "pin", "refresh"]),
    ("Start and stop", &["wait", "blocks", "shares"]),
];

#[derive(Args)]
#[command(mut_args = help::group_options(RUN_HEADINGS))]
pub struct RunArgs {
    /// Mine for your own node of this network: mainnet, testnet, devnet or a network file. With local, mine for the
    /// nodes of the local testnet
    #[arg(long, value_name = "NAME|FILE", requires = "address", conflicts_with = "stratum")]
    pub network: Option<String>,
    /// URL of a node's RPC; on this machine, its port is enough. May be repeated
    #[arg(long, conflicts_with = "stratum", requires = "address", value_name = "URL")]
    pub rpc: Vec<String>,
    /// Address of a pool's or node's Stratum server, instead of --rpc [default port: 3333]. May be repeated
    #[arg(long, requires = "user", conflicts_with_all = ["address", "cookie", "rpc_user"], value_name = "HOST:PORT")]
    pub stratum: Vec<String>,
    /// With --stratum: user name at the pool; for a Tallystick node, the address that blocks pay
    #[arg(long, requires = "stratum", value_name = "NAME")]
    pub user: Option<String>,
    /// With --stratum: password of that user. Safer in the environment, where other users cannot read it
    #[arg(long, value_name = "PASSWORD", default_value = "x", env = "MINER_STRATUM_PASSWORD", hide_env_values = true)]
    pub password: String,
    /// Cookie file of the node (.cookie in its data directory). Give one for all nodes, or one for each
    #[arg(long, value_name = "PATH", conflicts_with = "rpc_user")]
    pub cookie: Vec<PathBuf>,
    /// User name from the node's settings, instead of a cookie
    #[arg(long, value_name = "NAME", requires = "rpc_password")]
    pub rpc_user: Option<String>,
    /// Password of that user. Safer in the environment, where other users cannot read it
    #[arg(long, value_name = "PASSWORD", env = "MINER_RPC_PASSWORD", hide_env_values = true)]
    pub rpc_password: Option<String>,
    /// File with a token that the nodes' owner has made for you, instead of a cookie (or set TALLY_RPC_TOKEN)
    #[arg(long, value_name = "FILE", conflicts_with_all = ["cookie", "rpc_user", "stratum"])]
    pub token_file: Option<PathBuf>,
    /// File with your certificate and its key, instead of a cookie, for nodes with https:// (or set TALLY_RPC_CERTIFICATE)
    #[arg(long, value_name = "FILE", conflicts_with_all = ["cookie", "rpc_user", "token_file", "stratum"])]
    pub certificate: Option<PathBuf>,
    /// Address that the blocks pay; with --network local also a person, such as bob
    #[arg(long, value_name = "ADDRESS")]
    pub address: Option<String>,
    /// Number of hashing threads [default: all cores]
    #[arg(long, value_name = "N")]
    pub threads: Option<usize>,
    /// Maximum hash rate of all threads together in H/s, such as 25k or 1.5M [default: no limit]
    #[arg(long, value_name = "H/s", value_parser = parse_rate)]
    pub limit: Option<f64>,
    /// Bind each thread to its own processor (Linux)
    #[arg(long)]
    pub pin: bool,
    /// Kernel to hash with; auto chooses the fastest, and `miner kernels` lists all
    #[arg(long, value_name = "NAME", default_value = "auto", value_parser = kernel_parser(), hide_possible_values = true)]
    pub kernel: &'static dyn Kernel,
    /// Stop after N accepted blocks
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub blocks: Option<u64>,
    /// With --stratum: stop after N accepted shares
    #[arg(long, requires = "stratum", value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub shares: Option<u64>,
    /// With --rpc: longest time between requests for new work, which keep the time in the blocks up to date
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = clap::value_parser!(u64).range(1..=600))]
    pub refresh: u64,
    /// If the node or pool does not answer at the start, wait for it
    #[arg(long)]
    pub wait: bool,
    /// Print JSON, one object per line, instead of text
    #[arg(long)]
    pub json: bool,
}

const SOLVE_HELP: &str = "\
Example:
  miner solve 00000020cd6cab5ac146215d4df5b7bb67a90621c0f88c0f0808b931434f02e921c901481d73f399de2cbfecfe2d58e02618\
306243bd2a4f40a5bb99b3b8e9901beaf7d13cdf006bffff7f2000000000

It tries all nonces from 0, with one thread. If none is enough, change the time or the transactions.";

const BENCH_EXAMPLES: &str = "\
Examples:
  miner bench
  miner bench --kernel scalar --kernel sha2 --threads 1 --seconds 5
  miner bench --kernel avx512 --threads 1 --seconds 5 --json
  miner bench --versions off --details
  miner bench --limit 25k --threads 2

The time to a block is a mean: the hashes that a block takes, divided by the best hash rate. The local testnet has a \
line if it runs and answers.

Other programs change the absolute hash rates. The kernels are measured in turns, so compare their ratios. \
The same run measures the processor's clock by a chain of dependent operations. Clock and CPU time give the \
cycles per hash. `of bound` compares a kernel with the best that its instructions allow, if the processor is known.

With --json each line is an object: kernel, threads, versions, hashes, seconds, mhs, mhs_per_core, cpu_seconds, \
mhs_per_cpu_second, ratio_to_scalar (to scalar on as many threads in this run, by CPU time; null without it), clock_ghz, \
cycles_per_hash, share_of_bound, limit, over_limit (a fraction; both null without --limit), mhs_if_idle (an estimate \
if the machine was busy, else null), seconds_to_block (at the rate of this line: bitcoin_2009, bitcoin_2024, and \
testnet, which may be null).";

#[derive(Args)]
pub struct BenchArgs {
    /// Kernel to measure; may be repeated, and `miner kernels` lists all [default: all that run here]
    #[arg(long, value_name = "NAME", value_parser = kernel_parser(), hide_possible_values = true)]
    pub kernel: Vec<&'static dyn Kernel>,
    /// Number of hashing threads; may be repeated [default: one, and all cores]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub threads: Vec<u16>,
    /// Number of header versions to try: a power of two up to 65536, or off for one [default: 65536]
    #[arg(long, value_name = "N", value_parser = parse_versions)]
    pub versions: Option<u32>,
    /// Bind each thread to its own processor (Linux)
    #[arg(long)]
    pub pin: bool,
    /// Maximum hash rate of all threads together in H/s, such as 25k, to test how exactly the miner keeps it [default:
    /// no limit]
    #[arg(long, value_name = "H/s", value_parser = parse_rate)]
    pub limit: Option<f64>,
    /// Time for each kernel with each number of threads, in seconds [default: ten seconds for all together]
    #[arg(long, value_parser = parse_seconds)]
    pub seconds: Option<Duration>,
    /// Also show the table of all measurements [default: only in a pipe or a file]
    #[arg(long)]
    pub details: bool,
    /// Print JSON, one object per line, instead of text
    #[arg(long)]
    pub json: bool,
}

fn kernel_parser() -> impl TypedValueParser<Value = &'static dyn Kernel> {
    let auto = PossibleValue::new("auto").help("the fastest that runs here");
    let named = kernel::all().iter().map(|kernel| PossibleValue::new(kernel.name()).help(kernel.description()));
    // clap has checked the name, so it is `auto` or a kernel.
    PossibleValuesParser::new(std::iter::once(auto).chain(named))
        .map(|name| kernel::by_name(&name).unwrap_or_else(kernel::best))
}

/// With a limit of 0, the miner would wait forever.
fn parse_rate(text: &str) -> Result<f64, String> {
    match text.parse::<HashRate>().map(HashRate::per_second) {
        Ok(rate) if rate > 0.0 => Ok(rate),
        Ok(_) => Err("expected a hash rate above 0".to_owned()),
        Err(error) => Err(error.to_string()),
    }
}

/// Turns a number of versions into a mask of that many: the lowest of the bits that miners may change (BIP 320).
fn parse_versions(text: &str) -> Result<u32, String> {
    let versions = if text == "off" { Ok(1) } else { text.parse::<u32>() };
    match versions {
        Ok(versions) if versions.is_power_of_two() && versions <= 1 << BIP_320_MASK.count_ones() => {
            Ok((versions - 1) << BIP_320_MASK.trailing_zeros())
        }
        _ => Err("expected off, or a power of two up to 65536".to_owned()),
    }
}

fn parse_seconds(text: &str) -> Result<Duration, String> {
    match text.parse::<f64>() {
        Ok(seconds) if (0.1..=3600.0).contains(&seconds) => Ok(Duration::from_secs_f64(seconds)),
        _ => Err("expected a number of seconds from 0.1 to 3600".to_owned()),
    }
}

#[cfg(test)]
mod tests;
