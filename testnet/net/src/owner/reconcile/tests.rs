//! Tables of what [`reconcile`] decides, and random sequences against a model of the nodes.

mod model;

use std::time::Duration;

use tally_primitives::random::Random;
use tally_process::system::End;
use tally_testnet_core::topology::Link;

use super::{Effect, STOP_LIMIT};
use crate::owner::desired::{Desired, Route};
use crate::owner::observed::{Call, MEND_AFTER, RESTART_DELAY};
use model::{HASH_RATE, World};

const LINK: Link = Link { from: 1, to: 0 };

/// The effects in short: the node's index, and what is done to it.
fn describe(effects: &[Effect]) -> Vec<String> {
    let call = |call: &Call| match call {
        Call::AskLimit => "ask".to_owned(),
        Call::SetLimit { limit, .. } => format!("limit {limit}"),
        Call::SetDate { ahead_seconds } => format!("date {ahead_seconds}"),
        Call::Disconnect { address } => format!("disconnect {address}"),
        Call::Connect { address } => format!("connect {address}"),
        Call::Redial { address } => format!("redial {address}"),
    };
    let effect = |effect: &Effect| match effect {
        Effect::Start(node, start) => format!("{node}: start, {} H/s, date {}", start.limit, start.ahead_seconds),
        Effect::End(node, how) => format!("{node}: {how:?}"),
        Effect::Call(node, calls) => format!("{node}: {}", Vec::from_iter(calls.iter().map(call)).join(", ")),
    };
    effects.iter().map(effect).collect()
}

#[test]
fn each_control_has_its_effects() {
    type Control = fn(&mut Desired);
    let table: [(&str, Control, &[&str]); 10] = [
        ("nothing", |_| {}, &[]),
        ("kill", |desired| desired.nodes[1].should_run = false, &["1: Kill"]),
        ("restart", |desired| desired.restart(0), &["0: Ask"]),
        ("save", |desired| desired.halt = Some(End::Ask), &["0: Ask", "1: Ask"]),
        ("restore", |desired| desired.halt = Some(End::Kill), &["0: Kill", "1: Kill"]),
        ("cut", |desired| drop(desired.set_cut(&[LINK], true)), &["1: disconnect 127.0.0.1:1000"]),
        ("speed", |desired| desired.set_speed(0.5), &["0: limit 50", "1: limit 50"]),
        ("the same limit", |desired| desired.set_hash_rate(1, HASH_RATE), &["1: limit 100"]),
        ("attack", |desired| desired.is_held_by_attack = true, &["0: ask, limit 0", "1: ask, limit 0"]),
        ("date", |desired| desired.ahead_seconds = 7, &["0: date 7", "1: date 7"]),
    ];

    for (name, control, expected) in table {
        let mut world = World::running(2);
        control(&mut world.desired);
        assert_eq!(describe(&world.effects()), expected, "{name}");
    }
}

#[test]
fn a_slow_link_moves_to_its_proxy() {
    let mut world = World::running(2);
    world.desired.links.get_mut(&LINK).unwrap().route = Route::Through("127.0.0.1:9".parse().unwrap());

    assert_eq!(describe(&world.effects()), ["1: disconnect 127.0.0.1:1000, connect 127.0.0.1:9"]);
}

#[test]
fn a_crashed_node_returns_as_it_is_desired_now() {
    let mut world = World::running(2);
    world.crash(0);
    world.desired.ahead_seconds = 7;
    world.desired.is_held_by_attack = true;
    assert_eq!(describe(&world.round(Duration::ZERO)), ["1: ask, limit 0, date 7, disconnect 127.0.0.1:1000"]);

    assert_eq!(describe(&world.round(RESTART_DELAY)), ["0: start, 0 H/s, date 7"]);
    assert_eq!(describe(&world.round(Duration::ZERO)), ["1: connect 127.0.0.1:1000"]);
}

