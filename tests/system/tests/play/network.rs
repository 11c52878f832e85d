//! Links and nodes that go and come back, and miners that change their minds.

use tally_sim::play::{Action, Done, Play, Settings};
use tally_sim::world::news::What;

use super::{act, agree, heights, play, settle, small, wait};

/// "Within a few seconds".
const SOON_SECONDS: u64 = 4;

#[test]
fn all_nodes_follow_one_chain() {
    let mut play = play(small(1));
    let begun = play.world().height(0);
    wait(&mut play, 600);
    settle(&mut play);
    assert!(agree(&play), "{:?}", heights(&play));
    let found = play.world().height(0) - begun;
    assert!((40..=80).contains(&found), "{found} blocks in 60 spacings");
}

#[test]
fn a_partition_makes_two_branches() {
    let mut play = play(small(2));
    wait(&mut play, 5);
    let cut = play.act(Action::Partition { side: vec![0, 1, 2] }).expect("two sides");
    assert_eq!(cut, Done::Cut { links: vec![(0, 3), (0, 5), (2, 3)] });
    for node in [0, 0, 4] {
        act(&mut play, Action::Mine { node, blocks: None });
        wait(&mut play, 2);
    }
    act(&mut play, Action::Speed { factor: 0.0 });
    wait(&mut play, 60);
    let branches = play.branches();
    let sides: Vec<Vec<usize>> = branches.iter().map(|branch| branch.nodes.clone()).collect();
    assert!(sides.contains(&vec![0, 1, 2]) && sides.contains(&vec![3, 4, 5]), "{branches:?}");

    act(&mut play, Action::Heal { a: None, b: None });
    wait(&mut play, SOON_SECONDS);
    assert!(agree(&play), "{:?}", heights(&play));
    assert_eq!(play.world().violations(), Vec::<String>::new());
}

#[test]
fn a_healed_link_connects_soon() {
    let mut play = play(Settings { nodes: 2, ..small(3) });
    // So long apart that the nodes hardly try any more.
    act(&mut play, Action::Cut { a: 0, b: 1 });
    assert!(play.is_cut(1, 0));
    wait(&mut play, 1_000);
    assert!(!agree(&play));
    act(&mut play, Action::Speed { factor: 0.0 });
    act(&mut play, Action::Heal { a: Some(1), b: Some(0) });
    wait(&mut play, SOON_SECONDS);
    assert!(agree(&play), "{:?}", heights(&play));
}

/// Lets node 0 mine a block, and returns the neighbours from which node 1 gets something new.
fn senders_to_node_1(play: &mut Play) -> Vec<usize> {
    play.take_news();
    act(play, Action::Mine { node: 0, blocks: None });
    wait(play, SOON_SECONDS);

    let senders = play.take_news().into_iter().filter_map(|news| match news.what {
        What::Arrived { from, to: 1, .. } => Some(from),
        _ => None,
    });
    senders.collect()
}

#[test]
fn only_the_cut_link_is_silent() {
    // Each of three nodes is linked to both others.
    let mut play = play(Settings { nodes: 3, ..small(4) });
    settle(&mut play);
    assert_eq!(senders_to_node_1(&mut play), [0]);

    act(&mut play, Action::Cut { a: 0, b: 1 });
    assert_eq!(senders_to_node_1(&mut play), [2]);
    assert!(agree(&play), "{:?}", heights(&play));
}

#[test]
fn a_killed_node_comes_back() {
    let mut play = play(small(5));
    wait(&mut play, 5);
    act(&mut play, Action::Kill { node: 3 });
    assert!(play.act(Action::Mine { node: 3, blocks: None }).is_err());
    wait(&mut play, 300);
    assert!(play.world().node(3).is_none());
    act(&mut play, Action::Speed { factor: 0.0 });
    wait(&mut play, 5);
    act(&mut play, Action::Start { node: 3 });
    wait(&mut play, SOON_SECONDS);
    assert!(agree(&play), "{:?}", heights(&play));
}

/// Blocks that are found in the next spacings.
fn found_in(play: &mut Play, spacings: u64) -> f64 {
    let before = play.world().blocks_mined();
    wait(play, 10 * spacings);
    (play.world().blocks_mined() - before) as f64 / spacings as f64
}

#[test]
fn the_difficulty_follows_the_hash_rate() {
    let mut play = play(Settings { half_life_blocks: 20, ..small(6) });
    let usual = found_in(&mut play, 300);
    assert!((0.85..1.15).contains(&usual), "{usual} blocks in a spacing");
    for node in 0..6 {
        act(&mut play, Action::Share { node, share: 800 });
    }
    let first = found_in(&mut play, 5);
    assert!(first > 4.0, "{first} blocks in a spacing right after the hash rate has grown eightfold");
    wait(&mut play, 2_000);
    let later = found_in(&mut play, 300);
    assert!((0.85..1.15).contains(&later), "{later} blocks in a spacing when the difficulty has followed");
    act(&mut play, Action::Speed { factor: 0.1 });
    let slow = found_in(&mut play, 30);
    assert!(slow < 0.6, "{slow} blocks in a spacing right after the hash rate has fallen to a tenth");
    wait(&mut play, 3_000);
    let later = found_in(&mut play, 300);
    assert!((0.85..1.15).contains(&later), "{later} blocks in a spacing when the difficulty has followed");
}

#[test]
fn blocks_belong_to_the_miners_by_hash_rate() {
    let shares = vec![100, 0, 300, 0, 0, 0];
    let mut play = play(Settings { shares, half_life_blocks: 0, ..small(7) });
    play.take_news();
    wait(&mut play, 6_000);
    let mut found = [0; 6];
    for news in play.take_news() {
        if let What::Mined { node, .. } = news.what {
            found[node] += 1;
        }
    }
    let all: i32 = found.iter().sum();
    let share = f64::from(found[2]) / f64::from(all);
    assert!(all > 500 && (0.70..0.80).contains(&share), "{found:?}");
    assert_eq!((found[1], found[3]), (0, 0));
}
