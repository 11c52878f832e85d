//! A world that somebody plays with.

mod attackers;
mod determinism;
mod links;
mod money;
mod network;
mod settings;

use tally_sim::play::{Action, Play, Settings};

/// A small, quiet network.
fn small(seed: u32) -> Settings {
    Settings { seed, nodes: 6, payments_a_minute: 0, ..Settings::default() }
}

fn play(settings: Settings) -> Play {
    Play::new(settings).expect("good settings")
}

/// Lets virtual seconds pass.
fn wait(play: &mut Play, seconds: u64) {
    play.run_until(play.now_ms() + 1_000 * seconds);
}

fn act(play: &mut Play, action: Action) {
    let text = format!("{action:?}");
    play.act(action).unwrap_or_else(|refusal| panic!("{text}: {refusal}"));
}

fn payment(from: usize, to: usize, amount: &str, node: Option<usize>) -> Action {
    Action::Pay { from, to, amount: amount.to_owned(), node, fee_rate: None, confirm_within: None }
}

/// Stops all miners, and waits until every block has reached every node.
fn settle(play: &mut Play) {
    act(play, Action::Speed { factor: 0.0 });
    wait(play, 10);
}

/// The heights of all nodes.
fn heights(play: &Play) -> Vec<u32> {
    (0..play.settings().nodes).map(|node| play.world().height(node)).collect()
}

/// Whether all nodes of the network run and have the same tip.
fn agree(play: &Play) -> bool {
    let tip = |node| play.world().node(node).map(|node| node.chain().tip().hash);
    let first = tip(0);
    first.is_some() && (1..play.settings().nodes).all(|node| tip(node) == first)
}
