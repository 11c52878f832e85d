//! `testnet restart`: restarts a node, with the usual program or with the user's own build.

use std::path::PathBuf;

use clap::Args as ClapArgs;
use tally_net::files::copy::Version;
use tally_net::files::{self, Error};
use tally_net::nodes::own_program::OwnProgram;
use tally_net::terminal::print_done;
use tally_present::human::counted;
use tally_process::lines::say;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::controls::Action;
use tally_testnet_core::state::{Agreement, NetworkState};

use super::control::in_words;
use super::status::current_state;
use super::{CommonArgs, nodes, parse_node, requests};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet restart node-4 --program target/debug/tally    run your own build on this node
  testnet restart node-4                                 run the usual program, which drops invalid blocks")]
pub struct RestartArgs {
    /// The node's name or number, e.g. node-2 or 2
    #[arg(value_parser = parse_node)]
    pub node: String,
    /// Run this build of tally or node, until the next restart [default: the program that the network began with]
    #[arg(long, value_name = "FILE")]
    pub program: Option<PathBuf>,
    #[command(flatten)]
    pub common: CommonArgs,
}

pub fn run(args: &RestartArgs) -> Result<(), Error> {
    let RestartArgs { node, program, common } = args;
    let layout = common.dir.open()?;
    let action = Action::Restart { node: node.clone() };

    if let Some(file) = program {
        layout.require_running()?;
        nodes::require(&nodes::names(&layout)?, node)?;
        requests::wait_for_up(&layout);
        OwnProgram::offer(&layout, node, file)?;
        if file.metadata().ok().map(Version::from) == files::json_in(&layout.build()) {
            say("note: the network began with this same build; build your edit while the network runs");
        }
    }
    let answer = requests::ask(&layout, &action);
    if program.is_some() {
        // After a failure, a later restart must not find it.
        files::remove_all(&layout.offered_program(node))?;
    }
    let answer = answer?;

    let text = match answer {
        Answer::Switched { own_program, dropped, .. } => describe(node, own_program, dropped, &current_state(&layout)),
        _ => in_words(&action, &answer),
    };
    print_done(common.json, &action.reply(&answer), || text)
}

fn describe(node: &str, is_own: bool, dropped: usize, state: &NetworkState) -> String {
    let program = if is_own { "your program" } else { "the usual program" };
    let blocks = counted(dropped, "invalid block");
    let is_in_sync = matches!(state.agreement, Agreement::InSync(_));

    let result = match dropped {
        0 if is_in_sync && is_own => String::new(),
        0 if is_in_sync => " It is in sync.".to_owned(),
        0 => format!("\n{}", state.headline().said),
        _ if is_in_sync => format!(" It dropped {blocks}, and is in sync."),
        _ => format!(" It dropped {blocks}.\n{}", state.headline().said),
    };
    format!("{node} runs {program}.{result}")
}
