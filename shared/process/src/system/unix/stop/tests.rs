use super::is_ignored_in;

#[test]
fn ignored_signals_are_seen_in_the_mask() {
    let ignored = |mask: &str| {
        let status = format!("Name:\tnode\nSigBlk:\t0000000000000001\nSigIgn:\t{mask}\nSigCgt:\t0000000000000001\n");
        Vec::from_iter((1..=15).filter(|number| is_ignored_in(&status, *number)))
    };

    assert_eq!(ignored("0000000000001001"), [1, 13]);
    assert_eq!(ignored("0000000000004006"), [2, 3, 15]);
    assert!(!is_ignored_in("Name:\tnode\n", 1));
}
