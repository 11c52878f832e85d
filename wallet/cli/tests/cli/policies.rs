//! Policies: one text gives one address, coins are not forgotten without a question, and endless locks cause a warning.

use serde_json::{Value, json};
use tally_primitives::spending::SpendingPolicy;
use tally_rpc::error::RpcError;
use tally_wallet_core::ledger::{ChangeSet, KnownPolicy};
use tally_wallet_library::files::wallet_file::{Closed, WalletFile};

use super::http;
use super::node::MockNode;
use super::run::{Home, Outcome};

const TALLY: u64 = 100_000_000;

/// Runs `wallet policy` for one wallet.
struct Policies<'a>(&'a Home, &'a str);

impl Policies<'_> {
    fn run(&self, arguments: &[&str]) -> Outcome {
        self.0.run(&[&["--wallet", self.1, "--json", "policy"], arguments].concat())
    }

    #[track_caller]
    fn json(&self, arguments: &[&str]) -> Value {
        self.run(arguments).json()
    }

    /// The address of a text, after a check that the wallet owns it.
    #[track_caller]
    fn address(&self, command: &[&str]) -> String {
        let shown = self.json(command);
        assert_eq!(shown["own_keys"].as_array().unwrap().len(), 1, "{shown}");
        shown["address"].as_str().unwrap().to_owned()
    }

    #[track_caller]
    fn key(&self) -> String {
        self.json(&["key"])["key"].as_str().unwrap().to_owned()
    }

    /// The file itself, for states that would take hundreds of commands.
    fn file(&self) -> WalletFile {
        Closed::read(&self.0.path(self.1)).unwrap().open(None).unwrap()
    }
}

#[test]
fn one_text_leads_to_one_address() {
    let (home, node) = (Home::new(), MockNode::start("me"));
    home.create("alice", &node);
    let alice = Policies(&home, "alice");
    let shown = alice.address(&["show", "me and after(5)"]);
    let keys = [alice.key(), alice.key()];
    assert_eq!(alice.address(&["show", "me and after(5)"]), shown);
    assert_eq!(alice.address(&["add", "savings", "me and after(5)"]), shown);
    alice.json(&["forget", "savings"]);
    assert_eq!(alice.address(&["show", "me and after(5)"]), shown);
    // Bob types the first key that Alice gave him.
    home.create("bob", &node);
    let bob = Policies(&home, "bob");
    let typed = format!("me={} and after(5)", keys[0]);
    assert_eq!(bob.json(&["show", &typed])["address"], json!(shown));

    let words = home.run(&["--wallet", "alice", "--json", "words", "--yes"]).json();
    home.restore("again", &node, words["words"].as_str().unwrap()).json();
    assert_eq!(Policies(&home, "again").address(&["show", "me and after(5)"]), shown);
}

#[test]
fn an_old_file_gets_its_policy_key_once() {
    let home = Home::new();
    std::fs::write(home.path("old"), include_str!("../vectors/version-1.wallet")).unwrap();
    let old = Policies(&home, "old");
    let first = old.key();
    // The name is so long that no temporary file fits beside it, so nothing can be written. The policy is shown anyway.
    let long = "o".repeat(236);
    std::fs::copy(home.path("old"), home.path(&long)).unwrap();
    let unwritable = Policies(&home, &long);
    let shown = unwritable.address(&["show", "me and after(5)"]);
    assert_eq!(unwritable.file().state().me, None);

    assert_eq!(old.address(&["show", "me and after(5)"]), shown);
    let own = old.json(&["show", "me and after(5)"])["own_keys"][0].clone();
    let next = old.key();
    assert!(own != json!(first) && own != json!(next), "{own} was given to somebody else");
    assert_eq!(old.address(&["add", "savings", "me and after(5)"]), shown);
}

#[test]
fn a_policy_with_coins_is_not_forgotten_unasked() {
    let (home, node) = (Home::new(), MockNode::start("forget"));
    home.create("alice", &node);
    let alice = Policies(&home, "alice");
    let address = alice.address(&["add", "box", "me and older(5)"]);
    node.pay(&address, 40 * TALLY, Some(40), false);
    let asked = alice.run(&["forget", "box"]);
    assert!(asked.code == 2 && asked.stdout.is_empty(), "{asked:?}");
    assert!(asked.stderr.contains("box holds 40.00000000 TALLY") && asked.stderr.contains("--yes"), "{asked:?}");
    // The same if no node can say what the policy holds.
    let silent = http::serve(|_, _| Err(RpcError::new(http::HANG_UP, "")));
    let unknown = alice.run(&["forget", "box", "--rpc", &silent.url()]);
    assert!(unknown.code == 2 && unknown.stderr.contains("box may hold coins"), "{unknown:?}");
    assert_eq!(alice.json(&["list"])[0]["confirmed"], 40 * TALLY);

    assert_eq!(alice.json(&["forget", "box", "--yes"])["held"], 40 * TALLY);
    assert_eq!(alice.json(&["list"]), json!([]));
    assert_eq!(alice.json(&["coins"]), json!([]));
    alice.json(&["add", "empty", "me and older(6)"]);
    assert_eq!(alice.json(&["forget", "empty"])["held"], 0);
}

