use std::path::{Path, PathBuf};

use super::{RpcEndpoint, Wallet, configure};
use crate::files::{Error, Kind, Layout};
use crate::network::Program;
use crate::network::rules::fresh;

struct Fixture {
    _dir: tempfile::TempDir,
    layout: Layout,
}

fn fixture() -> Fixture {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    Fixture { _dir: dir, layout }
}

impl Fixture {
    /// Runs this script in place of the wallet program.
    fn program(&self, script: &str) -> Program {
        std::fs::write(self.layout.dir().join("script"), script).expect("written");
        PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scripted")).into()
    }
}

#[test]
fn a_new_wallet_has_an_address() {
    let fixture = fixture();
    let prefix = fresh(1, 1).expect("a network").address_prefix;
    let lock = tally_primitives::hash::LockHash::from_bytes([7; 32]);
    let address = tally_primitives::address::Address::new(prefix, lock);
    let program =
        fixture.program(&format!(r#"echo "$arguments" > "$file"; echo '{{"address":"{address}","words":[]}}'"#));
    assert_eq!(Wallet::of(&program, &fixture.layout, "alice").create(None).expect("made"), address);
    let arguments = std::fs::read_to_string(fixture.layout.wallet("alice")).expect("written");
    let dir = fixture.layout.dir().display();
    assert_eq!(
        arguments,
        format!(
            "--wallet {dir}/alice.wallet --network {dir}/network.toml --background create --no-passphrase --json\n"
        )
    );
}

#[test]
fn refusals_and_broken_answers_are_reported() {
    let fixture = fixture();
    let program = fixture.program("echo 'error: the file exists' >&2; echo 'hint: x' >&2; exit 1");
    let error = Wallet::of(&program, &fixture.layout, "bob").create(None).expect_err("refused");
    assert_eq!((error.to_string().as_str(), error.hint().as_deref()), ("the file exists", Some("x")));
    let program = fixture.program("echo hello");
    let error = Wallet::of(&program, &fixture.layout, "bob").create(None).expect_err("no JSON");
    assert!(error.to_string().contains("`wallet create`: cannot read its answer: "), "{error}");
    let missing = Program::from(fixture.layout.dir().join("missing"));
    assert!(matches!(Wallet::of(&missing, &fixture.layout, "bob").create(None), Err(Error::Start { .. })));
}

#[test]
fn a_missing_passphrase_gets_the_testnets_advice() {
    let fixture = fixture();
    let refusal = |kind: &str| {
        let line = serde_json::json!({ "error": { "kind": kind, "message": "no", "hint": null } });
        let program = fixture.program(&format!("echo 'error: no' >&2; echo '{line}' >&2; exit 2"));
        Wallet::of(&program, &fixture.layout, "bob").balance().expect_err("refused")
    };

    let locked = refusal("passphrase_needed");
    assert_eq!(locked.to_string(), "the wallet of bob has a passphrase, so the testnet cannot use it");
    assert!(locked.hint().is_some_and(|hint| hint.ends_with("passphrase --remove`")));
    assert_eq!(locked.kind().exit_code(), 2);

    assert_eq!(refusal("dust").to_string(), "no");
    assert_eq!(refusal("dust").kind(), Kind::Dust);
    assert_eq!(refusal("unknown_coin").kind(), Kind::Usage);
}

#[test]
fn each_wallet_asks_another_node_first() {
    let Fixture { _dir, layout } = fixture();
    let endpoint = |port: u16, dir: &Path| RpcEndpoint {
        url: format!("http://127.0.0.1:{port}"),
        cookie: dir.join(format!("node-{port}/.cookie")),
    };
    let endpoints = [endpoint(1, layout.dir()), endpoint(2, layout.dir())];
    configure(&layout, &["alice", "bob"], &endpoints).expect("written");
    let read = |person| {
        let text = std::fs::read_to_string(layout.wallet_config(person)).expect("written");
        text.parse::<toml::Table>().expect("TOML")
    };
    for (person, first) in [("alice", 1), ("bob", 2)] {
        let config = read(person);
        assert_eq!(config["network"].as_str(), Some("network.toml"));
        let rpc = config["rpc"].as_array().expect("a list");
        assert_eq!(rpc.len(), 2);
        assert_eq!(rpc[0].clone().try_into::<RpcEndpoint>().expect("an endpoint"), endpoint(first, Path::new("")));
    }
}

#[test]
fn a_payment_without_an_answer_is_no_failure() {
    let fixture = fixture();
    let send =
        |script: &str| Wallet::of(&fixture.program(script), &fixture.layout, "alice").send("bob", "1", None, None);
    let sent = send(r#"echo '{"txid":"ab","answer":"unknown"}'; echo 'error: it may have been sent' >&2; exit 5"#);
    assert!(sent.expect("the wallet sends it again").may_be_sent());
    let refused = send("echo 'error: no node answers' >&2; exit 5").expect_err("nothing was sent");
    assert_eq!((refused.to_string().as_str(), refused.kind().exit_code()), ("no node answers", 5));
}

#[test]
fn warnings_wait_for_somebody_who_reads_them() {
    let fixture = fixture();
    let program = fixture.program(
        r#"case $arguments in *--background*) ;; *) echo 'warning: 950 TALLY will not arrive' >&2 ;; esac
        echo 'something else' >&2; echo '{"confirmed":1,"pending":0}'; echo "$arguments" >> "$file""#,
    );
    let wallet = Wallet::of(&program, &fixture.layout, "alice");
    wallet.balance().expect("an answer");
    let asked = std::fs::read_to_string(fixture.layout.wallet("alice")).expect("written");
    assert!(asked.contains("--background balance"), "{asked}");
    assert_eq!(wallet.notices(), ["warning: 950 TALLY will not arrive"]);
}
