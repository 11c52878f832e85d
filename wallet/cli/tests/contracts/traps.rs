//! Terms that nobody would accept knowingly.

use super::support::{Network, Person};
use super::swap::Swap;

#[test]
fn swaps_of_worthless_amounts_are_refused() {
    let swap = Swap::agree();
    let there = swap.alice[1].file.to_str().unwrap();
    for (give, get) in [("0", "1"), ("1", "0.00000299")] {
        let offer = ["swap", "offer", "trap", "--give", give, "--get", get, "--other-wallet", there];
        assert!(swap.alice[0].error(1, &offer).contains("is too little"));
    }
    assert!(!std::path::Path::new(&swap.alice[0].path("trap")).exists());
}

#[test]
fn a_swap_locked_for_years_is_asked_about_and_refused() {
    let swap = Swap::agree();
    let [there, here] = [&swap.alice[1], &swap.bob[0]].map(|person| person.file.to_str().unwrap());
    let terms = ["--give", "0.000004", "--get", "1", "--lock", "2000000000", "--other-wallet", there];
    let command = [&["swap", "offer", "trap"][..], &terms].concat();
    assert!(swap.alice[0].error(2, &command).contains("use --yes"));

    let offer = swap.alice[0].run(&[&command[..], &["--yes"]].concat());
    assert!(offer.stderr.contains("warning: 0.00000400 TALLY of first are locked until block 40000000"), "{offer:?}");
    assert!(offer.stderr.contains("warning: 0.00000400 TALLY of first are hardly worth it"), "{offer:?}");

    let offer = swap.bob[1].receive("trap", &offer.stdout);
    let refusal = swap.bob[1].error(1, &["swap", "accept", "trapped", &offer, "--yes", "--other-wallet", here]);
    assert!(refusal.contains("1.00000000 TALLY of second are locked until block 20000000"), "{refusal}");
    assert!(!std::path::Path::new(&swap.bob[1].path("trapped")).exists());
}

/// It can give out keys, but never sign with them.
#[test]
#[ignore = "long"]
fn a_wallet_that_only_watches_is_refused() {
    let swap = Swap::agree();
    let ([alice, there], [bob, here]) = (&swap.alice, &swap.bob);
    let watching = |network: &Network, person: &Person| {
        let xpub = person.json(&["xpub"])["xpub"].as_str().unwrap().to_owned();
        network.wallet_with("watching", &["--watch", &xpub])
    };
    let [first, second] = [watching(&swap.first, bob), watching(&swap.second, there)];
    let offer = ["swap", "offer", "trap", "--give", "1", "--get", "1", "--other-wallet"];
    let [good, bad] = [there, &second].map(|other| [&offer[..], &[other.file.to_str().unwrap()]].concat());
    // The message says which of the two it is.
    assert!(alice.error(1, &bad).contains(&format!("{} is watch-only", second.file.display())));
    let offer = here.receive("trap", &alice.text(&good));
    let accept = ["swap", "accept", "trapped", &offer, "--yes", "--other-wallet", first.file.to_str().unwrap()];
    assert!(here.error(1, &accept).contains("is watch-only"));

    let (key, address) = (bob.key(), bob.address());
    let open = ["channel", "open", "pay", &key, &address, "1", "--yes"];
    assert!(first.error(1, &open).contains("is watch-only"));
    let opening = bob.receive("opening", &alice.text(&open));
    let accept = ["channel", "accept", "earn", &opening, "--confirmations", "0"];
    assert!(first.error(1, &accept).contains("is watch-only"));
    assert_eq!(bob.json(&accept)["state"], "open");
}

#[test]
fn a_channel_locked_for_years_is_shown() {
    let network = Network::start("years");
    let [payer, receiver] = ["payer", "receiver"].map(|name| network.wallet(name));
    network.fund(&payer);
    let (key, address) = (receiver.key(), receiver.address());
    let open = |amount, lock| payer.run(&["channel", "open", "pay", &key, &address, amount, "--lock", lock, "--yes"]);
    assert_eq!(open("0", "100").code, 2);
    let opened = open("1", "4294967295");
    assert!(opened.code == 0 && opened.stderr.contains("warning: 1.00000000 TALLY of years are locked"), "{opened:?}");
}

#[test]
fn a_terminal_asks_before_a_trap() {
    let swap = Swap::agree();
    let there = swap.alice[1].file.to_str().unwrap();
    let offer = ["swap", "offer", "trap", "--give", "1", "--get", "1", "--lock", "200000", "--other-wallet", there];
    let mut terminal = swap.alice[0].terminal(&offer);
    terminal.answer("Continue anyway?", "n");
    assert!(terminal.finish_with(1).contains("nothing was offered"));
    assert!(!std::path::Path::new(&swap.alice[0].path("trap")).exists());
}
