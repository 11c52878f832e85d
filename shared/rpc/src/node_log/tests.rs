use super::{last_unreachable_reason, start_message, unreachable_message};

#[test]
fn the_last_reason_since_the_start_counts() {
    let start = format!("12:00:00  INFO {}\n", start_message("devnet", "127.0.0.1:9740"));
    let warning = |peer, reason| format!("12:00:01  WARN {}\n", unreachable_message(peer, reason));

    let log = [
        start.clone(),
        warning("alice", "of the earlier run"),
        start,
        warning("bob", "first"),
        warning("bob", "second: with a colon"),
        warning("carol", "of another peer"),
    ]
    .concat();

    assert_eq!(last_unreachable_reason(&log, "bob"), Some("second: with a colon"));
    assert_eq!(last_unreachable_reason(&log, "alice"), None);
}
