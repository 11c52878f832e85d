//! A terminal of 80 columns and 24 rows, and the text that a reader sees on it.

use std::fs::File;
use std::io::{self, Write};
use std::thread::{self, JoinHandle};

use rustix::termios::{Winsize, tcsetwinsize};

const COLUMNS: u16 = 80;
const ROWS: u16 = 24;

/// Words of remarks that depend on the test's machine. No example shows them.
const REMARKS: [&str; 5] = [
    "warning: the machine is busy",
    "An idle machine would reach",
    "Alice computed",
    // Two miners may find a block at the same moment.
    "warning: the nodes at",
    "is several times slower in this quick build",
];

/// Programs begin with this when they draw their last lines again.
const REDRAW: &[u8] = b"\r\x1b[";

#[derive(Debug)]
pub struct Screen {
    keyboard: File,
    recorder: JoinHandle<()>,
}

impl Screen {
    /// Opens a terminal, whose output is copied to `record`. Also returns the end of it that a program uses.
    pub fn open(mut record: File) -> io::Result<(Screen, File)> {
        let (mut ours, theirs) = tally_process::system::open_output()?;
        tcsetwinsize(&ours, Winsize { ws_row: ROWS, ws_col: COLUMNS, ws_xpixel: 0, ws_ypixel: 0 })?;

        let keyboard = ours.try_clone()?;
        // Reading ends with an error when the last program has closed its end.
        let recorder = thread::spawn(move || drop(io::copy(&mut ours, &mut record)));
        Ok((Screen { keyboard, recorder }, theirs))
    }

    pub fn type_line(&mut self, line: &str) -> io::Result<()> {
        writeln!(self.keyboard, "{line}")
    }

    /// Whether the record is complete.
    pub fn is_closed(&self) -> bool {
        self.recorder.is_finished()
    }
}

/// The lines on the screen after this output, and those that have scrolled out of it. A line that is wider than the
/// screen is one line.
pub fn lines_after(output: &[u8]) -> Vec<String> {
    let mut terminal = avt::Terminal::with_scrollback(COLUMNS.into(), ROWS.into(), None).expect("it has a size");
    terminal.feed(&*String::from_utf8_lossy(output));

    let mut lines = terminal.screen().text();
    while lines.last().is_some_and(String::is_empty) {
        lines.pop();
    }

    while let Some(first) = lines.iter().position(|line| REMARKS.iter().any(|remark| line.contains(remark))) {
        let wrapped = lines[first + 1..].iter().take_while(|line| line.starts_with("  ")).count();
        lines.drain(first..=first + wrapped);
    }
    lines
}

/// The output as it was before each redrawing, and all of it.
pub fn frames(output: &[u8]) -> impl Iterator<Item = &[u8]> {
    let ends = (0..output.len()).filter(|end| output[*end..].starts_with(REDRAW));
    ends.map(|end| &output[..end]).chain([output])
}
