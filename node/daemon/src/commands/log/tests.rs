use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use super::safe_fields;

/// The output of a subscriber.
#[derive(Clone, Default)]
struct Written(Arc<Mutex<Vec<u8>>>);

impl Write for Written {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn logged(colour: bool) -> String {
    let written = Written::default();
    let writer = written.clone();
    let builder = tracing_subscriber::fmt().fmt_fields(safe_fields()).with_writer(move || writer.clone());
    let subscriber = builder.with_ansi(colour).with_target(false).without_time().finish();
    tracing::subscriber::with_default(subscriber, || {
        tracing::warn!(peer = 7, reason = %"no\r\nERROR \u{1b}[2Jforged \u{202e}", text = "a\nb", "gone");
    });
    let bytes = written.0.lock().unwrap().clone();
    String::from_utf8(bytes).unwrap()
}

#[test]
fn an_event_is_one_harmless_line() {
    let expected = "WARN gone peer=7 reason=no ERROR forged \u{fffd} text=\"a\\nb\"\n";
    assert_eq!(logged(false).trim_start(), expected);
    let coloured = logged(true);
    assert!(coloured.contains("\u{1b}[3mpeer\u{1b}[0m\u{1b}[2m=\u{1b}[0m7 "), "{coloured:?}");
    assert_eq!(coloured.lines().count(), 1);
    assert!(!coloured.contains("[2J"), "{coloured:?}");
}
