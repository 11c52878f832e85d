use std::sync::Mutex;

use tally_kernels::Found;
use tally_primitives::hash::BlockHash;

use super::{Goal, Results};
use crate::error::MinerError;
use crate::source::{Purpose, SourceEvents, Submission, WorkSource};

/// A source that only notes the jobs of the results that it gets.
#[derive(Default)]
struct Recorder(Mutex<Vec<u64>>);

impl Recorder {
    fn submitted(&self) -> Vec<u64> {
        self.0.lock().unwrap().clone()
    }
}

impl WorkSource for Recorder {
    fn start(&mut self, _: SourceEvents) -> Result<(), MinerError> {
        Ok(())
    }

    fn refresh(&self) {}

    fn submit(&self, found: Found) -> bool {
        self.0.lock().unwrap().push(found.job_id);
        true
    }
}

fn found(job_id: u64) -> Found {
    Found { job_id, extra_nonce: 0, header_bytes: [0; 80], hash: [0; 32] }
}

fn accepted() -> Submission {
    let purpose = Purpose::Share { job: "a1".to_owned(), difficulty: 1.0, clean: false };
    Submission { hash: BlockHash::ZERO, purpose, is_block: false, refusal: None, is_stale: false }
}

#[test]
fn the_latest_spare_replaces_a_refused_result() {
    let source = Recorder::default();
    let mut results = Results::new(&source, Goal { results: Some(2), blocks: None });

    for job_id in 1..=4 {
        results.submit(found(job_id));
    }
    results.count_answer(&accepted());
    assert_eq!(source.submitted(), [1, 2]);

    results.count_answer(&Submission { refusal: Some("low".to_owned()), ..accepted() });
    assert_eq!(source.submitted(), [1, 2, 4]);
    assert!(!results.is_goal_reached());

    results.count_answer(&accepted());
    assert!(results.is_goal_reached());

    let counts = results.counts(10);
    assert_eq!([counts.found, counts.accepted, counts.rejected, counts.dropped], [14, 2, 1, 11]);
}

#[test]
fn only_accepted_blocks_reach_a_goal_of_blocks() {
    let source = Recorder::default();
    let mut results = Results::new(&source, Goal { results: None, blocks: Some(1) });
    let block = Submission { is_block: true, ..accepted() };

    results.count_answer(&accepted());
    results.count_answer(&Submission { refusal: Some("too late".to_owned()), is_stale: true, ..block.clone() });
    assert!(!results.is_goal_reached());

    results.count_answer(&block);
    assert!(results.is_goal_reached());

    let counts = results.counts(0);
    assert_eq!([counts.accepted, counts.blocks, counts.stale, counts.rejected], [2, 1, 1, 0]);
}
