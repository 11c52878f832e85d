use super::*;

#[test]
fn a_code_follows_from_its_secret() {
    assert_eq!(code_of("one"), code_of("one"));
    assert_ne!(code_of("one"), code_of("two"));
    assert_eq!(code_of("one").len(), SIGNS_OF_CODE);
}
