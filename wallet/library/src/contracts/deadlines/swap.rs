//! What is urgent in a swap, for a command that has only one of the two wallets open.

use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;
use tally_wallet_core::ledger::ChangeSet;
use tally_wallet_core::orders::{FINAL_DEPTH, Place};

use super::kept::KeptSwap;
use crate::contracts::ContractView;
use crate::contracts::swap::{
    Chain, Leg, Role, SwapState, UrgentStep, can_refund, claim_deadline, ending_depth, plan_claim, revealed,
    urgent_step,
};
use crate::files::failpoint;
use crate::files::state_file::StateFile;
use crate::payments::{OnlineWallet, Result, Wallet};
use crate::sources::Nodes;

/// A kept swap, with what one command has seen of its two networks.
#[derive(Debug)]
pub struct SwapCheck {
    pub kept: KeptSwap,
    /// Whether the state file is still where the wallet expects it.
    pub has_state_file: bool,
    /// The kept state, and a claim that only the state file has. Without a claim it lacks the initiator's secret, so no
    /// step can reveal that.
    state: SwapState,
    give: Option<Chain>,
    get: Option<Chain>,
}

/// A claim or refund that a node has accepted.
#[derive(Clone, Copy, Debug)]
pub struct Taken {
    pub txid: Txid,
    pub fee: Amount,
    /// The amount that the wallet receives.
    pub remains: Amount,
}

impl SwapCheck {
    pub fn new(kept: KeptSwap) -> SwapCheck {
        let file = StateFile::<SwapState>::open_if_possible(&kept.state_file);
        let file =
            file.filter(|file| file.state.acceptance == kept.state.acceptance && file.state.role == kept.state.role);

        let mut state = kept.state.clone();
        if let Some(file) = file.as_ref().filter(|file| file.state.claim.is_some()) {
            state.learn_claim(&file.state);
        }
        SwapCheck { kept, has_state_file: file.is_some(), state, give: None, get: None }
    }

    /// Asks the nodes of one network about its contract.
    pub fn look(&mut self, leg: Leg, nodes: &mut Nodes, params: &Params) -> Result<()> {
        let Ok(policy) = self.state.policy(leg) else { return Ok(()) };
        let view = ContractView::of(&policy, nodes, params)?;

        if let Some(secret) = revealed(&self.state.offer.hash, &view) {
            self.state.secret = Some(secret);
            // Another copy of the state may have made the claim.
            if leg == Leg::Get && self.state.claim.is_none() {
                self.state.claim = view.spent_by.first().map(|(claim, _)| claim.clone());
            }
            self.kept.state.learn_claim(&self.state);
        }
        match leg {
            Leg::Give => {
                self.state.adopt_payment(&view, nodes)?;
                self.kept.state.funding.clone_from(&self.state.funding);
                self.give = Some(Chain::new(params, view));
            }
            Leg::Get => self.get = Some(Chain::new(params, view)),
        }
        self.kept.is_over |= self.has_ended();
        Ok(())
    }

    /// Whether a block has the transaction that ends the swap.
    pub fn has_ended(&self) -> bool {
        self.ending_depth() > 0
    }

    pub fn urgent_step(&self) -> Option<UrgentStep> {
        urgent_step(&self.state, self.give.as_ref(), self.get.as_ref()).filter(|_| !self.has_ended())
    }

    /// Takes a step with the wallet of its [leg](UrgentStep::leg). Returns `None` if the unconfirmed transaction pays
    /// enough.
    pub fn take(&mut self, step: UrgentStep, online: &mut OnlineWallet) -> Result<Option<Taken>> {
        let Some(chain) = self.chain(step.leg()) else { return Ok(None) };
        let taking = match step {
            UrgentStep::Claim(secret) => plan_claim(&self.state, chain, secret),
            UrgentStep::BumpClaim => online.waiting_claim(&self.state, chain)?.map(|(_, taking)| taking),
            UrgentStep::Refund => Some(chain.view.refund(self.state.paid(&chain.view.lock))),
            UrgentStep::BumpRefund => online.own_waiting(&chain.view)?.map(|(_, taking)| taking),
        };
        let Some(taking) = taking else { return Ok(None) };

        let last = match step.leg() {
            Leg::Give => &mut self.state.refund,
            Leg::Get => &mut self.state.claim,
        };
        let Some(transaction) = online.plan_taking(&taking, last.as_ref())? else { return Ok(None) };
        failpoint::hit("payment.decided");
        online.send_taking(&transaction)?;

        let fee = taking.fee_of(&transaction).unwrap_or_default();
        let remains = taking.value().checked_sub(fee).unwrap_or_default();
        let taken = Taken { txid: transaction.txid(), fee, remains };

        *last = Some(transaction);
        match step.leg() {
            Leg::Give => self.kept.state.refund.clone_from(&self.state.refund),
            Leg::Get => self.kept.state.learn_claim(&self.state),
        }
        Ok(Some(taken))
    }

    /// Whether the partner knows the secret, or may know it. Only then can this side lose its payment.
    pub fn can_lose(&self) -> bool {
        self.state.role == Role::Responder || self.state.secret.is_some()
    }

    /// Whether the block before which the owner should claim has come.
    pub fn is_late(&self) -> bool {
        self.get.as_ref().is_some_and(|get| get.view.tip.next() >= self.kept.claim_before)
    }

    /// Whether the owner must step in, after a look or a step has failed.
    pub fn needs_owner(&self) -> bool {
        match self.urgent_step() {
            Some(UrgentStep::Claim(_) | UrgentStep::Refund) => true,
            Some(UrgentStep::BumpClaim | UrgentStep::BumpRefund) => {
                let deadline = self.get.as_ref().map(|get| claim_deadline(&self.state, get));
                self.can_lose() && deadline.is_some_and(|deadline| deadline.left <= deadline.window)
            }
            None if self.kept.is_over || self.is_long_past(Leg::Get) => false,
            None if self.can_lose() => self.state.funding.is_some() || self.state.secret.is_some(),
            None => self.give.as_ref().is_some_and(|give| can_refund(&self.state, give)),
        }
    }

    /// What a wallet of the swap should store now. It forgets the swap when no reorg can bring it back.
    pub fn changes_for(&self, wallet: &Wallet) -> ChangeSet {
        let leg = wallet.leg_in(&self.state);
        let is_unpaid = match &self.give {
            Some(give) => !give.view.is_paid(self.state.paid(&give.view.lock)),
            None => self.state.funding.is_none(),
        };
        let is_final = match self.ending_depth() {
            0 => self.is_long_past(leg) && self.urgent_step().is_none() && (self.kept.is_over || is_unpaid),
            depth => depth > FINAL_DEPTH,
        };

        match self.chain(leg) {
            Some(chain) if is_final => ChangeSet::contract(chain.view.lock, None),
            _ => wallet.swap_to_keep(&self.kept),
        }
    }

    fn ending_depth(&self) -> u32 {
        ending_depth(&self.state, self.give.as_ref(), self.get.as_ref())
    }

    /// Whether the block in which this time lock has ended is final.
    fn is_long_past(&self, leg: Leg) -> bool {
        let end = self.state.side(leg).refund_height;
        self.chain(leg).is_some_and(|chain| Place::at(Some(end), chain.view.tip) == Place::Final)
    }

    fn chain(&self, leg: Leg) -> Option<&Chain> {
        match leg {
            Leg::Give => self.give.as_ref(),
            Leg::Get => self.get.as_ref(),
        }
    }
}
