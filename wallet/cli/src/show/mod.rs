//! `tally show`, the explorer in the terminal. The node searches and works out the facts; the wallet's drawings show them.

mod blocks;
mod coins;
mod forks;
mod locate;
mod mempool;
mod nodes;
mod query;
mod raw;
mod source;
mod transaction;
mod waiting;
mod way;

use std::ffi::OsString;
use std::io::{self, IsTerminal, Write};
use std::path::{self, Path};
use std::process::ExitCode;

use clap::Parser;
use serde_json::{Value, json};
use tally_local::testnet::{FindError, NodeError, elsewhere};
use tally_present::fate::Found;
use tally_present::human::ShortId;
use tally_primitives::hash::Txid;
use tally_primitives::parsing::printable;
use tally_primitives::units::Height;
use tally_process::failure::Failure;
use tally_process::files::is_missing;
use tally_process::wrap;
use tally_rpc::client::ClientError;
use tally_rpc::error::{INVALID_ADDRESS_OR_KEY, INVALID_PARAMETER, METHOD_NOT_FOUND};
use tally_rpc::query::{Kind, Query, as_id};
use tally_rpc::url::MissingScheme;

use super::context::typed_credentials;
use super::kinds::{self, Kind as ErrorKind};
use super::wait::{WaitArgs, WaitError};
use super::{Notices, ProgramError};
use locate::{Located, locate};
use source::{Source, SourceArgs};

const MAX_ROWS: usize = 20;

const EXAMPLES: &str = "\
Examples:
  tally show               the state of the network, and its last blocks
  tally show 40            a block
  tally show c9a6 --wait   a transaction, as soon as it is confirmed
  tally show c9a6:0        a coin: where it was made, and who spent it
  tally show bob           a person or an address: balance and coins
  tally show forks         both sides of the newest forks, and the dropped payments
  tally show 01000000...   a raw transaction or block, rule by rule; nothing is sent
  tally show --node 3      what another node of the local testnet sees

Exit codes: 0 done, 1 not found, 2 wrong usage, 4 refused by the node, 5 no node reachable, 6 not confirmed.";

/// Show a block, a transaction, a coin, a person, an address or the mempool
#[derive(Debug, Parser)]
#[command(name = "show", after_help = EXAMPLES)]
pub struct ShowArgs {
    /// A height, an id or its start, TXID:INDEX, a name, an address, `tip`, `mempool`, `forks`, raw hex, a file with
    /// hex, or `-` for standard input [default: the last blocks]
    what: Option<String>,
    /// People also type `show block 5`, and paste hex with spaces.
    #[arg(hide = true)]
    more_words: Vec<String>,
    /// Print the block or the transaction in hex
    #[arg(long, alias = "hex", conflicts_with = "wait")]
    raw: bool,
    #[command(flatten)]
    waiting: WaitArgs,
    /// Print JSON, with all amounts in notches
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    source: SourceArgs,
}

impl ShowArgs {
    /// Only a directory in it tells the name of a missing file from a name or an id.
    fn names_missing_file(&self) -> bool {
        let last = self.more_words.last().or(self.what.as_ref());
        last.is_some_and(|word| word.contains(path::is_separator) && is_missing(Path::new(word)))
    }
}

/// The same facts for people and for scripts.
struct Shown {
    lines: Vec<String>,
    json: Value,
}

type Result<T> = std::result::Result<T, ShowError>;

