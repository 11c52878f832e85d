//! `testnet save`, and `testnet up --from`.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use serde_json::Value;
use tally_net::network::Settings;
use tally_system::network::{Net, nodes, outcome, programs, testnet, until};
use tally_testing::isolated;
use tar::{Archive, Builder, Header};

/// Slows a link, mines 5 blocks, lets alice pay bob, and separates the last node. No miner works, so everything stays as it is.
fn lesson(dir: &Path) -> Net {
    let net = Net::up(dir, &["--nodes", "4", "--hashrate", "0"]);
    done(&net, &["slow", "node-1", "node-2", "0.1"]);
    done(&net, &["mine", "node-1", "5"]);
    net.in_sync();
    done(&net, &["partition", "node-4"]);
    done(&net, &["mine", "node-4", "2"]);
    done(&net, &["pay", "2.5"]);
    until("the payment on the nodes of alice's side", || (waiting(&net) == [1, 1, 1, 0]).then_some(()));
    net
}

#[track_caller]
fn done(net: &Net, arguments: &[&str]) -> Value {
    let (code, stdout, stderr) = outcome(testnet(arguments).arg("--json").arg("--dir").arg(net.layout.dir()));
    assert_eq!(code, 0, "{arguments:?}: {stderr}");
    serde_json::from_str(&stdout).expect("JSON")
}

fn waiting(net: &Net) -> Vec<u64> {
    (0..4).map(|node| net.client(node).mempool_info().expect("an answer").size).collect()
}

/// What must be the same in a network that continues: tips, waiting payments, and balances.
fn facts(net: &Net) -> (Vec<Value>, Vec<u64>, Vec<Value>) {
    let tips = nodes(&net.status()).iter().map(|node| node["tip"].clone()).collect();
    let balances = ["alice", "bob", "miner"].map(|person| net.wallet(person, &["balance"])["confirmed"].clone());
    (tips, waiting(net), balances.to_vec())
}

fn save(dir: &Path, file: &Path) -> (i32, String, String) {
    outcome(testnet(["save", "--json", "--dir"]).arg(dir).arg(file))
}

fn refused(dir: &Path, file: &Path) -> String {
    let (code, _, stderr) = outcome(testnet(["up", "--for", "0", "--dir"]).arg(dir).arg("--from").arg(file));
    assert_eq!(code, 1, "{}: {stderr}", file.display());
    stderr
}

/// Packs a saved network again as Macs do, into a directory and without gzip. A number in its JSON files is changed.
fn repack(from: &Path, to: &Path, field: &str, value: &str) {
    let mut archive = Archive::new(GzDecoder::new(File::open(from).expect("readable")));
    let mut again = Builder::new(File::create(to).expect("created"));
    let entries: Vec<_> = archive
        .entries()
        .expect("an archive")
        .map(|entry| {
            let mut entry = entry.expect("whole");
            let (path, mut content) = (entry.path().expect("a name").into_owned(), Vec::new());
            entry.read_to_end(&mut content).expect("whole");
            (path, content)
        })
        .collect();
    // The head comes last.
    for (path, mut content) in entries.into_iter().rev() {
        if path.extension().is_some_and(|extension| extension == "json")
            && let Ok(mut json) = serde_json::from_slice::<Value>(&content)
            && json.get(field).is_some()
        {
            json[field] = serde_json::from_str(value).expect("a number");
            content = json.to_string().into_bytes();
        }
        for (path, content) in [(Path::new("lesson").join(&path), &*content), (beside(&path), b"Mac OS X")] {
            let mut header = Header::new_ustar();
            header.set_size(content.len() as u64);
            header.set_mode(0o644);
            again.append_data(&mut header, path, content).expect("written");
        }
    }
    again.finish().expect("written");
}

/// The file that a Mac puts beside another one.
fn beside(path: &Path) -> PathBuf {
    let name = path.file_name().expect("a name").to_string_lossy();
    Path::new("lesson").join(path.with_file_name(format!("._{name}")))
}

