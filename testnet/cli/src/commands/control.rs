//! The controls as subcommands: each does what the page of the control room can do. It sends a request to the running
//! `up`, and prints its answer.

use clap::{Args as ClapArgs, value_parser};
use serde_json::{Value, json};
use tally_net::files::{Error, Kind, Layout};
use tally_net::network::{NodeState, Programs, State, Wallet, people};
use tally_net::terminal::{self, print_done};
use tally_present::human::counted;
use tally_process::failure::Failure;
use tally_process::lines::say;
use tally_rpc::node_file::REFUSED_FILE;
use tally_testnet_core::answer::{Answer, Pair};
use tally_testnet_core::controls::Action;
use tally_testnet_core::state::NetworkState;
use tally_testnet_core::topology::node_name;

use super::status::current_state;
use super::{CommonArgs, nodes, parse_node, requests};

/// Why a network stands still that somebody left in the middle of a lesson.
pub const ATTACK_WAITS: &str = "note: an attack waits to go on, and all miners are paused; continue it where it was \
                                started. `testnet stop-attack` ends it";

pub fn run(action: &Action, common: &CommonArgs) -> Result<(), Error> {
    let layout = common.dir.open()?;
    layout.require_running()?;
    let answer = requests::ask(&layout, action);

    // The wallet of a payment that was never tried could only warn of the payments of others.
    if let Action::Pay { from, .. } = action
        && answer.as_ref().err().is_none_or(|error| !error.kind().is_bad_request() && error.kind() != Kind::InUse)
    {
        let nodes = State::load(&layout).ok().flatten().unwrap_or_default().nodes;

        // The control room pays in the background, and leaves them to a person.
        notices_for(&layout, &nodes, from).iter().for_each(|notice| say(notice));

        if !common.json && answer.as_ref().is_ok_and(needs_a_block) {
            let node = node_of(&layout, &nodes, from);
            say(&format!(
                "note: no miner works, so the transaction stays unconfirmed; `testnet mine {node}` makes a block"
            ));
        }
    }
    let answer = answer?;
    match &answer {
        Answer::Paid(payment) if payment.may_be_sent() => {
            if common.json {
                print_done(true, &action.reply(&answer), String::new)?;
            }

            let message = format!("no node has answered: the payment {} may have been sent", payment.txid);
            let hint = "do not pay again: the wallet sends it again automatically until a node answers";
            let failure = Failure::new(Kind::MaybeSent, message, Some(hint.to_owned()));
            Err(Error::Refused(failure.with_facts(json!({ "txid": payment.txid }))))
        }
        _ => print_done(common.json, &action.reply(&answer), || in_words(action, &answer)),
    }
}

/// What the wallet of somebody who paid has to say.
fn notices_for(layout: &Layout, nodes: &[NodeState], payer: &str) -> Vec<String> {
    Programs::find()
        .map(|found| Wallet::of(&found.wallet, layout, payer).by_way_of_home(nodes).notices())
        .unwrap_or_default()
}

/// Whether a node has the payment, and only the user can make its block.
fn needs_a_block(answer: &Answer) -> bool {
    let Answer::Paid(payment) = answer else { return false };
    payment.obstacles.nobody_mines && !payment.obstacles.attack_waits && !payment.may_be_sent()
}

/// The first running node that the payer's wallet asks. Other nodes may lack the payment.
fn node_of(layout: &Layout, nodes: &[NodeState], payer: &str) -> String {
    let home = people::home_node(layout, payer, nodes.len());

    let mut asked = (home..nodes.len()).chain(0..home);
    node_name(asked.find(|index| nodes[*index].reachable().is_some()).unwrap_or(home))
}

/// The control's sentence, and what a terminal has space for.
pub fn in_words(action: &Action, answer: &Answer) -> String {
    match answer {
        Answer::Paid(payment) if payment.obstacles.attack_waits => say(ATTACK_WAITS),
        Answer::Speed { obstacles, .. } if obstacles.attack_waits => say(ATTACK_WAITS),
        _ => {}
    }
    let said = action.said(answer);
    let names_links = matches!(action, Action::Partition { .. } | Action::Heal { a: None, .. });
    match answer {
        Answer::Paid(payment) => format!("{said} (fee {}): {}", payment.fee, payment.txid),
        Answer::Cut { cut: links } | Answer::Healed { healed: links } if links.is_empty() => {
            format!("{said} (no link had to change)")
        }
        // A large class has hundreds.
        Answer::Cut { cut: links } | Answer::Healed { healed: links } if links.len() > 20 => {
            format!("{said}: {} links", links.len())
        }
        Answer::Cut { cut: links } | Answer::Healed { healed: links } if names_links => {
            format!("{said}: {}", Vec::from_iter(links.iter().map(|Pair { a, b }| format!("{a}–{b}"))).join(", "))
        }
        Answer::Mined { hash, .. } => format!("{said} {hash}"),
        Answer::Started { pid, .. } => format!("{said} (pid {pid})"),
        _ => said.to_string(),
    }
}

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet mine                     mine one block now, with real proof of work
  testnet mine --blocks 100        mine 100 blocks
  testnet mine node-2              mine one block with node-2
  testnet mine node-2 100          mine 100 blocks with it

