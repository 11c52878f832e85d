//! Examines a node that somebody else wrote, in any language: the examiner talks to it as its peers do, tries every
//! rule, and says which one is broken.
//!
//! It plays the hostile peers itself. The honest ones are real `node` processes. This crate **forbids** itself
//! everything that only our own node offers: what it knows of the student's node comes over the peer protocol.
//!
//! A module imports only from those above it in this table:
//!
//! | module | what |
//! |---|---|
//! | [`chain`] | makes blocks and payments, right ones and wrong ones |
//! | [`peer`] | a connection to the student's node, which answers like a node and notes what it is asked |
//! | [`student`] | the student's program: starts it, finds it, ends it |
//! | [`exam`] | what a question may use: the network, the chain so far, the student's node, real nodes |
//! | [`stages`] | the questions, a file for each stage |
//! | [`report`] | what came out, as text, JSON and JUnit's XML |

pub mod chain;
pub mod exam;
pub mod peer;
pub mod report;
pub mod stages;
pub mod student;

use std::path::Path;

use exam::{Exam, Setup};
use report::{Answer, Result as Outcome};
use stages::{Question, STAGES, Stage};

/// The examination cannot take place.
#[derive(Debug, thiserror::Error)]
pub enum ExamError {
    #[error("cannot {action}: {source}")]
    Io { action: String, source: std::io::Error },
    #[error("{}: {source}", path.display())]
    Network { path: std::path::PathBuf, source: tally_primitives::params::ParamsError },
}

/// Asks all questions that are wanted (the stage's number, from 1, and the question), and reports each answer as it
/// comes.
pub fn examine(
    setup: Setup,
    is_wanted: impl Fn(usize, &Question) -> bool,
    mut report: impl FnMut(&Answer),
) -> Result<Vec<Answer>, ExamError> {
    let mut exam = Exam::open(setup)?;
    let mut answers = Vec::new();
    for (stage, Stage { questions, .. }) in (1..).zip(&STAGES) {
        for question in questions.iter().filter(|question| is_wanted(stage, question)) {
            let answer = Answer { stage, question, result: ask(&mut exam, question) };
            report(&answer);
            answers.push(answer);
        }
    }
    Ok(answers)
}

/// Writes the network file for a node that is started by hand.
pub fn write_network(path: &Path) -> Result<(), ExamError> {
    let text = chain::network(chain::now()).to_toml();
    let action = format!("write {}", path.display());
    std::fs::write(path, text).map_err(|source| ExamError::Io { action, source })
}

fn ask(exam: &mut Exam, question: &Question) -> Outcome {
    let before = exam.begin(question.mines);
    match before.and_then(|()| (question.ask)(exam)) {
        Ok(()) => Outcome::Right,
        Err(exam::Problem::NotAsked(why)) => Outcome::NotAsked(why),
        Err(exam::Problem::Mistake(mut mistake)) => {
            mistake.output = exam.last_words();
            Outcome::Wrong(mistake)
        }
    }
}
