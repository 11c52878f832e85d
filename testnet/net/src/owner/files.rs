//! The files that tell other programs about the running network. Only the owner writes them.

use serde_json::json;
use tally_testnet_core::state::NetworkState;

use super::desired::Desired;
use crate::files::{Error, Layout, save_json};
use crate::network::{Settings, State};

/// For `status` and for an attack.
pub(super) fn write_state(layout: &Layout, state: &State) -> Result<(), Error> {
    layout.require_in_place()?;
    save_json(&layout.state(), state)
}

/// Tells a wallet that waits for a block why none comes.
pub(super) fn write_condition(layout: &Layout, state: &NetworkState) -> Result<(), Error> {
    layout.require_in_place()?;

    // Otherwise the file would change with each block.
    let lines = if state.can_mine() { Vec::new() } else { state.lines() };
    save_json(&layout.condition(), &json!({ "lines": lines, "can_mine": state.can_mine() }))
}

/// Saves what the next `up` continues with: the date, and which nodes have the old rules.
pub(super) fn write_settings(layout: &Layout, desired: &Desired) -> Result<(), Error> {
    layout.require_in_place()?;
    let Some(before) = Settings::load(layout)? else { return Ok(()) };

    let mut settings = before.clone();
    settings.clock_ahead_seconds = settings.clock_ahead_seconds.max(desired.ahead_seconds);
    settings.old_rules.retain(|index| desired.nodes.get(*index).is_none_or(|node| node.has_old_rules));
    if settings == before { Ok(()) } else { settings.save(layout) }
}
