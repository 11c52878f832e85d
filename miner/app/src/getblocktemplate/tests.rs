use std::path::PathBuf;
use std::time::Duration;

use tally_kernels::sha256::sha256d;
use tally_kernels::{Found, Work};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::pow::CompactTarget;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_rpc::client::Auth;
use tally_rpc::cookie_scope::CookieScope;
use tally_rpc::mining::{BlockTemplate, TemplateTransaction};

use super::{BlockJob, FIRST_PAUSE, Nodes, TemplateError, take_pause};
use crate::error::MinerError;

fn urls_of(nodes: &Nodes) -> Vec<String> {
    (0..nodes.count()).map(|index| nodes.client(index).url().to_owned()).collect()
}

fn nodes(urls: &[&str], cookies: usize) -> Result<Nodes, MinerError> {
    let urls: Vec<String> = urls.iter().map(ToString::to_string).collect();
    Nodes::new(&urls, None, &vec![Auth::CookieFile(PathBuf::from("cookie")); cookies], CookieScope::Anywhere)
}

#[test]
fn urls_may_be_short_and_of_any_host() {
    for url in [
        "http://127.0.0.1:9741",
        "http://127.0.0.1:9741/",
        "https://a:1",
        "localhost:1",
        "[::1]:65535",
        "http://node-1.example:80",
    ] {
        assert!(nodes(&[url], 0).is_ok(), "{url}");
    }
    for url in ["", "localhost", "ftp://a:1", "a:", "a:0", "a:65536", ":1", "a/b:1", "user@a:1"] {
        assert!(matches!(nodes(&[url], 0), Err(MinerError::BadUrl { .. })), "{url}");
    }
}

#[test]
fn another_machine_needs_a_scheme() {
    assert!(matches!(nodes(&["localhost:1", "node.example:80"], 1), Err(MinerError::Scheme(_))));
}

#[test]
fn a_host_or_a_port_is_enough() {
    let urls = ["9741", "http://node.example", "http://[::1]/"].map(str::to_owned);
    let nodes = Nodes::new(&urls, Some(29741), &[], CookieScope::OwnNode).unwrap();
    let found = urls_of(&nodes);
    assert_eq!(found, ["http://127.0.0.1:9741", "http://node.example:29741", "http://[::1]:29741"]);
}

#[test]
fn a_url_of_a_proxy_stays_whole() {
    let urls = ["https://node.example/", "https://node.example/rpc/", "http://node.example/rpc/"].map(str::to_owned);
    let nodes = Nodes::new(&urls, Some(29741), &[], CookieScope::OwnNode).unwrap();
    assert_eq!(urls_of(&nodes), urls);
}

#[test]
fn cookies_are_for_all_or_for_each() {
    let urls = ["http://a:1", "http://b:2", "http://c:3"];
    for fits in [0, 1, 3] {
        assert!(nodes(&urls, fits).is_ok());
    }
    for does_not in [2, 4] {
        assert!(matches!(nodes(&urls, does_not), Err(MinerError::CookieCount { nodes: 3, .. })));
    }
}

#[test]
fn a_pause_follows_the_last_node() {
    let nodes = nodes(&["http://a:1", "http://b:2", "http://c:3"], 0).unwrap();
    assert_eq!(nodes.current().1.url(), "http://a:1");
    assert!(!nodes.move_on(0));
    // Another thread saw the same failure. That must not skip the second node.
    assert!(!nodes.move_on(0));
    assert_eq!(nodes.current().1.url(), "http://b:2");
    assert!(!nodes.move_on(1));
    assert!(nodes.move_on(2));
    assert_eq!(nodes.current().0, 0);
}

#[test]
fn one_node_is_tried_again_after_a_pause() {
    let nodes = nodes(&["http://a:1"], 0).unwrap();
    assert!(nodes.move_on(0));
    assert_eq!((nodes.current().0, nodes.count()), (0, 1));
}

#[test]
fn pauses_double_up_to_ten_seconds() {
    let mut next = FIRST_PAUSE;
    let pauses: Vec<Duration> = (0..8).map(|_| take_pause(&mut next)).collect();
    assert_eq!(pauses[..3], [250, 500, 1000].map(Duration::from_millis));
    assert_eq!(pauses[6..], [Duration::from_secs(10); 2]);
}

const PAYOUT: LockHash = LockHash::from_bytes([0x42; 32]);

fn payment(index: u32) -> Transaction {
    let witness = Witness { policy: SpendingPolicy::Older(index), signatures: Vec::new(), preimages: Vec::new() };
    Transaction {
        version: 1,
        inputs: vec![Input { outpoint: OutPoint { txid: Txid::ZERO, index }, witness }],
        outputs: vec![Output { value: Amount::ONE_TALLY, lock: LockHash::ZERO }],
        memo: Vec::new(),
    }
}

