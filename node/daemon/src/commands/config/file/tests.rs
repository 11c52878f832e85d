use std::path::Path;

use clap::{Args, Command};
use tally_local::node_settings::examples;
use tally_primitives::params::Params;
use tempfile::TempDir;

use super::{MAX_FILE_BYTES, lines, parse, resolve_network};
use crate::commands::config::settings::Settings;

#[test]
fn every_setting_has_an_example_that_works() {
    let options = Settings::augment_args(Command::new("node"));
    let options = options.get_arguments().filter_map(|option| option.get_long()).filter(|name| *name != "config");
    let mut options: Vec<&str> = options.collect();
    options.sort_unstable();
    assert_eq!(Vec::from_iter(examples().into_keys()), options);

    for text in examples().into_values() {
        assert!(parse(Path::new("node.toml"), &text).is_ok(), "{text}");
    }
}

#[test]
fn a_wrong_file_gets_a_short_error() {
    let many_keys = String::from_iter((0..20_000).rev().map(|number| format!("word{number} = 1\n")));
    let error = parse(Path::new("node.toml"), &many_keys).unwrap_err();
    assert!(error.message.ends_with("line 1: there is no setting word19999"), "{error}");

    for long in [format!("{} = 1", "k".repeat(500_000)), format!("mempool = '{}'", "k".repeat(500_000))] {
        let error = parse(Path::new("node.toml"), &long).unwrap_err();
        assert!(error.message.len() < 500 && error.message.ends_with('…'), "{:.600}", error.message);
    }
}

#[test]
fn mistakes_are_named_with_line_and_key() {
    for (text, place, hint) in [
        ("mempool = 1\nlisten = 'nowhere'\n", "line 2: listen: expected an address", "listen = '127.0.0.1:9740'"),
        ("listen = 127.0.0.1:9740", "line 1: listen: ", "listen = '127.0.0.1:9740'"),
        ("mempool = 'much'", "line 1: mempool: ", "mempool = 300"),
        ("connect = [\n  '127.0.0.1:1',\n  'a b'\n]\n", "connect: ", "connect = ["),
        ("listen = 1\nmempool: 300", "line 2: mempool: ", "mempool = 300"),
        ("\nlissten = 1", "line 2: there is no setting lissten; did you mean listen?", "listen = '127.0.0.1:9740'"),
        ("rpc_user = 'me'", "line 1: there is no setting rpc_user; did you mean rpc-user?", "rpc-user = 'me'"),
        ("mempool = 1\nserver = 1", "line 2: there is no setting server", "node run --help"),
        ("'' = 1", r#"line 1: there is no setting """#, "node run --help"),
        ("'mempool\u{200b}' = 1", r#"no setting "mempool\u{200b}"; did you mean mempool?"#, "mempool = 300"),
        ("config = 'other.toml'", "line 1: there is no setting config", "node run --help"),
        ("mempool = 1\nzone.a = 1\nzone.b = 1\narea = 1", "line 2: there is no setting zone", "node run --help"),
        ("rpc-password = '''\nserver\n'''\nserver = 1", "line 4: there is no setting server", "node run --help"),
        ("mempool = 1\n[server]\nuser = 'me'", "line 2: there is no setting server", "node run --help"),
    ] {
        let error = parse(Path::new("/x/node.toml"), text).unwrap_err();
        assert!(error.message.starts_with("the configuration /x/node.toml, "), "{error}");
        assert!(error.message.contains(place), "{error}");
        assert!(error.hint.unwrap_or_default().contains(hint), "{text}");
    }
}

#[test]
fn the_setting_above_a_typo_is_not_blamed() {
    for above in ["connect = []\n", "connect = [\r\n  '127.0.0.1:1',\r\n]\r\n"] {
        for typo in ["// my node", "; my node", "\u{feff}mempool = 20", "  my node", "'my node", "= 3"] {
            let error = parse(Path::new("node.toml"), &format!("{above}{typo}\n")).unwrap_err();
            assert!(error.message.contains(&format!("line {}: ", above.lines().count() + 1)), "{error}");
            assert!(!error.message.contains("connect") && error.hint.is_none(), "{error}");
        }
    }
}

#[test]
fn keys_are_found_in_their_lines() {
    let found = lines("# listen = 1\nmempool = 1\n\n'log' = 'a=b'\n");
    assert_eq!(found.into_iter().collect::<Vec<_>>(), [("log".to_owned(), 4), ("mempool".to_owned(), 2)]);
}

#[test]
fn mistakes_in_network_files_name_their_place() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("play.toml");
    let good = Params::devnet().to_toml().replace("allocations = []\n", "");
    let error = |text: &str| {
        std::fs::write(&path, text).unwrap();
        let error = resolve_network(path.to_str()).unwrap_err();
        assert!(error.hint.is_some(), "{error}");
        error.message.strip_prefix(&format!("the network file {}: ", path.display())).unwrap().to_owned()
    };
    for (text, expected) in [
        (good.replace("magic = ", "magic = 'x' # "), "line 3: magic: invalid type: string \"x\", expected u32"),
        (good.replace("magic = ", "magic "), "line 3: key with no value, expected '='"),
        (good.replace("magic = ", "# "), "missing field 'magic'"),
        (format!("{good}[[allocations]]\nvalue = 1\n"), "line 22: missing field 'address'"),
        (good.replace("halving_interval = 150", "halving_interval = 0"), "halving_interval must not be 0"),
    ] {
        assert_eq!(error(&text), expected);
    }
    let unknown = error(&good.replace("magic", "magik"));
    assert!(unknown.starts_with("line 3: unknown field 'magik', expected one of 'name'"), "{unknown}");
    let long = error(&format!("name = '{}", "x".repeat(400_000)));
    assert!(long.starts_with("line 1: name: ") && long.len() < 200, "{long}");
}

#[test]
fn endless_network_files_are_refused() {
    let error = resolve_network(Some("/dev/zero")).unwrap_err();
    let expected = format!("cannot read the network file /dev/zero: it has more than {MAX_FILE_BYTES} bytes");
    assert_eq!(error.message, expected);
}
