//! Keeps the control room's token out of files that everybody can read. It pays from the network's wallets, and is still
//! valid at the next start.

use tally_process::secret_output::SecretOutput;
use tally_process::tally::typed;

/// Follows the control room's address.
const BEFORE_TOKEN: &str = "#token=";

pub(super) enum TokenGuard {
    /// Standard output must be closed to others before it gets the token.
    Open(SecretOutput),
    Closed,
    /// Standard output is a shared log, whose rights are not ours to change.
    SharedLog,
}

impl TokenGuard {
    /// Call this before anything is printed.
    pub(super) fn for_stdout() -> TokenGuard {
        SecretOutput::stdout_after_script().map_or(TokenGuard::SharedLog, TokenGuard::Open)
    }

    /// Returns the line as it may be printed.
    pub(super) fn check(&mut self, line: &str) -> String {
        let Some((address, _)) = line.split_once(BEFORE_TOKEN) else { return line.to_owned() };
        if matches!(self, TokenGuard::SharedLog) {
            return format!("{address} (everybody can read this log; `{} open` prints the token)", typed("testnet"));
        }

        if let TokenGuard::Open(output) = std::mem::replace(self, TokenGuard::Closed) {
            output.close_to_others();
        }
        line.to_owned()
    }
}
