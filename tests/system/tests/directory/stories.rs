//! Plays a random story twice on a seeded network, and compares all hashes. The second time, the story is interrupted by
//! what must not matter: commands that only look, pauses, and detours between a `save` and its `restore`.
//!
//! `TALLY_SEEDS=0..200` chooses the stories.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;
use std::{panic, thread};

use serde_json::Value;
use tally_primitives::random::Random;

use super::shell::{Shell, seeds};

const USUAL_SEEDS: Range<u64> = 0..3;
const STEPS: usize = 16;
const NODES: u64 = 4;
const PEOPLE: [&str; 2] = ["alice", "bob"];

const LOOKS: [&str; 6] = [
    "wallet -w alice balance",
    "wallet -w bob balance",
    "wallet -w alice history",
    "wallet -w bob coins",
    "testnet status",
    "show",
];

#[test]
fn a_story_repeats_despite_looks_and_restores() {
    let failed: Vec<u64> =
        seeds(USUAL_SEEDS).filter(|seed| panic::catch_unwind(|| play_twice(*seed)).is_err()).collect();
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}

fn play_twice(seed: u64) {
    println!("=== seed {seed}");
    let mut random = Random::new(seed);
    let story = write_story(&mut random);

    // On a very busy machine a command stops waiting for the nodes, and says so.
    for _ in 0..3 {
        let plain = play(seed, &story, None);
        let interrupted = play(seed, &story, Some(&mut random.clone()));
        if let (Some(plain), Some(interrupted)) = (plain, interrupted) {
            return assert_eq!(plain, interrupted);
        }
        println!("a command has warned of other hashes");
    }
    panic!("the nodes never agree");
}

struct Step {
    commands: Vec<String>,
    /// Afterwards. A restore would start a node that is down.
    do_all_nodes_run: bool,
}

fn write_story(random: &mut Random) -> Vec<Step> {
    let mut down = BTreeSet::new();
    let mut story = Vec::new();

    while story.len() < STEPS {
        let node = format!("node-{}", random.between(1, NODES));
        let commands = match random.below(10) {
            _ if down.remove(&node) => with_resending(format!("testnet start {node}")),
            0..=3 => vec![payment(random)],
            4..=6 => vec![format!("testnet mine {node} --blocks {}", [1, 1, 2, 30][random.index(4)])],
            7 => vec![format!("testnet partition {node}")],
            8 => vec!["testnet heal".to_owned()],
            _ if down.is_empty() => {
                down.insert(node.clone());
                with_resending(format!("testnet kill {node}"))
            }
            _ => continue,
        };
        story.push(Step { commands, do_all_nodes_run: down.is_empty() });
    }
    story
}

/// A wallet sends again what its node lacks, with any command. So here the first look belongs to the story.
fn with_resending(command: String) -> Vec<String> {
    let looks = PEOPLE.map(|person| format!("wallet -w {person} balance"));
    [command].into_iter().chain(looks).collect()
}

fn payment(random: &mut Random) -> String {
    let payer = random.index(PEOPLE.len());
    let from = PEOPLE[payer];
    let to = PEOPLE[1 - payer];
    let amount = random.between(1, 150);

    match random.chance(1, 2) {
        true => format!("testnet pay {amount} --from {from} --to {to}"),
        false => format!("wallet -w {from} send {to} {amount} --again --yes"),
    }
}

/// Returns each command with its hash or txid. `None` if a command has warned that these may differ.
fn play(seed: u64, story: &[Step], mut interruptions: Option<&mut Random>) -> Option<Vec<String>> {
    let shell = Shell::new();
    shell.must(&format!("testnet up --detach --seed {seed} --made-for 1k --nodes {NODES}"));

    let mut results = Vec::new();
    for step in story {
        for command in &step.commands {
            let done = shell.run(&format!("{command} --json"));
            if done.text.contains("other hashes") {
                return None;
            }
            let answer: Value = serde_json::from_str(&done.stdout).unwrap_or_default();
            results.push(format!("{command}: {:?} {} {}", done.code, answer["txid"], answer["hash"]));
        }

        if let Some(random) = &mut interruptions {
            interrupt(&shell, random, step);
        }
    }
    Some(results)
}

fn interrupt(shell: &Shell, random: &mut Random, after: &Step) {
    match random.below(6) {
        0..=2 => drop(shell.run(LOOKS[random.index(LOOKS.len())])),
        // Time itself is the subject.
        3 => thread::sleep(Duration::from_millis(random.below(300))),
        4 if after.do_all_nodes_run => {
            shell.must("testnet save detour.tar.gz");
            shell.run(&payment(random));
            shell.must("testnet heal");
            shell.must("testnet mine --blocks 3");
            shell.must("testnet restore detour.tar.gz");
        }
        _ => {}
    }
}
