//! The exit code of each failure.

use tally_local::testnet::NodeError;
use tally_wallet_core::keys::WordsError;
use tally_wallet_core::keys::messages::MessageError;
use tally_wallet_core::orders::OrderError;
use tally_wallet_core::plan::PaymentError;
use tally_wallet_core::policies::PolicyUseError;
use tally_wallet_library::contracts::ContractError;
use tally_wallet_library::files::network::NetworkError;
use tally_wallet_library::payments::partial::PartialError;
use tally_wallet_library::payments::{WaitingError, WalletError};
use tally_wallet_library::sources::NodesError;
use tally_wallet_library::sources::light::LightError;

use crate::commands::SweepError;
use crate::context::{ConfigError, ContextError};
use crate::error::ProgramError;
use crate::prompt::PromptError;

/// The exit codes of all Tallystick programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Code {
    Failure = 1,
    Usage = 2,
    NotEnoughFunds = 3,
    /// A node answered, and refused.
    Refused = 4,
    Unreachable = 5,
    /// The payment was sent, but the wait for it has failed. A script must not send it again.
    NotConfirmed = 6,
}

impl ProgramError {
    pub fn exit_code(&self) -> Code {
        match self {
            ProgramError::Wallet(error) => exit_code_of(error),
            ProgramError::Wait { .. } => Code::NotConfirmed,
            ProgramError::Context(ContextError::Node(NodeError::Down(_) | NodeError::Testnet(_))) => Code::Unreachable,
            ProgramError::Context(_)
            | ProgramError::Config(
                ConfigError::Invalid { .. } | ConfigError::Names { .. } | ConfigError::Unreadable { .. },
            )
            | ProgramError::Address(_)
            | ProgramError::AccountKey(_)
            | ProgramError::Id(_)
            | ProgramError::NotOurs { .. }
            | ProgramError::Message(MessageError::Malformed { .. })
            | ProgramError::Transaction { .. }
            | ProgramError::Words(
                WordsError::Count { .. }
                | WordsError::Unknown { .. }
                | WordsError::Misspelt { .. }
                | WordsError::Checksum,
            )
            | ProgramError::Prompt(PromptError::NoTerminal { .. })
            | ProgramError::Usage { .. }
            | ProgramError::Name { .. }
            | ProgramError::UnknownName { .. }
            | ProgramError::NoNames { .. }
            | ProgramError::NotOfTestnet { .. }
            | ProgramError::Sweep(SweepError::NoKeys | SweepError::NotAKey { .. } | SweepError::SameWallet) => {
                Code::Usage
            }
            ProgramError::Sweep(SweepError::Nothing { .. } | SweepError::NothingToMerge) => Code::NotEnoughFunds,
            ProgramError::Contract(ContractError::CoinGone | ContractError::CannotClose { .. }) => Code::Refused,
            _ => Code::Failure,
        }
    }
}

fn exit_code_of(error: &WalletError) -> Code {
    match error {
        WalletError::Policy(
            PolicyUseError::Text(_)
            | PolicyUseError::KeyArgument { .. }
            | PolicyUseError::Name(_)
            | PolicyUseError::Unknown { .. }
            | PolicyUseError::NameTaken { .. },
        )
        | WalletError::Partial(PartialError::NoSuchWay { .. })
        | WalletError::ForeignOrder { .. }
        | WalletError::NoSuchCoin { .. }
        | WalletError::Order(OrderError::Unknown { .. })
        | WalletError::Payment(
            PaymentError::Dust { .. } | PaymentError::MemoTooLong { .. } | PaymentError::SeveralMax,
        )
        | WalletError::Network(
            NetworkError::Unknown { .. } | NetworkError::Invalid { .. } | NetworkError::Unreadable { .. },
        )
        | WalletError::Nodes(NodesError::Light(LightError::NeedsNode)) => Code::Usage,
        WalletError::Waiting(WaitingError::NotEnough(_)) => Code::NotEnoughFunds,
        WalletError::Order(OrderError::Different { .. } | OrderError::Ended { .. } | OrderError::Stopped { .. }) => {
            Code::Refused
        }
        WalletError::TooLate(_) => Code::Refused,
        WalletError::Unanswered { .. } => Code::Unreachable,
        error if error.lacks_funds() => Code::NotEnoughFunds,
        WalletError::Nodes(error) if error.is_unreachable() => Code::Unreachable,
        WalletError::Nodes(
            NodesError::Refused { .. }
            | NodesError::Unauthorized { .. }
            | NodesError::Light(LightError::NotTaken { .. }),
        ) => Code::Refused,
        _ => Code::Failure,
    }
}
