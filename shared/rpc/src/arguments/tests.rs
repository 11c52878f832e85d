use serde_json::{Value, json};

use super::from_command_line;

fn read(method: &str, words: &[&str]) -> Value {
    from_command_line(method, &Vec::from_iter(words.iter().map(ToString::to_string))).into()
}

#[test]
fn words_are_json_or_text() {
    assert_eq!(read("unknown", &["12", "-1", "true", "127.0.0.1:9"]), json!([12, -1, true, "127.0.0.1:9"]));
    assert_eq!(read("unknown", &["[\"blocks\"]", "{\"addresses\":[]}"]), json!([["blocks"], { "addresses": [] }]));

    for digits in [format!("{:064}", 1), "1".repeat(64)] {
        assert_eq!(read("unknown", &[&digits]), json!([digits]));
    }
}

#[test]
fn an_id_never_becomes_a_number() {
    assert_eq!(read("search", &["558890e0"]), json!(["558890e0"]));
    assert_eq!(read("search", &["1234.5670"]), json!(["1234.5670"]));
    assert_eq!(read("search", &["\"558890e0\""]), json!(["558890e0"]));
    assert_eq!(read("getblock", &["12e4", "2"]), json!(["12e4", 2]));

    assert_eq!(read("setmininglimit", &["1e3"]), json!([1000.0]));
}
