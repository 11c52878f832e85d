use super::*;

#[test]
fn only_our_own_temporary_files_are_leftovers() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");

    for name in [
        "alice.wallet.toml.00c0785c4c069a10.tmp",
        "saved.tar.gz.00c0785c4c069a10.tmp",
        "names.toml.00c0785c4c069a10.tmp",
        "carol.person.json.00c0785c4c069a10.tmp",
        "up.lock.stop.00c0785c4c069a10.tmp",
        "bob.wallet.tmp",
        "state.json.new",
        "network.toml.new",
        "carol.person.json.new",
        "up.lock.stop.new",
        "alice.wallet.wait-7.lock",
        "carol.wallet.wait-7-3fa9.lock",
        "miner.fresh.wallet.cache",
        "alice.wallet.lock",
    ] {
        assert!(is_leftover(&layout, name), "{name}");
    }

    for name in [
        "notes.tmp",
        "notes.new",
        "notes.00c0785c4c069a10.tmp",
        "alice.wallet",
        "alice.wallet.new",
        "alice.wallet.backup.tmp",
        "alice.wallet.receipts",
        "alice.wallet.wait-for-me.lock",
        "my.wallet.tmp",
        "my.wallet.toml.new",
        "my.fresh.wallet",
        "state.json",
    ] {
        assert!(!is_leftover(&layout, name), "{name}");
    }
}
