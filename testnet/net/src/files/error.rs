//! What can go wrong: a line for each error, a hint where the user can do something, and the kind for scripts.

use std::fmt::Display;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tally_local::launch::StartError;
use tally_local::testnet::{NETWORK_FILE, SETTINGS_FILE};
use tally_process::failure::Failure;
use tally_process::shell;
use tally_process::threads;
use tally_rpc::client::ClientError;
use tally_testnet_core::refusal::Refusal;
use tally_tls::certificate::CertificateError;

pub use tally_testnet_core::refusal::Kind;

/// Every failure of `testnet`. `dir` is the network's directory.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("cannot {action} {}: {source}", path.display())]
    File { action: &'static str, path: PathBuf, source: io::Error },
    /// One of our own files has the wrong content.
    #[error("{} is damaged: {reason}", path.display())]
    Damaged { path: PathBuf, reason: String, dir: PathBuf },
    #[error("{} is in use by another `testnet up`{}", dir.display(), pid.map(|pid| format!(" (pid {pid})")).unwrap_or_default())]
    InUse { dir: PathBuf, pid: Option<u32> },
    #[error("`testnet up` (pid {pid}) in {} does not stop", dir.display())]
    DoesNotStop { dir: PathBuf, pid: u32 },
    #[error("no network runs in {}", dir.display())]
    NotRunning { dir: PathBuf },
    /// The request may have arrived, but its answer has not.
    #[error("`testnet up` in {} has not answered, but may have carried out the request", dir.display())]
    NoAnswer { dir: PathBuf },
    /// A command uses this directory only if the user names it.
    #[error("the network in {} {reason}", dir.display())]
    NotChosen { dir: PathBuf, reason: &'static str },
    #[error("{} holds {found}, but is not a network that `testnet up` made", dir.display())]
    NotOurs { dir: PathBuf, found: String },
    /// `testnet save` would replace a file that is not a saved network.
    #[error("{} exists and is not a network that `testnet save` saved; it stays as it is", path.display())]
    NotReplaced { path: PathBuf },
    #[error("{} is not a saved network, or is damaged: {reason}", path.display())]
    NotSaved { path: PathBuf, reason: String },
    #[error("{} was saved by version {program}, in a format that this version ({}) cannot read", path.display(), env!("CARGO_PKG_VERSION"))]
    OtherFormat { path: PathBuf, program: String },
    /// `up --from` would mix two networks.
    #[error("{} is not empty: it holds {found}", dir.display())]
    NotEmpty { dir: PathBuf, found: String },
    /// Nodes of a killed `up` still write to their files.
    #[error("nodes still run in {}, but the `testnet up` that started them was killed", dir.display())]
    Orphans { dir: PathBuf },
    #[error("the program `{name}` is missing: {} does not exist", path.display())]
    MissingProgram { name: &'static str, path: PathBuf },
    #[error("cannot start {}: {source}", path.display())]
    Start { path: PathBuf, source: io::Error },
    /// The wallet program did not do what we need it for.
    #[error("`{command}`: {reason}")]
    Wallet { command: String, reason: String },
    #[error("port {port} ({purpose}) is in use by another program")]
    PortInUse { port: u16, purpose: String },
    #[error("cannot make routers on this machine: {reason}")]
    NoRouters { reason: String },
    /// A node ended, or does not answer, where all nodes are needed. `how` is a verb phrase.
    #[error("{name} {how}{}", if log.is_empty() { String::new() } else { format!("; its log ends with: {log}") })]
    NodeFailed { name: String, how: String, log: String },
    /// The nodes are not connected, or not at the same block.
    #[error("the nodes are not in sync after {seconds} s, and make no progress: {missing}")]
    NotInSync { seconds: u64, missing: String, dir: PathBuf },
    /// A control, a playground link or a setting is refused.
    #[error(transparent)]
    Refusal(#[from] Refusal),
    /// A node refuses a call, or does not answer.
    #[error("{name}: {source}")]
    Node { name: String, source: ClientError },
    #[error("the control room cannot listen on {address}: {source}")]
    Web { address: SocketAddr, source: io::Error },
    #[error("the network in {} was started without its control room", dir.display())]
    NoControls { dir: PathBuf },
    #[error("another command is starting, stopping, saving or restoring the network in {}", dir.display())]
    Busy { dir: PathBuf },
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// There are no tokens, because everybody may look.
    #[error("the network in {} is open: everybody who reaches its address may look", dir.display())]
    NotClosed { dir: PathBuf },
    /// The error of the control room, a lab or another program, as that wrote it.
    #[error("{}", .0.message)]
    Refused(Failure<Kind>),
    #[error("no node mines in {}: an attack is a race against other miners", dir.display())]
    NobodyMines { dir: PathBuf },
    #[error("another `testnet attack`{} attacks {}", pid.map(|pid| format!(" (pid {pid})")).unwrap_or_default(), dir.display())]
    UnderAttack { dir: PathBuf, pid: Option<u32> },
    /// Standard output was closed before the work was done.
    #[error("nobody reads the output any more")]
    NobodyReads,
    /// By Ctrl-C or another signal.
    #[error("interrupted before the end")]
    Interrupted,
    /// `what` is something that the system always has, such as "get random numbers".
    #[error("cannot {what}: {reason}")]
    System { what: &'static str, reason: String },
}

impl From<StartError> for Error {
    fn from(error: StartError) -> Error {
        match error {
            StartError::Program { program, source } => Error::Start { path: program, source: threads::explain(source) },
            StartError::File { action, path, source } => Error::File { action, path, source },
        }
    }
}

impl Error {
    /// For `map_err`: a failure of something that the system always has.
    pub fn system<E: Display>(what: &'static str) -> impl FnOnce(E) -> Error {
        move |error| Error::System { what, reason: error.to_string() }
    }

    pub fn new(kind: Kind, message: impl Display) -> Error {
        Error::Refused(Failure::new(kind, message.to_string(), None))
    }

    pub fn with_hint(self, hint: &str) -> Error {
        Error::Refused(Failure { hint: Some(hint.to_owned()), ..self.failure() })
    }

    /// The same error after a part of the work is done, such as "the network is restored".
    pub fn after(self, done: &str) -> Error {
        let failure = self.failure();
        Error::Refused(Failure { message: format!("{done}, but {}", failure.message), ..failure })
    }

    /// Adds fields for programs.
    pub fn with_facts(self, facts: Value) -> Error {
        Error::Refused(self.failure().with_facts(facts))
    }

    pub fn bad(reason: impl Into<String>) -> Error {
        Refusal::unfit(reason.into()).into()
    }

    /// For a payment whose result nobody knows, because of this `cause`.
    pub fn maybe_sent(cause: &str) -> Error {
        Error::new(Kind::MaybeSent, format!("the payment may have been sent: {cause}"))
            .with_hint("do not pay again before you have looked at the payer's `wallet history`")
    }

    pub fn node_down(name: &str) -> Error {
        Refusal::about("refusal.down", name).with_hint("hint.start").with_kind(Kind::NodeUnreachable).into()
    }

    /// For `map_err`: an error about a file.
    pub fn file(action: &'static str, path: impl Into<PathBuf>) -> impl FnOnce(io::Error) -> Error {
        let path = path.into();
        move |source| Error::File { action, path, source }
    }

    /// For `map_err`: an error about a file that the user has named.
    pub fn named_file(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
        move |source| match source.kind() {
            io::ErrorKind::NotFound => Error::new(Kind::FileMissing, Error::file(action, path)(source)),
            _ => Error::file(action, path)(source),
        }
    }

    pub fn node(name: &str, source: ClientError) -> Error {
        Error::Node { name: name.to_owned(), source }
    }

    /// The error of another program, from its standard error and its exit code. Without `--json`, or after a crash,
    /// there are only its lines for people.
    pub fn said(stderr: &[u8], code: Option<i32>) -> Error {
        let text = String::from_utf8_lossy(stderr);
        let exit_code = code.map(i64::from);
        if let Some(Failure { kind, message, hint, facts }) = Failure::<String>::read(&text) {
            return Error::Refused(Failure { kind: Kind::named(Some(&kind), exit_code), message, hint, facts });
        }

        let find = |start: &str| text.lines().find_map(|line| line.strip_prefix(start));
        let silence = if code.is_some() { "it failed without a message" } else { "interrupted by a signal" };
        let message = find("error: ").or_else(|| text.lines().next()).unwrap_or(silence);
        Error::Refused(Failure::new(Kind::named(None, exit_code), message, find("hint: ").map(str::to_owned)))
    }

    /// For an error of the wallet that is not the user's fault. The wallet's own kinds are for commands that pay.
    pub(crate) fn into_program_failure(self) -> Error {
        match self {
            Error::Refused(failure) => Error::Refused(Failure { kind: Kind::ProgramFailed, ..failure }),
            other => other,
        }
    }

    /// The error as a command or the control room reports it.
    pub fn failure(&self) -> Failure<Kind> {
        let facts = match self {
            Error::Refused(failure) => return failure.clone(),
            Error::Node { source: ClientError::Rpc(error), .. } => error.facts(),
            _ => Value::Null,
        };
        Failure::new(self.kind(), self.to_string(), self.hint()).with_facts(facts)
    }

    pub fn kind(&self) -> Kind {
        match self {
            Error::Refused(failure) => failure.kind,
            Error::Refusal(refusal) => refusal.kind,
            Error::InUse { .. } | Error::Busy { .. } | Error::PortInUse { .. } | Error::UnderAttack { .. } => {
                Kind::InUse
            }
            Error::Damaged { .. } | Error::NotSaved { .. } | Error::OtherFormat { .. } => Kind::FileDamaged,
            Error::File { .. } => Kind::Io,
            Error::System { .. } | Error::NoRouters { .. } | Error::Web { .. } => Kind::System,
            Error::Interrupted => Kind::Interrupted,
            Error::Certificate(CertificateError::Unreadable { source, .. })
                if source.kind() == io::ErrorKind::NotFound =>
            {
                Kind::FileMissing
            }
            Error::Certificate(_) => Kind::Usage,
            Error::Node { source: ClientError::Rpc(_), .. } => Kind::NodeRefused,
            Error::Node { .. } => Kind::NodeUnreachable,
            Error::NotRunning { .. } | Error::NoAnswer { .. } => Kind::NotRunning,
            Error::NotInSync { .. } => Kind::NotInSync,
            Error::MissingProgram { .. } | Error::Start { .. } | Error::NodeFailed { .. } => Kind::ProgramFailed,
            Error::Wallet { .. } => Kind::ProgramFailed,
            _ => Kind::Conflict,
        }
    }

    /// The message and the hint in one line, for an error that does not end the command.
    pub fn to_line(&self) -> String {
        match self.hint() {
            Some(hint) => format!("{self}; {hint}"),
            None => self.to_string(),
        }
    }

    pub fn hint(&self) -> Option<String> {
        Some(match self {
            Error::Damaged { path, dir, .. } => hint_for_damage(path, dir),
            Error::InUse { dir, .. } => {
                format!("stop it with `testnet down --dir {}`, or choose another --dir", shell::word(dir))
            }
            Error::NotChosen { dir, .. } => format!("if you mean it, add --dir {}", shell::word(dir)),
            Error::NotRunning { dir } => {
                format!("start one with `testnet up --dir {}`, or choose another --dir", shell::word(dir))
            }
            Error::NoAnswer { .. } => "check before you repeat it".to_owned(),
            Error::NotOurs { dir, .. } => format!("choose another --dir, or empty {} yourself", dir.display()),
            Error::NotReplaced { .. } => "name another file".to_owned(),
            Error::NotSaved { .. } => "copy the file again, or save the network again with `testnet save`".to_owned(),
            Error::OtherFormat { .. } => "use the same version of Tallystick on both machines".to_owned(),
            Error::NotEmpty { dir, .. } => format!(
                "leave out --from to continue the network there, or choose another --dir for the saved one; `testnet down --delete --dir {}` deletes the one there",
                shell::word(dir)
            ),
            Error::Orphans { dir } => format!("stop them first with `testnet down --dir {}`", shell::word(dir)),
            Error::MissingProgram { .. } => {
                "install all programs in one directory, or only `tally`, which contains them all: `tally testnet up`"
                    .to_owned()
            }
            Error::PortInUse { .. } => "choose another --base-port, or omit it to use free ports".to_owned(),
            Error::NoRouters { .. } => {
                "routers need Linux, root, and the programs unshare, ip and nft (util-linux, iproute2, nftables)"
                    .to_owned()
            }
            Error::NotInSync { dir, .. } => format!("see {}/node-*/node.log", dir.display()),
            Error::NobodyMines { dir } => {
                let dir = shell::word(dir);
                format!(
                    "`testnet speed 1 --dir {dir}` ends a pause; if all hash rates are 0, run `testnet limit node-1 400k --dir {dir}`"
                )
            }
            Error::UnderAttack { .. } => "wait until it is over, or end it with `testnet stop-attack`".to_owned(),
            Error::Web { .. } => "choose another --web ADDR, or --no-web".to_owned(),
            Error::NoControls { .. } => {
                "stop it, and start it without --no-web; `testnet save` needs no running network".to_owned()
            }
            Error::Busy { .. } => "try again when it has finished".to_owned(),
            Error::NotClosed { .. } => "start it with `testnet up --closed`".to_owned(),
            Error::Refused(failure) => return failure.hint.clone(),
            Error::DoesNotStop { pid, .. } => format!("kill -9 {pid}, then `testnet down` again"),
            Error::Refusal(refusal) => refusal.hint()?.to_string(),
            _ => return None,
        })
    }
}

fn hint_for_damage(path: &Path, dir: &Path) -> String {
    let file = shell::word(path);
    let dir = shell::word(dir);

    match path.file_name().and_then(|name| name.to_str()).unwrap_or_default() {
        super::CLASS_FILE => format!(
            "delete {file}: phones then get new seats and keep their money, and the class gets a new address at a relay"
        ),
        NETWORK_FILE | SETTINGS_FILE => {
            format!("restore the file, or delete the network with its wallets: `testnet down --delete --dir {dir}`")
        }
        name if name.ends_with(super::PERSON_ENDING) => format!("restore or delete {file}; the person's wallet stays"),
        _ => format!("`testnet down --dir {dir}` cleans up; the chain is not touched"),
    }
}

#[cfg(test)]
mod tests;
