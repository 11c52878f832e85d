use super::Suggestions;

fn in_a_clone() -> Suggestions<'static> {
    Suggestions {
        wallet: "tally wallet",
        testnet: "tally testnet",
        miner: Some("tally miner".to_owned()),
        dir: "testnet/data",
        is_found: true,
        has_miners: true,
        has_room: true,
    }
}

#[test]
fn the_banner_has_the_commands_of_the_readme() {
    let commands =
        ["tally wallet send bob 12.5", "tally testnet attack --auto --dir testnet/data", "tally miner bench"];
    assert_eq!(in_a_clone().commands(), commands);
}

#[test]
fn it_fits_80_columns_without_the_alias() {
    let suggestions = Suggestions { testnet: "target/release/tally testnet", ..in_a_clone() };
    assert!(suggestions.commands().iter().all(|command| command.len() <= 78));
    assert!(suggestions.crowd().is_some_and(|line| line.len() <= 80));
}

#[test]
fn commands_name_a_network_that_is_elsewhere() {
    let elsewhere = Suggestions { dir: "/tmp/net", is_found: false, ..in_a_clone() };
    assert_eq!(elsewhere.commands()[1], "tally testnet attack --auto --dir /tmp/net");
    assert!(elsewhere.crowd().is_some_and(|line| line.ends_with("`tally testnet crowd --dir /tmp/net`")));
}

#[test]
fn only_what_works_is_suggested() {
    let paused = Suggestions { has_miners: false, miner: None, ..in_a_clone() };
    assert_eq!(paused.commands(), ["tally wallet send bob 12.5", "tally testnet mine"]);
    assert_eq!(paused.crowd(), None);

    let without_room = Suggestions { has_room: false, ..paused };
    assert_eq!(without_room.commands()[1], "tally testnet status");
}
