use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;

use super::*;

fn node(headers: u32, height: u32) -> Option<Health> {
    Some(Health {
        headers: Height::new(headers),
        height: Height::new(height),
        tip: BlockHash::from_bytes([0; 32]),
        work: Work::ZERO,
        peers: 1,
        waiting: 0,
        warnings: Vec::new(),
    })
}

/// The minute in which the wait for a second node ends, while the first one mines on a long chain.
fn stalls_at(second: impl Fn(u32) -> Option<Health>) -> Option<u32> {
    let mut wait = Wait::start();
    let started = wait.started;
    let mut answers = LastAnswers::new(vec![None, None]);
    (0..100).find(|minute| {
        let tip = 100_000 + 20 * minute;
        answers.update(&[node(tip, tip), second(*minute)]);
        wait.has_stalled(started + STALL_LIMIT * *minute, || answers.progress())
    })
}

#[test]
fn a_node_that_gains_is_awaited() {
    assert_eq!(stalls_at(|minute| node(1_000 * minute, 0)), None);
    assert_eq!(stalls_at(|minute| node(100_000, 100 * minute)), None);
}

#[test]
fn a_wait_ends_when_the_progress_does() {
    assert_eq!(stalls_at(|minute| node(100_000, 100 * minute.min(7))), Some(8));
    assert_eq!(stalls_at(|_| None), Some(2));
    assert_eq!(stalls_at(|minute| node(20 * minute, 20 * minute)), Some(2), "it mines another branch");
}

#[test]
fn a_missed_question_undoes_no_progress() {
    let mut answers = LastAnswers::new(vec![node(900, 900), node(900, 100)]);
    let before = answers.progress();

    answers.update(&[None, node(900, 500)]);
    answers.update(&[node(900, 900), None]);
    assert_eq!(answers.progress(), Syncing { answered: 2, lacking: Reverse(400) });
    assert!(answers.progress() > before);
}

#[test]
fn a_late_first_answer_is_progress() {
    let mut answers = LastAnswers::new(vec![None, node(0, 0)]);
    let before = answers.progress();

    answers.update(&[node(900, 900), node(900, 100)]);
    assert!(answers.progress() > before);
}

#[test]
fn the_slowest_node_is_named() {
    let text = describe_sync(&[node(900, 900), None, node(800, 100)]);
    assert_eq!(text.as_deref(), Some("node-3 has 800 headers and 100 of 900 blocks"));
    assert_eq!(describe_sync(&[node(900, 900), node(899, 899)]), None);
}