#[test]
fn a_running_network_continues_elsewhere() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("lesson.tar.gz");
    let net = lesson(&dir.path().join("old"));
    let before = facts(&net);
    assert_ne!(before.0[0], before.0[3], "two histories");
    let (code, _, stderr) = save(net.layout.dir(), &file);
    assert_eq!(code, 0, "{stderr}");
    assert!(!net.layout.saved().exists());

    let new = dir.path().join("new");
    // Both run at the same time, so no port can be the same.
    let continued = Net::up(&new, &["--from", file.to_str().expect("text")]);
    assert_eq!(facts(&continued), before);
    assert_eq!(facts(&net), before, "the old network runs on");
    let token = |net: &Net| fs::read_to_string(net.layout.control()).expect("a file");
    let token_of = |net: &Net| serde_json::from_str::<Value>(&token(net)).expect("JSON")["token"].clone();
    assert_ne!(token_of(&net), token_of(&continued));
    let healed = done(&continued, &["heal"])["healed"].as_array().expect("links").len();
    assert_eq!(healed, 3, "two links were cut, and one was slow");
    let status = continued.in_sync();
    assert_eq!(nodes(&status)[0]["tip"], before.0[3], "the side with more work wins");
}

#[test]
fn a_stopped_network_continues_elsewhere() {
    let dir = tempfile::tempdir().expect("a directory");
    let (old, new) = (dir.path().join("old"), dir.path().join("new"));
    let file = dir.path().join("lesson.tar.gz");
    // Blocks that are easy to make and far apart.
    assert_eq!(Net::up(&old, &["--nodes", "2", "--hashrate", "1k", "--spacing", "600"]).end().0, 0);
    let net = Net::up(&old, &["--hashrate", "0"]);
    let before = net.client(0).block_count().expect("an answer").get();
    done(&net, &["mine", "node-2", "3"]);
    let tip = net.in_sync()["nodes"][0]["tip"].clone();
    assert_eq!(net.end().0, 0);
    for _ in 0..2 {
        // The second time it replaces the first file.
        let (code, _, stderr) = save(&old, &file);
        assert_eq!(code, 0, "{stderr}");
    }
    let again = dir.path().join("lesson.tar");
    repack(&file, &again, "speed", "1.0");
    let net = Net::up(&new, &["--from", again.to_str().expect("text")]);
    assert_eq!(nodes(&net.status()).iter().map(|node| &node["tip"]).collect::<Vec<_>>(), [&tip, &tip]);
    let settings = Settings::load(&net.layout).expect("readable").expect("a network");
    assert!((1_000..=1_800).contains(&settings.clock_ahead_seconds), "the date goes on: {settings:?}");
    done(&net, &["pay", "1"]);
    assert_eq!(done(&net, &["mine", "node-1"])["height"], before + 4);
}

