use std::fs::{self, File};

use super::*;

fn make(dir: &Path) -> LocalTestnet {
    fs::create_dir_all(dir).unwrap();
    for file in [NETWORK_FILE, LOCK_FILE] {
        fs::write(dir.join(file), "").unwrap();
    }
    find(Some(dir)).unwrap()
}

#[test]
fn the_nearest_own_directory_wins() {
    let root = tally_testing::isolated::directory_below_no_testnet();
    let far = make(&root.path().join("testnet-data")).dir;
    let near = make(&root.path().join("clone/testnet/data")).dir;
    let start = root.path().join("clone/docs/src");

    assert_eq!(search(&start, is_own).found, Some(near.clone()));
    assert_eq!(search(&near, is_own).found, Some(near.clone()));
    assert_eq!(search(root.path(), is_own).found, Some("testnet-data".into()));

    let skipping = search(&start, |dir| dir != near);
    assert_eq!(skipping.found, Some(far));
    assert_eq!(skipping.skipped, std::slice::from_ref(&near));
    assert_eq!(search(root.path(), |_| false).found, None);

    // Only the network's own directory counts, and links on the way to it.
    let in_foreign_clone = |dir: &Path| !dir.ends_with("testnet");
    assert_eq!(search(&start, in_foreign_clone).found, Some(near));
    std::os::unix::fs::symlink("clone/testnet", root.path().join("testnet")).unwrap();
    assert_eq!(search(root.path(), in_foreign_clone).found, None);
}

#[test]
fn a_named_directory_has_no_substitute() {
    let root = tempfile::tempdir().unwrap();
    make(&root.path().join("testnet-data"));
    assert_eq!(find(Some(root.path())), Err(FindError::NotIn(root.path().to_owned())));
}

#[test]
fn only_running_nodes_are_listed_in_order() {
    let root = tempfile::tempdir().unwrap();
    let testnet = make(root.path());
    let alive = std::process::id();
    for (number, pid) in [(10, alive), (2, alive), (1, 0x7fff_fff0)] {
        let dir = root.path().join(format!("node-{number}"));
        fs::create_dir(&dir).unwrap();
        let file = format!(r#"{{"pid":{pid},"listen":"127.0.0.1:1","rpc":"127.0.0.1:{number}"}}"#);
        fs::write(dir.join("node.json"), file).unwrap();
    }
    assert_eq!(testnet.nodes(), Err(FindError::Stopped(root.path().to_owned())));

    let lock = File::open(root.path().join(LOCK_FILE)).unwrap();
    lock.lock().unwrap();
    let urls: Vec<String> = testnet.nodes().unwrap().into_iter().map(|node| node.rpc).collect();
    assert_eq!(urls[usize::from(cfg!(windows))..], ["http://127.0.0.1:2", "http://127.0.0.1:10"]);
}

#[test]
fn a_named_node_is_running_down_or_unknown() {
    let root = tempfile::tempdir().unwrap();
    let testnet = make(root.path());
    fs::write(root.path().join(SETTINGS_FILE), r#"{"nodes":2}"#).unwrap();
    assert_eq!(testnet.node_named("2"), Err(FindError::Stopped(root.path().to_owned()).into()));

    let lock = File::open(root.path().join(LOCK_FILE)).unwrap();
    lock.lock().unwrap();
    assert_eq!(testnet.node_named("2"), Err(NodeError::Down("node-2".to_owned())));

    let file = format!(r#"{{"pid":{},"listen":"127.0.0.1:1","rpc":"127.0.0.1:2"}}"#, std::process::id());
    fs::create_dir(root.path().join("node-2")).unwrap();
    fs::write(root.path().join("node-2/node.json"), file).unwrap();
    for typed in ["2", "node2", "node-2"] {
        assert_eq!(testnet.node_named(typed).unwrap().rpc, "http://127.0.0.1:2");
    }

    let unknown = testnet.node_named("3").unwrap_err();
    assert_eq!(unknown.to_string(), "this network has no node-3; its nodes are node-1, node-2");
}
