use std::fs::File;
use std::os::unix::fs::symlink;

use tempfile::TempDir;

use super::*;

/// A directory with the network `net`, and the file `outside`.
fn prepare() -> (TempDir, PathBuf) {
    let root = tempfile::tempdir().unwrap();
    let dir = root.path().join("net");
    fs::create_dir_all(dir.join("node-1/checkpoint")).unwrap();
    fs::write(dir.join(NETWORK_FILE), "").unwrap();
    fs::write(root.path().join("outside"), "").unwrap();
    (root, dir)
}

#[test]
fn only_links_that_stay_inside_are_accepted() {
    let inside = ["../network.toml", "checkpoint", "missing", "link", "me@host.123:456"];
    let outside = ["../..", "../../outside", "../../missing", "/missing", "missing/../../../outside"];

    for target in inside.into_iter().chain(outside) {
        let (root, dir) = prepare();
        symlink(target, dir.join("node-1/link")).unwrap();
        symlink(&dir, root.path().join("alias")).unwrap();

        for dir in [dir, root.path().join("alias")] {
            let expected = outside.contains(&target).then(|| dir.join("node-1/link"));
            assert_eq!(check(&dir).err().map(|refusal| refusal.file), expected, "{target}");
        }
    }
}

#[test]
fn only_settings_for_this_machine_are_accepted() {
    let local = [
        "\u{feff}log = 'debug'\r\nmempool = 5",
        "stratum-listen = 3333",
        "connect = ['127.0.0.1:1', 'ab@[::1]:2', 'localhost']",
        "discover-lan = false",
        "web-names = 'names.toml'",
    ];
    let reaching = [
        "stratum-listen = '0.0.0.0:3333'",
        "listen = 9740",
        "connect = ['127.0.0.1:1', 'localhost.example.org:1']",
        "discover-lan = true",
        "proxy = '127.0.0.1:9050'",
        "rpc-allow-host = ['example.org']",
        "tls-key = '../../../outside'",
        "tls-key = '/missing'",
        "mempol = 5\nproxy = '127.0.0.1:9050'",
    ];

    for text in local.into_iter().chain(reaching) {
        let (_root, dir) = prepare();
        fs::write(dir.join("node-1/checkpoint/Node.toml"), text).unwrap();
        assert_eq!(check(&dir).is_ok(), local.contains(&text), "{text}");
    }
}

#[test]
fn a_mistake_blocks_only_its_node() {
    let cases: [(&[u8], &str); 4] = [
        (b"prune = 550\nmempol = 5", "line 2: there is no setting mempol; did you mean mempool?"),
        (b"[rpc]\nproxy = 'example.org:1'", "line 1: there is no setting rpc"),
        (b"proxy = 'example.org:1'\nlog = debug", "line 2: log: "),
        (b"proxy = 'example.org:1' # \xff", "is not text"),
    ];

    for (text, message) in cases {
        let (_root, dir) = prepare();
        fs::write(dir.join("node-1/node.toml"), text).unwrap();

        assert_eq!(check(&dir), Ok(()));
        assert_eq!(check_node_settings(&dir.join("node-2")), Ok(()));
        let mistake = check_node_settings(&dir.join("node-1")).unwrap_err();
        assert!(mistake.message.contains(message), "{mistake}");
    }
}

#[test]
fn the_permission_ends_with_its_process() {
    let (root, dir) = prepare();
    fs::write(dir.join(NETWORK_FILE), "seeds = ['example.org']").unwrap();
    let permission = File::create(dir.join(TRUST_FILE)).unwrap();
    assert!(check(&dir).unwrap_err().to_string().contains("network.toml sets 'seeds'"));

    permission.lock().unwrap();
    assert_eq!(check(&dir), Ok(()));

    // A link to a file that some other program has locked.
    fs::rename(dir.join(TRUST_FILE), root.path().join("outside")).unwrap();
    symlink("../outside", dir.join(TRUST_FILE)).unwrap();
    check(&dir).unwrap_err();
}
