//! Fees while blocks are full. Each test compares what the wallet pays and says with the node's queue and its blocks.

use serde_json::{Value, json};
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;

use super::channel::Channel;
use super::crowd::Crowd;
use super::replacing::smallest_coin;
use super::support::{Network, Person, TALLY, alice_and_bob};
use super::swap::Swap;

/// The estimate against a queue at 40 notches a byte, per 1,000 bytes.
const ESTIMATE: u64 = 40_100;

/// What a payment of 260 bytes at 1 notch a byte lacks for that.
const LACK: u64 = 10_426 - 260;

/// Alice has one coin, and 40 payments wait at 40 notches a byte.
pub struct Rush {
    pub network: Network,
    pub alice: Person,
    pub bob: Person,
}

impl Rush {
    pub fn begin() -> Rush {
        Rush::after(|_, _| {})
    }

    pub fn after(prepare: impl FnOnce(&Rush, &Crowd<'_>)) -> Rush {
        let network = Network::start("fees");
        let [alice, bob] = ["alice", "bob"].map(|name| network.wallet(name));
        network.fund(&alice);

        let rush = Rush { network, alice, bob };
        let crowd = Crowd::new(&rush.network, &rush.alice);
        prepare(&rush, &crowd);
        crowd.pay(40, 40);
        rush
    }

    /// A reorg returns Alice's payment to the mempool, after Bob has spent from it.
    fn with_strangers_ancestor() -> Rush {
        Rush::after(|Rush { network, alice, bob }, _| {
            pay(alice, &["send", &bob.address(), "10", "--fee-rate", "1"]);
            network.mine(1);
            pay(bob, &["send", &alice.address(), "1", "--fee-rate", "1"]);

            let tip = network.client.best_block_hash().unwrap();
            network.client.call::<Value>("invalidateblock", vec![json!(tip)]).unwrap();
        })
    }

    /// Alice pays Bob.
    pub fn send(&self, amount: &str, options: &[&str]) -> String {
        pay(&self.alice, &[&["send", &self.bob.address(), amount], options].concat())
    }

    pub fn send_at(&self, rate: &str) -> String {
        self.send("1", &["--fee-rate", rate])
    }

    pub fn fee(&self, txid: &str) -> u64 {
        self.network.client.mempool_entry(&txid.parse().unwrap()).unwrap().fees.base.to_notches()
    }
}

pub fn pay(person: &Person, arguments: &[&str]) -> String {
    person.json(&[arguments, &["--yes"]].concat())["txid"].as_str().unwrap().to_owned()
}

pub fn follow_advice(person: &Person, shown: &str) -> String {
    let words = shown.split('`').nth(1).unwrap().split(' ');
    pay(person, &Vec::from_iter(words.skip_while(|word| !["bump", "speed-up"].contains(word))))
}

/// Miners count exactly this rate, apart from rounding, and the next block confirms the transaction.
#[track_caller]
fn assert_confirms_at(network: &Network, txid: &str, rate: u64) {
    let txid: Txid = txid.parse().unwrap();
    let counted = network.client.mempool_entry(&txid).unwrap().chunk_rate().to_notches_per_kilobyte();
    assert!(counted.abs_diff(rate) < 10, "miners count {counted}, not {rate}");

    network.mine(1);
    assert!(network.client.transaction(&txid).unwrap().place.is_some(), "the next block has left it out");
}

#[test]
#[ignore = "long"]
fn send_pays_for_cheap_parents_and_shows_it() {
    let rush = Rush::begin();
    for rate in ["100", "1", "1", "1"] {
        rush.send_at(rate);
    }

    let send = ["send", &rush.bob.address(), "2", "--dry-run"];
    let picture = rush.alice.text(&send);
    assert!(picture.contains("260 bytes at 40.100 notch/byte"), "{picture}");
    assert!(picture.contains(&format!("and {} to lift", Amount::from_notches(3 * LACK))), "{picture}");

    let fee = 10_426 + 3 * LACK;
    let refusal = rush.alice.error(1, &[&send[..], &["--max-fee", "20000notch"]].concat());
    assert!(refusal.contains(&format!("the fee would be {}", Amount::from_notches(fee))), "{refusal}");

    let child = rush.send("2", &[]);
    assert_eq!(rush.fee(&child), fee);
    assert_eq!(rush.fee(&rush.send("3", &[])), 10_426, "its ancestors confirm alone");
    assert_confirms_at(&rush.network, &child, ESTIMATE);
}

#[test]
#[ignore = "long"]
fn every_remedy_reaches_the_next_block() {
    let rush = Rush::begin();

    for remedy in ["bump", "speed-up", "cancel"] {
        rush.send_at("1");
        let stuck = rush.send("10", &["--fee-rate", "20"]);

        assert_confirms_at(&rush.network, &pay(&rush.alice, &[remedy, &stuck]), ESTIMATE);
    }
}

#[test]
fn a_typed_rate_stays_and_gets_a_warning() {
    let rush = Rush::begin();
    rush.send_at("1");

    let sent = rush.alice.run(&["send", &rush.bob.address(), "1", "--fee-rate", "45", "--yes"]);
    let txid = sent.stdout.split_whitespace().last().unwrap();
    assert_eq!(rush.fee(txid), 45 * 260);
    assert!(
        sent.stderr.contains("with them it pays 23 notch/byte, and the estimate for the next block is 40"),
        "{sent:?}"
    );

    let bumped = rush.alice.run(&["bump", txid, "--fee-rate", "99", "--yes"]);
    assert!(!bumped.stderr.contains("back"), "{bumped:?}");
    assert_confirms_at(&rush.network, bumped.stdout.split_whitespace().last().unwrap(), 50_000);
}

#[test]
fn a_rich_parent_does_not_help_a_speed_up() {
    let rush = Rush::begin();
    rush.send_at("100");
    let slow = rush.send_at("1");

    pay(&rush.alice, &["speed-up", &slow, "--fee-rate", "45"]);
    assert_confirms_at(&rush.network, &slow, 45_000);
}

#[test]
#[ignore = "long"]
fn a_shared_parent_counts_once() {
    let rush = Rush::begin();
    let parent = rush.send_at("1");
    let change = rush.alice.json(&["transaction", &parent])["outputs"][1]["address"].take();
    pay(&rush.alice, &["send", change.as_str().unwrap(), "20", "--fee-rate", "1"]);

    let from_both = rush.send("40", &[]);
    assert_eq!(rush.alice.json(&["transaction", &from_both])["inputs"].as_array().unwrap().len(), 2);
    assert_confirms_at(&rush.network, &from_both, ESTIMATE);
}

#[test]
fn a_second_child_pays_only_the_rest() {
    let rush = Rush::begin();
    let parent = rush.send_at("1");
    pay(&rush.alice, &["speed-up", &parent, "--fee-rate", "39"]);

    assert_confirms_at(&rush.network, &pay(&rush.bob, &["speed-up", &parent]), ESTIMATE);
}

#[test]
#[ignore = "long"]
fn a_chain_at_the_default_rate_stays_cheap() {
    let rush = Rush::after(|_, crowd| crowd.pay(3, 900));

    let fees = Vec::from_iter((0..12).map(|_| rush.fee(&rush.send("1", &[]))));
    assert_eq!(fees, [10_426; 12]);
}

#[test]
#[ignore = "long"]
fn a_chain_near_the_estimate_pays_the_difference() {
    let rush = Rush::after(|_, crowd| crowd.pay(8, 70));
    for _ in 0..8 {
        rush.send_at("39");
    }

    let fees = [(); 2].map(|()| rush.fee(&rush.send("1", &[])));
    assert_eq!(fees, [10_426 + 8 * (10_426 - 39 * 260), 10_426]);

    rush.network.mine(6);
    assert_eq!(rush.bob.confirmed(), 1_000_000_000);
}

#[test]
#[ignore = "long"]
fn parents_count_for_the_size() {
    let rush = Rush::after(|_, crowd| crowd.pay(8, 70));
    for _ in 0..3 {
        rush.send_at("38");
    }

    assert_confirms_at(&rush.network, &rush.send("1", &["--confirm-within", "1"]), 70_100);
}

#[test]
fn max_leaves_a_coin_below_its_price() {
    let rush = Rush::after(|rush, _| rush.network.fund(&rush.alice));
    rush.send("49.9999", &["--fee-rate", "1"]);

    let sent = rush.alice.json(&["send", &rush.bob.address(), "max", "--dry-run"]);
    assert_eq!([&sent["fee"], &sent["left"]], [8_822, 10_000 - 260]);
}

#[test]
fn an_absurd_next_block_stops_no_cancellation() {
    let rush = Rush::after(|_, crowd| crowd.pay(11, 1_000));
    let cancellation = pay(&rush.alice, &["cancel", &rush.send_at("1")]);

    rush.network.mine(1);
    assert_confirms_at(&rush.network, &cancellation, ESTIMATE);
}

#[test]
#[ignore = "long"]
fn selection_avoids_coins_with_cheap_parents() {
    let rush = Rush::after(|rush, _| rush.network.fund(&rush.alice));
    rush.send_at("1");
    rush.send_at("50");

    // The amount seeds the choice between equally good coins.
    let address = rush.bob.address();
    for amount in 1..=8 {
        assert_eq!(rush.alice.json(&["send", &address, &amount.to_string(), "--dry-run"])["fee"], 10_426);
    }
}

#[test]
fn a_large_payment_outbids_enough_to_fit() {
    let rush = Rush::after(|_, crowd| crowd.pay(6, 70));
    let address = rush.bob.address();
    assert_eq!(rush.alice.json(&["send", &address, "1", "--confirm-within", "1", "--dry-run"])["fee"], 10_426);

    let large = [vec!["send", "--confirm-within", "1"], [address.as_str(), "0.1"].repeat(30)].concat();
    assert_confirms_at(&rush.network, &pay(&rush.alice, &large), 70_100);
}

#[test]
#[ignore = "long"]
fn yes_pays_for_no_strangers_transaction() {
    let rush = Rush::with_strangers_ancestor();

    let address = rush.alice.address();
    assert_eq!(rush.bob.json(&["send", &address, "2", "--dry-run"])["fee"], 10_426 + 2 * LACK);

    let sent = rush.bob.run(&["send", &address, "2", "--yes"]);
    let txid = sent.stdout.split_whitespace().last().unwrap();
    assert_eq!(rush.fee(txid), 10_426 + LACK);
    assert!(sent.stderr.contains("it pays 27 notch/byte") && sent.stderr.contains("a stranger's"), "{sent:?}");
    assert_confirms_at(&rush.network, &pay(&rush.bob, &["bump", txid]), ESTIMATE);
}

#[test]
#[ignore = "long"]
fn payer_and_recipient_get_advice_that_works() {
    let rush = Rush::begin();

    for person in [&rush.alice, &rush.bob] {
        let ahead = rush.network.client.mempool_ids().unwrap().len();
        let shown = person.text(&["transaction", &rush.send_at("1")]);
        assert!(shown.contains(&format!("Waiting: {ahead} payments pay more than its 1 notch/byte.")), "{shown}");

        let remedy = follow_advice(person, &shown);
        assert!(!person.text(&["transaction", &remedy]).contains("Waiting"));
        assert_confirms_at(&rush.network, &remedy, ESTIMATE);
    }
}

#[test]
fn advice_after_a_speed_up_reaches_the_rate() {
    let (network, alice, bob) = alice_and_bob(1);
    let parent = pay(&alice, &["send", &bob.address(), "1", "--fee-rate", "1"]);
    pay(&bob, &["speed-up", &parent, "--fee-rate", "3"]);
    let speed_up = |rate| bob.error(1, &["speed-up", &parent, "--fee-rate", rate, "--yes"]);

    assert!(speed_up("3").contains("name a higher rate"));
    follow_advice(&bob, &speed_up("10"));
    assert_confirms_at(&network, &parent, 10_000);
}

#[test]
#[ignore = "long"]
fn advice_for_a_parent_keeps_later_payments() {
    let rush = Rush::begin();
    let [first, _, _] = ["1", "2", "3"].map(|amount| rush.send(amount, &["--fee-rate", "1"]));

    let shown = rush.alice.text(&["transaction", &first]);
    let advice = shown.lines().find(|line| line.starts_with("To pay more")).unwrap();
    // Order 1 has paid the crowd.
    let waited = rush.alice.run(&["retry", "2", "--wait", "--timeout", "0"]);
    assert!(waited.stdout.contains(&first) && waited.stderr.contains(advice), "{waited:?}");

    follow_advice(&rush.alice, advice);
    rush.network.mine(1);
    assert_eq!(rush.bob.json(&["balance"])["confirmed"], 600_000_000);
}

#[test]
#[ignore = "long"]
fn advice_says_when_the_recipient_pays_the_fee() {
    // The second payment leaves change that is too small for the higher fee.
    for amount in ["max", "0.99997"] {
        let rush = Rush::after(|rush, _| {
            rush.send("1", &[]);
            rush.network.mine(1);
        });
        let carol = rush.network.wallet("carol");
        let slow = pay(&rush.bob, &["send", &carol.address(), amount, "--fee-rate", "1"]);

        let shown = rush.bob.text(&["transaction", &slow]);
        assert_confirms_at(&rush.network, &follow_advice(&rush.bob, &shown), ESTIMATE);
        assert_eq!(carol.confirmed(), TALLY - 220 * ESTIMATE / 1000);
        assert!(shown.contains("--from-payment` (the recipient gets less)"), "{shown}");
    }
}

#[test]
#[ignore = "long"]
fn a_copy_gets_advice_for_a_max_payment() {
    let rush = Rush::begin();
    let slow = rush.send("max", &["--fee-rate", "1"]);
    let (copy, _) = rush.network.restore("copy", &rush.alice);

    let refusal = copy.error(1, &["speed-up", &slow, "--yes"]);
    assert_confirms_at(&rush.network, &follow_advice(&copy, &refusal), ESTIMATE);
    assert!(refusal.contains("(the recipient gets less)"), "{refusal}");
}

#[test]
#[ignore = "long"]
fn advice_prefers_another_coin_to_the_amount() {
    let rush = Rush::after(|rush, _| {
        rush.send("1", &[]);
        rush.send("1", &[]);
        rush.network.mine(1);
    });
    let carol = rush.network.wallet("carol");
    let coin = smallest_coin(&rush.bob);
    let slow = pay(&rush.bob, &["send", &carol.address(), "max", "--coins", &coin, "--fee-rate", "1"]);

    follow_advice(&rush.bob, &rush.bob.text(&["transaction", &slow]));
    rush.network.mine(1);
    assert_eq!(carol.confirmed(), TALLY - 220);
}

#[test]
fn a_bump_keeps_what_it_paid_for_parents() {
    let rush = Rush::begin();
    rush.send_at("1");
    let last_in_queue = rush.send_at("79");

    assert_confirms_at(&rush.network, &pay(&rush.alice, &["bump", &last_in_queue]), 40_500);
}

#[test]
#[ignore = "long"]
fn a_partial_transaction_pays_for_cheap_parents() {
    let rush = Rush::begin();
    let parent = rush.send_at("1");

    let created = rush.alice.run(&["partial", "create", &rush.bob.address(), "2", "--output", "rent"]);
    assert!(created.stderr.contains(&format!("and {} to lift", Amount::from_notches(LACK))), "{created:?}");

    rush.alice.text(&["partial", "sign", "rent", "--yes", "--output", "rent"]);
    rush.alice.text(&["partial", "broadcast", "rent"]);
    assert_confirms_at(&rush.network, &parent, ESTIMATE);
}

#[test]
#[ignore = "long"]
fn partial_create_refuses_as_send_does() {
    let rush = Rush::begin();
    rush.send_at("1");

    let address = rush.bob.address();
    for (code, arguments) in [(2, &["20notch"][..]), (3, &["1000"]), (1, &["2", "--max-fee", "20000notch"])] {
        let refusal = |command: &[&str]| rush.alice.error(code, &[command, &[&address], arguments].concat());
        assert_eq!(refusal(&["partial", "create"]), refusal(&["send", "--dry-run"]));
    }
}

#[test]
#[ignore = "long"]
fn a_funding_warns_of_a_strangers_ancestor() {
    let Rush { alice, bob, .. } = &Rush::with_strangers_ancestor();

    let opened = bob.run(&["channel", "open", "pay", &alice.key(), &alice.address(), "2", "--lock", "30", "--yes"]);
    assert!(opened.stderr.contains("it pays 27 notch/byte") && opened.stderr.contains("a stranger's"), "{opened:?}");
}

#[test]
fn a_channel_opens_behind_a_cheap_parent() {
    let rush = Rush::begin();
    let parent = rush.send_at("1");

    rush.alice.text(&["channel", "open", "pay", &rush.bob.key(), &rush.bob.address(), "10", "--lock", "30", "--yes"]);
    assert_confirms_at(&rush.network, &parent, ESTIMATE);
}

/// Twelve payments are too few to raise the estimate for six blocks.
#[test]
fn the_first_close_reaches_the_next_block() {
    let channel = Channel::open();
    channel.pay("3");
    Crowd::new(&channel.network, &channel.payer).pay(12, 40);

    let closing = channel.receiver.json(&["channel", "close", "earn"]);
    assert_eq!(channel.receiver.json(&["channel", "close", "earn"]), closing);
    assert_confirms_at(&channel.network, closing["txid"].as_str().unwrap(), ESTIMATE);
}

#[test]
#[ignore = "long"]
fn a_closing_that_just_fits_needs_no_child() {
    let channel = Channel::open();
    channel.pay("3");
    Crowd::new(&channel.network, &channel.payer).pay(9, 40);

    let closing = channel.receiver.json(&["channel", "close", "earn"]);
    assert_confirms_at(&channel.network, closing["txid"].as_str().unwrap(), 1_000);
}

#[test]
#[ignore = "long"]
fn a_claim_reaches_the_next_block() {
    let swap = Swap::agree();
    swap.alice_next();
    swap.first.mine(1);
    swap.bob_next();
    swap.second.mine(1);
    Crowd::new(&swap.second, &swap.bob[1]).pay(12, 40);

    let claim = swap.alice[0].json(&["swap", "next", &swap.state(0), "--yes"]);
    assert_confirms_at(&swap.second, claim["txid"].as_str().unwrap(), ESTIMATE);
}
