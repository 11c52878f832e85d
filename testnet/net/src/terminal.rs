//! What commands print, how lines of a terminal are redrawn in place, and Ctrl-C.

use std::io::{self, BufRead, ErrorKind, Write};
use std::ops::RangeInclusive;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use anstyle::{AnsiColor, Style};
use clap::builder::TypedValueParser;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;
use tally_primitives::parsing::printable;
use tally_process::log::{Log, dropped_lines};
use tally_process::table;
use tally_process::tally::commands_in;
use tally_process::terminal::{self, has_colours, is_capable};
use tally_process::{lines, signals, wrap};
use tracing::Level;

use crate::files::{self, Error};

/// Reads a number in a range, or says what was expected.
pub fn number_in(range: RangeInclusive<f64>, expected: impl Into<String>) -> impl TypedValueParser<Value = f64> {
    let error = format!("expected {}", expected.into());
    move |text: &str| text.parse().ok().filter(|number| range.contains(number)).ok_or_else(|| error.clone())
}

/// Asks the user at the terminal. Everything but "y" and "yes" means no.
pub fn confirm(question: &str) -> Result<bool, Error> {
    lines::draw(&format!("{question} [y/N] "));
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer).map_err(Error::file("read", "standard input"))?;
    Ok(["y", "yes"].contains(&answer.trim().to_lowercase().as_str()))
}

/// Prints the result of something that is done, as JSON or in words. If the output takes nothing, it goes to standard
/// error and is no failure: a script that tries again would pay twice.
pub fn print_done(as_json: bool, result: &impl Serialize, words: impl FnOnce() -> String) -> Result<(), Error> {
    let line = if as_json { to_json(result)? } else { words() };
    print_line(&line).or_else(|_| {
        lines::say(&line);
        Ok(())
    })
}

pub fn print_json(value: &impl Serialize) -> Result<(), Error> {
    print_line(&to_json(value)?)
}

pub fn to_json(value: &impl Serialize) -> Result<String, Error> {
    files::json(value).map(printable::json)
}

/// Prints a line of a result. A closed output is no error: `| head -1` has read enough, and the exit code still tells
/// the outcome.
pub fn print_line(line: &str) -> Result<(), Error> {
    match tell_line(line) {
        Err(Error::NobodyReads) => Ok(()),
        told => told,
    }
}

/// What our servers would write into a log: warnings, such as why they refuse a visitor. Call this once.
pub fn warnings() -> Receiver<String> {
    let (sender, warnings) = channel();
    let lines = tracing_subscriber::fmt().with_max_level(Level::WARN).with_ansi(false).without_time();
    let lines = lines.with_level(false).with_target(false).with_writer(move || Warning(sender.clone()));
    // Fails if the process has a log already.
    let _ = lines.try_init();
    warnings
}

/// The same for a command that prints nothing else in the meantime.
pub fn show_warnings() {
    let (warnings, log) = (warnings(), Log::stderr(dropped_lines));
    std::thread::spawn(move || warnings.iter().for_each(|warning| log.line(&commands_in(&warning))));
}

struct Warning(Sender<String>);

impl Write for Warning {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        // Nobody reads the last ones when the command ends.
        let _ = self.0.send(String::from_utf8_lossy(text).trim_end().to_owned());
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Prints a line about work in progress. A closed output is an error, which ends the work.
pub fn tell_line(line: &str) -> Result<(), Error> {
    written(writeln!(io::stdout(), "{}", wrap::for_stdout(line)))
}

pub fn written(result: io::Result<()>) -> Result<(), Error> {
    result.map_err(|error| match error.kind() {
        ErrorKind::BrokenPipe => Error::NobodyReads,
        _ => Error::file("write to", "standard output")(error),
    })
}

/// Minutes and seconds, such as `1:05`.
pub fn clock(time: Duration) -> String {
    format!("{}:{:02}", time.as_secs() / 60, time.as_secs() % 60)
}

pub fn pass_or_fail(pass: bool) -> &'static str {
    if pass { "PASS" } else { "FAIL" }
}

/// Styles for a terminal. Without a terminal, all texts stay plain.
#[derive(Clone, Copy, Debug, Default)]
pub struct Colours {
    on: bool,
}

impl Colours {
    pub fn new(on: bool) -> Colours {
        Colours { on }
    }

    /// Those of standard output, unless the user wants none.
    pub fn of_stdout() -> Colours {
        Colours::new(has_colours(&io::stdout()))
    }

    pub fn faint(self, text: &str) -> String {
        self.paint(Style::new().dimmed(), text)
    }

    pub fn strong(self, text: &str) -> String {
        self.paint(Style::new().bold(), text)
    }

    pub fn bad(self, text: &str) -> String {
        self.paint(AnsiColor::Red.on_default(), text)
    }

    pub fn warning(self, text: &str) -> String {
        self.paint(AnsiColor::Yellow.on_default(), text)
    }