It first waits for the blocks and payments that are on their way to the node, and returns when the other nodes have \
the last block. It does not wait across cut or slow links.

With each of these blocks the date of all nodes moves on by the usual time between blocks. So the difficulty does \
not rise, and a coin that is locked for 1,000 blocks can be spent within a minute or two.")]
pub struct MineArgs {
    /// The node's name or number, e.g. node-2 or 2 [default: the first one that runs]
    pub node: Option<String>,
    /// Number of blocks
    #[arg(value_name = "BLOCKS", default_value_t = 1, value_parser = value_parser!(u32).range(1..=100_000))]
    pub count: u32,
    /// Number of blocks, also without a node
    #[arg(long, value_name = "N", conflicts_with = "count", value_parser = value_parser!(u32).range(1..=100_000))]
    pub blocks: Option<u32>,
    /// Mine one block that breaks the newest rule, on a node that does not know it
    #[arg(long, requires = "node", conflicts_with_all = ["count", "blocks"])]
    pub wrong: bool,
    #[command(flatten)]
    pub common: CommonArgs,
}

pub fn mine(args: &MineArgs) -> Result<(), Error> {
    let layout = args.common.dir.open()?;
    let node = match &args.node {
        Some(typed) => parse_node(typed).map_err(Error::bad)?,
        None => nodes::running(&layout, None)?.name,
    };
    if args.wrong {
        return run(&Action::MineWrong { node }, &args.common);
    }

    let blocks = args.blocks.unwrap_or(args.count);
    let outcome = mine_blocks(&layout, &node, blocks, &args.common);

    // People who type `mine 3` often mean three blocks.
    let number = args.node.as_deref().and_then(|typed| typed.parse::<u32>().ok());
    let Some(number) = number.filter(|number| *number > 1 && blocks == 1) else { return outcome };
    let hint = format!("a number names a node; `testnet mine --blocks {number}` mines {number} blocks");
    if outcome.is_ok() && !args.common.json {
        say(&format!("note: {hint}"));
    }
    outcome.map_err(|error| if error.kind().is_bad_request() { error.with_hint(&hint) } else { error })
}

/// Asks until all blocks are mined. One request mines only as many as it can in a few seconds.
fn mine_blocks(layout: &Layout, node: &str, blocks: u32, common: &CommonArgs) -> Result<(), Error> {
    let bar = terminal::progress_bar("mining", blocks.into(), common.json || blocks == 1);
    let mut left = blocks;
    loop {
        let action = Action::Mine { node: node.to_owned(), blocks: Some(left).filter(|left| *left > 1) };
        let mut answer =
            requests::ask(layout, &action).map_err(|error| add_progress(error, node, blocks - left, blocks))?;
        let mined =
            if let Answer::Mined { blocks: mined, .. } = &mut answer { std::mem::replace(mined, blocks) } else { 1 };
        left = left.saturating_sub(mined.max(1));
        bar.set_position((blocks - left).into());
        if left > 0 {
            continue;
        }
        bar.finish_and_clear();

        let state = if has_refusals(layout) { current_state(layout) } else { NetworkState::default() };
        let mut reply = action.reply(&answer);
        if state.refused().is_empty() {
            return print_done(common.json, &reply, || in_words(&action, &answer));
        }
        reply["refused"] = json!(state.refused());
        return print_done(common.json, &reply, || describe_refusals(node, blocks, &state));
    }
}

/// Says how many of the `wanted` blocks were mined before an error: by `earlier` requests, and by the one that failed.
fn add_progress(error: Error, node: &str, earlier: u32, wanted: u32) -> Error {
    let mined = u64::from(earlier) + error.failure().facts.get("blocks").and_then(Value::as_u64).unwrap_or(0);
    if mined == 0 {
        return error;
    }

    let is_answer_lost = matches!(error.kind(), Kind::NodeUnreachable | Kind::NotRunning);
    let at_least = if is_answer_lost { "at least " } else { "" };
    let done = format!("{node} has mined {at_least}{mined} of {}", counted(wanted as usize, "block"));
    error.after(&done).with_facts(json!({ "blocks": mined }))
}

fn describe_refusals(miner: &str, blocks: u32, state: &NetworkState) -> String {
    let mut lines = vec![format!("{miner} mined {}.", counted(blocks as usize, "block"))];
    for branch in state.refused() {
        let is_miners = branch.followers.iter().any(|index| node_name(*index) == miner);
        let verdict = if is_miners { branch.verdict_on_miner() } else { branch.verdict() };
        lines.extend([verdict.to_string(), branch.outlook().to_string()]);
    }
    lines.join("\n")
}

/// Whether any node has ever refused a block. This asks no node, because one that hangs would delay the command.
fn has_refusals(layout: &Layout) -> bool {
    nodes::names(layout).unwrap_or_default().iter().any(|name| layout.node_dir(name).join(REFUSED_FILE).exists())
}
