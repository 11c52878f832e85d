//! Precedence, and values that are refused.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use tally_node_core::chain::signatures::Verification;
use tally_primitives::params::Params;
use tally_testing::isolated;
use tally_wire::groups::AddressGroups;
use tally_wire::peer_address::PeerAddress;
use tempfile::TempDir;

use super::file::{self, ConfigFile};
use super::settings::LocationArgs;
use super::{CONFIG_FILE, Config, beside_or_elsewhere, limit, resolve_location};
use crate::commands::Cli;
use crate::machine::{CommandError, exit_code};

fn chain_in(directory: &Path) {
    fs::create_dir_all(directory).unwrap();
    fs::write(directory.join("genesis"), format!("{}\n", Params::devnet().genesis_hash())).unwrap();
}

#[test]
fn data_dir_counts_unless_there_is_a_chain() {
    let directory = TempDir::new().unwrap();
    let (usual, wanted) = (directory.path().join("usual"), directory.path().join("big"));
    fs::create_dir(&usual).unwrap();
    fs::write(usual.join("node.toml"), "data-dir = '../big'\n").unwrap();
    let file = ConfigFile::read(&usual.join("node.toml")).unwrap();
    let found = || {
        let mut notices = Vec::new();
        let data_dir = beside_or_elsewhere(&file, &Params::devnet(), usual.clone(), &mut notices);
        (data_dir, notices)
    };
    assert_eq!(found(), (usual.join("../big"), vec![]));
    chain_in(&usual);
    let (data_dir, notices) = found();
    assert_eq!(data_dir, usual);
    assert!(notices[0].contains("usual/node.toml, line 1: data-dir is ignored"), "{notices:?}");
    // Once the chain has been moved, there is no reason for a warning.
    chain_in(&wanted);
    assert_eq!(found(), (usual.join("../big"), vec![]));
}

#[test]
fn a_second_configuration_is_named_with_its_settings() {
    let directory = TempDir::new().unwrap();
    let (data_dir, other) = (directory.path().join("data"), directory.path().join("other.toml"));
    fs::create_dir(&data_dir).unwrap();
    // As Windows saves it.
    fs::write(data_dir.join("node.toml"), "\u{feff}mempool = 5\r\nlisten = 7\r\n").unwrap();
    fs::write(&other, "network = 'devnet'\n").unwrap();
    let notices = |config| {
        let data_dir = Some(data_dir.clone());
        resolve_location(&LocationArgs { data_dir, config: Some(config), network: None }).unwrap().2
    };
    let found = notices(other.clone());
    assert!(found[0].contains("data/node.toml is ignored") && found[0].ends_with("listen, mempool"), "{found:?}");
    assert_eq!(notices(data_dir.join("../data/node.toml")), Vec::<String>::new());
}

#[cfg(unix)]
#[test]
fn a_link_to_a_missing_disk_is_no_missing_file() {
    let directory = TempDir::new().unwrap();
    std::os::unix::fs::symlink("missing/node.toml", directory.path().join(CONFIG_FILE)).unwrap();
    assert!(resolve(directory.path(), &[]).unwrap_err().message.contains("node.toml"));
}

fn resolve(directory: &Path, arguments: &[&str]) -> Result<Config, CommandError> {
    let directory = directory.display().to_string();
    let fixed = ["node", "--data-dir", &directory, "--network", "devnet"];
    let cli = isolated::parse::<Cli>(fixed.iter().chain(arguments)).unwrap();
    Config::resolve(&cli.run)
}

fn address(text: &str) -> SocketAddr {
    text.parse().unwrap()
}

fn peer(text: &str) -> PeerAddress {
    text.parse().unwrap()
}

#[test]
fn given_peers_turn_off_the_search_for_others() {
    let directory = TempDir::new().unwrap();
    let outbound = |arguments: &[&str]| {
        let finding = resolve(directory.path(), arguments).unwrap().node.finding;
        (finding.full_peers, finding.block_only_peers)
    };
    assert_eq!(outbound(&[]), (8, 2));
    assert_eq!(outbound(&["--connect", "127.0.0.1:3"]), (0, 0));
    assert_eq!(outbound(&["--connect", "127.0.0.1:3", "--max-outbound", "5"]), (5, 2));
    assert_eq!(outbound(&["--connect", "127.0.0.1:3", "--discover-lan"]), (8, 2));
    assert_eq!(outbound(&["--max-outbound", "0"]), (0, 0));
}

