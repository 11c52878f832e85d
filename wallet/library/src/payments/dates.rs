//! A wallet shows all dates by the machine's clock, as it dates its own orders. The nodes of a local testnet have two
//! other clocks.

use tally_present::clocks::{BlockTime, Clocks, NodeDate};
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_rpc::client::Client;
use tally_wallet_core::policies::UnixTime;

use crate::sources::Nodes;

/// Converts the times that a node reports.
#[derive(Debug)]
pub struct Dates(Option<Clocks>);

impl Dates {
    /// Converts nothing on other networks, in light mode, and if the node does not report its clocks.
    pub fn ask(nodes: &mut Nodes, params: &Params) -> Dates {
        Dates(params.is_local_testnet().then(|| nodes.ask(Client::clocks).ok()).flatten())
    }

    /// The date of a transaction that a node has in a block, or else in its mempool.
    pub fn of(&self, height: Option<Height>, time: UnixTime) -> UnixTime {
        let Some(clocks) = &self.0 else { return time };
        let date = match height {
            Some(height) => clocks.date_of_block(height, BlockTime(time.0)),
            None => clocks.on_machine(NodeDate(time.0)),
        };
        UnixTime(date.0)
    }
}
