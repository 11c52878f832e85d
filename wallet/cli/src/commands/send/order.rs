//! Step 1 of a payment: which order a command means. [The orders](tally_wallet_core::orders::Step) have the rules. Where these
//! leave a doubt, this file asks the owner.

use tally_primitives::units::Amount;
use tally_wallet_core::orders::{
    Caller, Circumstances, CoinChoice, Command, Intent, OrderError, OrderId, Receipt, SendRequest, Step,
};
use tally_wallet_library::payments::WalletError;

use super::Instruction;
use crate::commands::paying::Session;
use crate::{Result, prompt};

pub(super) enum FoundOrder {
    /// The order has a transaction, and needs no other.
    AlreadySent(Box<Receipt>),
    ToPay(UnpaidOrder),
}

/// The order that the next transaction pays.
#[derive(Clone, Copy)]
pub(super) enum UnpaidOrder {
    /// It may repeat an equal order that is being cancelled.
    New {
        conflicts_with: Option<OrderId>,
        coins: CoinChoice,
    },
    Existing {
        id: OrderId,
        coins: CoinChoice,
    },
}

impl UnpaidOrder {
    /// The order whose payment the next transaction repeats.
    pub fn earlier(self) -> Option<OrderId> {
        match self {
            UnpaidOrder::New { conflicts_with, .. } => conflicts_with,
            UnpaidOrder::Existing { id, .. } => Some(id),
        }
    }

    pub fn id(self) -> Option<OrderId> {
        match self {
            UnpaidOrder::New { .. } => None,
            UnpaidOrder::Existing { id, .. } => Some(id),
        }
    }

    pub fn coin_choice(self) -> CoinChoice {
        let (UnpaidOrder::New { coins, .. } | UnpaidOrder::Existing { coins, .. }) = self;
        coins
    }

    pub fn circumstances(self, max_fee: Option<Amount>) -> Circumstances {
        Circumstances { coins: self.coin_choice(), max_fee, ..Circumstances::default() }
    }

    pub fn command(self, request: SendRequest) -> Command {
        match self {
            UnpaidOrder::New { conflicts_with, .. } => Command::Begin { wish: request, conflicts_with },
            UnpaidOrder::Existing { id, .. } => Command::Retry { order: id, wish: request },
        }
    }
}

/// Finds the order that a `send` means. If the owner answers that they want a second payment, the instruction says so
/// afterwards.
pub(super) fn find_order(session: &Session<'_>, instruction: &mut Instruction) -> Result<FoundOrder> {
    let wallet = &session.online.wallet;
    let synced = &session.synced;
    let notices = &session.context.notices;
    let review = synced.review();
    let caller = caller_of(session);
    let Instruction { request, coins: named_coins, .. } = instruction;
    let coins = if named_coins.is_empty() { CoinChoice::ByWallet } else { CoinChoice::ByOwner };

    let archived = request.purpose.as_ref().map(|purpose| wallet.archived_receipts(Some(purpose))).transpose()?;
    let mut step = review.send(request, named_coins, &caller, &archived.unwrap_or_default());

    if let Some(twin) = step.as_ref().err().and_then(Twin::named_by).filter(|_| caller.can_be_asked) {
        notices.say(twin.description);
        if prompt::ask_either("Do you mean that payment, or a second one?", ["that", "second"])? == "second" {
            request.intent = Intent::Again;
            return Ok(FoundOrder::ToPay(UnpaidOrder::New { conflicts_with: None, coins }));
        }
        step = review.retry(twin.order, &caller);
    } else if matches!(step, Ok(Step::Report(_))) && request.purpose.is_none() && !session.context.is_background {
        notices.note("an equal payment was in doubt, so this command repeats it. For a second payment, use --again");
    }

    Ok(match ask_about_substitute(session, &caller, step)? {
        Step::Report(receipt) => FoundOrder::AlreadySent(receipt),
        Step::Begin { conflicts_with } => FoundOrder::ToPay(UnpaidOrder::New { conflicts_with, coins }),
        Step::Sign(id) => {
            let is_new_agreement = synced.book().is_new_agreement(synced.book().order(id)?, request, named_coins);
            let coins = if is_new_agreement { coins } else { CoinChoice::AsBefore };
            FoundOrder::ToPay(UnpaidOrder::Existing { id, coins })
        }
    })
}

/// An earlier order that the owner may mean.
struct Twin {
    order: OrderId,
    description: String,
}

impl Twin {
    fn named_by(error: &OrderError) -> Option<Twin> {
        match *error {
            OrderError::Ambiguous { order, status } => Some(Twin {
                order,
                description: format!("Order {order} has the same recipients and amounts. It is {status}."),
            }),
            OrderError::PaidAfterAll { order } => Some(Twin {
                order,
                description: format!(
                    "Order {order} pays a recipient of this payment. It is confirmed, although it was cancelled."
                ),
            }),
            _ => None,
        }
    }
}

pub(super) fn caller_of(session: &Session<'_>) -> Caller {
    let wallet = &session.online.wallet;
    let can_be_asked = !session.consent.yes && !session.consent.dry_run && wallet.account.can_sign();
    Caller { doubts: session.doubts_in(session.synced.earlier_book()), can_be_asked, pays_anyway: false }
}

/// Asks before it pays an order that the owner may have paid in another way.
pub(super) fn ask_about_substitute(
    session: &Session<'_>,
    caller: &Caller,
    step: Result<Step, OrderError>,
) -> Result<Step> {
    let synced = &session.synced;
    let (order, reason) = match step {
        Err(OrderError::MaybePaid { order, txid }) if caller.can_be_asked => {
            (order, format!("Your later transaction {txid} pays a recipient of order {order}."))
        }
        Ok(Step::Sign(id)) if !caller.pays_anyway => {
            let order = synced.book().order(id)?;
            let Some(spot) = synced.review().blind_spot(order, synced.blind_spots()) else {
                return Ok(Step::Sign(id));
            };
            if !caller.can_be_asked {
                return Err(WalletError::CannotTell { order: order.reference(), spot: spot.clone() }.into());
            }
            (id, format!("The wallet cannot tell whether you have paid order {id} in another way, because {spot}."))
        }
        step => return Ok(step.map_err(|error| synced.with_reference(error))?),
    };

    session.context.notices.say(reason);
    prompt::agree("Pay the order anyway?", false, "nothing was sent")?;
    Ok(Step::Sign(order))
}
