//! Errors, each in one line, and the exit codes.

use std::fmt::Display;

use tally_kernels::EngineError;
use tally_local::testnet::FindError;
use tally_primitives::address::AddressError;
use tally_rpc::client::ClientError;
use tally_rpc::error::FORBIDDEN;
use tally_rpc::url::MissingScheme;

#[derive(Debug, thiserror::Error)]
pub enum MinerError {
    #[error("the miner needs a source of work: --network NAME, --rpc URL or --stratum HOST:PORT")]
    NoSource,
    #[error("'{name}' is neither the name of a network nor a network file: {reason}")]
    BadNetwork { name: String, reason: String },
    #[error(
        "--network local takes no --rpc, no credentials and no --wait: it uses the running nodes and their cookies"
    )]
    NotForLocal,
    #[error(transparent)]
    Testnet(#[from] FindError),
    #[error("the local testnet has no person called {name}: its people are {people}")]
    UnknownPerson { name: String, people: String },
    #[error(transparent)]
    BadAddress(#[from] AddressError),
    #[error("the node at {url} does not accept the address {address}: {reason}")]
    AddressRefused { url: String, address: String, reason: String },
    #[error("{url:?} is not the URL of a node: {reason}")]
    BadUrl { url: String, reason: String },
    #[error(transparent)]
    Scheme(#[from] MissingScheme),
    #[error("{server:?} is not the address of a Stratum server: {reason}")]
    BadServer { server: String, reason: String },
    #[error("cannot reach {server}: {reason}")]
    ServerUnreachable { server: String, reason: String },
    /// Every Stratum server refuses the login. These are the last one and its reason.
    #[error("{server}: {reason}")]
    LoginRefused { server: String, reason: String },
    #[error("{cookies} cookies for {nodes} nodes: give one for all, or one for each in the same order")]
    CookieCount { cookies: usize, nodes: usize },
    #[error("this is not a header that can be mined: {reason}")]
    BadHeader { reason: String },
    #[error("no nonce gives this header enough work")]
    NoNonce,
    #[error("the kernel {kernel} does not run on this processor")]
    KernelUnavailable { kernel: &'static str },
    #[error(transparent)]
    Engine(#[from] EngineError),
    #[error(transparent)]
    Node(#[from] ClientError),
    #[error("cannot {action}: {reason}")]
    System { action: &'static str, reason: String },
}

impl MinerError {
    /// For `map_err`: the system refused this action.
    pub fn system<E: Display>(action: &'static str) -> impl Fn(E) -> MinerError {
        move |error| MinerError::System { action, reason: error.to_string() }
    }

    /// 2 for wrong usage, 4 if the node refuses, 5 if no node can be reached, 1 for anything else.
    pub fn exit_code(&self) -> u8 {
        match self {
            MinerError::NoSource
            | MinerError::BadNetwork { .. }
            | MinerError::NotForLocal
            | MinerError::UnknownPerson { .. }
            | MinerError::BadAddress(_)
            | MinerError::AddressRefused { .. }
            | MinerError::BadUrl { .. }
            | MinerError::Scheme(_)
            | MinerError::BadServer { .. }
            | MinerError::CookieCount { .. }
            | MinerError::BadHeader { .. }
            | MinerError::KernelUnavailable { .. }
            | MinerError::Engine(
                EngineError::NoThreads | EngineError::TooManyThreads { .. } | EngineError::BadLimit { .. },
            ) => 2,
            MinerError::Node(
                ClientError::Unauthorized { .. } | ClientError::Untrusted { .. } | ClientError::Rpc(_),
            )
            | MinerError::LoginRefused { .. } => 4,
            MinerError::Node(ClientError::Unreachable { .. } | ClientError::Timeout { .. })
            | MinerError::ServerUnreachable { .. }
            | MinerError::Testnet(_) => 5,
            MinerError::Engine(_)
            | MinerError::Node(ClientError::BadAnswer { .. })
            | MinerError::NoNonce
            | MinerError::System { .. } => 1,
        }
    }

    pub fn hint(&self) -> Option<&'static str> {
        match self {
            MinerError::NoSource => Some("`miner run --network local --address bob` mines in the local testnet"),
            MinerError::BadNetwork { .. } => Some("give local, mainnet, testnet, devnet or the path of a network file"),
            MinerError::UnknownPerson { .. } => Some("`testnet person NAME` adds one"),
            MinerError::BadAddress(_) => Some("`wallet address` prints one"),
            MinerError::AddressRefused { .. } => Some("use the address of a wallet on the same network as the node"),
            MinerError::BadUrl { .. } => Some("write it as http://127.0.0.1:9741"),
            MinerError::BadServer { .. } => Some("write it as stratum+tcp://pool.example:3333"),
            MinerError::ServerUnreachable { .. } => {
                Some("start the server, or check --stratum; with --wait the miner waits for it")
            }
            MinerError::LoginRefused { .. } => {
                Some("check --user and --password; for a Tallystick node, the user is an address of its network")
            }
            MinerError::BadHeader { .. } => Some("a header has 160 digits; `node inspect header` shows its fields"),
            MinerError::NoNonce => Some("change the time, the version or the transactions, and try again"),
            MinerError::KernelUnavailable { .. } => Some("`miner kernels` lists those that do"),
            MinerError::Node(ClientError::Unreachable { .. } | ClientError::Timeout { .. }) => {
                Some("start the node, or name it with --rpc and --cookie; with --wait the miner waits for it")
            }
            MinerError::Node(ClientError::Unauthorized { .. }) => Some(
                "--cookie is the file .cookie in the node's data directory, --token-file that of a token, --certificate one that `node user` has made",
            ),
            MinerError::Node(ClientError::Rpc(error)) if error.code == FORBIDDEN => Some(
                "a miner needs a user or a token with the methods `mining`: `node token --methods mining` makes one",
            ),
            _ => None,
        }
    }
}