#[test]
fn the_file_can_hold_settings_about_peers() {
    let directory = TempDir::new().unwrap();
    let text = "max-outbound = 3\nmax-inbound = 20\nmax-inbound-per-group = 5\naddress-groups = 'all'\n\
        seed = ['seed.example.org']\nexternal-address = '192.0.2.1:9740'\ndiscover-lan = true\nmax-upload = 500\n\
        plaintext-peers = true\n\
        minimum-chain-work = '00000000000000000000000000000000000000000000000000000000000186a0'\n";
    std::fs::write(directory.path().join(CONFIG_FILE), text).unwrap();
    let config = resolve(directory.path(), &[]).unwrap();
    let (node, finding) = (&config.node, &config.node.finding);
    assert_eq!((finding.full_peers, node.max_inbound, finding.max_inbound_per_group), (3, 20, 5));
    assert_eq!(finding.groups, AddressGroups::All);
    assert_eq!(finding.seeds, ["seed.example.org"]);
    assert_eq!(finding.own_address, Some(address("192.0.2.1:9740")));
    assert!(config.discover_lan && !config.encrypt_peers);
    assert_eq!(node.max_upload_per_day, Some(500_000_000));
    assert!((node.minimum_chain_work.to_f64() - 100_000.0).abs() < 0.5);
    let config = resolve(directory.path(), &["--address-groups", "none", "--plaintext-peers", "false"]).unwrap();
    assert_eq!(config.node.finding.groups, AddressGroups::None);
    assert!(config.encrypt_peers);
}

#[test]
fn a_proxy_hides_the_node() {
    let directory = TempDir::new().unwrap();
    let config = resolve(directory.path(), &["--proxy", "9051"]).unwrap();
    assert_eq!(config.proxy.unwrap().address().place(), "127.0.0.1:9051");
    assert_eq!(config.listen, address("127.0.0.1:29740"));
    assert!(config.node.finding.behind_proxy);
    std::fs::write(directory.path().join(CONFIG_FILE), "proxy = '127.0.0.1'\n").unwrap();
    let config = resolve(directory.path(), &["--listen", "7"]).unwrap();
    assert_eq!((config.proxy.unwrap().address().place(), config.listen), ("127.0.0.1:9050", address("127.0.0.1:7")));
    assert_eq!(config.rpc.password_file, None);
    std::fs::write(directory.path().join(CONFIG_FILE), "proxy = 'me:secret@tor'\n").unwrap();
    let config = resolve(directory.path(), &[]).unwrap();
    assert_eq!(config.proxy.unwrap().address().place(), "tor:9050");
    assert_eq!(config.rpc.password_file, Some(directory.path().join(CONFIG_FILE)));
    assert_eq!(resolve(directory.path(), &["--listen", "0.0.0.0"]).unwrap().listen, address("0.0.0.0:29740"));
    for (arguments, part) in [
        (["--discover-lan"].as_slice(), "announces on the LAN"),
        (&["--external-address", "192.0.2.1"], "tells peers the address"),
        (&["--meeting-point", "192.0.2.1:8080"], "beside the proxy"),
        (&["--onion", "--tor-control", "0.0.0.0:1"], "--tor-control: nobody can connect"),
        (&["--onion", "--onion-target", "0.0.0.0"], "--onion-target: nobody can connect"),
        (&["--proxy", "0.0.0.0:9050"], "nobody can connect to 0.0.0.0:9050"),
    ] {
        let error = resolve(directory.path(), arguments).unwrap_err();
        assert!(error.code == exit_code::USAGE && error.message.contains(part), "{error}");
    }
}

#[test]
fn onion_services_need_a_proxy() {
    let directory = TempDir::new().unwrap();
    let onion = format!("{}.onion", "a".repeat(56));
    for arguments in [["--connect", &onion], ["--seed", &onion]] {
        let error = resolve(directory.path(), &arguments).unwrap_err();
        assert!(error.message.contains("only be reached through Tor"), "{error}");
        assert!(error.hint.unwrap().contains("--proxy 127.0.0.1:9050"));
    }
    assert!(resolve(directory.path(), &["--connect", &onion, "--proxy", "9050"]).is_ok());
    let error = resolve(directory.path(), &["--onion"]).unwrap_err();
    assert!(error.message.contains("peers see this machine's own address"), "{error}");
    let config = resolve(directory.path(), &["--onion", "--proxy", "9050"]).unwrap();
    assert_eq!(config.onion.unwrap().address, "127.0.0.1:9051");
    let options =
        ["--onion", "--proxy", "tor", "--tor-control", "tor", "--tor-password", "x", "--onion-target", "node:7"];
    let control = resolve(directory.path(), &options).unwrap().onion.unwrap();
    assert_eq!((&*control.address, control.password.as_deref()), ("tor:9051", Some("x")));
    assert_eq!(control.target.unwrap().place(9), "node:7");
}