    fn paint(self, style: Style, text: &str) -> String {
        if self.on { format!("{style}{text}{style:#}") } else { text.to_owned() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    pub columns: usize,
    pub rows: usize,
}

impl Size {
    /// The size of the terminal on standard output, or a common size if it is not known.
    pub fn of_stdout() -> Size {
        match terminal::Size::of_stdout() {
            Some(size) => Size { columns: size.columns.into(), rows: size.rows.into() },
            None => Size { columns: 80, rows: 24 },
        }
    }
}

/// Redraws the last lines of a terminal in place. Lines that were printed before stay above them.
#[derive(Debug)]
pub struct Screen<W> {
    out: W,
    header: Vec<String>,
    drawn: usize,
    size: Option<Size>,
}

impl<W: Write> Screen<W> {
    pub fn new(out: W) -> Screen<W> {
        Screen { out, header: Vec::new(), drawn: 0, size: None }
    }

    /// Prints lines that stay, in place of the drawn ones. They are wrapped for the terminal on standard output.
    pub fn print(&mut self, lines: &[String]) -> io::Result<()> {
        let mut text = self.rewind();
        for line in lines {
            text.push_str(&wrap::for_stdout(line));
            text.push('\n');
        }
        self.drawn = 0;
        self.header.extend_from_slice(lines);
        self.out.write_all(text.as_bytes())?;
        self.out.flush()
    }

    /// Replaces the drawn lines. They are cut to the size of the terminal, because we could not find a line again that
    /// wraps or scrolls. After a change of size everything is printed again: terminals differ in what they do with old
    /// lines.
    pub fn draw(&mut self, lines: &[String], size: Size) -> io::Result<()> {
        let mut text = if self.drawn > 0 && self.size != Some(size) {
            format!("\x1b[2J\x1b[H{}\n", wrap::for_stdout(&self.header.join("\n")))
        } else {
            self.rewind()
        };
        let room = size.rows.saturating_sub(1).max(1);
        let shown = if lines.len() > room { &lines[..room - 1] } else { lines };
        for line in shown {
            text.push_str(&fit(line, size.columns));
            text.push('\n');
        }
        self.drawn = shown.len();
        if shown.len() < lines.len() {
            let note = format!("… {} more lines: make the window taller", lines.len() - shown.len());
            text.push_str(&fit(&note, size.columns));
            text.push('\n');
            self.drawn += 1;
        }
        self.size = Some(size);
        self.out.write_all(text.as_bytes())?;
        self.out.flush()
    }

    /// Call this after the user pressed Enter: the terminal has moved the cursor down by this many lines.
    pub(crate) fn cursor_went_down(&mut self, lines: usize) {
        if self.drawn > 0 {
            self.drawn += lines;
        }
    }

    /// Moves to the first drawn line and clears the rest of the screen.
    fn rewind(&self) -> String {
        if self.drawn == 0 { String::new() } else { format!("\r\x1b[{}A\x1b[J", self.drawn) }
    }
}

/// Cuts a line to this many columns. Escape sequences do not count, and a style that was cut off is ended.
fn fit(line: &str, columns: usize) -> String {
    let mut fitted = String::with_capacity(line.len());
    let mut seen = 0;
    let mut styled = false;

    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        if c == '\x1b' {
            styled = true;
            fitted.push(c);
            for c in chars.by_ref() {
                fitted.push(c);
                if c.is_ascii_alphabetic() {
                    break;
                }
            }
            continue;
        }

        seen += table::width(c.encode_utf8(&mut [0; 4]));
        if seen > columns {
            if styled {
                fitted.push_str("\x1b[0m");
            }
            break;
        }
        fitted.push(c);
    }
    fitted
}

/// A bar on standard error. It is also hidden if that is not a terminal that can redraw it.
pub fn progress_bar(what: &'static str, total: u64, hidden: bool) -> ProgressBar {
    let hidden = hidden || !is_capable(&io::stderr());
    let target = if hidden { ProgressDrawTarget::hidden() } else { ProgressDrawTarget::stderr() };
    let bar = ProgressBar::with_draw_target(Some(total), target);
    let style = ProgressStyle::with_template("{msg} {wide_bar} {pos}/{len} {eta}");
    bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar.set_message(what);
    bar
}

/// Receives a message for each Ctrl-C, SIGTERM and SIGHUP. Under `nohup`, SIGHUP is ignored here and in the nodes.
#[derive(Debug)]
pub struct Interrupts {
    receiver: Receiver<()>,
    sender: Sender<()>,
}

impl Interrupts {
    /// Catches the signals that this process gets from now on.
    pub fn catch() -> Result<Interrupts, Error> {
        let (sender, interrupts) = Interrupts::channel();
        send_signals(sender)?;
        Ok(interrupts)
    }

    /// Also receives a message when standard input ends. The system closes that pipe when the program at its other end
    /// is gone, no matter how it ended.
    pub fn catch_and_read_input() -> Result<Interrupts, Error> {
        let (sender, interrupts) = Interrupts::channel();
        send_signals(sender.clone())?;
        std::thread::spawn(move || {
            // An input that cannot be read has ended, too.
            let _ = io::copy(&mut io::stdin().lock(), &mut io::sink());
            let _ = sender.send(());
        });
        Ok(interrupts)
    }

    /// Interrupts that are sent by other code, for tests.
    pub fn channel() -> (Sender<()>, Interrupts) {
        let (sender, receiver) = channel();
        (sender.clone(), Interrupts { receiver, sender })
    }

    pub(crate) fn sender(&self) -> Sender<()> {
        self.sender.clone()
    }

    /// Waits for this time. Fails at once if there is an interrupt.
    pub fn pause(&self, time: Duration) -> Result<(), Error> {
        if self.wait(time) { Err(Error::Interrupted) } else { Ok(()) }
    }

    /// Returns at the next interrupt.
    pub fn wait_forever(&self) {
        while !self.wait(Duration::from_secs(60)) {}
    }

    /// Waits for this time. Returns true at once if there is an interrupt.
    pub fn wait(&self, time: Duration) -> bool {
        self.receiver.recv_timeout(time).is_ok()
    }
}

fn send_signals(sender: Sender<()>) -> Result<(), Error> {
    signals::on_stop(move || {
        // Fails if the receiver is gone. Then the program ends anyway.
        let _ = sender.send(());
    })
    .map_err(Error::system("catch Ctrl-C"))
}

#[cfg(test)]
mod tests;
