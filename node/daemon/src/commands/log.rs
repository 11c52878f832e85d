//! The log on standard error, and the progress bar below it.

use std::fmt;
use std::io::{self, Write};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle, TermLike};
use tally_primitives::parsing::printable;
use tally_primitives::sync::lock;
use tally_process::log::{Log, dropped_lines};
use tally_process::terminal::{Size, has_colours, is_capable};
use tracing::field::Field;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::MakeExt;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::{FormatFields, Writer, debug_fn};

use super::config::LogConfig;
use crate::machine::{CommandError, Result};

/// Starts logging for the process. Lines are written above `bar`, so that they do not break it.
pub fn start_logging(config: &LogConfig, bar: &Bar) -> Result<()> {
    let filter = EnvFilter::try_new(&config.filter)
        .map_err(|error| CommandError::usage(format!("the log filter {:?}: {error}", config.filter)))?;
    let writer = AboveBar { bar: bar.clone(), is_json: config.json };
    // An error message about a lost line would go to the same closed output, and end the program.
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(writer).log_internal_errors(false);
    // A second start in one process, as in tests, keeps the first subscriber.
    let _ = match config.json {
        true => builder.json().try_init(),
        false => builder.fmt_fields(safe_fields()).with_ansi(has_colours(&io::stderr())).with_target(false).try_init(),
    };
    Ok(())
}

/// The same for a command that only reports warnings. Returns its progress bar, which stays hidden if the output is JSON.
pub fn start_for_command(json: bool) -> Result<Bar> {
    let bar = Bar::new(json);
    start_logging(&LogConfig { filter: "warn".to_owned(), json: false }, &bar)?;
    Ok(bar)
}

/// Writes fields in their usual form, but as one line without control characters, whatever an event quotes.
/// (tracing-subscriber only cleans the message.)
fn safe_fields() -> impl for<'writer> FormatFields<'writer> + 'static {
    debug_fn(write_field).delimited(" ")
}

fn write_field(writer: &mut Writer<'_>, field: &Field, value: &dyn fmt::Debug) -> fmt::Result {
    let value = printable::one_line(&format!("{value:?}"));
    match field.name() {
        "message" => writer.write_str(&value),
        // The name in italics, and a faint `=`.
        name if writer.has_ansi_escapes() => write!(writer, "\u{1b}[3m{name}\u{1b}[0m\u{1b}[2m=\u{1b}[0m{value}"),
        name => write!(writer, "{name}={value}"),
    }
}

/// Writes lines above the progress bar. If nobody reads the output any more, lines are lost and the node continues.
#[derive(Clone)]
struct AboveBar {
    bar: Bar,
    is_json: bool,
}

impl<'a> MakeWriter<'a> for AboveBar {
    type Writer = AboveBar;

    fn make_writer(&'a self) -> AboveBar {
        self.clone()
    }
}

impl Write for AboveBar {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match std::str::from_utf8(bytes) {
            Ok(event) if self.is_json => self.write_above(printable::json(event.to_owned()).as_bytes()),
            _ => self.write_above(bytes),
        }?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl AboveBar {
    fn write_above(&self, event: &[u8]) -> io::Result<()> {
        self.bar.bar.suspend(|| self.bar.log.clone().write_all(event))
    }
}

/// Time between log lines without a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// A progress bar. All clones are the same bar.
#[derive(Clone)]
pub struct Bar {
    bar: ProgressBar,
    /// Standard error, for the bar and for the lines above it.
    pub log: Log,
    terminal: bool,
    last_line: Arc<Mutex<Option<Instant>>>,
}

impl Bar {
    /// A hidden bar. It is never shown without a terminal, or if the output is for programs.
    pub fn new(for_machines: bool) -> Self {
        Bar::with_log(for_machines, Log::waiting(io::stderr()))
    }

    /// The same for a node that keeps running, also if nobody reads its log.
    pub fn never_waiting(is_json: bool) -> Self {
        let in_json = |count| {
            let fields =
                serde_json::json!({ "message": "lines were dropped, because nobody read them", "count": count });
            format!("{}\n", serde_json::json!({ "level": "WARN", "fields": fields }))
        };
        Bar::with_log(is_json, Log::stderr(if is_json { in_json } else { dropped_lines }))
    }

    fn with_log(for_machines: bool, log: Log) -> Self {
        let terminal = is_capable(&io::stderr()) && !for_machines;
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden());
        let style = ProgressStyle::with_template("{msg} {wide_bar} {pos}/{len} {eta}");
        bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
        Self { bar, log, terminal, last_line: Arc::new(Mutex::new(None)) }
    }

    pub fn set(&self, what: &'static str, done: u64, total: u64) {
        if self.terminal {
            if self.log.is_stalled() {
                return;
            }
            if self.bar.is_hidden() {
                let terminal = Terminal { log: self.log.clone(), frame: Mutex::default() };
                self.bar.set_draw_target(ProgressDrawTarget::term_like_with_hz(Box::new(terminal), 20));
            }
            self.bar.set_message(what);
            self.bar.set_length(total);
            self.bar.set_position(done);
            return;
        }
        let mut last = lock(&self.last_line);
        if last.is_none_or(|last| last.elapsed() >= LINE_INTERVAL) {
            *last = Some(Instant::now());
            tracing::info!(done, total, "{what}");
        }
    }

    pub fn clear(&self) {
        if self.terminal {
            self.bar.finish_and_clear();
            self.bar.set_draw_target(ProgressDrawTarget::hidden());
            self.bar.reset();
        }
        *lock(&self.last_line) = None;
    }
}

/// Draws the bar through the log. The library's own terminal would wait while the real one is paused.
#[derive(Debug)]
struct Terminal {
    log: Log,
    frame: Mutex<String>,
}

impl Terminal {
    fn move_cursor(&self, steps: usize, direction: char) -> io::Result<()> {
        if steps == 0 { Ok(()) } else { self.write_str(&format!("\x1b[{steps}{direction}")) }
    }
}

impl TermLike for Terminal {
    fn width(&self) -> u16 {
        Size::of_stderr().map_or(80, |size| size.columns)
    }

    fn move_cursor_up(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'A')
    }

    fn move_cursor_down(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'B')
    }

    fn move_cursor_right(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'C')
    }

    fn move_cursor_left(&self, steps: usize) -> io::Result<()> {
        self.move_cursor(steps, 'D')
    }

    fn write_line(&self, text: &str) -> io::Result<()> {
        self.write_str(&format!("{text}\n"))
    }

    fn write_str(&self, text: &str) -> io::Result<()> {
        lock(&self.frame).push_str(text);
        Ok(())
    }

    fn clear_line(&self) -> io::Result<()> {
        self.write_str("\r\x1b[2K")
    }

    fn flush(&self) -> io::Result<()> {
        let frame = std::mem::take(&mut *lock(&self.frame));
        self.log.clone().write_all(frame.as_bytes())
    }
}

#[cfg(test)]
mod tests;
