//! Raising a fee never costs a payment, and pays only what was agreed. Each test ends with a look at the node.

use serde_json::{Value, json};
use tally_testing::skip;
use tally_wallet_library::files::failpoint;

use super::fees::{Rush, follow_advice, pay};
use super::support::{Ended, Network, Person, TALLY};

#[track_caller]
fn assert_bump_would_drop(person: &Person, txid: &str, dropped: &[&str]) {
    assert_eq!(person.json(&["bump", txid, "--dry-run"])["drops"], json!(dropped));

    let shown = person.run(&["bump", txid, "--dry-run"]);
    assert!(dropped.iter().all(|txid| shown.stderr.contains(txid) && shown.stdout.contains(txid)), "{shown:?}");
}

/// Runs a command with `--json` at a node that was restarted.
#[track_caller]
pub fn run_at(network: &Network, person: &Person, command: &[&str]) -> Ended {
    let place = network.place();
    let ended = person.run(&[command, &["--json"], &place.each_ref().map(String::as_str)].concat());
    assert_eq!(ended.code, 0, "{ended:?}");
    ended
}

fn watcher_of(network: &Network, owner: &Person) -> Person {
    network.wallet_with("watcher", &["--watch", owner.json(&["xpub"])["xpub"].as_str().unwrap()])
}

pub fn smallest_coin(person: &Person) -> String {
    let coins = person.json(&["coins"]);
    let coin = coins.as_array().unwrap().iter().min_by_key(|coin| coin["value"].as_u64()).unwrap();
    format!("{}:{}", coin["txid"].as_str().unwrap(), coin["index"])
}

#[test]
#[ignore = "long"]
fn a_payment_after_its_cancellation_is_kept() {
    let rush = Rush::begin();
    let send = ["send", &rush.bob.address(), "1", "--fee-rate", "1"];
    let cancellation = pay(&rush.alice, &["cancel", &pay(&rush.alice, &send), "--fee-rate", "3"]);
    let second = pay(&rush.alice, &send);
    assert_bump_would_drop(&rush.alice, &cancellation, &[&second]);

    follow_advice(&rush.alice, &rush.alice.text(&["transaction", &cancellation]));
    rush.network.mine(1);
    assert_eq!(rush.bob.confirmed(), TALLY);
}

#[test]
#[ignore = "long"]
fn a_restored_wallet_keeps_later_payments() {
    let rush = Rush::begin();
    let [first, second, third] = [(); 3].map(|()| rush.send_at("1"));
    let (restored, _) = rush.network.restore("restored", &rush.alice);
    assert_bump_would_drop(&restored, &first, &[&second, &third]);

    follow_advice(&restored, &restored.error(1, &["speed-up", &first, "--yes"]));
    rush.network.mine(1);
    assert_eq!(rush.bob.confirmed(), 3 * TALLY);
}

#[test]
#[ignore = "long"]
fn somebody_elses_child_is_kept() {
    let rush = Rush::begin();
    let parent = rush.send_at("1");
    let child = pay(&rush.bob, &["speed-up", &parent, "--fee-rate", "2"]);
    assert_bump_would_drop(&rush.alice, &parent, &[&child]);

    let refused = rush.alice.run(&["bump", &parent, "--keep-descendants", "--yes"]);
    assert!(refused.code == 1 && refused.stderr.contains(&child), "{refused:?}");

    follow_advice(&rush.alice, &rush.alice.text(&["transaction", &parent]));
    rush.network.mine(1);
    assert!(rush.network.client.transaction(&parent.parse().unwrap()).unwrap().place.is_some());
    assert_eq!(rush.fee(&child), 700);
}

