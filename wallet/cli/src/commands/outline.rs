//! `wallet outline`, a hidden command for the testnet: what the wallet file says about its keys. It needs neither a
//! node nor the cache, so it is quick for a wallet of any size.

use serde_json::json;
use tally_wallet_library::payments::report_stored_news;

use super::{Printed, to_json};
use crate::{Context, Result};

pub(crate) fn run(context: &Context) -> Result<Printed> {
    let mut wallet = context.open_without_cache()?;
    if !context.is_background {
        report_stored_news(&mut wallet);
    }

    let state = wallet.file.state();
    let policies: Vec<&str> = state.policies.values().map(|known| known.name.as_str()).collect();
    Ok(Printed::plain(to_json(&json!({
        "xpub": wallet.account.key().to_string(),
        "receive_addresses": state.rows.receive.next_new(),
        "current_address": wallet.file.current_address().unwrap_or(state.rows.receive.next_unused()),
        "change_addresses": state.rows.change.next_new(),
        "policy_keys": state.policy_keys,
        "policies": policies,
    }))))
}
