//! `testnet lab bitflip` with the real `node`: bits flipped in its store.

use std::fs;

use serde_json::Value;
use tally_system::network::{outcome, testnet};

#[test]
fn damaged_stores_give_no_wrong_answers() {
    let temporary = tempfile::tempdir().expect("a directory");
    let words = ["lab", "bitflip", "--worlds", "2", "--trials", "1000", "--flips", "4", "--no-plot", "--json"];
    let mut command = testnet(words);
    let (code, printed, errors) = outcome(command.env("TMPDIR", temporary.path()));
    assert_eq!(code, 0, "{printed}{errors}");
    let answer: Value = serde_json::from_str(&printed).expect("JSON");
    let figure = |name: &str| answer[name].as_f64().expect("a number");
    assert_eq!((figure("store_flips"), figure("store_wrong_answers")), (4.0, 0.0), "{answer}");
    let told = ["store_harmless", "store_found_and_repaired", "store_found_and_refused"].map(figure);
    assert_eq!(told.iter().sum::<f64>(), 4.0, "each flip has one outcome: {answer}");
    assert_eq!(fs::read_dir(temporary.path()).expect("a directory").count(), 0, "nothing is left");
}