#[test]
#[ignore = "long"]
fn advice_leaves_a_draft_its_coin() {
    let rush = Rush::begin();
    let watcher = watcher_of(&rush.network, &rush.alice);
    let parent = rush.send("1", &[&rush.alice.address(), "1", "--fee-rate", "1"]);
    assert!(watcher.text(&["transaction", &parent]).contains("To pay more"));

    // The draft spends the larger of Alice's two outputs, and `speed-up` would take that one too.
    pay(&watcher, &["send", &rush.bob.address(), "2", "--fee-rate", "1"]);
    let shown = watcher.text(&["transaction", &parent]);
    assert!(!shown.contains("To pay more"), "{shown}");
}

#[test]
#[ignore = "long"]
fn bump_names_a_draft_whose_coin_it_adds() {
    let rush = Rush::after(|rush, _| {
        rush.send("1", &[]);
        rush.network.fund(&rush.bob);
    });
    let watcher = watcher_of(&rush.network, &rush.bob);
    let address = rush.alice.address();
    let slow = pay(&rush.bob, &["send", &address, "max", "--coins", &smallest_coin(&rush.bob), "--fee-rate", "1"]);
    let draft = pay(&watcher, &["send", &address, "0.5", "--fee-rate", "1"]);

    let warning = watcher.run(&["bump", &slow, "--dry-run"]).stderr;
    assert!(warning.contains(&format!("{draft} cannot confirm together with the replacement")), "{warning}");
}

#[test]
#[ignore = "long"]
fn cancel_names_payments_that_the_node_lacks() {
    let mut rush = Rush::begin();
    let [_, second, third] = ["1", "2", "3"].map(|amount| rush.send(amount, &[]));
    rush.network.restart();
    let run = |person: &Person, words: &[&str]| -> Value {
        serde_json::from_str(&run_at(&rush.network, person, words).stdout).unwrap()
    };

    assert_eq!(run(&rush.alice, &["cancel", &second, "--yes"])["drops"], json!([third]));
    run(&rush.alice, &["retry", "4", "--yes"]);
    rush.network.mine(1);
    assert_eq!(run(&rush.bob, &["balance"])["confirmed"], 4 * TALLY);
}

#[test]
#[ignore = "long"]
fn retry_keeps_the_orders_fee_limit() {
    let rush = Rush::begin();
    let parent = rush.send_at("1");
    rush.send("2", &["--fee-rate", "1", "--max-fee", "500notch"]);

    // A copy of the wallet does not make the removed payment again.
    let (copy, _) = rush.network.restore("copy", &rush.alice);
    let parent = pay(&copy, &["bump", &parent, "--fee-rate", "50"]);

    // Order 1 has paid the crowd.
    let refusal = rush.alice.error(1, &["retry", "3", "--yes"]);
    assert!(refusal.contains("order 3 to 0.00000500") && refusal.contains("--max-fee"), "{refusal}");
    assert_eq!(rush.fee(&pay(&rush.alice, &["retry", "3", "--max-fee", "1"])), 10_426);

    // A generous limit does not lift the usual ones.
    pay(&copy, &["bump", &parent]);
    assert!(rush.alice.error(1, &["retry", "3", "--fee-rate", "5000", "--yes"]).contains("mistake"));
    assert_eq!(rush.fee(&pay(&rush.alice, &["retry", "3"])), 10_426);
}

#[test]
fn speed_up_pays_no_more_than_it_brings() {
    let rush = Rush::after(|rush, _| rush.network.fund(&rush.bob));
    let small = rush.send("0.0001", &["--fee-rate", "1"]);

    let refusal = rush.bob.error(1, &["speed-up", &small, "--yes"]);
    assert!(refusal.contains("more than the 0.00010000") && refusal.contains("--max-fee"), "{refusal}");

    let allowed = rush.bob.text(&["speed-up", &small, "--max-fee", "0.001", "--yes"]);
    assert!(allowed.contains("also spends your coin") && allowed.contains("of 50.00000000 TALLY"), "{allowed}");
    let fee = rush.fee(allowed.split_whitespace().last().unwrap());
    rush.network.mine(1);
    assert_eq!(rush.bob.confirmed(), 50 * TALLY + 10_000 - fee);
}

