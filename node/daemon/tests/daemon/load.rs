//! Clients that ask for much at once delay neither peers nor the clients that ask for little.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::scope;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_node_core::testing::params;
use tally_node_core::testing::{BlockBuilder, allocations, split};
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_testing::node::{Place, TestNode, cookie, wait_for, wait_for_tip};

use super::http::exchange;

/// Clients that ask for the whole block again and again.
const CLIENTS: usize = 20;

/// Outputs of the block. More take longer, but change no ratio.
const OUTPUTS: u64 = 5_000;

/// Measurements, of which the median counts.
const ROUNDS: usize = 7;

/// Gives the node a large block.
fn fill(node: &TestNode) -> BlockHash {
    let params = params();
    let payment = split(&params, &allocations(&params)[0], OUTPUTS, 1_000_000);
    let block = BlockBuilder::on(&params, &params.genesis().header, Height::GENESIS).with(payment).build();
    assert!(block.encoded_size() > 150_000);
    assert_eq!(node.call("submitblock", &[json!(hex::encode(encode::encode(&block)))]), json!(null));
    block.hash()
}

/// Ends the clients, also when the test fails.
struct EndAtDrop<'a>(&'a AtomicBool);

impl Drop for EndAtDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}

/// How long something takes, as the median of some rounds.
fn time(mut work: impl FnMut()) -> Duration {
    let mut round = || {
        let begun = Instant::now();
        work();
        begun.elapsed()
    };
    median((0..ROUNDS).map(|_| round()).collect())
}

/// Everything is measured on the same busy machine, so only the ratio counts.
#[test]
#[ignore = "long"]
fn long_answers_delay_no_blocks() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let peer = place.start("peer", &["--connect", &node.listen()]);
    // With 256 open files, the node accepts only 17 connections.
    let clients = if node.log().contains("only few open files") { 12 } else { CLIENTS };
    let full = fill(&node);
    wait_for_tip(&[&peer], full);
    let question = json!({"jsonrpc": "2.0", "id": 1, "method": "getblock", "params": [full, 2]}).to_string();
    let request = format!(
        "POST / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: {}\r\nContent-Length: {}\r\n\r\n{question}",
        cookie(&node),
        question.len()
    );
    let (is_over, answers) = (AtomicBool::new(false), Mutex::new(Vec::new()));
    let ask = || {
        while !is_over.load(Ordering::Relaxed) {
            let begun = Instant::now();
            let answer = exchange(node.file.rpc, &request);
            assert!(answer.ends_with("\"id\":1}\n"), "the answer is complete");
            answers.lock().unwrap().push(begun.elapsed());
        }
    };
    let (block, count) = scope(|scope| {
        let _end = EndAtDrop(&is_over);
        (0..clients).for_each(|_| drop(scope.spawn(ask)));
        wait_for("all clients are busy", || (answers.lock().unwrap().len() >= clients).then_some(()));
        let block = time(|| wait_for_tip(&[&peer], node.generate(1)[0]));
        let count = time(|| assert_eq!(node.height().get() as usize, 1 + ROUNDS));
        (block, count)
    });
    let answer = median(answers.into_inner().unwrap());
    assert!(4 * block < answer, "a block needs {block:?}, a long answer {answer:?}");
    assert!(4 * count < answer, "getblockcount needs {count:?}, a long answer {answer:?}");
}

/// The node connects ten such blocks in one turn.
#[test]
#[ignore = "long"]
fn reconsiderblock_answers_after_the_last_turn() {
    let params = params();
    let place = Place::new(&params);
    let node = place.start("node", &[]);

    let mut parent = params.genesis().header;
    for (height, coin) in (0..12).zip(allocations(&params)) {
        let payment = split(&params, &coin, 20_000, 1_000_000);
        let block = BlockBuilder::on(&params, &parent, Height::new(height)).with(payment).build();
        assert_eq!(node.call("submitblock", &[json!(hex::encode(encode::encode(&block)))]), json!(null));
        parent = block.header;
    }

    let first = [node.call("getblockhash", &[json!(1)])];
    node.call("invalidateblock", &first);
    node.call("reconsiderblock", &first);
    assert_eq!(node.height().get(), 12);
}
