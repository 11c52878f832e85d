//! The character set of a terminal, which its locale names.

use std::env;
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::waiting::until;

/// `locale` answers within milliseconds, unless it waits for a disk that hangs.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);

/// A terminal of Unix needs no switch for escape sequences.
pub(crate) fn enable_escapes() -> bool {
    true
}

/// Whether the user's locale has UTF-8.
pub(crate) fn has_utf8() -> bool {
    let mut values = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(env::var_os);
    let locale = values.find(|value| !value.is_empty()).unwrap_or_default();

    match &*locale.to_string_lossy() {
        "" | "C" | "POSIX" => false,
        // After `ssh`, the name may be that of a locale which this machine lacks. The terminal still has UTF-8.
        name if names_utf8(name) => true,
        // Other names, such as `en_IN`, do not say it.
        _ => ask_character_set().is_some_and(|name| names_utf8(&name)),
    }
}

fn names_utf8(name: &str) -> bool {
    name.to_ascii_lowercase().replace('-', "").contains("utf8")
}

/// Calling the C library for this would need unsafe code, and a static build does not read the system's locales.
fn ask_character_set() -> Option<String> {
    let mut command = Command::new("locale");
    command.arg("charmap").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut child = command.spawn().ok()?;

    if until(ANSWER_LIMIT, Duration::from_millis(1), || child.try_wait().transpose()).is_none() {
        let _ = child.kill();
        return None;
    }
    String::from_utf8(child.wait_with_output().ok()?.stdout).ok()
}
