//! A watch-only wallet prints drafts, which reserve no coins, and which their owner may never sign.

use super::support::{Ended, Network, Person, TALLY, alice_and_bob};

/// Alice signs what her watch-only wallet prints.
struct Office {
    network: Network,
    alice: Person,
    watch: Person,
    bob: Person,
    to_bob: String,
}

impl Office {
    fn open() -> Office {
        let (network, alice, bob) = alice_and_bob(1);
        let watch = network.wallet_with("watch", &["--watch", alice.text(&["xpub"]).trim()]);
        Office { to_bob: bob.address(), network, alice, watch, bob }
    }

    fn draft(&self, amount: &str) -> Ended {
        self.watch.run(&["send", &self.to_bob, amount])
    }

    fn sign(&self, draft: &Ended) {
        let file = self.alice.receive("draft", &draft.stdout);
        self.alice.text(&["sign", &file, "--output", "signed", "--yes"]);
    }

    fn broadcast(&self, draft: &Ended) -> Ended {
        self.sign(draft);
        self.watch.run(&["broadcast", "signed"])
    }

    fn pay(&self, draft: &Ended) {
        let sent = self.broadcast(draft);
        assert_eq!(sent.code, 0, "{sent:?}");
        self.network.mine(1);
    }
}

#[test]
#[ignore = "long"]
fn a_repeated_draft_is_paid_once() {
    for (signed, other) in [(0, "2"), (1, "1")] {
        let office = Office::open();
        let drafts = [office.draft("2"), office.draft("2")];
        office.pay(&drafts[signed]);

        let orders = office.watch.text(&["orders"]);
        assert!(orders.contains("pays one of its recipients") && !orders.contains("To pay, run"), "{orders}");
        assert!(office.watch.error(1, &["retry", other]).contains("pays a recipient"));
        assert_eq!(office.bob.confirmed(), 2 * TALLY);

        // Next month's rent.
        office.pay(&office.draft("2"));
        assert_eq!(office.bob.confirmed(), 4 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn drafts_on_one_coin_leave_no_doubt() {
    for (second_amount, signed) in [("3", 0), ("2", 0), ("2", 1)] {
        let office = Office::open();
        let drafts = [office.draft("2"), office.draft(second_amount)];
        assert_eq!(drafts[0].stderr, "");
        assert!(drafts[1].stderr.contains("of order 1 spends the same coin"), "{:?}", drafts[1]);
        office.pay(&drafts[signed]);

        // Next month's rent.
        office.pay(&office.draft("2"));
        assert_eq!(office.bob.confirmed(), 4 * TALLY);
    }
}

#[test]
#[ignore = "long"]
fn a_refused_broadcast_doubts_no_other_order() {
    let office = Office::open();
    let drafts = [office.draft("2"), office.draft("3")];
    office.pay(&drafts[0]);
    assert_eq!(office.broadcast(&drafts[1]).code, 4);

    office.pay(&office.draft("2"));
    assert_eq!(office.bob.confirmed(), 4 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_drafted_bump_makes_a_doubt_once_it_is_sent() {
    let office = Office::open();
    let parent = office.broadcast(&office.draft("2")).stdout;
    office.broadcast(&office.draft("1"));

    let bump = office.watch.run(&["bump", parent.trim(), "--fee-rate", "9"]);
    assert!(bump.stderr.contains("disappears with it"), "{bump:?}");
    assert!(!office.watch.text(&["orders"]).contains("in doubt"));

    office.sign(&bump);
    office.alice.text(&["broadcast", "signed", "--replace"]);
    assert!(office.draft("1").stdout.contains("This repeats your payment"));
}

#[test]
fn partial_create_names_a_draft_with_its_coin() {
    let office = Office::open();
    office.draft("2");

    let created = office.watch.run(&["partial", "create", &office.to_bob, "3"]);
    assert!(created.code == 0 && created.stderr.contains("of order 1 spends the same coin"), "{created:?}");
}
