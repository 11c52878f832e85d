//! Shows an attack: a race that is redrawn in place on a terminal, a line for each phase elsewhere, one JSON object for
//! programs.

use std::io::{self, BufRead, IsTerminal, Stdout};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::Instant;

use tally_process::lines::{is_capable, say};
use tally_testnet_core::attack::{Phase, Standing};
use tally_testnet_core::words::counted;

use crate::files::Error;
use crate::terminal::{Colours, Screen, Size, clock, tell_line, written};

enum Mode {
    Live(Box<Screen<Stdout>>),
    Plain,
    /// One object on standard output at the end, and the phases on standard error.
    Json,
    /// One of many attacks: nothing is shown but its end.
    Silent,
}

pub struct AttackScreen {
    mode: Mode,
    colours: Colours,
    started: Instant,
    /// In a lesson, somebody presses Enter before each phase: a message for each line of input.
    lesson: Option<Receiver<()>>,
    /// How often Enter was pressed since the last question.
    entered: usize,
    prompt: Option<String>,
    race: Option<Standing>,
}

impl AttackScreen {
    /// `auto` waits for nobody.
    pub fn new(json: bool, auto: bool) -> AttackScreen {
        let terminal = is_capable(&io::stdout());
        let mode = match (json, terminal) {
            (true, _) => Mode::Json,
            (false, true) => Mode::Live(Box::new(Screen::new(io::stdout()))),
            (false, false) => Mode::Plain,
        };
        let is_lesson = !json && !auto && terminal && io::stdin().is_terminal();
        AttackScreen {
            mode,
            colours: Colours::of_stdout(),
            started: Instant::now(),
            lesson: is_lesson.then(listen),
            entered: 0,
            prompt: None,
            race: None,
        }
    }

    pub fn silent() -> AttackScreen {
        AttackScreen { mode: Mode::Silent, ..AttackScreen::new(true, true) }
    }

    /// Prints a line that stays.
    pub(super) fn tell(&mut self, text: &str) -> Result<(), Error> {
        let line = format!("{}  {text}", clock(self.started.elapsed()));
        self.hear();
        match &mut self.mode {
            Mode::Live(screen) => {
                written(screen.print(&folded(&line, Size::of_stdout().columns)))?;
                self.draw()
            }
            Mode::Plain => tell_line(&line),
            Mode::Json => {
                say(&line);
                Ok(())
            }
            Mode::Silent => Ok(()),
        }
    }

    pub(super) fn show(&mut self, now: &Standing) -> Result<(), Error> {
        if now.fork_height.is_none() || self.race.as_ref() == Some(now) {
            return Ok(());
        }
        self.race = Some(now.clone());
        self.draw()
    }

    /// Asks to press Enter. False outside of a lesson.
    pub(super) fn ask(&mut self, what: &str) -> Result<bool, Error> {
        if self.lesson.is_none() {
            return Ok(false);
        }
        // Enter before the question is not an answer to it.
        self.hear();
        self.entered = 0;
        self.prompt = Some(format!("  Enter: {what}"));
        self.draw()?;
        Ok(true)
    }

    pub(super) fn is_answered(&mut self) -> Result<bool, Error> {
        self.hear();
        let answered = self.lesson.is_none() || self.entered > 0;
        if answered {
            self.prompt = None;
            self.draw()?;
        }
        Ok(answered)
    }

    /// Counts how often Enter was pressed. The terminal has moved the cursor down as often. If the input is closed, the
    /// attack goes on without a lesson.
    fn hear(&mut self) {
        let Some(lesson) = &self.lesson else {
            return;
        };
        let before = self.entered;
        let is_over = loop {
            match lesson.try_recv() {
                Ok(()) => self.entered += 1,
                Err(error) => break error == TryRecvError::Disconnected,
            }
        };
        if is_over {
            self.lesson = None;
        }
        if let Mode::Live(screen) = &mut self.mode {
            screen.cursor_went_down(self.entered - before);
        }
    }

    fn draw(&mut self) -> Result<(), Error> {
        self.hear();
        let Mode::Live(screen) = &mut self.mode else {
            return Ok(());
        };
        let size = Size::of_stdout();
        let mut lines = vec![String::new()];
        if let Some(now) = &self.race {
            lines.extend(draw_chains(now, self.colours, size.columns));
        }
        if let Some(prompt) = &self.prompt {
            lines.extend([String::new(), self.colours.strong(prompt)]);
        }
        written(screen.draw(&lines, size))
    }
}

