//! The kinds of errors that `testnet` reports to programs. The kind alone gives the exit code.

use serde::Deserialize;
use serde_json::json;

tally_process::error_kinds! {
    /// The names are a promise to scripts. A kind that the wallet has too keeps its name when the testnet passes it on.
    pub enum Kind {
        /// Another `tally testnet up` uses the directory, another attack runs, or another program has the port.
        InUse => 1,
        /// A file of the network, or a saved network, is damaged or of another version.
        FileDamaged => 1,
        /// Reading or writing a file has failed.
        Io => 1,
        /// The system gives no thread, process or random numbers.
        System => 1,
        /// The fee of the payment is above the wallet's limit.
        FeeTooHigh => 1,
        /// Ctrl-C or another signal has ended the command.
        Interrupted => 1,
        /// Any other error, such as a failed lab. It may get a kind of its own later.
        Other => 1,

        /// The command line or the request is wrong.
        Usage => 2,
        /// A file that you named does not exist.
        FileMissing => 2,
        /// The address is mistyped, or of another network.
        InvalidAddress => 2,
        /// The amount is too small to be relayed.
        Dust => 2,
        /// The person's wallet has a passphrase, so the testnet cannot use it.
        PassphraseNeeded => 2,

        /// The wallet that pays cannot spend that much now.
        NotEnoughFunds => 3,

        /// A node has refused.
        NodeRefused => 4,

        /// No network runs in the directory.
        NotRunning => 5,
        /// A node is down, or does not answer.
        NodeUnreachable => 5,
        /// The nodes are not connected, or not at the same block.
        NotInSync => 5,
        /// The payment may have been sent, but the answer is missing. Do not pay again.
        MaybeSent => 5,
    }
}

impl Kind {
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
