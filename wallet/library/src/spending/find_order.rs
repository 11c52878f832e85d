//! Step 1 of a payment: which order an instruction means. [The orders](Step) have the rules. Where these leave a doubt,
//! the result is a question for the owner.

use tally_primitives::hash::Txid;
use tally_wallet_core::orders::safeguards::BlindSpot;
use tally_wallet_core::orders::{Caller, OrderError, OrderId, Receipt, Status, Step};

use super::{Instruction, LockedWallet};
use crate::payments::{Result, WalletError};

#[derive(Debug)]
pub enum FoundOrder {
    ToPay(UnpaidOrder),
    /// The order has a transaction, and needs no other.
    AlreadySent(Box<Receipt>),
    /// Only if the [consent is pending](super::Consent::is_pending). Otherwise such a doubt is an error.
    Question(Question),
}

/// The order that the next transaction pays.
#[derive(Clone, Copy, Debug)]
pub enum UnpaidOrder {
    /// It may repeat an equal order that is being cancelled.
    New { conflicts_with: Option<OrderId> },
    /// A new order, although an equal one is in doubt.
    Second,
    /// It needs another attempt.
    Existing(OrderId),
}

#[derive(Debug)]
pub enum Question {
    /// An earlier order has the same recipients and amounts. If the owner means that one, go on with
    /// [`LockedWallet::find_retry`], or else with [`UnpaidOrder::Second`].
    EqualOrder { order: OrderId, status: Status },
    /// A cancelled order has paid one of the recipients. It has the same answers as `EqualOrder`.
    PaidAfterAll { order: OrderId },
    /// This later transaction may have paid the order. To pay anyway, go on with [`UnpaidOrder::Existing`].
    MaybePaid { order: OrderId, txid: Txid },
    /// The node cannot show whether there is such a transaction. It has the same answers as `MaybePaid`.
    CannotTell { order: OrderId, spot: BlindSpot },
}

impl LockedWallet {
    /// An instruction with an earlier one's purpose, or one that is repeated after a crash, means the earlier order.
    pub fn find_order(&mut self, instruction: &Instruction) -> Result<FoundOrder> {
        let request = instruction.to_request(self)?;
        let caller = self.caller();

        let mut archived = Vec::new();
        if let Some(purpose) = &request.purpose {
            let book = self.synced.book();
            archived = self.online.wallet.archived_receipts(Some(purpose))?;
            // The sync of a dry run or of a pinned node has not stored what it has forgotten.
            archived.retain(|receipt| !book.has_forgotten(receipt));

            if book.is_purpose_unchecked(purpose, &archived) {
                return Err(WalletError::MaybeUndone { silent_nodes: book.silent_nodes() });
            }
        }

        let step = self.synced.review().send(&request, &instruction.coins, &caller, &archived);
        self.found_by(step, &caller)
    }

    /// Finds out what an order needs that the owner has named. With `pays_anyway`, it does not matter whether they have
    /// paid it in another way.
    pub fn find_retry(&self, order: OrderId, pays_anyway: bool) -> Result<FoundOrder> {
        let caller = Caller { pays_anyway, ..self.caller() };
        self.found_by(self.synced.review().retry(order, &caller), &caller)
    }

    fn caller(&self) -> Caller {
        Caller {
            doubts: self.doubts_in(self.synced.earlier_book()),
            can_be_asked: self.consent.is_pending() && self.online.wallet.account.can_sign(),
            pays_anyway: false,
        }
    }

    pub(super) fn found_by(&self, step: Result<Step, OrderError>, caller: &Caller) -> Result<FoundOrder> {
        // Only the stored outcome says that a finished order is paid. The status of an open one comes from the node.
        let book = self.synced.book();
        if reported_order(&step).is_some_and(|id| book.is_unchecked(id) && book.order(id).is_err()) {
            return Err(WalletError::MaybeUndone { silent_nodes: book.silent_nodes() });
        }

        match step {
            Ok(Step::Begin { conflicts_with }) => Ok(FoundOrder::ToPay(UnpaidOrder::New { conflicts_with })),
            Ok(Step::Sign(order)) => self.unless_blind(order, caller),
            Ok(Step::Report(receipt)) => Ok(FoundOrder::AlreadySent(receipt)),
            Err(error) => match question_about(&error).filter(|_| caller.can_be_asked) {
                Some(question) => Ok(FoundOrder::Question(question)),
                None => Err(self.synced.with_reference(error)),
            },
        }
    }

    /// An order gets another attempt only if the node can show that it was not paid in another way.
    fn unless_blind(&self, id: OrderId, caller: &Caller) -> Result<FoundOrder> {
        let order = self.synced.book().order(id)?;
        let spot = self.synced.review().blind_spot(order, self.synced.blind_spots());

        match spot.filter(|_| !caller.pays_anyway).cloned() {
            None => Ok(FoundOrder::ToPay(UnpaidOrder::Existing(id))),
            Some(spot) if caller.can_be_asked => Ok(FoundOrder::Question(Question::CannotTell { order: id, spot })),
            Some(spot) => Err(WalletError::CannotTell { order: order.reference(), spot }),
        }
    }
}

/// The earlier order whose status the owner would learn from this step.
fn reported_order(step: &Result<Step, OrderError>) -> Option<OrderId> {
    match step {
        Ok(Step::Report(receipt)) => receipt.order,
        Err(
            OrderError::Finished { order } | OrderError::Ambiguous { order, .. } | OrderError::PaidAfterAll { order },
        ) => Some(*order),
        _ => None,
    }
}

fn question_about(error: &OrderError) -> Option<Question> {
    match *error {
        OrderError::Ambiguous { order, status } => Some(Question::EqualOrder { order, status }),
        OrderError::PaidAfterAll { order } => Some(Question::PaidAfterAll { order }),
        OrderError::MaybePaid { order, txid } => Some(Question::MaybePaid { order, txid }),
        _ => None,
    }
}
