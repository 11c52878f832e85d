//! What a hash rate means: the mean time to a block, on the local testnet and in Bitcoin.

use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use serde::Serialize;
use tally_local::testnet::{self, LocalNode};
use tally_present::human::mean_duration;
use tally_primitives::pow::Target;
use tally_process::threads;
use tally_rpc::client::{Auth, Client};

/// A block of Bitcoin takes about this many hashes for each unit of its difficulty.
const HASHES_PER_DIFFICULTY: f64 = (1_u64 << 32) as f64;

/// Bitcoin's difficulty at its genesis block, on 3 January 2009.
const DIFFICULTY_2009: f64 = 1.0;

/// Bitcoin's difficulty at block 840,000, on 20 April 2024.
const DIFFICULTY_2024: f64 = 86_388_558_925_171.0;

/// How long a node may take to answer, before the next one is asked.
const NODE_TIMEOUT: Duration = Duration::from_secs(2);

/// Mean times to a block, in seconds. The names of the fields are those of `--json`.
#[derive(Serialize)]
pub(super) struct BlockTimes {
    testnet: Option<f64>,
    bitcoin_2009: f64,
    bitcoin_2024: f64,
}

impl BlockTimes {
    /// `None` for a hash rate of 0, which a low limit and a short run can give.
    pub(super) fn at(hashes_per_second: f64, testnet_target: Option<Target>) -> Option<BlockTimes> {
        (hashes_per_second > 0.0).then(|| BlockTimes {
            testnet: testnet_target.map(|target| target.work().to_f64() / hashes_per_second),
            bitcoin_2009: DIFFICULTY_2009 * HASHES_PER_DIFFICULTY / hashes_per_second,
            bitcoin_2024: DIFFICULTY_2024 * HASHES_PER_DIFFICULTY / hashes_per_second,
        })
    }

    /// A line for each chain. They continue a sentence that ends with "a block".
    pub(super) fn lines(&self) -> Vec<String> {
        let line = |chain: &str, seconds: f64| format!("  of {chain:<23}  every {}", mean_duration(seconds));

        let mut lines = Vec::new();
        lines.extend(self.testnet.map(|seconds| line("your testnet", seconds)));
        lines.push(line("Bitcoin in January 2009", self.bitcoin_2009));
        lines.push(line("Bitcoin in April 2024", self.bitcoin_2024));
        lines
    }
}

/// Asks the local testnet for the target of its next block, in the background. If no testnet runs or no node answers,
/// nothing arrives.
pub(super) fn request_testnet_target() -> Receiver<Target> {
    let (sender, receiver) = mpsc::channel();

    // The benchmark needs neither this thread nor its answer, so their errors do not matter.
    let _ = threads::spawn("testnet-target", move || {
        let nodes = testnet::find(None).and_then(|testnet| testnet.nodes()).unwrap_or_default();
        if let Some(target) = nodes.into_iter().find_map(fetch_next_target) {
            let _ = sender.send(target);
        }
    });
    receiver
}

fn fetch_next_target(node: LocalNode) -> Option<Target> {
    let mut client = Client::new(node.rpc, Auth::CookieFile(node.cookie));
    client.limit_calls(NODE_TIMEOUT);
    Some(client.mining_info().ok()?.next.target)
}
