//! What the lecturer decides.

use std::collections::BTreeSet;

use super::links::{Links, pair};
use super::output::End;
use super::{Class, Settings};
use crate::words::{Entry, Question, ToPhone};

#[derive(Clone, Debug)]
pub enum Command {
    /// Asks everybody, in place of the last question. Without answers, nobody is asked any more.
    Ask {
        text: String,
        answers: Vec<String>,
        story: Option<String>,
    },
    /// Ends the vote. The result may be none of the answers.
    Answer {
        right: Option<usize>,
        reason: Option<String>,
    },
    Lock(bool),
    /// Lets blocks come only by tapping, or automatically.
    Taps(bool),
    /// Slows all miners to this many thousandths of their hash rates.
    Speed(u64),
    /// Lets these seats make more hashes than the others.
    Attackers(BTreeSet<usize>),
    /// Replaces a nickname that nobody should read.
    Mute(usize),
    MineNow(usize),
    /// How far the network's date is ahead of the time that the owner brings, in milliseconds.
    DateAhead(u64),
    /// The people who can be paid and have no phone here.
    Others(Vec<Entry>),
    /// Lets a stranger connect to all phones. The owner sees it as one more of the lecturer's nodes, behind the others.
    Stranger,
    /// Cuts all cables between this side and the others.
    Partition(BTreeSet<End>),
    Cut(End, End),
    /// With the delay in milliseconds.
    Slow(End, End, u64),
    /// One link is enough to end a partition.
    Heal(End, End),
    HealAll,
}

impl Class {
    pub fn handle_command(&mut self, now_ms: u64, command: Command) {
        match command {
            Command::DateAhead(ahead_ms) if ahead_ms == self.settings.date_ahead_ms => return,
            Command::Others(others) if others == self.seats.others => return,
            Command::Speed(speed) if speed == self.settings.speed => return,
            Command::Ask { text, answers, story } => {
                self.votes.ask(Question { text, story, answers, ..Question::default() });
                self.say_to_all(&ToPhone::Question(self.votes.question.clone()));
            }
            Command::Answer { right, reason } => {
                self.votes.close(right, reason);
                self.say_to_all(&ToPhone::Question(self.votes.question.clone()));
            }
            Command::Lock(locked) => {
                self.settings.is_locked = locked;
                self.say_to_all(&ToPhone::Lock { locked });
            }
            Command::Taps(taps) => self.change_mining(|settings| settings.taps = taps),
            Command::Speed(speed) => self.change_mining(|settings| settings.speed = speed),
            Command::Attackers(seats) => self.change_mining(|settings| settings.attackers = seats),
            Command::Mute(seat) => self.seats.mute(seat),
            Command::MineNow(seat) => {
                self.out.say(self.seats.all.get(seat).and_then(|it| it.connection), &ToPhone::MineNow {})
            }
            Command::DateAhead(ahead_ms) => {
                self.settings.date_ahead_ms = ahead_ms;
                self.say_to_all(&ToPhone::Date { date_ms: now_ms + ahead_ms });
            }
            Command::Others(others) => {
                self.announce(&others);
                self.seats.set_others(others);
            }
            Command::Stranger => {
                self.refusers.clear();
                for seat in self.seats.nodes() {
                    self.links.add(End::Node(self.links.nodes), End::Seat(seat), &self.seats, &mut self.out);
                }
            }
            Command::Partition(side) if self.links.partitions.contains(&side) => {}
            Command::Partition(side) => self.change_links(|links| links.partitions.push(side)),
            Command::Cut(a, b) => self.change_links(|links| _ = links.cuts.insert(pair(a, b))),
            Command::Slow(a, b, delay_ms) => _ = self.links.slow.insert(pair(a, b), delay_ms),
            Command::Heal(a, b) => self.change_links(|links| {
                links.partitions.retain(|side| side.contains(&a) == side.contains(&b));
                links.cuts.remove(&pair(a, b));
                links.slow.remove(&pair(a, b));
            }),
            Command::HealAll => {
                self.change_links(|links| (links.partitions, links.cuts, links.slow) = Default::default())
            }
        }
        self.version += 1;
    }

    fn change_mining(&mut self, change: impl FnOnce(&mut Settings)) {
        change(&mut self.settings);
        self.tell_miners();
    }

    fn change_links(&mut self, change: impl FnOnce(&mut Links)) {
        change(&mut self.links);
        self.links.apply_cuts(&self.seats, &mut self.out);
        self.follow_partitions();
    }
}