#[test]
fn defaults_come_from_the_network() {
    let directory = TempDir::new().unwrap();
    let config = resolve(directory.path(), &[]).unwrap();
    assert_eq!(config.location.params.name, "devnet");
    assert_eq!(config.listen, address("[::]:29740"));
    assert_eq!(config.rpc.listen, address("127.0.0.1:29741"));
    assert_eq!(config.node.relay.max_bytes, 300_000_000);
    assert_eq!(config.log.filter, "info");
    assert!(config.mine.is_none() && config.connect.is_empty() && config.rpc.user_password.is_none());
}

#[test]
fn payments_are_delayed_where_blocks_are_slow() {
    let directory = TempDir::new().unwrap();
    let trickle = |network: &str, more: &[&str]| {
        let data = directory.path().display().to_string();
        let fixed = ["node", "--data-dir", &data, "--network", network];
        let node = Config::resolve(&isolated::parse::<Cli>(fixed.iter().chain(more)).unwrap().run).unwrap().node;
        (node.trickle_mean_ms, node.trickle_inbound_mean_ms.unwrap())
    };
    assert_eq!(trickle("mainnet", &[]), (2_000, 5_000));
    assert_eq!((trickle("testnet", &[]), trickle("devnet", &[])), ((50, 50), (50, 50)));
    assert_eq!(trickle("mainnet", &["--trickle", "10"]), (10, 10));
    std::fs::write(directory.path().join(CONFIG_FILE), "trickle = 300").unwrap();
    assert_eq!(trickle("devnet", &[]), (300, 300));
}

#[test]
fn addresses_may_leave_out_host_or_port() {
    let directory = TempDir::new().unwrap();
    std::fs::write(directory.path().join(CONFIG_FILE), "web-listen = 8080\nexternal-address = '192.0.2.1'\n").unwrap();
    let config = resolve(directory.path(), &["--listen", "7", "--rpc-listen=localhost", "--stratum-listen", "::1"]);
    let config = config.unwrap();
    assert_eq!((config.listen, config.rpc.listen), (address("[::]:7"), address("127.0.0.1:29741")));
    assert_eq!(config.web_listen, Some(address("127.0.0.1:8080")));
    assert_eq!(config.stratum_listen, Some(address("[::1]:3333")));
    assert_eq!(config.node.finding.own_address, Some(address("192.0.2.1:29740")));
}

#[test]
fn lists_may_have_spaces_after_commas() {
    let directory = TempDir::new().unwrap();
    let lists = ["--seed", "a.example, b.example", "--rpc-allow-host=x.example, y", "--connect", "7, 127.0.0.1:8"];
    let config = resolve(directory.path(), &lists).unwrap();
    assert_eq!(config.node.finding.seeds, ["a.example", "b.example"]);
    assert_eq!(config.rpc.allowed_hosts, ["x.example", "y"]);
    assert_eq!(config.connect, [peer("127.0.0.1:7"), peer("127.0.0.1:8")]);
}

#[test]
fn wrong_settings_of_the_file_name_their_line() {
    let directory = TempDir::new().unwrap();
    let cases = [
        ("payout = 'nonsense'", "addresses begin like dtally1q…", "such as: payout = 'ADDRESS'"),
        (
            "rpc-allow-host = ['x.example', 'http://y.example/']",
            "line 2: rpc-allow-host: \"http://y",
            "['node.example.org']",
        ),
        ("seed = ['http://y.example']", "line 2: seed: \"http://y.example\" is not a host", "['seed.example.org']"),
        ("max-outbound = 65", "node.toml, line 2: max-outbound: must be at most 64", "max-outbound = 8"),
        ("log = '[[['", "node.toml, line 2: log: ", "log = 'info"),
        ("log = 'info,verbose'", "line 2: log: there is no level \"verbose\"", "log = 'info"),
        ("rpc-user = 'me'", "node.toml, line 2: rpc-user: ", "rpc-user = 'me'"),
        ("prune = 5", "node.toml, line 2: prune: 5 is too little", "0 keeps all blocks"),
    ];
    for (line, place, hint) in cases {
        std::fs::write(directory.path().join(CONFIG_FILE), format!("mempool = 100\n{line}\n")).unwrap();
        let error = resolve(directory.path(), &[]).unwrap_err();
        assert_eq!(error.code, exit_code::USAGE);
        assert!(error.message.contains(place), "{error}");
        assert!(error.hint.unwrap().contains(hint), "{line}");
    }
}

