//! The driver on a real store: calls are answered once their effects are stored, and damage stops it with a mark.

use std::sync::Arc;
use std::time::Duration;

use tally_node_core::chain::store::ChainStore;
use tally_node_core::mempool::KeptTransaction;
use tally_node_core::node::{HaltCause, Node, NodeConfig};
use tally_node_core::testing::{
    self, BlockBuilder, allocations, lock_of, mine_template, outputs_of, pay_on, rich_key, split,
};
use tally_node_store::damage::Failure;
use tally_node_store::{Store, StoreConfig};
use tally_primitives::units::{Height, Timestamp};
use tally_rpc::events::Event;
use tempfile::TempDir;
use tokio::runtime::Handle;
use tokio::time::{sleep, timeout};

use super::background::restore;
use super::{Driver, DriverError, NodeHandle, VolatileState};
use crate::machine::clock;
use crate::network::{AcceptPlaintext, Pins, TransportConfig};

fn open(directory: &TempDir) -> Store {
    let config = StoreConfig::new(directory.path(), testing::params().genesis_hash());
    let opened = Store::open(&config).unwrap();
    assert_eq!(opened.rebuild, None);
    opened.store
}

fn start(store: &Store) -> (Driver, NodeHandle) {
    let node = Node::new(NodeConfig::default(), testing::params(), Box::new(store.clone()), 1, clock::now()).unwrap();
    let params = testing::params();
    let network = TransportConfig {
        magic: params.magic,
        default_port: params.peer_port,
        max_inbound: 1,
        key: None,
        accept_plaintext: AcceptPlaintext::default(),
        pins: Pins::default(),
        proxy: None,
    };
    let (driver, handle, _) = Driver::start(node, store.clone(), network, None, Handle::current()).unwrap();
    (driver, handle)
}

async fn join(driver: Driver) -> Result<(), DriverError> {
    tokio::task::spawn_blocking(move || driver.join()).await.unwrap()
}

