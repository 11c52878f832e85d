use tally_testing::isolated;
use tally_ui::view_model::missions::MISSIONS;

use super::commands;
use crate::commands::{Args, Command};

#[test]
fn every_mission_has_commands_that_exist() {
    for mission in &MISSIONS {
        assert_eq!(commands(mission.name).is_empty(), mission.is_simulated, "{}", mission.name);
        for command in commands(mission.name) {
            let words = ["testnet"].into_iter().chain(command.split(' '));
            assert!(isolated::parse::<Args>(words).is_ok(), "{command}");
        }
    }
}

#[test]
fn names_may_have_hyphens() {
    let args = isolated::parse::<Args>(["testnet", "mission", "lasting-fork", "--language", "de_AT"]).expect("good");
    let Command::Mission(mission) = args.command else { panic!("another command") };
    assert_eq!((mission.name, mission.language().code), (Some("lasting_fork"), "de"));
    for wrong in [&["gold"][..], &["--hint"], &["pay", "--language", "x"]] {
        assert!(isolated::parse::<Args>([&["testnet", "mission"], wrong].concat()).is_err(), "{wrong:?}");
    }
}
