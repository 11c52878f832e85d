use clap::CommandFactory;
use tally_net::routers::Router;
use tally_testing::isolated;

use super::{Args, Command, parse_hash_rate};

#[test]
fn the_command_line_is_valid() {
    Args::command().debug_assert();
}

#[test]
fn hash_rates() {
    let good = [("0", 0), ("400000", 400_000), ("400k", 400_000), ("1.5M", 1_500_000), ("2 MH/s", 2_000_000)];
    for (text, rate) in good {
        assert_eq!(parse_hash_rate(text), Ok(rate), "{text}");
    }
    for text in ["", "k", "-1", "2T", "NaN", "inf", "1e13", "fast"] {
        assert!(parse_hash_rate(text).is_err(), "{text}");
    }
}

#[test]
fn nodes_are_1_to_30() {
    for (nodes, good) in [("0", false), ("1", true), ("30", true), ("31", false), ("x", false)] {
        assert_eq!(isolated::parse::<Args>(["testnet", "up", "--nodes", nodes]).is_ok(), good, "{nodes}");
    }
}

#[test]
fn a_number_names_a_node() {
    for node in ["2", "node-2"] {
        let args = isolated::parse::<Args>(["testnet", "kill", node]).expect("good arguments");
        assert!(matches!(args.command, Command::Kill(kill) if kill.node == "node-2"), "{node}");
    }
}

#[test]
fn a_port_alone_is_an_address() {
    let args = isolated::parse::<Args>(["testnet", "up", "--web", "8080"]).expect("good arguments");
    let here = "127.0.0.1:0".parse().expect("an address");
    let Command::Up(up) = args.command else { panic!("another command") };
    assert_eq!(up.web.map(|web| web.or(here).to_string()).as_deref(), Some("127.0.0.1:8080"));
}

#[test]
fn an_empty_kind_of_router_is_named() {
    const KINDS: &str = "none, cone, address, port, symmetric, masquerade";
    let up = |routers: &str| isolated::parse::<Args>(["testnet", "up", "--routers", routers]);
    for routers in ["cone,,port", "cone,", ",cone"] {
        let error = up(routers).expect_err("an empty kind").to_string();
        assert!(error.contains("one of the kinds is empty") && error.contains(KINDS), "{error}");
    }
    let error = up("cone,castle").expect_err("an unknown kind").to_string();
    assert!(error.contains(&format!("[possible values: {KINDS}]")) && !error.contains("empty"), "{error}");
    let args = up("cone,port").expect("good arguments");
    assert!(matches!(args.command, Command::Up(up) if up.routers == [Router::Cone, Router::Port]));
}

#[test]
fn join_shows_an_address_of_a_class() {
    let error = isolated::parse::<Args>(["testnet", "join", "room 7"]).expect_err("not an address").to_string();
    assert!(error.contains("that the lecturer shows") && error.contains(":8080/join"), "{error}");
}
