use std::fs;

use super::{Addresses, NodeState, State, refuse_strangers, refuse_strangers_beside_wallets};
use crate::files::{Error, Layout};

#[test]
fn wallets_do_not_prevent_a_network() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    for name in ["carol.wallet", "carol.wallet.toml", "carol.wallet.cache", "carol.person.json"] {
        fs::write(layout.dir().join(name), "").expect("written");
    }
    refuse_strangers_beside_wallets(&layout).expect("a network may be made here");
    refuse_strangers(&layout).expect_err("a directory that will be deleted must contain nothing else");
    for name in ["alice.wallet", "carol.wallet.old", "notes.txt"] {
        fs::write(layout.dir().join(name), "").expect("written");
        let error = refuse_strangers_beside_wallets(&layout).expect_err("a user's file");
        assert!(error.to_string().contains(name), "{error}");
        fs::remove_file(layout.dir().join(name)).expect("removed");
    }
}

fn layout() -> (tempfile::TempDir, Layout) {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    (dir, layout)
}

#[test]
fn state_comes_back() {
    let (_dir, layout) = layout();
    assert_eq!(State::load(&layout).expect("readable"), None);
    let addresses = Addresses {
        listen: "127.0.0.1:1".parse().expect("an address"),
        rpc: "127.0.0.1:2".parse().expect("an address"),
        web: None,
        stratum: None,
    };
    let running = NodeState { name: "node-1".to_owned(), pid: Some(7), addresses: Some(addresses) };
    let down = NodeState { name: "node-2".to_owned(), pid: None, addresses: None };
    let state = State { nodes: vec![running, down], ..State::default() };
    crate::files::save_json(&layout.state(), &state).expect("written");
    assert_eq!(State::load(&layout).expect("readable"), Some(state.clone()));
    assert_eq!(state.nodes[state.index_of("node-2").expect("there")].pid, None);
    let error = state.index_of("node-3").expect_err("not there");
    assert_eq!(error.to_string(), "there is no node \"node-3\"; there are node-1, node-2");
    assert_eq!(error.kind().exit_code(), 2);
}

#[test]
fn damaged_state_is_said_once_and_clearly() {
    let (_dir, layout) = layout();
    for text in ["", "{", "{\"nodes\": 5}", "[]", "{\"nodes\":[{\"name\":\"x\"}", "\u{0}\u{0}"] {
        std::fs::write(layout.state(), text).expect("written");
        let error = State::load(&layout).expect_err("damaged");
        assert!(matches!(error, Error::Damaged { .. }), "{error}");
        assert!(error.to_string().contains("state.json is damaged: "), "{error}");
        assert!(error.hint().expect("a hint").contains("testnet down --dir"), "{error}");
        assert_eq!(error.kind().exit_code(), 1);
    }
}