#[test]
fn at_a_terminal_the_owner_decides() {
    let (home, node) = (Home::new(), MockNode::start("terminal"));
    home.create("alice", &node);
    let alice = Policies(&home, "alice");
    let type_in = |arguments: &[&str], question: &str, answer: &str, code: i32| {
        let command = home.command(&[&["--wallet", "alice", "policy"], arguments].concat());
        let mut terminal = crate::contracts::terminal::Terminal::start(&command);
        terminal.answer(question, answer);
        terminal.finish_with(code)
    };
    let add = ["add", "box", "me and older(200000)"];
    let shown = type_in(&add, "Continue anyway? [y/N]", "n", 1);
    assert!(shown.contains("locked for 200000 blocks") && shown.contains("nothing was remembered"), "{shown}");
    type_in(&add, "Continue anyway? [y/N]", "y", 0);
    node.pay(alice.json(&["list"])[0]["address"].as_str().unwrap(), 40 * TALLY, Some(40), false);
    let shown = type_in(&["forget", "box"], "Forget box anyway? [y/N]", "", 1);
    assert!(shown.contains("box holds 40.00000000 TALLY") && shown.contains("nothing was forgotten"), "{shown}");
    assert_eq!(alice.json(&["list"])[0]["confirmed"], 40 * TALLY);
    type_in(&["forget", "box"], "Forget box anyway? [y/N]", "y", 0);
    assert_eq!(alice.json(&["list"]), json!([]));
}

#[test]
fn locks_of_many_years_need_consent() {
    let (home, node) = (Home::new(), MockNode::start("locks"));
    home.create("alice", &node);
    let alice = Policies(&home, "alice");
    // The network has no pace, and 100 blocks.
    for (text, warning) in [
        (
            "me and after(1798761600)",
            "locked for 1798761499 blocks: me; from block 1798761600 on (`after` takes the number of a block",
        ),
        ("me and older(4294967295)", "locked for 4294967295 blocks"),
        ("me or (me and after(200000))", "one way of spending is closed for 199899 blocks"),
    ] {
        let shown = alice.run(&["show", text]);
        assert!(shown.code == 0 && shown.stderr.contains(warning), "{shown:?}");

        let unasked = alice.run(&["add", "long", text]);
        assert!(unasked.code == 2 && unasked.stdout.is_empty() && unasked.stderr.contains("--yes"), "{unasked:?}");

        let added = alice.run(&["add", "long", text, "--yes"]);
        assert!(added.code == 0 && added.stderr.contains(warning), "{added:?}");
        alice.json(&["forget", "long"]);
    }
    let never = alice.run(&["add", "never", &format!("me and hidden({})", "11".repeat(32))]);
    assert!(never.code == 2 && never.stderr.contains("nobody can ever spend"), "{never:?}");
    let usual = alice.run(&["add", "usual", "me and after(50000) and older(50000)"]);
    assert_eq!((usual.code, usual.stderr.as_str()), (0, ""));
}

#[test]
fn policy_keys_beyond_the_gap_cause_a_warning() {
    let (home, node) = (Home::new(), MockNode::start("keys beyond"));
    home.create("alice", &node);
    let alice = Policies(&home, "alice");
    alice.file().update(&ChangeSet { policy_keys: 199, ..ChangeSet::default() }).unwrap();
    let next = || alice.run(&["key"]);
    assert_eq!(next().stderr, "");
    let beyond = next();
    assert!(beyond.stderr.contains("`wallet restore --gap 201`"), "{beyond:?}");
    let beyond = beyond.json()["key"].as_str().unwrap().to_owned();

    let words = home.run(&["--wallet", "alice", "--json", "words", "--yes"]).json();
    home.restore("again", &node, words["words"].as_str().unwrap()).json();
    let again = Policies(&home, "again");
    assert_eq!(again.json(&["show", &beyond])["own_keys"], json!([]));
    again.file().update(&ChangeSet { policy_gap: 201, ..ChangeSet::default() }).unwrap();
    assert_eq!(again.json(&["show", &beyond])["own_keys"], json!([beyond]));

    // With this policy's text a restored wallet scans further.
    alice.json(&["add", "far", &beyond]);
    assert_eq!(next().stderr, "");
}

#[test]
fn a_thousand_and_one_policies_have_a_balance() {
    let (home, node) = (Home::new(), MockNode::start("many"));
    home.create("alice", &node);
    let alice = Policies(&home, "alice");
    let mut changes = ChangeSet::default();
    for blocks in 0..1001 {
        let policy = SpendingPolicy::Older(blocks);
        let (name, names, own) = (format!("p{blocks:04}"), Default::default(), Default::default());
        changes.merge(ChangeSet::policy(policy.hash(), Some(KnownPolicy { name, policy, names, own })));
    }
    alice.file().update(&changes).unwrap();
    let list = alice.json(&["list"]);
    let policies = list.as_array().unwrap();
    assert_eq!(policies.len(), 1001);
    for policy in policies.iter().step_by(100) {
        node.pay(policy["address"].as_str().unwrap(), TALLY, Some(40), false);
    }
    let held = |list: &Value| list.as_array().unwrap().iter().map(|policy| policy["confirmed"].as_u64().unwrap()).sum();
    let sum: u64 = held(&home.run(&["--wallet", "alice", "--json", "balance"]).json()["policies"]);
    assert_eq!(sum, 11 * TALLY);
    // A block arrives between two questions: their answers might contradict each other, so both are asked again.
    let mut ledger = node.ledger();
    (ledger.coming, ledger.calls) = (1, Vec::new());
    drop(ledger);
    let sum: u64 = held(&alice.json(&["list"]));
    let asked = node.ledger().calls.iter().filter(|call| *call == "getaddressutxos").count();
    assert_eq!((sum, asked), (11 * TALLY, 4));
}