#[test]
fn no_node_dials_over_a_cut_link() {
    let mut world = World::running(3);
    let link = Link { from: 2, to: 1 };
    assert_eq!(world.desired.set_cut(&[link], true), [link]);
    assert_eq!(world.desired.set_cut(&[link], true), [], "it is cut already");

    for (is_cut, peers) in [(true, 1), (false, 2)] {
        assert_eq!(world.desired.set_cut(&[link], is_cut).is_empty(), is_cut);
        world.desired.restart(2);
        world.settle();
        assert_eq!(world.process(2).dials.len(), peers);
    }
}

#[test]
fn a_node_that_does_not_stop_is_killed() {
    let mut world = World::running(1);
    world.set_hanging(0, true);
    world.desired.restart(0);

    assert_eq!(describe(&world.round(Duration::ZERO)), ["0: Ask"]);
    assert!(world.round(STOP_LIMIT / 2).is_empty());
    assert_eq!(describe(&world.round(STOP_LIMIT / 2)), ["0: Kill"]);
}

#[test]
fn only_a_link_that_stays_broken_is_dialled_again() {
    let mut world = World::running(2);
    world.survey_finds(&[]);
    assert!(world.round(Duration::ZERO).is_empty());
    assert_eq!(describe(&world.round(MEND_AFTER)), ["1: redial 127.0.0.1:1000"]);

    world.round(Duration::ZERO);
    world.survey_finds(&[]);
    world.survey_finds(&[LINK]);
    assert!(world.round(MEND_AFTER).is_empty(), "it has come back by itself");

    world.desired.kill(0);
    world.settle();
    world.survey_finds(&[]);
    assert!(world.round(MEND_AFTER).is_empty(), "a node that is down has no broken links");
}

#[test]
fn a_cut_link_that_is_connected_is_closed_again() {
    let mut world = World::running(2);
    world.desired.set_cut(&[LINK], true);
    world.settle();

    world.survey_finds(&[LINK]);
    assert!(world.round(Duration::ZERO).is_empty());
    assert_eq!(describe(&world.round(MEND_AFTER)), ["1: disconnect 127.0.0.1:1000"]);

    world.survey_finds(&[]);
    assert!(world.round(MEND_AFTER).is_empty());
}

#[test]
fn isolated_nodes_start_but_do_not_dial() {
    let mut world = World::new(2, 0);
    world.desired.is_isolated = true;
    world.settle();
    assert!(world.process(1).dials.is_empty());

    world.desired.is_isolated = false;
    assert_eq!(describe(&world.effects()), ["1: connect 127.0.0.1:1000"]);
}

#[test]
fn a_limit_set_by_rpc_stays_until_a_control() {
    let mut world = World::running(1);
    world.process(0).limit = 3.0;

    for (is_held, limit) in [(false, 3.0), (true, 0.0), (false, 3.0)] {
        world.desired.is_held_by_attack = is_held;
        world.settle();
        assert_eq!(world.process(0).limit, limit);
    }

    world.desired.set_speed(1.0);
    world.settle();
    assert_eq!(world.process(0).limit, HASH_RATE);
}

/// Controls, crashes and hanging nodes in any order. Afterwards, nothing hangs, and every start succeeds.
fn play_random_sequence(seed: u64) {
    let mut random = Random::new(seed);
    let mut world = World::new(1 + random.index(5), seed);

    for _ in 0..random.between(1, 40) {
        world.do_something(&mut random);
        for _ in 0..random.below(3) {
            world.round(Duration::from_millis(random.below(1_500)));
        }
    }

    world.end_all_faults();
    world.settle();
    assert_eq!(world.difference(), None, "seed {seed}");
}

#[test]
fn random_sequences_end_as_desired() {
    (0..100).for_each(play_random_sequence);
}

#[test]
#[ignore = "long"]
fn ten_thousand_sequences_end_as_desired() {
    (100..10_100).for_each(play_random_sequence);
}