/// Alice pays dave through a channel. Dave has made his wallet himself, and the owners have named the state files.
#[test]
fn channels_and_other_wallets_go_on() {
    let dir = tempfile::tempdir().expect("a directory");
    let (old, new, file) = (dir.path().join("old"), dir.path().join("new"), dir.path().join("lesson.tar.gz"));
    let wallet = |net: &Path, person: &str, words: &[&str]| {
        let mut command = isolated::command(programs().join("wallet"));
        command.arg("--wallet").arg(net.join(format!("{person}.wallet"))).args(words).current_dir(net);
        let (code, stdout, stderr) = outcome(&mut command);
        assert_eq!(code, 0, "{words:?}: {stderr}");
        stdout
    };
    let pay = |net: &Path, amount: &str| {
        fs::write(dir.path().join("payment"), wallet(net, "alice", &["channel", "pay", "café.alice", amount]))
            .expect("written");
        let payment = dir.path().join("payment").display().to_string();
        let shown = wallet(net, "dave", &["--json", "channel", "receive", "earn.json", &payment]);
        serde_json::from_str::<Value>(&shown).expect("JSON")["paid"].as_u64().expect("notches")
    };

    let net = Net::up(&old, &["--nodes", "1", "--hashrate", "0"]);
    wallet(&old, "dave", &["create", "--no-passphrase", "--network", "network.toml"]);
    // The settings of a person have the addresses of the nodes.
    fs::copy(net.layout.wallet_config("bob"), net.layout.wallet_config("dave")).expect("copied");
    let key = wallet(&old, "dave", &["policy", "key"]);
    let address = wallet(&old, "dave", &["address"]);
    let open = ["channel", "open", "café.alice", key.trim(), address.trim(), "10", "--yes"];
    let opening = dir.path().join("opening");
    fs::write(&opening, wallet(&old, "alice", &open)).expect("written");
    done(&net, &["mine", "node-1"]);
    let opening = opening.display().to_string();
    wallet(&old, "dave", &["channel", "accept", "earn.json", &opening, "--confirmations", "1"]);
    assert_eq!(pay(&old, "0.25"), 25_000_000);
    assert_eq!(save(&old, &file).0, 0);

    let continued = Net::up(&new, &["--from", file.to_str().expect("text")]);
    assert_eq!(pay(&new, "0.5"), 75_000_000);
    wallet(&new, "dave", &["channel", "close", "earn.json"]);
    done(&continued, &["mine", "node-1"]);
    assert_eq!(continued.wallet("dave", &["balance"])["confirmed"].as_u64().map(|paid| paid > 70_000_000), Some(true));
}

/// Flips one bit. Not every flip is damage: a reference to earlier zeros may then point to other zeros.
fn with_damaged_middle(archive: &[u8]) -> Vec<u8> {
    let mut flips = (archive.len() / 2..archive.len()).map(|index| {
        let mut flipped = archive.to_vec();
        flipped[index] ^= 1;
        flipped
    });
    flips.find(|flipped| GzDecoder::new(flipped.as_slice()).read_to_end(&mut Vec::new()).is_err()).expect("a checksum")
}

#[test]
fn bad_files_and_places_are_refused() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = |name: &str| -> PathBuf { dir.path().join(name) };
    let net = Net::up(&path("old"), &["--nodes", "1", "--hashrate", "0"]);
    assert_eq!(net.end().0, 0);
    let file = path("lesson.tar.gz");
    assert_eq!(save(&path("old"), &file).0, 0);
    let whole = fs::read(&file).expect("readable");

    let flipped = with_damaged_middle(&whole);
    let cases: [(&str, &[u8], &str); 4] = [
        ("cut", &whole[..whole.len() / 2], "its end is missing"),
        ("end", &whole[..whole.len() - 4], "its end is missing"),
        ("flipped", &flipped, "is not a saved network, or is damaged"),
        ("essay", b"Dear reader", "is not a saved network, or is damaged"),
    ];
    for (name, content, reason) in cases {
        fs::write(path(name), content).expect("written");
        let stderr = refused(&path("new"), &path(name));
        assert!(stderr.contains(reason), "{name}: {stderr}");
        assert!(!path("new").exists(), "{name}: something is left");
    }
    // What cannot start leaves no files, so that a better command finds the directory empty.
    for (field, value, reason) in
        [("speed", "7.5", "the speed of its miners is 7.5"), ("nodes", "40", "1 to 30 nodes, not 40")]
    {
        repack(&file, &path("edited"), field, value);
        let stderr = refused(&path("new"), &path("edited"));
        assert!(stderr.contains(reason) && !path("new").exists(), "{stderr}");
    }
    let up = ["up", "--for", "0", "--old-rules", "9", "--from"];
    let (code, _, stderr) = outcome(testnet(up).arg(&file).arg("--dir").arg(path("new")));
    assert!(code != 0 && stderr.contains("--old-rules 9") && !path("new").exists(), "{code}: {stderr}");

    let stderr = refused(&path("old"), &file);
    assert!(stderr.contains("is not empty"), "{stderr}");
    let (code, _, stderr) = save(&path("old"), &path("essay"));
    assert!(code == 1 && stderr.contains("it stays as it is"), "{stderr}");
    assert_eq!(fs::read(path("essay")).expect("readable"), b"Dear reader");
}
