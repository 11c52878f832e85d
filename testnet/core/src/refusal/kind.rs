//! The kinds of errors that `testnet`, its control room and the playground report to programs.

use serde::{Deserialize, Serialize};
use serde_json::json;

/// The names are a promise to scripts. A kind that the wallet has too keeps its name when the testnet passes it on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// Something else uses the directory, a wallet or a port, another attack runs, or too many controls wait.
    InUse,
    /// The request does not fit the network as it is: the node runs already, or a restore would lose something.
    Conflict,
    /// The directory has links or settings that lead out of it.
    Untrusted,
    /// A file of the network, or a saved network, is damaged or of another version.
    FileDamaged,
    /// Reading or writing a file has failed.
    Io,
    /// The system gives no thread, process or random numbers.
    System,
    /// A node or another program is missing, does not start, or has ended.
    ProgramFailed,
    /// The fee of the payment is above the wallet's limit.
    FeeTooHigh,
    /// Ctrl-C or another signal has ended the command.
    Interrupted,
    /// Any other error, such as a failed lab. It may get a kind of its own later.
    Other,

    /// The command line or the request is wrong.
    Usage,
    /// A file that you named does not exist.
    FileMissing,
    /// The address is mistyped, or of another network.
    InvalidAddress,
    /// The amount is too small to be relayed.
    Dust,
    /// The person's wallet has a passphrase, so the testnet cannot use it.
    PassphraseNeeded,

    /// The wallet that pays cannot spend that much now.
    NotEnoughFunds,

    /// A node has refused.
    NodeRefused,

    /// No network runs in the directory.
    NotRunning,
    /// A node is down, or does not answer.
    NodeUnreachable,
    /// The nodes are not connected, or not at the same block.
    NotInSync,
    /// The payment may have been sent, but the answer is missing. Do not pay again.
    MaybeSent,
}

impl Kind {
    /// The `code` in the answer to a control, with which a command exits.
    pub fn exit_code(self) -> u8 {
        match self {
            Kind::InUse | Kind::Conflict | Kind::Untrusted | Kind::FileDamaged | Kind::Io | Kind::System => 1,
            Kind::ProgramFailed | Kind::FeeTooHigh | Kind::Interrupted | Kind::Other => 1,
            Kind::Usage | Kind::FileMissing | Kind::InvalidAddress | Kind::Dust | Kind::PassphraseNeeded => 2,
            Kind::NotEnoughFunds => 3,
            Kind::NodeRefused => 4,
            Kind::NotRunning | Kind::NodeUnreachable | Kind::NotInSync | Kind::MaybeSent => 5,
        }
    }

    /// Whether the request is wrong as it was written.
    pub fn is_bad_request(self) -> bool {
        self.exit_code() == Kind::Usage.exit_code()
    }

    /// The kind that another program has named. If the testnet has none of this name, the exit code decides.
    pub fn named(name: Option<&str>, exit_code: Option<i64>) -> Kind {
        Kind::deserialize(json!(name)).unwrap_or(match exit_code {
            Some(2) => Kind::Usage,
            Some(3) => Kind::NotEnoughFunds,
            Some(4) => Kind::NodeRefused,
            Some(5) => Kind::NodeUnreachable,
            _ => Kind::Other,
        })
    }
}
