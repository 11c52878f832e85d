use std::collections::BTreeSet;

use tally_present::miner_name::MinerName;

use super::Palette;

fn classes(names: &[&str]) -> Vec<String> {
    let names: Vec<MinerName> = names.iter().map(|name| name.parse().unwrap()).collect();
    let palette = Palette::of(&names);
    names.iter().map(|name| palette.class(Some(name))).collect()
}

#[test]
fn nodes_have_the_control_rooms_colours() {
    assert_eq!(classes(&["node-1", "node-10", "node-11"]), ["m0", "m9", "m0"]);
    assert_eq!(Palette::of([]).class(None), "m-unknown");
}

#[test]
fn ten_miners_have_ten_colours() {
    let nodes = ["node-1", "node-2", "node-3", "node-4", "node-5", "node-6", "node-7", "node-8", "node-9"];
    assert_eq!(classes(&[&["alice"], &nodes[..]].concat())[0], "m9");
    assert_eq!(classes(&["alice", "node-1", "alice"]), ["m9", "m0", "m9"]);

    let mixed = classes(&[&["alice", "bob", "pool-1"], &nodes[2..]].concat());
    assert_eq!(BTreeSet::from_iter(mixed).len(), 10);
}
