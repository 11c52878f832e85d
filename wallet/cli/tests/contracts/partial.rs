//! Payments of several signers, and of an heir.

use serde_json::{Value, json};
use tally_testing::port::ClosedPort;

use super::support::{Network, Person, TALLY, alice_and_bob};

/// Three people add the same policy. Returns its address.
pub fn family(people: [&Person; 3], text: &str) -> String {
    let keys = people.map(Person::key);
    let options = ["alice", "bob", "carol"].iter().zip(&keys).map(|(name, key)| format!("--key={name}={key}"));
    let options: Vec<String> = options.collect();
    let mut command = vec!["policy", "add", "family", text];
    command.extend(options.iter().map(String::as_str));
    let shown = people[0].json(&command);
    // The others add the text that the first one sends them.
    for person in &people[1..] {
        assert_eq!(
            person.json(&["policy", "add", "family", shown["text"].as_str().unwrap()])["address"],
            shown["address"]
        );
    }
    shown["address"].as_str().unwrap().to_owned()
}

/// The balance of all policies that somebody knows.
pub fn held(person: &Person) -> u64 {
    let policies = person.json(&["policy", "list"]);
    policies.as_array().unwrap().iter().map(|policy| policy["confirmed"].as_u64().unwrap()).sum()
}

#[test]
fn two_of_three_sign_offline_in_any_order() {
    let network = Network::start("family");
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| network.wallet(name));
    network.fund(&alice);
    let address = family([&alice, &bob, &carol], "2 of (alice, bob, carol)");
    alice.json(&["send", &address, "20", "--yes"]);
    network.mine(1);
    assert_eq!((held(&alice), held(&bob), held(&carol)), (20 * TALLY, 20 * TALLY, 20 * TALLY));
    // In the first payment Bob and Carol sign in turn, in the second each signs a copy. Alice's key stays offline.
    for (amount, in_turn) in [("5", true), ("6", false)] {
        let to = carol.address();
        let made = bob.path("new.partial");
        bob.json(&["partial", "create", &to, amount, "--from", "family", "--output", &made, "--memo", "roof"]);
        // Signing needs no node.
        let closed = ClosedPort::hold();
        let offline = ["--rpc", &closed.url()];
        let sign = |person: &Person, from: &str, to: &str| {
            let signed = ["partial", "sign", from, "--yes", "--output", to];
            person.json(&[&signed[..], &offline].concat())
        };
        let [first, second] = [bob.path("first.partial"), bob.path("second.partial")];
        let seen = sign(&carol, &made, &first);
        assert_eq!((&seen["complete"], &seen["memo"]), (&json!(false), &json!("roof")));
        assert_eq!(seen["signed"][0]["name"], "carol");
        let refused = bob.error(1, &["partial", "broadcast", &first]);
        assert!(refused.contains("it lacks"), "{refused}");
        assert_eq!(bob.error(1, &["broadcast", &first]), refused);
        // The short commands do the same.
        let (complete, broadcast) = match in_turn {
            true => (sign(&bob, &first, &second), &["partial", "broadcast"][..]),
            false => {
                bob.json(&[&["sign", &made, "--yes", "--output", &second][..], &offline].concat());
                let combined = bob.json(&[&["combine", &second, &first, "--output", &second][..], &offline].concat());
                (combined, &["broadcast"][..])
            }
        };
        assert_eq!(complete["complete"], true);
        let sent = bob.json(&[broadcast, &[&second]].concat());
        assert_eq!(sent["txid"], complete["txid"], "signatures do not change the id");
        network.mine(1);
    }
    assert_eq!(carol.confirmed(), 11 * TALLY);
    let left = held(&alice);
    assert!(left < 9 * TALLY && left > 9 * TALLY - 2000, "{left}");
}

#[test]
fn a_signer_is_not_deceived_about_the_fee() {
    let network = Network::start("fee");
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| network.wallet(name));
    network.fund(&alice);
    let address = family([&alice, &bob, &carol], "2 of (alice, bob, carol)");
    alice.json(&["send", &address, "20", "--yes"]);
    network.mine(1);
    let made = alice.text(&["partial", "create", &bob.address(), "5", "--from", "family"]);
    // A digit was changed in transit.
    let at = made.find("-----BEGIN").unwrap() + 200;
    let digit = if &made[at..=at] == "0" { "1" } else { "0" };
    let damaged = bob.receive("damaged", &format!("{}{digit}{}", &made[..at], &made[at + 1..]));
    let refused = bob.error(1, &["partial", "sign", &damaged, "--yes"]);
    assert!(refused.contains("checksum") && refused.contains("hint: "), "{refused}");
    // Without a terminal and without --yes everything is shown, but nothing is signed.
    let mail = bob.receive("mail", &format!("Hi Bob,\nplease sign:\n{}\nAlice", made.replace('\n', "\n> ")));
    let asked = bob.error(2, &["partial", "sign", &mail]);
    assert!(asked.contains("5.00000000 TALLY") && asked.contains("fee") && asked.contains("no terminal"), "{asked}");
    let stranger = network.wallet("stranger");
    assert!(stranger.error(1, &["partial", "sign", &mail, "--yes"]).contains("no key of this wallet"));
}