/// Submits a block on the tip. Returns whether the node accepted it.
async fn extend(handle: &NodeHandle) -> bool {
    let outcome = handle.call(|core, now| {
        let chain = core.node.chain();
        let tip = chain.tip();
        let header = *chain.header(&tip.hash).unwrap();
        let block = BlockBuilder::on(chain.params(), &header, tip.height).build();
        core.node.submit_block(now, Arc::new(block)).is_ok()
    });
    outcome.await.unwrap_or(false)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_answer_comes_after_the_result_is_stored() {
    let directory = TempDir::new().unwrap();
    let store = open(&directory);
    let (driver, handle) = start(&store);
    let mut events = handle.subscribe();
    let mut work = handle.work();
    let before = *work.borrow_and_update();
    for height in 1..=3 {
        assert!(extend(&handle).await);
        let tip = store.tip().unwrap().unwrap();
        assert_eq!(store.view().active(Height::new(height)).unwrap(), Some(tip));
    }
    let mut tips = 0;
    while tips < 3 {
        tips += usize::from(matches!(events.recv().await.unwrap(), Event::TipChanged { .. }));
    }
    assert!(work.has_changed().unwrap());
    assert_ne!(work.borrow_and_update().tip, before.tip);
    assert!(handle.stop().await, "all blocks are stored");
    join(driver).await.unwrap();
    handle.ended().await;
    assert!(handle.call(|_, _| ()).await.is_err(), "a stopped node answers nobody");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_store_stops_the_node_for_repair() {
    let directory = TempDir::new().unwrap();
    {
        let store = open(&directory);
        let (driver, handle) = start(&store);
        assert!(extend(&handle).await);
        handle.stop().await;
        join(driver).await.unwrap();
    }
    let store = open(&directory);
    let (driver, handle) = start(&store);
    store.damage_coin(&allocations(&testing::params())[0].0).unwrap();
    let outcome = handle.call(|core, now| {
        let chain = core.node.chain();
        let tip = chain.tip();
        let header = *chain.header(&tip.hash).unwrap();
        let payment = pay_on(chain.params(), &allocations(chain.params())[0], 1000);
        let block = BlockBuilder::on(chain.params(), &header, tip.height).with(payment).build();
        core.node.submit_block(now, Arc::new(block)).is_ok()
    });
    assert!(!outcome.await.unwrap_or(false));
    match join(driver).await {
        Err(DriverError::Halted { failure, .. }) => assert_eq!(failure.cause, HaltCause::Damaged),
        other => panic!("{other:?}"),
    }
    drop((handle, store));
    let config = StoreConfig::new(directory.path(), testing::params().genesis_hash());
    let opened = Store::open(&config).unwrap();
    assert!(opened.rebuild.is_some());
}

/// A disk that refuses writes (full, unplugged, read-only) is not damage: the node stops, and continues when the disk
/// is back.
#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_stops_the_node_without_loss() {
    let directory = TempDir::new().unwrap();
    // Every record gets its own file, so the next one has to be created where nothing can be created.
    let genesis = testing::params().genesis_hash();
    let config = StoreConfig { file_limit: 1, ..StoreConfig::new(directory.path(), genesis) };
    let store = Store::open(&config).unwrap().store;
    let (driver, handle) = start(&store);
    assert!(extend(&handle).await);
    let tip = store.tip().unwrap();
    let (blocks, away) = (directory.path().join("blocks"), directory.path().join("away"));
    std::fs::rename(&blocks, &away).unwrap();
    assert!(!extend(&handle).await, "what is not stored is not acknowledged");
    match join(driver).await {
        Err(DriverError::Halted { failure: Failure { cause: HaltCause::Refused, reason }, .. }) => {
            assert!(reason.contains("blocks-"), "{reason}")
        }
        other => panic!("{other:?}"),
    }
    assert!(!handle.stop().await, "a node that has failed does not report its blocks as stored");
    drop((handle, store));
    std::fs::rename(&away, &blocks).unwrap();
    let opened = Store::open(&config).unwrap();
    assert_eq!(opened.rebuild, None);
    assert_eq!(opened.store.tip().unwrap(), tip);
    let (driver, handle) = start(&opened.store);
    assert!(extend(&handle).await);
    handle.stop().await;
    join(driver).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_on_the_nodes_thread_is_told() {
    let directory = TempDir::new().unwrap();
    let store = open(&directory);
    let (driver, handle) = start(&store);
    let outcome = handle.call(|_, _| panic!("a test's panic")).await;
    assert!(outcome.is_err());
    handle.ended().await;
    assert!(matches!(join(driver).await, Err(DriverError::Panicked)));
}

/// What a node hands over to its successor after a repair, in more than one part.
#[tokio::test(flavor = "multi_thread")]
async fn restored_payments_keep_their_age() {
    let directory = TempDir::new().unwrap();
    let (driver, handle) = start(&open(&directory));
    let params = testing::params();
    let parent = split(&params, &allocations(&params)[0], 60, 10_000);
    let children = outputs_of(&parent).iter().map(|coin| pay_on(&params, coin, 1_000)).collect();
    let keep = |transaction| KeptTransaction {
        time: Timestamp::from_seconds(params.genesis_time),
        followed: Some(Height::GENESIS),
        transaction: Arc::new(transaction),
    };
    let kept: Vec<KeptTransaction> = [vec![parent], children].concat().into_iter().map(keep).collect();
    assert_eq!(restore(&handle, kept.clone()).await, Ok(61));
    let again = handle.call(|core, _| VolatileState::of(&core.node)).await.unwrap();
    assert_eq!(again.transactions, kept);
    handle.stop().await;
    join(driver).await.unwrap();
}

/// Nothing can be mined on blocks dated too far ahead, and the owner is told why.
#[tokio::test(flavor = "multi_thread")]
async fn blocks_of_a_clock_ahead_are_a_warning() {
    let directory = TempDir::new().unwrap();
    let (driver, handle) = start(&open(&directory));
    for number in 0..12_u8 {
        // The driver sets the node's clock right each time.
        let mined = handle.call(move |core, now| {
            core.node.set_wall_clock(now, 2 * 24 * 3_600_000);
            let block = mine_template(&core.node.template(now), lock_of(&rich_key()), &[number]);
            core.node.submit_block(now, Arc::new(block)).is_ok()
        });
        assert_eq!(mined.await, Ok(true));
    }
    let warned = async {
        while !handle.warnings().iter().any(|warning| warning.contains("`invalidateblock ")) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(Duration::from_secs(60), warned).await.expect("a warning");
    handle.stop().await;
    join(driver).await.unwrap();
}
