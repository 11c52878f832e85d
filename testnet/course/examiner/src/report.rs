//! What came out of an examination: for people, for programs, and for the CI of a class.

use std::fmt::Write as _;

use maud::{Markup, PreEscaped, html};
use serde_json::{Value, json};

use crate::exam::Mistake;
use crate::stages::{Question, STAGES};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Result {
    Right,
    Wrong(Mistake),
    /// For this reason.
    NotAsked(String),
}

/// One question, and how the student's node did.
#[derive(Clone, Debug)]
pub struct Answer {
    /// From 1.
    pub stage: usize,
    pub question: &'static Question,
    pub result: Result,
}

/// A point for each right answer, of as many as there are questions. Some may not have been asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Score {
    pub points: usize,
    pub of: usize,
    pub mistakes: usize,
}

pub fn score(answers: &[Answer]) -> Score {
    let count = |is_it: fn(&Result) -> bool| answers.iter().filter(|answer| is_it(&answer.result)).count();
    let points = count(|result| *result == Result::Right);
    Score { points, of: answers.len(), mistakes: count(|result| matches!(result, Result::Wrong(_))) }
}

impl Answer {
    /// The page of the book, with the place on it, that explains the question.
    pub fn page(&self) -> String {
        match self.question.rule {
            Some(rule) => format!("rules.md#{}", rule.code().to_lowercase()),
            None => format!("write-your-own-node.md#{}", STAGES[self.stage - 1].place),
        }
    }

    /// A line, and after a mistake what one needs to find it.
    pub fn in_words(&self) -> String {
        let rule = self.question.rule.map(|rule| format!("{rule}: ")).unwrap_or_default();
        let name = self.question.name;
        match &self.result {
            Result::Right => format!("  right      {rule}{name}"),
            Result::NotAsked(why) => format!("  not asked  {rule}{name}: {why}"),
            Result::Wrong(mistake) => {
                let mut text = format!("  WRONG      {rule}{name}");
                let Mistake { sent, came, expected, output } = mistake;
                for (what, text_of) in [("sent", sent), ("came", came), ("expected", expected), ("read", &self.page())]
                {
                    let _ = write!(text, "\n             {what:9}{text_of}");
                }
                for line in output {
                    let _ = write!(
                        text,
                        "\n             it says  {}",
                        tally_primitives::parsing::printable::one_line(line)
                    );
                }
                text
            }
        }
    }

    fn to_json(&self) -> Value {
        let mut answer = json!({
            "stage": self.stage,
            "question": self.question.name,
            "rule": self.question.rule.map(|rule| rule.code()),
            "page": self.page(),
        });
        match &self.result {
            Result::Right => answer["result"] = json!("right"),
            Result::NotAsked(why) => {
                answer["result"] = json!("not asked");
                answer["reason"] = json!(why);
            }
            Result::Wrong(Mistake { sent, came, expected, output }) => {
                answer["result"] = json!("wrong");
                answer["mistake"] = json!({ "sent": sent, "came": came, "expected": expected, "output": output });
            }
        }
        answer
    }

    fn to_test_case(&self) -> Markup {
        let rule = self.question.rule.map(|rule| format!("{rule} ")).unwrap_or_default();
        html! {
            testcase classname=(STAGES[self.stage - 1].name) name={ (rule) (self.question.name) } {
                @match &self.result {
                    Result::Right => {}
                    Result::NotAsked(why) => { skipped message=(why) {} }
                    Result::Wrong(Mistake { came, expected, .. }) => {
                        failure message={ "came: " (came) "; expected: " (expected) } { (self.in_words()) }
                    }
                }
            }
        }
    }
}

pub fn to_json(answers: &[Answer]) -> Value {
    let Score { points, of, mistakes } = score(answers);
    json!({ "points": points, "of": of, "mistakes": mistakes, "answers": answers.iter().map(Answer::to_json).collect::<Vec<_>>() })
}

/// The form in which CI services show tests.
pub fn to_junit(answers: &[Answer]) -> String {
    let Score { points, of, mistakes } = score(answers);
    let document = html! {
        (PreEscaped("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"))
        testsuite name="tallystick" tests=(of) failures=(mistakes) skipped=(of - points - mistakes) {
            "\n"
            @for answer in answers { "  " (answer.to_test_case()) "\n" }
        }
        "\n"
    };

    // The student's node chooses some of the text, and XML forbids most control characters.
    let is_forbidden = |character: char| character.is_control() && character != '\n';
    document.into_string().replace(is_forbidden, "\u{FFFD}")
}
