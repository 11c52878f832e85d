use std::fs;
use std::path::{Path, PathBuf};

use tally_primitives::params::Params;
use tally_testing::isolated;

use super::{Config, ConfigError, Context, ContextError, RpcEntry, endpoint, typed_nodes};
use crate::Notices;
use crate::args::Arguments;

#[test]
fn paths_below_the_wallets_directory_are_stored_relative() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("alice.wallet");
    let config = Config {
        network: Some(directory.path().join("network.toml").display().to_string()),
        names: Some(directory.path().join("names.toml")),
        rpc: vec![
            RpcEntry {
                url: "http://127.0.0.1:1".to_owned(),
                cookie: Some(directory.path().join("node-1/.cookie")),
                ..RpcEntry::default()
            },
            RpcEntry {
                url: "http://127.0.0.1:2".to_owned(),
                user: Some("me".to_owned()),
                password_file: Some(PathBuf::from("/etc/secret")),
                ..RpcEntry::default()
            },
        ],
        light: vec!["192.0.2.7:9740".parse().unwrap()],
        seed: vec!["seed.example.org".parse().unwrap()],
        proxy: Some("127.0.0.1:9050".parse().unwrap()),
    };
    config.save(&wallet).unwrap();
    let text = fs::read_to_string(directory.path().join("alice.wallet.toml")).unwrap();
    assert!(text.contains("cookie = \"node-1/.cookie\""), "{text}");
    assert!(text.contains("network = \"network.toml\""), "{text}");
    assert!(text.contains("password_file = \"/etc/secret\""), "{text}");
    let loaded = Config::load(&wallet).unwrap();
    assert_eq!(loaded.rpc, config.rpc);
    assert_eq!(loaded.network.as_deref(), Some("network.toml"));
}

#[test]
fn tilde_is_the_home_directory() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("w");
    let text = "[[rpc]]\ncookie = \"~/node/.cookie\"\n";
    fs::write(Config::path_for(&wallet), text).unwrap();
    let config = Config::load(&wallet).unwrap();
    assert_eq!(config.rpc[0].cookie, Some(std::env::home_dir().unwrap().join("node/.cookie")));
    config.save(&wallet).unwrap();
    assert_eq!(fs::read_to_string(Config::path_for(&wallet)).unwrap(), text, "it says the same");
}

#[test]
fn without_a_file_there_are_no_settings() {
    let directory = tempfile::tempdir().unwrap();
    assert_eq!(Config::load(&directory.path().join("w")).unwrap(), Config::default());
    std::os::unix::fs::symlink("missing/w.toml", directory.path().join("w.toml")).unwrap();
    assert!(matches!(Config::load(&directory.path().join("w")), Err(ConfigError::Unreadable { .. })));
}

#[test]
fn a_mistake_is_named_with_its_line() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("w");
    fs::write(directory.path().join("w.toml"), "network = \"devnet\"\nnodes = 3\n").unwrap();
    let error = Config::load(&wallet).unwrap_err();
    assert!(matches!(error, ConfigError::Invalid { .. }));
    let text = error.to_string();
    assert!(text.contains("line 2") && text.contains("nodes") && !text.contains('\n'), "{text}");
    fs::write(directory.path().join("w.toml"), "\nnetwork = testnet\n").unwrap();
    let text = Config::load(&wallet).unwrap_err().to_string();
    assert!(text.contains("line 2: network: "), "{text}");
}

#[test]
fn settings_that_say_the_same_stay_untouched() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("w");
    let path = Config::path_for(&wallet);
    let text =
        "# The node in the cellar.\nnetwork = 'devnet'\nrpc = [{ url = \"http://cellar:1\", cookie = 'cookie' }]";
    fs::write(&path, text).unwrap();
    Config::load(&wallet).unwrap().save(&wallet).unwrap();
    assert_eq!(fs::read_to_string(&path).unwrap(), text);
}

#[test]
fn settings_that_change_keep_the_old_text() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("w");
    let path = Config::path_for(&wallet);
    let old = "# The node in the cellar.\nnetwork = \"testnet\"\n\n[[rpc]]\nurl = \"http://cellar:1\"\n";
    fs::write(&path, old).unwrap();
    let config = Config { network: Some("devnet".to_owned()), ..Config::load(&wallet).unwrap() };
    config.save(&wallet).unwrap();
    assert_eq!(Config::load(&wallet).unwrap(), config);
    let text = fs::read_to_string(&path).unwrap();
    assert!(old.lines().all(|line| text.lines().any(|kept| kept == format!("# {line}"))), "{text}");
}

