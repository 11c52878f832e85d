//! Every command that asks a node first does what is [urgent](tally_wallet_library::contracts::deadlines) for the wallet's
//! swaps and channels. It never waits for the lock or the passphrase of a second wallet, and a failure is only a warning.

use std::path::Path;
use std::time::Duration;

use tally_primitives::hash::LockHash;
use tally_primitives::transaction::Transaction;
use tally_process::shell;
use tally_wallet_library::contracts::ContractError;
use tally_wallet_library::contracts::deadlines::{KeptSwap, SwapCheck, Taken};
use tally_wallet_library::contracts::swap::{Leg, UrgentStep};
use tally_wallet_library::files::replace::real_path;
use tally_wallet_library::files::wallet_file::Closed;
use tally_wallet_library::payments::{OnlineWallet, Wallet, WalletError, swap_name};
use tally_wallet_library::sources::NodesError;

use super::context::{Context, command_for};
use super::{ProgramError, Result};

/// The time limit for each answer of the other network's node. The command itself does not need that node.
const OTHER_NODE_TIMEOUT: Duration = Duration::from_secs(10);

/// What a command does itself, so that it must not be done before. A lock names a contract on the wallet's own network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Skip {
    Nothing,
    Contract(LockHash),
    Refund(LockHash),
}

impl Skip {
    /// For a payment from the policy of this name.
    pub fn refund_from(policy: Option<&str>, wallet: &Wallet) -> Skip {
        let known = policy.and_then(|name| wallet.policy_named(name).ok());
        known.map_or(Skip::Nothing, |known| Skip::Refund(known.policy.hash()))
    }

    /// For a transaction that the owner has made by other means.
    pub fn refund_by(transaction: &Transaction) -> Skip {
        transaction.inputs.first().map_or(Skip::Nothing, |input| Skip::Refund(input.witness.policy.hash()))
    }
}

impl Context {
    /// Opens the wallet together with its nodes, and meets its deadlines.
    pub fn online(&self) -> Result<OnlineWallet> {
        let mut online = self.with_nodes(self.open()?)?;
        self.meet_deadlines(&mut online, Skip::Nothing);
        Ok(online)
    }

    /// [`Context::meet_deadlines`] for a command that also works without nodes.
    pub(super) fn meet_deadlines_of(&self, wallet: Wallet) -> Wallet {
        if !wallet.has_contracts() {
            return wallet;
        }
        let Ok(nodes) = self.nodes(&wallet.params) else { return wallet };

        let mut online = OnlineWallet { wallet, nodes };
        self.meet_deadlines(&mut online, Skip::Nothing);
        online.wallet
    }

    pub(super) fn meet_deadlines(&self, online: &mut OnlineWallet, skip: Skip) {
        // The node of `--node` may be on the other side of a split.
        if !self.meets_deadlines || online.nodes.is_pinned() {
            return;
        }

        let skipped = if let Skip::Contract(lock) = skip { Some(lock) } else { None };
        online.close_expiring_channels(skipped);

        for lock in online.wallet.contract_locks() {
            if Some(lock) != skipped
                && let Some(swap) = online.wallet.kept_swap(&lock)
            {
                continue_swap(self, online, swap, skip != Skip::Refund(lock));
            }
        }
    }
}

fn continue_swap(context: &Context, online: &mut OnlineWallet, swap: KeptSwap, may_refund: bool) {
    let mut check = SwapCheck::new(swap);

    let mut result = take_urgent_step(context, online, &mut check, may_refund);
    if let Err(ProgramError::Wallet(WalletError::Nodes(NodesError::Refused { .. }))) = result {
        // Another command may have taken the step a moment earlier.
        result = take_urgent_step(context, online, &mut check, may_refund);
    }
    online.wallet.file.remember(&check.changes_for(&online.wallet));

    if let Err(error) = result
        && check.needs_owner()
    {
        let name = swap_name(&check.kept.state.offer.hash);
        context.notices.warning(format_args!("this command cannot continue {name}: {error}. So {}", advise(&check)));
    }
}

