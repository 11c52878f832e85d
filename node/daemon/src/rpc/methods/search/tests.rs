use super::ShortId;

#[test]
fn short_ids_are_read_as_they_are_shown() {
    let id = format!("00000baad3{}00f2d148", "7".repeat(46));
    for text in ["00000baad3…00f2d148", "00000BAAD3", "00000b...d148", "…f2d148", "0baa..48"] {
        let short = ShortId::parse(text).expect("a short id");
        assert_eq!(short.fits(&id), !text.starts_with("0baa"), "{text}");
    }
    assert_eq!(ShortId::parse("ab…f2d148").map(|short| short.last_bytes()), Some(vec![0xf2, 0xd1, 0x48]));
    assert_eq!(ShortId::parse("ab…2d148").map(|short| short.last_bytes()), Some(vec![0xd1, 0x48]));
    for text in ["", "abc", "nothing", "dtally1q…", "a…b…cdef", &id] {
        assert_eq!(ShortId::parse(text), None, "{text}");
    }
}