#[test]
fn a_foreign_file_is_not_read_as_settings() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("w");
    fs::write(Config::path_for(&wallet), "{}").unwrap();
    assert!(matches!(Config::default().save(&wallet).unwrap_err(), ConfigError::Invalid { .. }));
    assert_eq!(fs::read_to_string(Config::path_for(&wallet)).unwrap(), "{}");
}

#[test]
fn an_empty_setting_counts_as_unset() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("w");
    let text = "network = ''\nnames = ''\n[[rpc]]\ncookie = ''\npassword_file = ''\ntoken_file = ''\ncertificate = ''";
    fs::write(Config::path_for(&wallet), text).unwrap();

    assert_eq!(Config::load(&wallet).unwrap(), Config { rpc: vec![RpcEntry::default()], ..Config::default() });
}

fn parse(arguments: &[&str]) -> Arguments {
    let program_and_arguments = ["wallet"].iter().chain(arguments).chain(&["balance"]);
    isolated::parse::<Arguments>(program_and_arguments).unwrap()
}

fn entry(url: &str, cookie: Option<&str>) -> RpcEntry {
    RpcEntry { url: url.to_owned(), cookie: cookie.map(PathBuf::from), ..RpcEntry::default() }
}

#[test]
fn cookies_belong_to_nodes_in_order() {
    let known = [entry("http://a", Some("/known"))];
    let typed = |arguments: &[&str]| typed_nodes(&parse(arguments).global, &known);
    assert_eq!(typed(&[]).unwrap(), []);
    assert_eq!(
        typed(&["--rpc", "http://a", "--rpc", "http://b"]).unwrap(),
        [entry("http://a", Some("/known")), entry("http://b", None)]
    );
    let one_for_all = ["--rpc", "http://a", "--rpc", "http://b", "--cookie", "/c"];
    assert_eq!(typed(&one_for_all).unwrap(), [entry("http://a", Some("/c")), entry("http://b", Some("/c"))]);
    let one_each = ["--rpc", "http://a", "--rpc", "http://b", "--cookie", "/c", "--cookie", "/d"];
    assert_eq!(typed(&one_each).unwrap(), [entry("http://a", Some("/c")), entry("http://b", Some("/d"))]);
    assert_eq!(typed(&["--cookie", "/c"]).unwrap(), [entry("http://a", Some("/c"))]);
    let usual = typed_nodes(&parse(&["--cookie", "/c"]).global, &[]).unwrap();
    assert_eq!(usual, [entry("", Some("/c"))]);
    assert_eq!(endpoint(&usual[0], &Params::devnet(), &Notices::default()).unwrap().url, "http://127.0.0.1:29741");
    assert_eq!(
        endpoint(&entry("10.0.0.1", Some("/c")), &Params::devnet(), &Notices::default()).unwrap().url,
        "http://10.0.0.1:29741"
    );
    let error = typed(&["--rpc", "http://a", "--cookie", "/c", "--cookie", "/d"]).unwrap_err();
    assert!(matches!(error, ContextError::CookieCount { cookies: 2, nodes: 1 }));
}

#[test]
fn the_network_comes_from_arguments_settings_then_wallet() {
    let directory = tempfile::tempdir().unwrap();
    let wallet = directory.path().join("w");
    let text = wallet.display().to_string();
    let params = |arguments: &[&str]| {
        let context =
            Context::resolve(parse(&[&["--wallet", &text], arguments].concat()).global, &Notices::default()).unwrap();
        let mark = tally_wallet_library::files::wallet_file::Mark {
            network: "testnet".to_owned(),
            address_prefix: Params::testnet().address_prefix,
        };
        context.params(Some(&mark)).unwrap()
    };
    assert_eq!(params(&[]), Params::testnet());
    let own = Params { name: "own".to_owned(), genesis_time: 7, ..Params::devnet() };
    fs::write(directory.path().join("network.toml"), own.to_toml()).unwrap();
    fs::write(directory.path().join("w.toml"), "network = \"network.toml\"\n").unwrap();
    assert_eq!(params(&[]), own);
    assert_eq!(params(&["--network", "mainnet"]), Params::mainnet());
    // A state file names the same wallet, or another one.
    let typed =
        Context::resolve(parse(&["--wallet", &text, "--network", "mainnet"]).global, &Notices::default()).unwrap();
    assert_eq!(typed.for_wallet(&wallet).unwrap().params(None).unwrap(), Params::mainnet());
    let other = directory.path().join("other");
    fs::write(directory.path().join("other.toml"), "network = \"testnet\"\n").unwrap();
    assert_eq!(typed.for_wallet(&other).unwrap().params(None).unwrap(), Params::testnet());
    assert_eq!(
        Context::resolve(parse(&["--wallet", &text]).global, &Notices::default()).unwrap().wallet,
        Path::new(&text)
    );
}
