//! The lecturer's question, and the answer that each seat has chosen.

use std::collections::BTreeMap;

use crate::words::Question;

#[derive(Default)]
pub struct Votes {
    pub(super) question: Question,
    pub(super) by_seat: BTreeMap<usize, usize>,
}

impl Votes {
    pub(super) fn ask(&mut self, question: Question) {
        self.question = Question { number: self.question.number.wrapping_add(1), ..question };
        self.by_seat.clear();
    }

    pub(super) fn cast(&mut self, seat: usize, question: u32, answer: usize) {
        if question == self.question.number && !self.question.is_over && answer < self.question.answers.len() {
            self.by_seat.insert(seat, answer);
        }
    }

    pub(super) fn close(&mut self, right: Option<usize>, reason: Option<String>) {
        let right = right.filter(|right| *right < self.question.answers.len());
        self.question = Question { right, reason, is_over: true, votes: self.counts(), ..self.question.clone() };
    }

    /// The number of votes for each answer.
    pub fn counts(&self) -> Vec<usize> {
        let mut counts = vec![0; self.question.answers.len()];
        self.by_seat.values().for_each(|answer| counts[*answer] += 1);
        counts
    }

    /// The seats that have voted.
    pub fn voters(&self) -> impl Iterator<Item = usize> {
        self.by_seat.keys().copied()
    }
}
