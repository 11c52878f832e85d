//! Shows an attack: a race that is redrawn in place on a terminal, a line for each phase elsewhere, one JSON object for
//! programs.

use std::io::{self, BufRead, IsTerminal, Stdout};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::Instant;

use tally_process::lines::say;
use tally_process::signs;
use tally_process::terminal::is_capable;
use tally_process::wrap::fill_lines;
use tally_testnet_core::attack::{AttackState, Verdict};
use tally_testnet_core::languages::LocalizedMessage;

use super::picture::{draw_last_screen, draw_race, draw_report};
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
    /// The race that is drawn below the lines that stay.
    race: Option<AttackState>,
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

    pub(super) fn is_lesson(&self) -> bool {
        self.lesson.is_some()
    }

    /// Prints a line that stays.
    pub fn tell(&mut self, text: &str) -> Result<(), Error> {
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

    /// Shows the race, after these new lines of its story.
    pub(super) fn show(&mut self, now: &AttackState, story: &[LocalizedMessage]) -> Result<(), Error> {
        if let Some(verdict) = now.race.verdict() {
            return self.print_result(now, verdict, story);
        }

        self.tell_all(story)?;
        if now.race.fork_height().is_none() || self.race.as_ref() == Some(now) {
            return Ok(());
        }
        self.race = Some(now.clone());
        self.draw()
    }

    fn tell_all(&mut self, story: &[LocalizedMessage]) -> Result<(), Error> {
        story.iter().try_for_each(|line| self.tell(&line.to_string()))
    }

    /// The result is printed and not drawn, because a drawing is cut to the height of the terminal. There the verdict
    /// comes last, so that it does not scroll away.
    fn print_result(&mut self, now: &AttackState, verdict: &Verdict, story: &[LocalizedMessage]) -> Result<(), Error> {
        self.hear();
        self.race = None;

        match &mut self.mode {
            Mode::Live(screen) => {
                let picture = draw_last_screen(now, verdict, self.colours, Size::of_stdout().columns);
                written(screen.print(&for_terminal(&picture)))
            }
            Mode::Plain => {
                self.tell_all(story)?;
                tell_line(&for_terminal(&draw_report(&now.race, verdict, PLAIN_COLUMNS)).join("\n"))
            }
            Mode::Json | Mode::Silent => self.tell_all(story),
        }
    }

    /// Replaces the race and the question by a last line.
    pub(super) fn end_early(&mut self, line: &LocalizedMessage) -> Result<(), Error> {
        self.race = None;
        self.prompt = None;
        self.tell(&line.to_string())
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
        let picture = self.race.as_ref().map(|now| draw_race(&now.race, self.colours, size.columns));
        let mut lines = picture.as_deref().map(for_terminal).unwrap_or_default();
        if let Some(prompt) = &self.prompt {
            lines.extend([String::new(), self.colours.strong(prompt)]);
        }
        written(screen.draw(&lines, size))
    }
}

/// Breaks a line between words into pieces that fit. The later pieces are indented.
fn folded(line: &str, columns: usize) -> Vec<String> {
    fill_lines(line.trim_start().split(' '), columns, "      ")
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

const PLAIN_COLUMNS: usize = 80;

/// A picture after an empty line, in the signs that the terminal has.
fn for_terminal(picture: &[String]) -> Vec<String> {
    let mut lines = vec![String::new()];
    lines.extend(picture.iter().map(|line| signs::shown(line).into_owned()));
    lines
}

#[cfg(test)]
mod tests;
