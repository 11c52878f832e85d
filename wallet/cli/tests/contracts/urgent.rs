//! Everyday commands do what is urgent for a swap.

use std::fs;
use std::time::Duration;

use tally_wallet_library::files::replace::FileLock;
use tally_wallet_library::files::wallet_file::Closed;

use super::support::{Person, TALLY};
use super::swap::{Swap, assert_nearly};

const CLAIMS: &str = "so the wallet claims the partner's coins";
const REFUNDS: &str = "so the wallet takes your coins back";

impl Swap {
    /// A block has each payment.
    fn paid() -> Swap {
        let swap = Swap::agree();
        swap.alice_next();
        swap.first.mine(1);
        swap.bob_next();
        swap.second.mine(1);
        swap
    }

    /// A block has Alice's claim.
    fn claimed() -> Swap {
        let swap = Swap::paid();
        swap.alice_next();
        swap.second.mine(1);
        swap
    }
}

fn said_by_balance(person: &Person) -> String {
    person.error(0, &["balance"])
}

fn encrypt(person: &Person) {
    let passphrase = person.receive("passphrase", "correct horse");
    person.text(&["passphrase", "--new-passphrase-file", &passphrase]);
}

fn kept_contracts(person: &Person) -> String {
    let file = Closed::read(&person.file).unwrap().open(None).unwrap();
    serde_json::to_string(&file.state().contracts).unwrap()
}

#[test]
fn the_receiving_wallet_claims_alone() {
    let swap = Swap::claimed();
    fs::remove_file(swap.state(1)).unwrap();
    encrypt(&swap.bob[1]);

    let ended = swap.bob[0].run(&["balance"]);
    assert!(ended.stderr.contains(CLAIMS), "{ended:?}");
    assert!(ended.stderr.contains("a fee of 0.00000350 TALLY, and 9.99999650 TALLY remain"), "{ended:?}");
    assert!(ended.stdout.lines().any(|row| row.starts_with("pending") && row.contains("9.99999650")), "{ended:?}");
    assert_eq!(said_by_balance(&swap.bob[0]), "");

    swap.first.mine(1);
    assert_nearly(swap.bob[0].confirmed(), 10);
    swap.first.mine(100);
    said_by_balance(&swap.bob[0]);
    assert_eq!(kept_contracts(&swap.bob[0]), "{}");
}

#[test]
#[ignore = "long"]
fn the_paying_wallet_claims_without_a_lock() {
    let swap = Swap::claimed();
    let _lock = FileLock::acquire(&swap.bob[0].file, Duration::ZERO).unwrap();

    assert!(swap.bob[1].error(0, &["policy", "list"]).contains(CLAIMS));
    swap.first.mine(1);
    assert_eq!(swap.bob_next(), "done");
}

#[test]
#[ignore = "long"]
fn a_closed_wallet_gets_command_and_deadline() {
    let swap = Swap::claimed();
    encrypt(&swap.bob[0]);

    let said = said_by_balance(&swap.bob[1]);
    let end = swap.refund_height("first");
    assert!(said.starts_with("warning: ") && said.contains("needs its passphrase"), "{said}");
    assert!(
        said.contains("swap next ") && said.contains(&format!("before block {}: from block {end} of first", end - 6)),
        "{said}"
    );

    fs::remove_file(swap.state(1)).unwrap();
    assert!(said_by_balance(&swap.bob[1]).contains(" balance` before block"));

    swap.first.mine_until(end - 3);
    assert!(said_by_balance(&swap.bob[1]).contains(" balance` now"));
}

#[test]
#[ignore = "long"]
fn the_exceptions_send_nothing() {
    let swap = Swap::claimed();
    let bob = &swap.bob[1];

    bob.text(&["orders"]);
    bob.text(&["send", &swap.alice[1].address(), "1", "--dry-run"]);
    bob.run(&["cancel", "00000000", "--yes"]);
    bob.run(&["abandon", "1", "--yes"]);
    assert_eq!(swap.first.mempool().len(), 0);

    assert!(bob.run(&["transaction", "00000000"]).stderr.contains(CLAIMS), "a failing command meets deadlines too");
}