fn template(transactions: u32) -> BlockTemplate {
    let bits = CompactTarget::from_bits(0x207f_ffff);
    let entry = |transaction: Transaction| TemplateTransaction {
        data: hex::encode(encode::encode(&transaction)),
        txid: transaction.txid(),
        hash: transaction.wtxid(),
        fee: Amount::ZERO,
        size: transaction.encoded_size() as u64,
        depends: Vec::new(),
    };
    BlockTemplate {
        transactions: (0..transactions).map(payment).map(entry).collect(),
        coinbasevalue: Amount::from_notches(777),
        longpollid: "1".to_owned(),
        mintime: 1000,
        ..BlockTemplate::new(
            0x2000_0000,
            BlockHash::from_bytes([9; 32]),
            Height::new(300),
            bits.to_target().unwrap(),
            2000,
        )
    }
}

fn job(template: BlockTemplate) -> Result<BlockJob, TemplateError> {
    BlockJob::new(&template, PAYOUT, b"tag")
}

fn found(job: &BlockJob, extra_nonce: u64, nonce: u32) -> Found {
    let mut header_bytes = job.work.header(extra_nonce).unwrap();
    header_bytes[76..].copy_from_slice(&nonce.to_le_bytes());
    Found { job_id: 0, extra_nonce, header_bytes, hash: sha256d(&header_bytes) }
}

#[test]
fn results_become_blocks_of_any_size() {
    for count in 0..12 {
        let job = job(template(count)).unwrap();
        for extra_nonce in [0, 1, 0x0123_4567_89ab_cdef, u64::MAX] {
            let block = job.block(&found(&job, extra_nonce, 99)).unwrap();
            let coinbase = &block.transactions[0];
            assert_eq!(block.merkle_root(), block.header.merkle_root, "{count} transactions");
            assert_eq!(block.transactions.len(), 1 + usize::try_from(count).unwrap());
            assert!(coinbase.is_coinbase());
            assert_eq!(coinbase.coinbase_height(), Some(Height::new(300)));
            assert_eq!(coinbase.outputs, [Output { value: Amount::from_notches(777), lock: PAYOUT }]);
            assert_eq!(coinbase.memo[8..11], *b"tag");
            assert_eq!(coinbase.memo[11..], extra_nonce.to_le_bytes());
            let header = &block.header;
            assert_eq!((header.version, header.time, header.nonce), (0x2000_0000, 2000, 99));
            assert_eq!(header.prev_block, BlockHash::from_bytes([9; 32]));
        }
    }
}

#[test]
fn a_result_of_other_work_is_no_block() {
    let (ours, other) = (job(template(2)).unwrap(), job(template(3)).unwrap());
    assert!(ours.block(&found(&other, 5, 1)).is_none());
    let mut wrong_extra_nonce = found(&ours, 5, 1);
    wrong_extra_nonce.extra_nonce = 6;
    assert!(ours.block(&wrong_extra_nonce).is_none());
}

#[test]
fn the_time_is_never_before_the_least() {
    let job = job(BlockTemplate { mintime: 3000, ..template(0) }).unwrap();
    assert_eq!(job.block(&found(&job, 0, 0)).unwrap().header.time, 3000);
}

#[test]
fn a_block_that_pays_nothing_is_possible() {
    let nothing = job(BlockTemplate { coinbasevalue: Amount::ZERO, ..template(1) }).unwrap();
    let block = nothing.block(&found(&nothing, 0, 0)).unwrap();
    assert_eq!(block.transactions[0].outputs[0].value, Amount::ZERO);
}

#[test]
fn templates_without_a_possible_block_are_refused() {
    let refused = |template| job(template).unwrap_err();
    let bits = CompactTarget::from_bits(0x1d00_ffff);
    assert!(matches!(refused(BlockTemplate { bits, ..template(1) }), TemplateError::TargetMismatch { .. }));
    assert!(matches!(
        refused(BlockTemplate { sizelimit: 200, ..template(1) }),
        TemplateError::TooLarge { limit: 200, .. }
    ));
    let mut broken = template(3);
    broken.transactions[1].data.truncate(20);
    assert!(matches!(refused(broken), TemplateError::BadTransaction { index: 1, .. }));
    let mut swapped = template(3);
    swapped.transactions[2].hash = swapped.transactions[0].hash;
    assert!(matches!(refused(swapped), TemplateError::BadTransaction { index: 2, .. }));
}