#[test]
#[ignore = "long"]
fn cancel_names_the_coin_that_it_adds() {
    let rush = Rush::after(|rush, _| {
        rush.send("0.00005", &[]);
        rush.network.fund(&rush.bob);
    });
    let small = smallest_coin(&rush.bob);
    let payment = pay(&rush.bob, &["send", &rush.alice.address(), "max", "--coins", &small, "--fee-rate", "1"]);

    let shown = rush.bob.text(&["cancel", &payment, "--yes"]);
    assert!(shown.contains("also spends your coin") && !shown.contains(&small), "{shown}");
    let cancellation = shown.split_whitespace().last().unwrap().parse().unwrap();
    assert_eq!(rush.network.client.transaction(&cancellation).unwrap().vin.len(), 2);
}

/// Alice's laptop has replaced a payment whose change her phone had spent. The phone does not know that yet.
struct LostChild {
    network: Network,
    laptop: Person,
    phone: Person,
    bob: Person,
    child: String,
    replacement: String,
}

impl LostChild {
    fn new() -> LostChild {
        let network = Network::start("lost-child");
        let [laptop, bob] = ["laptop", "bob"].map(|name| network.wallet(name));
        network.fund(&laptop);
        network.mine(2);
        let (phone, _) = network.restore("phone", &laptop);

        let parent = pay(&laptop, &["send", &bob.address(), "1"]);
        let child = pay(&phone, &["send", &bob.address(), "2"]);
        let replacement = pay(&laptop, &["bump", &parent, "--fee-rate", "10"]);
        LostChild { network, laptop, phone, bob, child, replacement }
    }

    /// A file with a transaction that cancels the replacement.
    fn cancellation(&self) -> String {
        let signed = self.laptop.json(&["cancel", &self.replacement, "--dry-run"]);
        self.phone.receive("cancellation", signed["hex"].as_str().unwrap())
    }

    /// The phone runs the command while its node is behind, so that its sync reports no loss.
    #[track_caller]
    fn assert_loss_is_told_after(&self, command: &[&str]) {
        let LostChild { network, phone, child, .. } = self;
        let tip = json!(network.client.best_block_hash().unwrap());
        network.client.call::<Value>("invalidateblock", vec![tip.clone()]).unwrap();
        phone.text(command);
        network.client.call::<Value>("reconsiderblock", vec![tip]).unwrap();
        network.mine(1);

        assert!(network.client.transaction(&child.parse().unwrap()).is_err());
        let warning = phone.run(&["balance"]).stderr;
        assert!(warning.contains(child) && warning.contains("2.00000000 TALLY have not arrived"), "{warning}");
    }

    /// The phone's command is killed before a node has its transaction.
    #[track_caller]
    fn assert_next_sync_finishes(&self, command: &[&str]) {
        let LostChild { network, phone, replacement, .. } = self;
        assert!(!phone.survives("payment.written", command));
        phone.text(&["balance"]);
        network.mine(1);

        assert!(network.client.transaction(&replacement.parse().unwrap()).is_err(), "Bob is paid");
        assert!(phone.confirmed() > 50 * TALLY - 10_000);
    }
}

#[test]
#[ignore = "long"]
fn a_replacement_hides_no_earlier_loss() {
    let story = LostChild::new();
    story.assert_loss_is_told_after(&["cancel", &story.replacement, "--yes"]);

    let story = LostChild::new();
    story.assert_loss_is_told_after(&["broadcast", &story.cancellation(), "--replace"]);
}

#[test]
#[ignore = "long"]
fn a_lost_payment_blocks_no_cancellation() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }
    let story = LostChild::new();
    story.assert_next_sync_finishes(&["cancel", &story.replacement, "--yes"]);

    let story = LostChild::new();
    story.assert_next_sync_finishes(&["broadcast", &story.cancellation(), "--replace"]);
}