#[test]
fn arguments_win_over_the_file() {
    let directory = TempDir::new().unwrap();
    let text = "listen = '127.0.0.1:1'\nrpc-listen = '127.0.0.1:2'\nconnect = ['127.0.0.1:3']\nlog = 'debug, tally_node=info'\n";
    std::fs::write(directory.path().join(CONFIG_FILE), text).unwrap();
    let config = resolve(directory.path(), &[]).unwrap();
    assert_eq!(config.listen, address("127.0.0.1:1"));
    assert_eq!(config.rpc.listen, address("127.0.0.1:2"));
    assert_eq!(config.connect, vec![peer("127.0.0.1:3")]);
    assert_eq!(config.log.filter, "debug,tally_node=info");
    let arguments = ["--listen", "127.0.0.1:9", "--connect", "127.0.0.1:7", "--log", "warn"];
    let config = resolve(directory.path(), &arguments).unwrap();
    assert_eq!(config.listen, address("127.0.0.1:9"));
    assert_eq!(config.rpc.listen, address("127.0.0.1:2"));
    assert_eq!(config.connect, vec![peer("127.0.0.1:7")]);
    assert_eq!(config.log.filter, "warn");
}

#[test]
fn paths_start_from_the_configuration_files_directory() {
    let directory = TempDir::new().unwrap();
    let mut params = tally_primitives::params::Params::devnet();
    params.name = "classroom".to_owned();
    std::fs::write(directory.path().join("network.toml"), params.to_toml()).unwrap();
    let path = directory.path().join("other.toml");
    std::fs::write(&path, "network = 'network.toml'\ndata-dir = 'data'\n").unwrap();
    let cli = isolated::parse::<Cli>(["node", "--config", &path.display().to_string()]).unwrap();
    let config = Config::resolve(&cli.run).unwrap();
    assert_eq!(config.location.params.name, "classroom");
    assert_eq!(config.location.data_dir(), directory.path().join("data"));
}

#[test]
fn a_wrong_setting_fails_with_the_usage_code() {
    let directory = TempDir::new().unwrap();
    let long = directory.path().join("bad.toml");
    std::fs::write(&long, "name = 'x'\nmagic = 'no'\n").unwrap();
    let network = long.display().to_string();
    let pinned = format!("{}@127.0.0.1:1", "ab".repeat(32));
    let cases: [(&[&str], &str); 12] = [
        (&["--payout", "nonsense"], "--payout"),
        (&["--max-outbound", "65"], "--max-outbound"),
        (&["--plaintext-peers", "--connect", &pinned], "without encryption"),
        (&["--external-address", "0.0.0.0:1"], "--external-address"),
        (&["--rpc-user", "me"], "--rpc-user and --rpc-password"),
        (&["--rpc-user", "a:b", "--rpc-password", "x"], "colon"),
        (&["--mine", "nonsense"], "--mine"),
        (&["--rpc-allow-host", "x.example:9741"], "--rpc-allow-host: \"x.example:9741\" is not a host name"),
        (&["--config", "/dev/zero"], "/dev/zero: it has more than"),
        (&["--mine", "tally1qqq", "--mine-threads", "0"], "--mine"),
        (&["--config", "/nonexistent/node.toml"], "/nonexistent/node.toml"),
        (&["--config", &network], "there is no setting name"),
    ];
    for (arguments, part) in cases {
        let error = resolve(directory.path(), arguments).unwrap_err();
        assert_eq!(error.code, exit_code::USAGE, "{arguments:?}");
        assert!(error.message.contains(part), "{arguments:?}: {}", error.message);
        assert!(!error.message.contains('\n'), "{arguments:?}");
    }
}

#[test]
fn miners_without_an_address_pay_the_nodes() {
    let directory = TempDir::new().unwrap();
    let address = |byte: u8| {
        let lock = tally_primitives::hash::LockHash::from_bytes([byte; 32]);
        tally_primitives::address::Address::new(tally_primitives::params::Params::devnet().address_prefix, lock)
    };
    let (first, second) = (address(1), address(2));
    let paid = |arguments: &[&str]| resolve(directory.path(), arguments).unwrap().payout;
    assert_eq!(paid(&[]), None);
    assert_eq!(paid(&["--mine", &first.to_string()]), Some(first.clone()));
    assert_eq!(paid(&["--mine", &first.to_string(), "--payout", &second.to_string()]), Some(second.clone()));
    let text = format!("stratum-listen = '127.0.0.1:3333'\npayout = '{second}'\n");
    std::fs::write(directory.path().join(CONFIG_FILE), text).unwrap();
    let config = resolve(directory.path(), &[]).unwrap();
    assert_eq!((config.stratum_listen, config.payout), (Some("127.0.0.1:3333".parse().unwrap()), Some(second)));
}

