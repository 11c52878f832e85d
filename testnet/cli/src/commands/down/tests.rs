use std::fs;

use tally_net::files::Layout;
use tally_net::network::people::Added;
use tally_net::network::wallets::configure;
use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Amount;

use super::{DownArgs, run};
use crate::commands::DirArgs;

fn down(layout: &Layout, delete: bool) {
    down_with(layout, delete, false);
}

fn down_with(layout: &Layout, delete: bool, yes: bool) {
    let dir = DirArgs { dir: Some(layout.dir().to_owned()), trust_dir: false };
    run(&DownArgs { dir, delete, yes, json: true }).expect("done");
}

#[test]
fn wallets_that_stayed_can_be_deleted_later() {
    let parent = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(&parent.path().join("net"))).expect("a layout");
    for (name, is_made_here) in [("carol", true), ("dave", false)] {
        let address = Address::new(Params::devnet().address_prefix, LockHash::from_bytes([4; 32]));
        Added { address, given: Amount::ZERO, is_made_here }.save(&layout, name).expect("written");
        fs::write(layout.wallet(name), "").expect("written");
    }
    down(&layout, true);
    assert!(layout.wallet("carol").exists());
    down_with(&layout, true, true);
    assert!(!layout.wallet("carol").exists());
    assert!(layout.wallet("dave").exists(), "the wallet is older than the network");
}

#[test]
fn a_wallet_that_somebody_brought_keeps_its_files() {
    const OWN: &str = "network = \"devnet\"\n";
    let parent = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(&parent.path().join("net"))).expect("a layout");
    let params = tally_net::network::rules::fresh(1_000, 3).expect("random numbers");
    fs::write(layout.network_file(), params.to_toml()).expect("written");
    let beside = |name: &str, ending: &str| layout.dir().join(format!("{name}.wallet{ending}"));
    for (name, is_made_here) in [("carol", false), ("dave", false), ("erin", true)] {
        let address = Address::new(params.address_prefix.clone(), LockHash::from_bytes([4; 32]));
        Added { address, given: Amount::ZERO, is_made_here }.save(&layout, name).expect("written");
        for ending in ["", ".cache", ".headers", ".light"] {
            fs::write(beside(name, ending), name).expect("written");
        }
    }
    fs::write(beside("carol", ".toml"), OWN).expect("written");
    fs::write(beside("erin", ".toml"), OWN).expect("written");
    let settings = |name| fs::read_to_string(beside(name, ".toml"));
    configure(&layout, &["carol", "dave", "erin"], &[]).expect("written");
    assert_eq!(settings("carol").expect("it is there"), OWN);
    assert!(settings("dave").expect("it had none").contains("network.toml"));
    assert!(settings("erin").expect("the network's own").contains("network.toml"));

    down_with(&layout, true, true);
    assert_eq!(settings("carol").expect("it is there"), OWN);
    settings("dave").expect_err("these settings name a network that is gone");
    for name in ["carol", "dave"] {
        assert!(["", ".cache", ".headers", ".light"].iter().all(|ending| beside(name, ending).exists()), "{name}");
    }
    assert!(!beside("erin", "").exists());
}

#[test]
fn only_files_that_up_made_are_deleted() {
    let parent = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(&parent.path().join("net"))).expect("a layout");
    let make = || {
        fs::create_dir_all(layout.node_dir("node-1").join("blocks")).expect("made");
        for name in ["network.toml", "settings.json", "state.json", "alice.wallet", "alice.wallet.toml", "up.lock"] {
            fs::write(layout.dir().join(name), "{").expect("written");
        }
        // One damaged file does not prevent that the network is recognised.
        let params = tally_net::network::rules::fresh(1_000, 3).expect("random numbers");
        fs::write(layout.network_file(), params.to_toml()).expect("written");
        fs::write(layout.node_file("node-1"), "{").expect("written");
    };
    make();
    down(&layout, false);
    assert!(!layout.state().exists() && !layout.node_file("node-1").exists());
    assert!(layout.node_dir("node-1").join("blocks").exists() && layout.wallet("alice").exists());
    down(&layout, true);
    assert!(!layout.dir().exists());
    down(&layout, true);
    fs::create_dir(layout.dir()).expect("made");
    make();
    let mine = ["notes.txt", "node-mine", "alice.wallet.old"].map(|name| layout.dir().join(name));
    for path in &mine {
        fs::write(path, "").expect("written");
    }
    down(&layout, true);
    let left = fs::read_dir(layout.dir()).expect("it stays").count();
    assert_eq!(left, mine.len());
}

#[test]
fn a_directory_without_a_network_is_left_alone() {
    let parent = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(parent.path())).expect("a layout");
    let names =
        ["state.json", "control.json", "attack.json", "settings.json", "alice.wallet", "up.lock", "node-1/.cookie"];
    for folder in [layout.attackers_dir(), layout.node_dir("node-1")] {
        fs::create_dir(&folder).expect("made");
    }
    // A network file that `up` did not make, and other files with the names that it uses.
    fs::write(layout.network_file(), Params::devnet().to_toml()).expect("written");
    for name in names {
        fs::write(layout.dir().join(name), "{\"nodes\": []}").expect("written");
    }
    down(&layout, false);
    down(&layout, true);
    for name in names {
        assert_eq!(fs::read_to_string(layout.dir().join(name)).expect("it is there"), "{\"nodes\": []}", "{name}");
    }
    assert!(layout.attackers_dir().exists() && layout.network_file().exists());
}

#[test]
fn without_a_network_only_unmistakable_leftovers_go() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    for name in ["settings.json.new", "alice.wallet.wait-1.lock"] {
        fs::write(dir.path().join(name), "").expect("written");
    }

    down_with(&layout, true, true);
    assert_eq!(layout.names().expect("it stays"), ["settings.json.new"]);
}