/// Breaks a line between words into pieces that fit. The later pieces are indented.
fn folded(line: &str, columns: usize) -> Vec<String> {
    let indent = " ".repeat(6);
    let mut pieces = vec![String::new()];
    for word in line.split(' ') {
        let last = pieces.len() - 1;
        let is_new = pieces[last].trim().is_empty();
        if !is_new && pieces[last].chars().count() + 1 + word.chars().count() > columns {
            pieces.push(format!("{indent}{word}"));
            continue;
        }
        let gap = if pieces[last].is_empty() { "" } else { " " };
        pieces[last].push_str(gap);
        pieces[last].push_str(word);
    }
    pieces
}

fn listen() -> Receiver<()> {
    let (sender, receiver) = channel();
    // A thread that reads cannot be woken, so this one ends with the program.
    std::thread::spawn(move || {
        for line in io::stdin().lock().lines() {
            if line.is_err() || sender.send(()).is_err() {
                return;
            }
        }
    });
    receiver
}

/// Room for the text to the right of a chain.
const REMARK_COLUMNS: usize = 48;

/// Both chains, one above the other, from the last block that both contain; and what the merchant and the attacker
/// have.
pub(super) fn draw_chains(now: &Standing, colours: Colours, columns: usize) -> Vec<String> {
    let root = format!("  #{} ", now.fork_height.unwrap_or_default());
    let indent = " ".repeat(root.chars().count());
    let room = columns.saturating_sub(indent.len() + REMARK_COLUMNS).max(16);
    let honest_chain = chain(now.honest_blocks, "pay─", "■", room);
    let private_chain = chain(now.attacker_blocks, "back", "□", room);
    let width = honest_chain.chars().count().max(private_chain.chars().count());
    let percent = |share: f64| format!("{:.0} %", 100.0 * share);
    let beside = |chain: &str, who: &str, blocks: u32, share: f64| {
        format!("{chain:<width$}   {who} {} ({})", counted(blocks, "block"), percent(share))
    };
    let private = if now.phase >= Phase::Publishing { "attacker, published:" } else { "attacker, in private:" };
    vec![
        format!("{root}┬{}", beside(&honest_chain, "honest:", now.honest_blocks, 1.0 - now.terms.share)),
        colours.bad(&format!("{indent}└{}", beside(&private_chain, private, now.attacker_blocks, now.terms.share))),
        String::new(),
        format!("  Bob, the merchant     {}", merchant(now)),
        format!("  Alice, the attacker   {}", attacker(now)),
    ]
}

/// Such as `─pay──■─■`. A long chain has a gap.
fn chain(blocks: u32, first: &str, block: &str, room: usize) -> String {
    if blocks == 0 {
        return "─".to_owned();
    }
    let more = usize::try_from(blocks - 1).unwrap_or(usize::MAX);
    let fit = room.saturating_sub(first.chars().count() + 4) / 2;
    let (gap, shown) = if more > fit { ("─…", fit) } else { ("", more) };
    format!("─{first}{gap}{}", format!("─{block}").repeat(shown))
}

fn merchant(now: &Standing) -> String {
    let seen = format!("sees {} of {} confirmations", now.chains.confirmations, now.terms.confirmations);
    match (now.has_shipped(), now.chains.confirmations) {
        (true, 0) => "has shipped the goods, and the payment is gone".to_owned(),
        (true, seen) => format!("has shipped the goods, and sees {}", counted(seen, "confirmation")),
        (false, _) => format!("{seen}; keeps the goods"),
    }
}

fn attacker(now: &Standing) -> String {
    let (own, others) = (now.attacker_blocks, now.honest_blocks);
    let lead = match own.cmp(&others) {
        std::cmp::Ordering::Greater => format!("{} ahead", counted(own - others, "block")),
        std::cmp::Ordering::Equal => "level".to_owned(),
        std::cmp::Ordering::Less => {
            format!("{} behind (gives up {} behind)", counted(others - own, "block"), now.terms.give_up_at)
        }
    };
    let goods = if now.has_shipped() { "; has the goods" } else { "" };
    format!("{lead}{goods}")
}

#[cfg(test)]
mod tests;