#[test]
fn unknown_networks_are_named() {
    for (name, part) in [("mainnett", "mainnett"), ("/nonexistent/n.toml", "/nonexistent/n.toml")] {
        let cli = isolated::parse::<Cli>(["node", "--network", name]).unwrap();
        let error = Config::resolve(&cli.run).unwrap_err();
        assert_eq!(error.code, exit_code::USAGE);
        assert!(error.message.contains(part), "{}", error.message);
    }
}

#[test]
fn run_is_the_default_command() {
    use clap::CommandFactory;
    Cli::command().debug_assert();
    let cli = isolated::parse::<Cli>(["node", "run", "--network", "devnet"]).unwrap();
    assert!(matches!(cli.command, Some(crate::commands::Command::Run(_))));
    assert!(isolated::parse::<Cli>(["node", "--network", "devnet", "check"]).is_err());
}

#[test]
fn files_are_read_in_every_text_encoding() {
    let directory = TempDir::new().unwrap();
    for (form, bytes) in tally_testing::saved::forms("# für Zoë\nmax-inbound = 20\nseed = ['seed.example.org']\n") {
        std::fs::write(directory.path().join(CONFIG_FILE), bytes).unwrap();
        let node = resolve(directory.path(), &[]).unwrap().node;
        assert_eq!((node.max_inbound, node.finding.seeds), (20, vec!["seed.example.org".to_owned()]), "{form}");
    }
    let path = directory.path().join("network.toml");
    let params = Params { name: "play".to_owned(), genesis_message: "für Zoë".to_owned(), ..Params::devnet() };
    for (form, bytes) in tally_testing::saved::forms(&params.to_toml()) {
        std::fs::write(&path, bytes).unwrap();
        assert_eq!(file::resolve_network(path.to_str()).unwrap(), params, "{form}");
    }
}

/// A control group with this text in its file.
fn group(directory: &Path, name: &str, file: &str, text: &str) {
    let directory = directory.join(name);
    fs::create_dir_all(&directory).unwrap();
    fs::write(directory.join(file), text).unwrap();
}

#[test]
fn the_least_limit_around_a_process_counts() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    group(directory, "system.slice", "memory.max", "2000000\n");
    group(directory, "system.slice/node.service", "memory.max", "max\n");
    assert_eq!(limit(directory, "0::/system.slice/node.service\n"), Some(2_000_000));
    group(directory, "system.slice/node.service", "memory.max", "1000000\n");
    assert_eq!(limit(directory, "0::/system.slice/node.service\n"), Some(1_000_000));
    assert_eq!(limit(directory, "0::/user.slice\n"), None);
}

#[test]
fn a_containers_limit_is_found_by_both_versions() {
    let directory = tempfile::tempdir().unwrap();
    group(directory.path(), "", "memory.max", "134217728\n");
    assert_eq!(limit(directory.path(), "0::/\n"), Some(128 << 20));
    let directory = tempfile::tempdir().unwrap();
    group(directory.path(), "memory", "memory.limit_in_bytes", "67108864\n");
    assert_eq!(limit(directory.path(), "9:cpu,cpuacct:/a\n8:memory:/docker/4f2a\n0::/a\n"), Some(64 << 20));
}

#[test]
fn no_batch_verify_reaches_node_and_store() {
    let directory = TempDir::new().unwrap();
    let chosen = |arguments: &[&str]| {
        let config = resolve(directory.path(), arguments).unwrap();
        assert_eq!(config.node.verification, config.location.store.verification);
        config.node.verification
    };
    assert_eq!(chosen(&[]), Verification::Batches);
    assert_eq!(chosen(&["--no-batch-verify"]), Verification::OneByOne);

    fs::write(directory.path().join(CONFIG_FILE), "no-batch-verify = true\n").unwrap();
    assert_eq!(chosen(&[]), Verification::OneByOne);
    assert_eq!(chosen(&["--no-batch-verify=false"]), Verification::Batches);
}
