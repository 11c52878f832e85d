//! What a terminal can do: escape sequences, colours, signs beyond ASCII, and its size.

use std::env;
use std::io::{self, IsTerminal};
use std::sync::LazyLock;

use terminal_size::{Height, Width, terminal_size_of};

use crate::system::{enable_escapes, has_utf8};

/// The size of a terminal, in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    /// Its width.
    pub columns: u16,
    /// Its height.
    pub rows: u16,
}

impl Size {
    /// `None` unless standard output is a terminal that knows its size.
    pub fn of_stdout() -> Option<Size> {
        terminal_size_of(io::stdout()).map(Size::new)
    }

    /// The same for standard error.
    pub fn of_stderr() -> Option<Size> {
        terminal_size_of(io::stderr()).map(Size::new)
    }

    /// The size of the first standard stream that is a terminal.
    pub(crate) fn of_any() -> Option<Size> {
        terminal_size::terminal_size().map(Size::new)
    }

    fn new((Width(columns), Height(rows)): (Width, Height)) -> Size {
        Size { columns, rows }
    }
}

/// Whether an output is a terminal that understands escape sequences. Those of editors say that they do not.
pub fn is_capable(output: &impl IsTerminal) -> bool {
    static HAS_ESCAPES: LazyLock<bool> =
        LazyLock::new(|| env::var_os("TERM").is_none_or(|kind| kind != "dumb") && enable_escapes());

    output.is_terminal() && *HAS_ESCAPES
}

/// Whether an output can show colours, and the user wants them.
pub fn has_colours(output: &impl IsTerminal) -> bool {
    is_capable(output) && env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Whether the terminal shows signs beyond ASCII.
pub fn has_unicode() -> bool {
    static HAS_UNICODE: LazyLock<bool> = LazyLock::new(has_utf8);

    *HAS_UNICODE
}