#[test]
fn a_signer_must_allow_a_high_fee() {
    let (_network, alice, bob) = alice_and_bob(1);
    let made = alice.path("made");
    alice.json(&[
        "partial",
        "create",
        &bob.address(),
        "1",
        "--fee-rate",
        "100000",
        "--max-fee",
        "1",
        "--output",
        &made,
    ]);

    let sign = ["partial", "sign", &made, "--yes"];
    let refused = alice.error(1, &sign);
    assert!(refused.contains("above the limit of 0.10000000 TALLY") && refused.contains("--max-fee"), "{refused}");
    alice.error(1, &[&sign[..], &["--max-fee", "0.2"]].concat());
    assert_eq!(alice.json(&[&sign[..], &["--max-fee", "0.26"]].concat())["complete"], true);
}

#[test]
fn an_offline_wallet_signs_for_a_watching_one() {
    let network = Network::start("cold");
    let cold = network.wallet("cold");
    let xpub = cold.json(&["xpub"])["xpub"].as_str().unwrap().to_owned();
    let watching = network.wallet_with("watching", &["--watch", &xpub]);
    network.fund(&watching);
    let [made, signed] = [cold.path("made"), cold.path("signed")];
    let bob = network.wallet("bob");
    watching.json(&["partial", "create", &bob.address(), "12.5", "--output", &made]);
    assert!(watching.error(1, &["partial", "sign", &made, "--yes"]).contains("is watch-only"));
    let closed = ClosedPort::hold();
    let offline = ["--rpc", &closed.url()];
    let seen = cold.json(&[&["partial", "sign", &made, "--yes", "--output", &signed][..], &offline].concat());
    let own = seen["outputs"].as_array().unwrap().iter().filter(|output| output["label"] == "this wallet").count();
    assert_eq!((own, &seen["complete"]), (1, &json!(true)), "the change is recognised: {seen}");
    watching.json(&["partial", "broadcast", &signed]);
    network.mine(1);
    assert_eq!(bob.confirmed(), 25 * TALLY / 2);
}

#[test]
#[ignore = "long"]
fn the_heir_inherits_after_so_many_blocks() {
    let network = Network::start("heir");
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| network.wallet(name));
    network.fund(&alice);
    let address = family([&alice, &bob, &carol], "alice or (2 of (bob, carol) and older(30 blocks))");
    alice.json(&["send", &address, "20", "--yes"]);
    network.mine(1);
    let paid_at = network.height();
    let to = bob.address();
    let create = ["partial", "create", &to, "max", "--from", "family", "--way", "2", "--output"];
    let early = bob.error(1, &[&create[..], &["x"]].concat());
    assert!(early.contains(&format!("from block {} on", paid_at + 30)), "{early}");
    // The next block is the first that may contain it.
    network.mine_until(paid_at + 28);
    bob.error(1, &[&create[..], &["x"]].concat());
    network.mine(1);
    let [made, signed] = [bob.path("made"), bob.path("signed")];
    bob.json(&[&create[..], &[&made]].concat());
    carol.json(&["partial", "sign", &made, "--yes", "--output", &signed]);
    bob.json(&["partial", "sign", &signed, "--yes", "--output", &signed]);
    let txid = bob.json(&["partial", "broadcast", &signed])["txid"].clone();
    network.mine(1);
    assert!(bob.confirmed() > 20 * TALLY - 1000);
    // Alice's branch stays hidden.
    let spent: Value = network.client.call("getrawtransaction", vec![txid, json!(1)]).unwrap();
    let branches = &spent["vin"][0]["witness"]["policy"]["threshold"]["of"];
    assert!(branches[0].get("opaque").is_some() && branches[1].get("threshold").is_some(), "{spent}");
}

#[test]
#[ignore = "long"]
fn a_secret_unlocks_a_payment() {
    let network = Network::start("secret");
    let [alice, bob] = ["alice", "bob"].map(|name| network.wallet(name));
    network.fund(&alice);
    let secret = bob.path("secret");
    let hash = bob.json(&["policy", "secret", &secret])["hash"].as_str().unwrap().to_owned();
    bob.error(1, &["policy", "secret", &secret]);
    let text = format!("(bob={} and hash({hash})) or (alice={} and after(500))", bob.key(), alice.key());
    let address = alice.json(&["policy", "add", "parcel", &text])["address"].as_str().unwrap().to_owned();
    bob.json(&["policy", "add", "parcel", &text]);
    alice.json(&["send", &address, "3", "--yes"]);
    network.mine(1);
    let [made, signed] = [bob.path("made"), bob.path("signed")];
    bob.json(&["partial", "create", &bob.address(), "max", "--from", "parcel", "--output", &made]);
    bob.json(&["partial", "sign", &made, "--yes", "--output", &signed]);
    assert!(bob.error(1, &["partial", "finalise", &signed]).contains("the secret of"));
    bob.json(&["partial", "sign", &made, "--yes", "--secret-file", &secret, "--output", &signed]);
    bob.json(&["partial", "broadcast", &signed]);
    network.mine(1);
    assert!(bob.confirmed() > 3 * TALLY - 1000);
}
