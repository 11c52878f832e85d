use super::*;

#[test]
fn a_code_follows_from_its_secret() {
    assert_eq!(code_of("one"), code_of("one"));
    assert_ne!(code_of("one"), code_of("two"));
    assert_eq!(code_of("one").len(), SIGNS_OF_CODE);
}

#[test]
fn the_stage_shows_no_class_without_its_address() {
    let mut state = State::default();
    assert!(!state.is_due(SHOW_MS));
    state.view.address = "http://127.0.0.1:8080/join".to_owned();
    assert!(state.is_due(SHOW_MS));
}

#[test]
fn the_warning_of_a_long_chain_stays() {
    let mut state = State::default();
    state.check_chain_length(LONG_CHAIN);
    assert_eq!(state.describe().warnings, []);

    state.check_chain_length(LONG_CHAIN.next());
    state.end_warnings(u64::MAX);
    assert_eq!(state.describe().warnings, [ClassWarning::LongChain]);
}
