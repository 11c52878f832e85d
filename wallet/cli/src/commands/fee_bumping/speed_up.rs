//! `wallet speed-up`: pays for an unconfirmed transaction with a child (CPFP).

use tally_wallet_library::payments::WaitingError::{NothingForUs, SpentBy, SpentByUnsent};
use tally_wallet_library::payments::WalletError;
use tally_wallet_library::spending::Remedy;

use super::FeeBumpArgs;
use crate::commands::Printed;
use crate::commands::paying::{self, Report, sign_and_send};
use crate::{Context, ProgramError, Result};

pub(crate) fn speed_up(context: &Context, args: &FeeBumpArgs) -> Result<Printed> {
    let txid = args.payment.resolve(context)?;
    let mut wallet = paying::open(context, args.paying.consent)?;

    let fee = args.paying.fee.into();
    let plan = match wallet.plan_speed_up(txid, fee) {
        // The payment has no output for a child, but another command may still pay more for it.
        Err(WalletError::Waiting(source @ (NothingForUs { .. } | SpentBy { .. } | SpentByUnsent { .. }))) => {
            let instead = Remedy::find(&mut wallet.online, &wallet.synced, txid, fee)?.map(Box::new);
            return Err(ProgramError::NoFreeOutput { source, instead });
        }
        planned => planned?,
    };
    if args.paying.consent.dry_run {
        return Ok(Report::preview(context, &wallet.sign(plan)?));
    }

    let sent = sign_and_send(context, &mut wallet, plan)?;
    Ok(Report::sent(context, &wallet, sent).finish_higher_fee(txid, context, wallet))
}