#[test]
#[ignore = "long"]
fn a_lost_child_revives_no_cancelled_payment() {
    for is_broadcast in [false, true] {
        let mut story = LostChild::new();
        match is_broadcast {
            true => story.phone.text(&["broadcast", &story.cancellation(), "--replace"]),
            false => story.phone.text(&["cancel", &story.replacement, "--yes"]),
        };

        story.network.restart();
        run_at(&story.network, &story.phone, &["balance"]);
        story.network.mine(1);
        assert_eq!(run_at(&story.network, &story.bob, &["coins"]).stdout.trim(), "[]");
    }
}

#[test]
#[ignore = "long"]
fn a_loss_to_a_forgotten_rival_is_told() {
    let mut rush = Rush::begin();
    let [parent, child] = ["1", "2"].map(|amount| rush.send(amount, &[]));
    let (laptop, _) = rush.network.restore("laptop", &rush.alice);
    let replacement = pay(&laptop, &["bump", &parent]);
    rush.alice.text(&["balance", "--background"]);

    rush.network.restart();
    run_at(&rush.network, &rush.alice, &["cancel", &replacement, "--yes"]);
    rush.network.mine(1);

    assert!(rush.network.client.transaction(&child.parse().unwrap()).is_err());
    let warning = run_at(&rush.network, &rush.alice, &["balance"]).stderr;
    assert!(warning.contains(&child) && warning.contains("2.00000000 TALLY have not arrived"), "{warning}");
}

/// Alice has cancelled her payment to Bob, and a block has confirmed it anyway.
struct FailedCancellation {
    network: Network,
    alice: Person,
    bob: Person,
    address: String,
}

impl FailedCancellation {
    fn new() -> FailedCancellation {
        let network = Network::start("cancelled");
        let [alice, bob] = ["alice", "bob"].map(|name| network.wallet(name));
        network.fund(&alice);

        let address = bob.address();
        let txid = pay(&alice, &["send", &address, "1"]);
        let original: Value = network.client.call("getrawtransaction", vec![json!(txid)]).unwrap();
        pay(&alice, &["cancel", &txid]);
        network.client.call::<Value>("generateblock", vec![json!(alice.address()), json!([original])]).unwrap();
        FailedCancellation { network, alice, bob, address }
    }

    /// Runs the same `send` again, and returns how many payments Bob has afterwards.
    #[track_caller]
    fn send(&self, options: &[&str], code: i32) -> u64 {
        let sent = self.alice.run(&[&["send", &self.address, "1", "--yes"], options].concat());
        assert_eq!(sent.code, code, "{sent:?}");
        assert!(code == 0 || (sent.stderr.contains("retry 1-") && sent.stderr.contains("--again")), "{sent:?}");

        self.network.mine(1);
        self.bob.confirmed() / TALLY
    }
}

#[test]
#[ignore = "long"]
fn a_failed_cancellation_stops_an_equal_send() {
    for (depth, options) in [(0, &[][..]), (0, &["--background"]), (101, &[])] {
        let story = FailedCancellation::new();
        story.network.mine(depth);

        assert_eq!(story.send(&["--dry-run"], 1), 1);
        assert_eq!(story.send(options, 1), 1);
        story.alice.text(&["balance"]);
        assert_eq!(story.send(options, 1), 1);

        assert_eq!(story.alice.json(&["retry", "1"])["repeated"], true);
        assert_eq!(story.send(options, 0), 2);
    }
}

#[test]
#[ignore = "long"]
fn an_informed_owner_may_pay_again() {
    let story = FailedCancellation::new();
    assert!(story.alice.run(&["balance"]).stderr.contains("after all"));
    assert_eq!(story.alice.run(&["balance"]).stderr, "");
    assert_eq!(story.send(&[], 0), 2);

    let story = FailedCancellation::new();
    assert_eq!(story.send(&[], 1), 1);
    assert_eq!(story.send(&["--again"], 0), 2);
    assert_eq!(story.send(&[], 0), 3);
}
