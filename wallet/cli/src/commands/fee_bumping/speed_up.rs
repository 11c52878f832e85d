//! `wallet speed-up`: pays for an unconfirmed transaction with a child (CPFP).

use tally_primitives::hash::Txid;
use tally_wallet_library::payments::removal::Remedy;
use tally_wallet_library::payments::{WaitingError, WalletError};
use tally_wallet_library::spending::LockedWallet;

use super::FeeBumpArgs;
use crate::commands::Printed;
use crate::commands::paying::{self, Report, sign_and_send};
use crate::{Context, ProgramError, Result};

pub(crate) fn speed_up(context: &Context, args: &FeeBumpArgs) -> Result<Printed> {
    let txid = args.payment.resolve(context)?;
    let mut wallet = paying::open(context, args.paying.consent)?;

    let plan = match wallet.plan_speed_up(txid, args.paying.fee.into()) {
        Ok(plan) => plan,
        Err(error) => return Err(with_remedy(&mut wallet, txid, error)?),
    };
    if args.paying.consent.dry_run {
        return Ok(Report::preview(context, &wallet.sign(plan)?));
    }

    let sent = sign_and_send(context, &mut wallet, plan)?;
    Ok(Report::sent(context, &wallet, sent).finish_higher_fee(txid, context, wallet))
}

/// If the payment has no output for a child, another command may still pay more for it.
fn with_remedy(wallet: &mut LockedWallet, txid: Txid, error: WalletError) -> Result<ProgramError> {
    use WaitingError::{NothingForUs, SpentBy, SpentByUnsent};

    Ok(match error {
        WalletError::Waiting(source @ (NothingForUs { .. } | SpentBy { .. } | SpentByUnsent { .. })) => {
            ProgramError::NoFreeOutput { source, instead: Remedy::find(&mut wallet.online, &wallet.synced, txid)? }
        }
        error => error.into(),
    })
}
