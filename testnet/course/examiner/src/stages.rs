//! The questions, in seven stages. Each builds on those before it, as a student's node grows.

mod blocks;
mod handshake;
mod headers;
mod mining;
mod payments;
mod reorganisations;
mod serving;

pub use tally_consensus::RuleId;

use crate::exam::{Exam, Problem};

type Answered = Result<(), Problem>;

/// Some questions about one thing.
pub struct Stage {
    pub name: &'static str,
    /// Where it stands on the page *Write your own node*.
    pub place: &'static str,
    pub questions: &'static [Question],
}

/// One thing to try.
#[derive(Debug)]
pub struct Question {
    /// What a right node does.
    pub name: &'static str,
    /// The rule, if it is about one.
    pub rule: Option<RuleId>,
    /// Whether the student's node must mine.
    pub mines: bool,
    pub ask: fn(&mut Exam) -> Answered,
}

pub const STAGES: [Stage; 7] = [
    Stage { name: "handshake", place: "stage-1-shake-hands", questions: handshake::QUESTIONS },
    Stage { name: "headers and difficulty", place: "stage-2-headers", questions: headers::QUESTIONS },
    Stage { name: "blocks and coins", place: "stage-3-blocks-and-coins", questions: blocks::QUESTIONS },
    Stage { name: "payments", place: "stage-4-payments", questions: payments::QUESTIONS },
    Stage { name: "reorganisations", place: "stage-5-reorganisations", questions: reorganisations::QUESTIONS },
    Stage { name: "serving others", place: "stage-6-serve-others", questions: serving::QUESTIONS },
    Stage { name: "mining", place: "stage-7-mine", questions: mining::QUESTIONS },
];

const fn question(name: &'static str, ask: fn(&mut Exam) -> Answered) -> Question {
    Question { name, rule: None, mines: false, ask }
}

const fn about(rule: RuleId, name: &'static str, ask: fn(&mut Exam) -> Answered) -> Question {
    Question { name, rule: Some(rule), mines: false, ask }
}
