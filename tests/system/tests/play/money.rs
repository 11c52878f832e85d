//! Money moves between people, and nobody makes or loses any.

use tally_primitives::units::Amount;
use tally_sim::play::{Action, Done, Play, Settings};
use tally_sim::world::news::What;

use super::{act, agree, payment, play, settle, small, wait};

fn balances(play: &Play) -> Vec<u64> {
    let balance = |person| play.balance(person).expect("all homes run").to_notches();
    (0..play.people().len()).map(balance).collect()
}

/// What the coins of a node's chain are worth.
fn supply(play: &Play) -> u64 {
    play.world().node(0).expect("it runs").chain().coin_stats().total.to_notches()
}

#[test]
fn money_is_neither_made_nor_lost() {
    let mut play = play(Settings { payments_a_minute: 120, people: 5, ..small(1) });
    for side in [vec![0, 1, 2], vec![0, 3], vec![5]] {
        wait(&mut play, 60);
        act(&mut play, Action::Partition { side });
        wait(&mut play, 60);
        act(&mut play, Action::Heal { a: None, b: None });
    }
    wait(&mut play, 30);
    settle(&mut play);
    assert!(agree(&play));
    assert!(play.summary().payments > 300, "{:?}", play.summary());
    assert_eq!(balances(&play).iter().sum::<u64>(), supply(&play));
    assert_eq!(play.world().violations(), Vec::<String>::new());
}

#[test]
fn a_payment_arrives_with_a_block() {
    let mut play = play(small(2));
    wait(&mut play, 5);
    act(&mut play, Action::Speed { factor: 0.0 });
    let before = balances(&play);
    let amount = Amount::from_tally(150).expect("it fits");
    let Ok(Done::Paid { txid, fee }) = play.act(payment(0, 1, &amount.short(), None)) else {
        panic!("Alice has 1,000 TALLY");
    };
    wait(&mut play, 3);
    assert_eq!(balances(&play), before, "no block has it yet");
    assert!((0..6).all(|node| play.world().node(node).is_some_and(|node| node.mempool().contains(&txid))));
    act(&mut play, Action::Mine { node: 4, blocks: None });
    wait(&mut play, 3);
    let after = balances(&play);
    assert_eq!(after[0], before[0] - amount.to_notches() - fee.to_notches());
    assert_eq!(after[1], before[1] + amount.to_notches());
    assert!(play.take_news().iter().any(|news| matches!(news.what, What::Paid { from: 0, to: 1, .. })));
}

#[test]
fn change_can_be_spent_at_once() {
    let mut play = play(small(3));
    wait(&mut play, 5);
    act(&mut play, Action::Speed { factor: 0.0 });
    // Each payment needs the change of the one before.
    for _ in 0..9 {
        let amount = Amount::from_tally(105).expect("it fits");
        act(&mut play, payment(0, 1, &amount.short(), None));
    }
    let refusal = play.act(payment(0, 1, "105", None));
    let refusal = refusal.expect_err("she has less").to_string();
    assert!(refusal.ends_with("to spend, and needs 105.00000000"), "{refusal}");
}

#[test]
fn nobody_pays_by_a_node_that_is_down() {
    let mut play = play(small(4));
    let home = play.people()[1].home;
    act(&mut play, Action::Kill { node: home });
    let amount = Amount::ONE_TALLY;
    let refusal = play.act(payment(1, 0, &amount.short(), None)).expect_err("the home is down");
    assert_eq!(refusal.to_string(), format!("node-{} is down", home + 1));
    assert_eq!(play.balance(1), None);
    act(&mut play, payment(1, 0, &amount.short(), Some(0)));
}
