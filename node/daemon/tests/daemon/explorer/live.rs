//! How an open page learns of changes.

use serde_json::json;
use tally_node_core::testing::{BlockBuilder, branch_on, key, lock_of, params};
use tally_primitives::units::Height;
use tally_testing::node::{Place, TestNode, somebody, wait_for};

use super::{FEE, data, get, html, pay, pay_with_fee, send, start, submit, words};

/// The question of an open page, as soon as the answer is that nothing has changed.
fn settled_question(node: &TestNode, path: &str) -> String {
    wait_for("the node is idle", || {
        let question = next_question(path, &get(node, path).body);
        (get(node, &question).status == 204).then_some(question)
    })
}

#[test]
fn an_open_page_gets_only_changes() {
    let place = Place::new(&params());
    let node = start(&place);
    let payment = pay(0, lock_of(&key(5)), b"");
    let stale = BlockBuilder::on(&params(), &params().genesis().header, Height::GENESIS).build();

    let changes: [(String, &dyn Fn()); 6] = [
        (format!("/tx/{}", payment.txid()), &|| assert_eq!(send(&node, &payment), payment.txid())),
        ("/mempool".to_owned(), &|| drop(node.generate(1))),
        (format!("/address/{}", somebody()), &|| drop(node.generate(1))),
        ("/".to_owned(), &|| drop(node.generate(1))),
        ("/forks".to_owned(), &|| submit(&node, &stale)),
        ("/forks".to_owned(), &|| drop(node.call("invalidateblock", &[json!(stale.hash())]))),
    ];
    for (path, change) in changes {
        let question = settled_question(&node, &path);
        change();
        wait_for(&path, || (get(&node, &question).status == 200).then_some(()));
    }
    assert!(html(&node, "/forks").contains("an invalid branch of 1 block"));
}

/// The next question of an open page, after it has got this answer.
fn next_question(path: &str, page: &str) -> String {
    let version = page.split("data-version=\"").nth(1).unwrap().split('"').next().unwrap();
    format!("{path}?since={version}")
}

#[test]
fn the_mempool_does_not_renew_a_blocks_page() {
    let place = Place::new(&params());
    let node = start(&place);
    node.generate(1);
    let question = settled_question(&node, "/block/1");

    send(&node, &pay(0, lock_of(&key(5)), b""));
    wait_for("the payment waits", || (data(&node, "/mempool")["transactions"] == 1).then_some(()));
    assert_eq!(get(&node, &question).status, 204);

    node.generate(1);
    assert!(words(&html(&node, &question)).contains("with 2 confirmations"));
}

#[test]
fn a_dropped_block_follows_only_its_own_payments() {
    let place = Place::new(&params());
    let node = start(&place);
    send(&node, &pay(0, lock_of(&key(5)), b""));
    let path = format!("/block/{}", node.generate(1)[0]);
    for block in branch_on(&params(), &params().genesis().header, Height::GENESIS, 2, 1) {
        submit(&node, &block);
    }
    let question = settled_question(&node, &path);

    send(&node, &pay(1, lock_of(&key(5)), b""));
    assert_eq!(get(&node, &question).status, 204);

    let rival = send(&node, &pay_with_fee(0, lock_of(&key(6)), b"", 4 * FEE));
    assert!(html(&node, &question).contains(&format!("href=\"/tx/{rival}\"")));
}

#[test]
fn a_page_of_a_height_stays_with_its_block() {
    let place = Place::new(&params());
    let node = start(&place);
    let mut question = settled_question(&node, "/block/1");
    assert_eq!(get(&node, "/block/1").status, 404);

    let watched = node.generate(1)[0];
    question = next_question("/block/1", &html(&node, &question));

    let winner = branch_on(&params(), &params().genesis().header, Height::GENESIS, 3, 1);
    for block in &winner {
        submit(&node, block);
        assert_eq!(data(&node, &question)["hash"], json!(watched));
        question = next_question("/block/1", &html(&node, &question));
    }

    node.generate(1);
    assert_eq!(data(&node, &question)["fate"], "stale");
    assert!(html(&node, &question).contains(&format!("href=\"/block/{}\"", winner[0].hash())));
    assert_eq!(data(&node, "/block/1")["hash"], json!(winner[0].hash()), "a reload shows the active block");
    assert_eq!(data(&node, &format!("/block/2?since=old-{watched}"))["hash"], json!(winner[1].hash()));
}

#[test]
fn the_page_of_peers_follows_connections() {
    let place = Place::new(&params());
    let node = start(&place);
    let shows = |question: &str, title: &str| {
        wait_for(title, || get(&node, question).body.contains(&format!("<h1>{title}</h1>")).then_some(()));
    };

    let question = settled_question(&node, "/peers");
    let peer = place.start("peer", &["--connect", &node.listen()]);
    shows(&question, "1 peer");

    let question = settled_question(&node, "/peers");
    peer.kill();
    shows(&question, "0 peers");
}
