use tally_process::tally::PROGRAMS;
use tally_testing::isolated;

use super::{Guess, advice, in_program, without_program};
use crate::cli::command;

/// What happens to the words after `tally`.
fn outcome(line: &str) -> String {
    let all = isolated::without_variables(command());
    let words: Vec<&str> = line.split(' ').collect();
    let guess = match PROGRAMS.contains(&words[0]) {
        true => in_program(words[0], &words[1..]),
        false => without_program(&all, &words),
    };

    match guess {
        Some(Guess::Run(words)) => format!("runs {}", words.join(" ")),
        Some(Guess::Hint { commands, .. }) => advice(&all, &commands),
        None => "no guess".to_owned(),
    }
}

#[test]
fn a_guess_that_only_reads_runs() {
    for (typed, meant) in [
        ("mempool", "show mempool"),
        ("block 5 --raw", "show block 5 --raw"),
        ("tx 1065", "show tx 1065"),
        ("receipt 0d1ac708", "show tx 0d1ac708"),
        ("#5", "show #5"),
        ("c9a6", "show c9a6"),
        ("balance", "wallet balance"),
        ("balance bob", "wallet -w bob balance"),
        ("-w bob utxos --json", "wallet coins -w bob --json"),
        ("balance dtally1q827g", "show dtally1q827g"),
        ("--json status", "testnet status --json"),
        ("getblockhash 5", "node rpc getblockhash 5"),
        ("benchmark", "miner bench"),
        ("version", "--version"),
        ("help bump", "wallet bump --help"),
        ("testnet block 5 --dir net", "show block 5 --dir net"),
        ("node status", "node rpc getblockchaininfo"),
        ("node getblockcount", "node rpc getblockcount"),
        ("node --data-dir chain getblockhash 5", "node rpc getblockhash 5 --data-dir chain"),
        ("testnet getpeerinfo --node 2", "testnet rpc getpeerinfo --node 2"),
        ("wallet getblockcount", "node rpc getblockcount"),
        ("testnet ps", "testnet status"),
        ("getbalance", "wallet balance"),
        ("wallet listunspent", "wallet coins"),
        ("wallet -w bob status", "wallet balance -w bob"),
    ] {
        assert_eq!(outcome(typed), format!("runs {meant}"));
    }
}

#[test]
fn a_guess_that_changes_something_is_a_hint() {
    for (typed, meant) in [
        ("send bob 5 --yes", "wallet send bob 5 --yes"),
        ("send --to bob 5", "wallet send bob 5"),
        ("pay 5 bob", "wallet send bob 5"),
        ("transfer 5 to bob", "wallet send bob 5"),
        ("pay bob alice 5", "wallet -w bob send alice 5"),
        ("pay 5 --to carol", "testnet pay 5 --to carol"),
        ("wallet pay bob 5", "wallet send bob 5"),
        ("mine 5", "testnet mine --blocks 5"),
        ("generate 5", "testnet mine --blocks 5"),
        ("attack 51", "testnet attack --share 51%"),
        ("wallet bumpfee 0d1ac708", "wallet bump 0d1ac708"),
        ("node stop", "node rpc stop"),
        ("sendrawtransaction 00", "node rpc sendrawtransaction 00"),
        ("wallet getnewaddress", "wallet address --new"),
        ("getnewaddress", "wallet address --new"),
        ("wallet sendtoaddress bob 5", "wallet send bob 5"),
        ("miner --benchmark", "miner bench"),
        ("miner -a sha256d -t 2 --benchmark", "miner bench --threads 2"),
        ("up", "testnet up"),
        ("reset", "testnet reset"),
        ("address --new", "wallet address --new"),
        ("coins merge", "wallet coins merge"),
        ("coins --json merge", "wallet coins --json merge"),
        ("people --json bob dtally1q827g", "wallet name --json bob dtally1q827g"),
    ] {
        assert_eq!(outcome(typed), format!("`tally {meant}`"));
    }
    assert_eq!(outcome("rpc stop"), "`tally testnet rpc stop` or `tally node rpc stop`");
}

#[test]
fn a_hint_never_pays_more_than_was_typed() {
    for (typed, meant) in [
        ("send --yes carol 3", "`tally wallet send --yes carol 3`"),
        ("send -w bob carol 3", "`tally wallet send -w bob carol 3`"),
        ("send carol --yes", "`tally wallet send carol --yes`"),
        ("send carol", "`tally wallet send carol 12.5`"),
        ("pay 3 carol --yes", "`tally wallet send carol 3 --yes`"),
        ("pay carol 5 --from=bob", "`tally testnet pay 5 --to carol \"--from=bob\"`"),
        ("wallet pay --yes carol 3", "no guess"),
        ("wallet pay 5 --from bob", "no guess"),
        ("wallet pay carol 5 --dir net", "no guess"),
    ] {
        assert_eq!(outcome(typed), meant, "{typed}");
    }
}

#[test]
fn a_refused_guess_is_never_printed() {
    for (typed, advised) in [
        ("attack --hashrate 51", "testnet attack --help"),
        ("statsu --wide", "testnet status --help"),
        ("wallet getnewaddress --type bech32", "wallet address --help"),
        ("testnet accounts --dir net", "show alice --dir net"),
        ("wallet createwallet dave --dir net", "testnet person dave --dir net"),
    ] {
        assert_eq!(outcome(typed), format!("`tally {advised}`"));
    }
}

#[test]
fn a_typo_is_a_hint() {
    assert_eq!(outcome("statsu"), "`tally testnet status`");
    assert_eq!(outcome("balence --json"), "`tally wallet balance --json`");
    assert_eq!(outcome("atack"), "`tally testnet attack`");
    assert_eq!(outcome("xylophone"), "no guess");
}

#[test]
fn no_guess_hides_a_real_command() {
    let all = command();
    for program in all.get_subcommands().filter(|program| PROGRAMS.contains(&program.get_name())) {
        let commands = program.get_subcommands();
        for name in commands.flat_map(|command| command.get_all_aliases().chain([command.get_name()])) {
            for words in [vec![name], vec![name, "5"]] {
                assert_eq!(in_program(program.get_name(), &words), None);
            }
        }
    }

    for line in
        ["show 5", "help", "help wallet send", "--help", "-h", "--version", "completions bash", "generate man x"]
    {
        assert_eq!(outcome(line), "no guess", "{line}");
    }
}
