//! Text files as Windows, spreadsheets and people save them. Every form means the same as the clean one.

use std::fs::{self, File};

use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::keys::SecretKey;
use tally_primitives::spending::SpendingPolicy;
use tally_wallet_core::keys::{Addresses, Backup, CoinType, KeyPath, KeySource, Keychain, Words};
use zeroize::Zeroizing;

use super::node::MockNode;
use super::run::{Home, finish, two_wallets};

const TALLY: u64 = 100_000_000;
const ABANDON: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon about";

#[test]
#[ignore = "long"]
fn every_saved_form_of_a_file_is_read() {
    let (home, node, alice, bob) = two_wallets("saved");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let write = |name: &str, text: &str| fs::write(home.path(name), text).unwrap();
    write("words", &format!("{ABANDON}\n"));
    write("extension", "Zoë und 🦀\n");
    write("passphrase", "Zoë und 🦀\n");
    write("policy", "me and\n  after(500000)\n");
    let key = SecretKey::from_bytes(&[2; 32]).unwrap();
    let lock = SpendingPolicy::Key(key.public_key()).hash();
    let loose = Address::new(node.params().address_prefix, lock);
    node.pay(&loose.to_string(), 3 * TALLY, Some(41), false);
    write("keys", &format!("0x{}\n\n", hex::encode([2; 32])));
    assert_eq!(home.run(&["--wallet", "alice", "partial", "create", &bob, "1", "--output", "partial"]).code, 0);
    let sealed = ["--wallet", "sealed", "--passphrase-file", "passphrase"];
    assert_eq!(home.run(&[&sealed[..], &["create", "--network", "network.toml"]].concat()).code, 0);

    let url = node.url();
    let restore = ["--wallet", "new", "--rpc", &url, "--cookie", "cookie", "restore", "--network", "network.toml"];
    let restore = [&restore[..], &["--no-passphrase", "--words-file", "words"]].concat();
    let of_alice = |arguments: &[&'static str]| [&["--wallet", "alice"], arguments].concat();
    // A file, a command that reads it, and the expected output.
    write("wages", &format!("Address;Amount;Label\n{bob};2.5;Zoë\n"));
    write("labels", &format!("{{\"type\":\"addr\",\"ref\":\"{bob}\",\"label\":\"Zoë\"}}\n"));
    let formats: [(&str, Vec<&str>, &str); 11] = [
        ("wages", of_alice(&["send", "--from-csv", "wages", "--dry-run"]), "txid"),
        ("labels", of_alice(&["labels", "import", "labels"]), "labels"),
        ("words", restore.clone(), "address"),
        ("extension", [&restore[..], &["--extension-file", "extension"]].concat(), "address"),
        ("passphrase", [&sealed[..], &["words", "--yes"]].concat(), "words"),
        ("alice.toml", of_alice(&["balance"]), "confirmed"),
        ("network.toml", of_alice(&["balance"]), "confirmed"),
        ("cookie", of_alice(&["balance"]), "confirmed"),
        ("keys", of_alice(&["sweep", "--keys-file", "keys", "--dry-run"]), "amount"),
        ("policy", of_alice(&["policy", "show", "-"]), "address"),
        ("partial", of_alice(&["partial", "inspect", "partial"]), "txid"),
    ];
    for (name, arguments, field) in formats {
        let clean = fs::read_to_string(home.path(name)).unwrap();
        let mut right = None;
        for (form, bytes) in tally_testing::saved::forms(&clean) {
            fs::write(home.path(name), bytes).unwrap();
            for made in ["new", "new.toml", "new.cache"] {
                let _ = fs::remove_file(home.path(made));
            }
            let mut command = home.command(&[&["--json"], &arguments[..]].concat());
            let shown = finish(command.stdin(File::open(home.path(name)).unwrap()), "").json()[field].clone();
            assert!(!shown.is_null(), "{name}");
            assert_eq!(*right.get_or_insert_with(|| shown.clone()), shown, "{name}: {form}");
        }
        fs::write(home.path(name), clean).unwrap();
    }
    fs::write(home.path("words"), b"Zo\xeb").unwrap();
    home.run(&restore).fails_with(2, "cannot read words: line 1 is not UTF-8, perhaps of an older Windows code page");
}

#[test]
fn restore_reads_what_create_prints() {
    let (home, node) = (Home::new(), MockNode::start("layout"));
    home.create("any", &node);
    let created = home.run(&["--wallet", "old", "create", "--network", "devnet", "--no-passphrase", "--words", "24"]);
    let rows = created.stdout.split("\n\n").nth(2).unwrap();
    assert!(rows.lines().count() == 6 && rows.trim().starts_with("1 "), "{created:?}");
    home.restore("new", &node, rows).json();
    let words = |wallet: &str| home.run(&["--wallet", wallet, "words", "--yes"]).stdout;
    assert_eq!(words("new"), words("old"));
}

/// Words that a program does not read from a paste would be run by the shell, and stay in its history.
#[test]
fn words_pasted_on_several_lines_are_all_read() {
    let (home, node) = (Home::new(), MockNode::start("paste"));
    home.create("any", &node);
    let url = node.url();
    // The first twelve words are a valid backup by themselves, but must not end the question.
    let of = |checksum: u8| {
        let mut entropy = [6; 32];
        entropy[16] = checksum << 4;
        Words::from_entropy(&entropy).unwrap().reveal()
    };
    let half_of = |words: &str| words.split(' ').take(12).collect::<Vec<_>>().join(" ");
    let known = (0..16).map(of).find(|words| Words::parse(&half_of(words)).is_ok()).unwrap();
    let lines =
        |count| known.split(' ').collect::<Vec<_>>().chunks(count).map(|line| line.join(" ")).collect::<Vec<_>>();
    let start = |wallet: &str| {
        let place = ["--wallet", wallet, "--network", "network.toml", "--rpc", &url, "--cookie", "cookie"];
        let command = home.command(&[&place[..], &["restore", "--no-passphrase"]].concat());
        crate::contracts::terminal::Terminal::start(&command)
    };
    let mut pasted = start("pasted");
    pasted.answer("The recovery phrase, on one line or several", &lines(4).join("\n"));
    pasted.finish();
    let mut typed = start("typed");
    let parts = lines(6);
    typed.answer("The recovery phrase, on one line or several", &parts[0]);
    typed.answer("6 words so far", &parts[1]);
    typed.answer("12 words so far", &parts[2]);
    typed.answer("18 words so far", &parts[3]);
    typed.finish();
    for wallet in ["pasted", "typed"] {
        assert_eq!(home.run(&["--wallet", wallet, "words", "--yes"]).stdout.trim(), *known, "{wallet}");
    }
}

/// Only Linux cuts a long line. Other systems accept no more keys.
#[test]
#[cfg(target_os = "linux")]
fn an_answer_that_the_terminal_cuts_is_refused() {
    let (home, node) = (Home::new(), MockNode::start("long"));
    home.create("any", &node);
    let restore = home.command(&["--wallet", "new", "restore", "--network", "network.toml", "--no-passphrase"]);
    let mut words = crate::contracts::terminal::Terminal::start(&restore);
    words.answer("The recovery phrase, on one line or several", &"é".repeat(3_000));
    assert!(words.finish_with(1).contains("error: the terminal cut the answer after 4095 bytes"));
}

#[test]
#[ignore = "long"]
fn restore_takes_the_extension_that_has_payments() {
    let (home, node) = (Home::new(), MockNode::start("extension"));
    home.create("any", &node);
    // Earlier versions kept the marks that Windows adds to a file.
    let address_of = |extension: &str| {
        let (words, extension) = (Words::parse(ABANDON).unwrap(), Zeroizing::new(extension.to_owned()));
        let prefix = node.params().address_prefix;
        let account = KeySource::Backup(Backup { words, extension }).account(CoinType::from(&prefix)).unwrap();
        let first = KeyPath { keychain: Keychain::Receive, index: 0 };
        Addresses::new(&account, prefix).address(first).unwrap().to_string()
    };
    fs::write(home.path("words"), ABANDON).unwrap();
    let url = node.url();
    let stays = "counts as a part of it";
    // The wallet's extension, the content of the file today, and the note.
    let cases = [
        ("\u{feff}one ", "\u{feff}one \r\n", stays),
        ("two", "\u{feff}two \r\n", "are ignored: there are payments to the wallet without them"),
        ("\u{feff}three", "three\n", stays),
    ];
    for (number, (extension, saved, note)) in (1..).zip(cases) {
        node.pay(&address_of(extension), number * TALLY, Some(40), false);
        fs::write(home.path("extension"), saved).unwrap();
        let wallet = format!("wallet-{number}");
        let place = ["--wallet", &wallet, "--network", "network.toml", "--rpc", &url, "--cookie", "cookie"];
        let files = ["restore", "--no-passphrase", "--words-file", "words", "--extension-file", "extension"];
        let restored = home.run(&[&place[..], &files].concat());
        assert!(restored.code == 0 && restored.stderr.contains(note), "{restored:?}");
        let balance = home.run(&["--wallet", &wallet, "--json", "balance"]).json();
        assert_eq!(balance["confirmed"], json!(number * TALLY), "{saved:?}");
    }
}
