//! What a node does only as a part of a local testnet.

use std::env;
use std::sync::Arc;
use std::time::Duration;

use tally_local::testnet::CLOCK_AHEAD_VARIABLE;
use tally_node_store::directory::LOCK_FILE;
use tally_process::files::WatchedFile;
use tally_rpc::methods::MAX_CLOCK_AHEAD_SECONDS;
use tokio::time::sleep;

use crate::commands::Bar;
use crate::commands::config::Config;
use crate::machine::clock;

const WATCH_PAUSE: Duration = Duration::from_secs(1);

/// Takes the network's date before the chain is opened, whose blocks would otherwise be in the future.
pub(super) fn set_date(config: &Config) {
    let seconds = env::var(CLOCK_AHEAD_VARIABLE).ok().and_then(|text| text.parse::<u32>().ok());
    if let Some(seconds) = seconds.filter(|_| config.location.params.is_local_testnet()) {
        clock::set_ahead(seconds.min(MAX_CLOCK_AHEAD_SECONDS));
    }
}

/// The data directory of a running node.
pub(super) struct WatchedDirectory {
    lock_file: WatchedFile,
    bar: Bar,
}

/// Ends the process when its data directory is deleted or moved. If `testnet up` was killed, no command would find this
/// node any more. `None` on other networks.
pub(super) fn watch_directory(config: &Config, bar: &Bar) -> Option<Arc<WatchedDirectory>> {
    if !config.location.params.is_local_testnet() {
        return None;
    }
    let lock_file = WatchedFile::open(&config.location.data_dir().join(LOCK_FILE)).ok()?;
    let directory = Arc::new(WatchedDirectory { lock_file, bar: bar.clone() });

    let watched = Arc::clone(&directory);
    tokio::spawn(async move {
        loop {
            sleep(WATCH_PAUSE).await;
            watched.exit_if_gone();
        }
    });
    Some(directory)
}

impl WatchedDirectory {
    /// A proper stop would write to the old path, which may be another node's already. The store survives this exit.
    pub(super) fn exit_if_gone(&self) {
        if self.lock_file.is_gone() {
            tracing::error!("the data directory was deleted or moved, so this node stops");
            self.bar.log.finish();
            std::process::exit(1);
        }
    }
}
