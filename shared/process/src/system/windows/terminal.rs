//! What a console can show.

use std::env;

/// The classic console prints escape sequences as text, until a program switches them on. That fails in old versions of
/// Windows, and if one of the two outputs is not a console.
pub(crate) fn enable_escapes() -> bool {
    // The terminal of Git Bash is not a console. It names itself in `TERM`, and Windows Terminal in `WT_SESSION`.
    let needs_no_switch = ["TERM", "WT_SESSION"].into_iter().any(|name| env::var_os(name).is_some());
    anstyle_query::windows::enable_ansi_colors() == Some(true) || needs_no_switch
}

/// The standard library writes Unicode to a console, whatever its code page is.
pub(crate) fn has_utf8() -> bool {
    true
}