fn take_urgent_step(
    context: &Context,
    online: &mut OnlineWallet,
    check: &mut SwapCheck,
    may_refund: bool,
) -> Result<()> {
    let own_leg = online.wallet.leg_in(&check.kept.state);
    let other_wallet = check.kept.state.wallet(own_leg.other()).to_owned();

    // Some steps need only one network, so a failed look ends nothing.
    let own_look = check.look(own_leg, &mut online.nodes, &online.wallet.params);
    if check.has_ended() {
        return Ok(());
    }
    let other_look = look_at_other_network(context, &other_wallet, own_leg.other(), check);

    let taken = match check.urgent_step() {
        None => return own_look.map_err(ProgramError::from).and(other_look),
        Some(UrgentStep::Refund) if !may_refund => {
            let name = swap_name(&check.kept.state.offer.hash);
            let advice = advise(check);
            context.notices.note(format_args!("your refund in {name} is due. Unless this command sends it, {advice}"));
            return Ok(());
        }
        Some(UrgentStep::BumpRefund) if !may_refund => return Ok(()),
        Some(step) if step.leg() == own_leg => check.take(step, online)?.map(|taken| (step, taken)),
        Some(step) => take_with_other_wallet(context, &other_wallet, step, check)?.map(|taken| (step, taken)),
    };
    if let Some((step, taken)) = taken {
        context.notices.note(describe_step(&check.kept, step, taken));
    }
    Ok(())
}

/// The settings beside a wallet name its nodes, so this needs no passphrase.
fn look_at_other_network(context: &Context, wallet: &Path, leg: Leg, check: &mut SwapCheck) -> Result<()> {
    let context = context_without_questions(context, wallet)?;
    let params = context.params(Some(Closed::read(wallet)?.mark()))?;
    if params.genesis_hash() != check.kept.state.side(leg).genesis {
        return Err(ContractError::WalletElsewhere { wallet: real_path(wallet) }.into());
    }

    let mut nodes = context.nodes(&params)?;
    nodes.limit_calls(OTHER_NODE_TIMEOUT);
    Ok(check.look(leg, &mut nodes, &params)?)
}

fn take_with_other_wallet(
    context: &Context,
    wallet: &Path,
    step: UrgentStep,
    check: &mut SwapCheck,
) -> Result<Option<Taken>> {
    let context = context_without_questions(context, wallet)?;
    let opened = context.open_without_asking();
    let mut online = context.with_nodes(opened.ok_or(ContractError::WalletClosed { wallet: real_path(wallet) })?)?;
    online.nodes.limit_calls(OTHER_NODE_TIMEOUT);

    let taken = check.take(step, &mut online)?;
    online.wallet.file.remember(&check.changes_for(&online.wallet));
    Ok(taken)
}

/// The context of the other wallet. It asks nothing, not even about the certificate of a node.
fn context_without_questions(context: &Context, wallet: &Path) -> Result<Context> {
    let mut other = context.for_wallet(wallet)?;
    other.is_background = true;
    Ok(other)
}

fn describe_step(swap: &KeptSwap, step: UrgentStep, taken: Taken) -> String {
    let name = swap_name(&swap.state.offer.hash);
    let what = match step {
        UrgentStep::Claim(_) => format!("the secret of {name} is public, so the wallet claims the partner's coins"),
        UrgentStep::Refund => format!("your time lock in {name} has ended, so the wallet takes your coins back"),
        UrgentStep::BumpClaim => format!("your claim in {name} is still unconfirmed, so the wallet raises its fee"),
        UrgentStep::BumpRefund => format!("your refund in {name} is still unconfirmed, so the wallet raises its fee"),
    };

    let Taken { txid, fee, remains } = taken;
    let wallet = real_path(swap.state.wallet(step.leg()));
    format!("{what}. Transaction {txid} pays a fee of {fee} TALLY, and {remains} TALLY remain for {}", wallet.display())
}

/// What the owner must run, and before which block.
fn advise(check: &SwapCheck) -> String {
    let KeptSwap { state_file, state, partners_network, claim_before, .. } = &check.kept;

    let command = if check.has_state_file {
        format!("wallet swap next {}", shell::word(real_path(state_file)))
    } else {
        let leg = check.urgent_step().map_or(Leg::Get, UrgentStep::leg);
        format!("{} balance", command_for(&real_path(state.wallet(leg))))
    };
    if !check.can_lose() {
        return format!("run `{command}` to take your coins back");
    }

    let when = if check.is_late() { "now".to_owned() } else { format!("before block {claim_before}") };
    let end = state.side(Leg::Get).refund_height;
    format!("run `{command}` {when}: from block {end} of {partners_network} the partner can take both payments")
}
