//! `testnet crowd`: begins or ends a rush hour.

use clap::{Args as ClapArgs, ValueEnum};
use tally_net::files::Error;
use tally_net::terminal::print_done;
use tally_present::human::ShortId;
use tally_present::human::counted;
use tally_process::lines::say;
use tally_process::tally::commands_in;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::controls::Action;
use tally_testnet_core::crowd::BUDGET_TALLY;

use super::{CommonArgs, requests};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet crowd                    begin a rush hour of 200 blocks
  tally show mempool               see who waits, and for which block
  testnet crowd off                end it sooner

A crowd makes real payments at 2 to 100 notches a byte, a few more than the blocks hold. For its coins, the wallet \
of the miners pays it 20 TALLY, and a node mines one block, or more until a reward is mature. Miners put only 2,500 \
bytes of payments into a block; the consensus rules stay as they are. A wallet in light mode has no fee estimate, so \
give it `--fee-rate 100`.

Exit codes: 3 the wallet of the miners has too little.")]
pub struct CrowdArgs {
    /// Whether to begin or to end it
    #[arg(value_name = "STATE", default_value = "on")]
    switch: Switch,
    #[command(flatten)]
    common: CommonArgs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Switch {
    #[value(alias = "start")]
    On,
    #[value(alias = "stop")]
    Off,
}

pub fn run(args: &CrowdArgs) -> Result<(), Error> {
    let layout = args.common.dir.open()?;
    layout.require_running()?;

    let action = Action::Crowd { on: args.switch == Switch::On };
    let answer = requests::ask(&layout, &action)?;

    print_done(args.common.json, &action.reply(&answer), || {
        let Answer::Crowd { block_cap, last_height, funding, reward_blocks, obstacles } = &answer else {
            return action.said(&answer).to_string();
        };
        if obstacles.nobody_mines {
            say("note: no miner works, so the queue stands still; `testnet mine` makes a block");
        }

        let mut lines = vec![
            format!("Rush hour: a crowd keeps paying, and blocks hold only {block_cap} bytes of payments."),
            format!("It ends with block {last_height}, or with `testnet crowd off`."),
        ];
        if let Some(txid) = funding {
            let txid = ShortId::TYPED.of(txid);
            lines.push(format!(
                "Its coins are {BUDGET_TALLY} TALLY from the wallet of the miners, in transaction {txid}."
            ));
        }
        if let Some(blocks @ 1..) = *reward_blocks {
            lines.push(format!(
                "That wallet needed a mature reward, so a node mined {} first.",
                counted(blocks, "block")
            ));
        }
        lines.push("`tally show mempool` shows who waits.".to_owned());
        commands_in(&lines.join("\n")).into_owned()
    })
}