#[derive(Debug, thiserror::Error)]
enum ShowError {
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    NotFound(String),
    #[error(transparent)]
    NamedNode(NodeError),
    #[error(transparent)]
    Scheme(MissingScheme),
    #[error("transaction {txid} is not confirmed: {source}")]
    Wait { txid: Txid, source: WaitError },
    #[error("cannot print the result: {0}")]
    Output(io::Error),
    #[error(transparent)]
    Testnet(#[from] FindError),
    #[error(transparent)]
    Node(#[from] ClientError),
    #[error(transparent)]
    Wallet(#[from] ProgramError),
}

/// Asks the nodes of the testnet in a directory whether they agree, and returns that as sentences. The caller provides
/// it, because the wallet does not import the testnet.
pub type DescribeTestnet = fn(&Path) -> Vec<String>;

/// `words` is the whole command line, which a hint may repeat.
pub fn main(args: &ShowArgs, words: &[OsString], describe_testnet: DescribeTestnet) -> ExitCode {
    let printed = run(args, describe_testnet).and_then(|shown| print(&shown, args.json));
    let Err(error) = printed else { return ExitCode::SUCCESS };

    let kind = match error.kind() {
        ErrorKind::NotFound if args.names_missing_file() => ErrorKind::FileMissing,
        kind => kind.with_credentials(&typed_credentials(&args.source.as_global())),
    };
    let hint = other_testnets(&error, words).or(error.hint());
    let mut failure = Failure::new(kind, error.to_string(), hint).with_facts(error.facts());

    let is_for_terminal = matches!(error, ShowError::NotFound(_)) && io::stderr().is_terminal();
    if let Some(sentences) = failure.message.strip_suffix('.').filter(|_| is_for_terminal) {
        failure = from_sentences(kind, sentences);
    }
    kinds::report(&failure)
}

/// The node's search answers in the sentences of its explorer. On a terminal, they look like every other error.
fn from_sentences(kind: ErrorKind, sentences: &str) -> Failure<ErrorKind> {
    let mut sentences = sentences.split(". ").map(|sentence| {
        let mut letters = sentence.chars();
        letters.next().map(|first| first.to_ascii_lowercase()).into_iter().chain(letters).collect::<String>()
    });

    let problem = sentences.next().unwrap_or_default();
    let advice = sentences.collect::<Vec<_>>().join("; ");
    Failure::new(kind, problem, Some(advice).filter(|advice| !advice.is_empty()))
}

/// If no testnet runs here: the same command line for each one that runs elsewhere.
fn other_testnets(error: &ShowError, words: &[OsString]) -> Option<String> {
    let is_not_running = matches!(error, ShowError::Testnet(error) if error.is_not_running());
    let words = words.get(1..)?;
    is_not_running.then(|| elsewhere::hint(|dir| Some(format!("tally {}", elsewhere::with_dir(words, dir)))))?
}

fn run(args: &ShowArgs, describe_testnet: DescribeTestnet) -> Result<Shown> {
    let mut source = Source::choose(&args.source)?;
    let words = Vec::from_iter(args.what.iter().chain(&args.more_words).cloned());
    let address_of = |name: &str| source.testnet.as_ref()?.address_of(name);
    let query = query::read(&words, |name| address_of(name).is_some())?;

    if args.waiting.wait.is_some() {
        let id = match query {
            Query::Search { text, kind: Kind::Any | Kind::Transaction } => Some(as_id(&text)),
            _ => None,
        };
        return waiting::wait_for(source, id.as_deref(), args.waiting);
    }

    let Located { found, notice } = match query {
        Query::Tip => Located { found: Found::Block(source.node.best_block_hash()?), notice: None },
        Query::Search { text, kind } => locate(&mut source, kind, &text)?,
        _ if args.raw => return Err(raw::needs_bytes()),
        Query::Overview => return blocks::overview(&source, describe_testnet),
        Query::Mempool => return mempool::mempool(&source),
        Query::Forks => return forks::forks(&source),
        Query::Person(name) => match address_of(&name) {
            Some(address) => return coins::of_person(&source, &address, args.json),
            None => Located { found: search(Kind::Any, &source, &name)?, notice: None },
        },
        Query::Raw(hex) => return raw::check(&source, &hex),
    };

    let mut shown = show_found(&source, found, args)?;
    if let Some(notice) = notice {
        shown.json["node"] = json!(source.name());

        // Programs read hex and JSON, so there the notice goes to standard error.
        if args.raw || args.json {
            Notices::default().note(notice);
        } else {
            shown.lines.insert(0, format!("{notice}\n"));
        }
    }
    Ok(shown)
}

fn show_found(source: &Source, found: Found, args: &ShowArgs) -> Result<Shown> {
    match found {
        _ if args.raw => raw::bytes_of(source, &found),
        Found::Block(hash) => blocks::block(source, &hash),
        Found::Transaction(txid) => transaction::whole(source, &txid),
        Found::Coin(coin) => transaction::coin(source, coin),
        Found::Address(address) => coins::of_address(source, &address, args.json),
    }
}

fn search(kind: Kind, source: &Source, text: &str) -> Result<Found> {
    let found = match source.node.search(text) {
        Err(ClientError::Rpc(error)) if matches!(error.code, INVALID_ADDRESS_OR_KEY | INVALID_PARAMETER) => {
            let testnet = source.testnet.as_ref().filter(|_| text.chars().all(char::is_alphabetic));
            let people = testnet.map(|testnet| format!(" The people are {}.", testnet.list_people()));
            return Err(ShowError::NotFound(error.message + &people.unwrap_or_default()));
        }
        answer => answer?,
    };
    choose(kind, text, &found)
}

fn choose(kind: Kind, text: &str, found: &[Found]) -> Result<Found> {
    kind.choose(text, found).cloned().map_err(|problem| {
        let list = Vec::from_iter(found.iter().map(Found::to_string));
        ShowError::NotFound(format!("{problem}:\n  {}", list.join("\n  ")))
    })
}

/// The search accepts an id in this form.
fn short(txid: &Txid) -> String {
    ShortId::TYPED.of(txid)
}

/// In a longer chain, the node finds an old transaction much faster by the end of its id.
const LONG_CHAIN: Height = Height::new(5_000);

/// A short id that the search also finds in a chain of this length.
fn findable(txid: &Txid, tip: Height) -> String {
    if tip > LONG_CHAIN { ShortId::TYPED_WITH_END.of(txid) } else { short(txid) }
}

fn left_out(rows: usize) -> Option<String> {
    (rows > MAX_ROWS).then(|| format!("  and {} more, which --json lists", rows - MAX_ROWS))
}

fn print(shown: &Shown, as_json: bool) -> Result<()> {
    let text = match as_json {
        true => printable::json(format!("{:#}", shown.json)),
        false => printable::lines(&shown.lines.join("\n")),
    };
    match writeln!(io::stdout().lock(), "{}", wrap::for_stdout(&text)) {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(ShowError::Output(error)),
        _ => Ok(()),
    }
}

impl From<NodeError> for ShowError {
    fn from(error: NodeError) -> ShowError {
        match error {
            NodeError::Testnet(error) => ShowError::Testnet(error),
            error => ShowError::NamedNode(error),
        }
    }
}

impl ShowError {
    fn kind(&self) -> ErrorKind {
        match self {
            Self::Usage(_) | Self::Scheme(_) | Self::NamedNode(NodeError::Unknown { .. }) => ErrorKind::Usage,
            Self::NotFound(_) => ErrorKind::NotFound,
            Self::Output(_) => ErrorKind::Io,
            Self::Wait { source, .. } => kinds::of_wait(source),
            Self::Testnet(_)
            | Self::NamedNode(NodeError::Down(_) | NodeError::Testnet(_))
            | Self::Node(ClientError::Unreachable { .. } | ClientError::Timeout { .. }) => ErrorKind::NodeUnreachable,
            Self::Node(ClientError::BadAnswer { .. }) => ErrorKind::BadAnswer,
            Self::Node(ClientError::Unauthorized { .. } | ClientError::Untrusted { .. }) => ErrorKind::Unauthorized,
            Self::Node(ClientError::Rpc(_)) => ErrorKind::NodeRefused,
            Self::Wallet(error) => error.kind(),
        }
    }

    fn facts(&self) -> Value {
        match self {
            Self::Wait { txid, .. } => json!({ "txid": txid }),
            Self::Node(ClientError::Rpc(error)) => error.facts(),
            _ => Value::Null,
        }
    }

    fn hint(&self) -> Option<String> {
        let hint = match self {
            Self::Testnet(_) | Self::Node(ClientError::Unreachable { .. } | ClientError::Timeout { .. }) => {
                "name another node with --network NAME, or with --rpc URL --cookie FILE"
            }
            Self::NamedNode(error) => return error.hint(),
            Self::Scheme(missing) => return Some(missing.hint()),
            Self::Node(ClientError::Unauthorized { .. }) => "give --cookie, --rpc-user, --token-file or --certificate",
            Self::Node(ClientError::Rpc(error)) if error.code == METHOD_NOT_FOUND => {
                "the node is older than this program: upgrade it, or use its explorer"
            }
            _ => return None,
        };
        Some(hint.to_owned())
    }
}