#[test]
#[ignore = "long"]
fn no_everyday_command_reveals_or_stores_the_secret() {
    let swap = Swap::paid();
    let state: serde_json::Value = serde_json::from_slice(&fs::read(swap.state(0)).unwrap()).unwrap();
    let secret = state["secret"].as_str().unwrap();

    for wallet in &swap.alice {
        assert_eq!(said_by_balance(wallet), "");
        assert!(kept_contracts(wallet).contains("swap"));
        assert!(!kept_contracts(wallet).contains(secret));
    }
    assert_eq!(swap.second.mempool().len(), 0);
}

#[test]
#[ignore = "long"]
fn a_lost_claim_is_sent_after_its_deadline() {
    let mut swap = Swap::paid();
    assert_eq!(swap.alice_next(), "claimed");
    let end = swap.refund_height("second");
    fs::remove_file(swap.state(0)).unwrap();
    swap.second.lose_mempool();
    swap.second.mine_until(end + 1);

    assert!(said_by_balance(&swap.alice[1]).contains(CLAIMS));
    swap.second.mine(1);
    assert!(swap.alice[1].confirmed() > 24 * TALLY);
}

#[test]
#[ignore = "long"]
fn a_refund_needs_no_other_network() {
    let mut swap = Swap::paid();
    let end = swap.refund_height("second");
    swap.second.mine_until(end - 2);
    assert_eq!(said_by_balance(&swap.bob[1]), "");

    swap.first.stop();
    assert!(said_by_balance(&swap.bob[1]).contains("the partner can take both payments"));
    swap.second.mine(1);
    assert!(said_by_balance(&swap.bob[1]).contains(REFUNDS));

    swap.second.mine(1);
    assert_eq!(said_by_balance(&swap.bob[1]), "");
    assert_nearly(swap.bob[1].confirmed(), 50);
}

#[test]
#[ignore = "long"]
fn a_finished_swap_is_not_refunded() {
    let swap = Swap::claimed();
    swap.first.mine_until(swap.refund_height("first"));

    assert_eq!(said_by_balance(&swap.alice[0]), "");
    assert_eq!(swap.first.mempool().len(), 0);
}

#[test]
#[ignore = "long"]
fn the_owner_can_make_the_refund() {
    let swap = Swap::paid();
    let bob = &swap.bob[1];
    let name = bob.json(&["policy", "list"])[0]["name"].as_str().unwrap().to_owned();
    let to = swap.alice[1].address();
    swap.second.mine_until(swap.refund_height("second"));

    bob.json(&["send", &to, "max", "--from", &name, "--yes"]);
    swap.second.mine(1);
    assert_nearly(swap.alice[1].confirmed(), 25);
}

#[test]
#[ignore = "long"]
fn a_late_refund_is_kept_for_a_reorg() {
    let mut swap = Swap::paid();
    swap.second.mine_until(swap.refund_height("second") + 100);
    assert!(said_by_balance(&swap.bob[1]).contains(REFUNDS));
    swap.second.mine(1);
    said_by_balance(&swap.bob[1]);

    swap.second.undo_block();
    swap.second.lose_mempool();
    assert!(said_by_balance(&swap.bob[1]).contains(REFUNDS));
}

#[test]
#[ignore = "long"]
fn forgetting_the_policy_ends_the_warnings() {
    let mut swap = Swap::claimed();
    swap.first.stop();
    let bob = &swap.bob[1];
    assert!(said_by_balance(bob).contains("cannot continue"));

    let name = bob.json(&["policy", "list"])[0]["name"].as_str().unwrap().to_owned();
    bob.text(&["policy", "forget", &name, "--yes"]);
    assert_eq!(said_by_balance(bob), "");
}

#[test]
#[ignore = "long"]
fn an_absent_wallet_keeps_its_path() {
    let swap = Swap::claimed();
    let [get, give] = &swap.bob;

    // Both wallet files have the same name.
    fs::rename(&give.file, give.path("away")).unwrap();
    assert!(said_by_balance(get).contains("cannot continue"));
    fs::rename(give.path("away"), &give.file).unwrap();
    assert!(said_by_balance(get).contains(CLAIMS));
}
