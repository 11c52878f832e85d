//! `testnet open`: the control room, or a page of the explorer, in the browser.

use clap::Args as ClapArgs;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::json;
use tally_control_room::{access, nodes_with_page, visitors};
use tally_net::files::{Error, Layout};
use tally_net::network::State;
use tally_net::terminal::print_done;
use tally_process::lines::say;
use tally_process::secret_output::SecretOutput;

use super::{CommonArgs, nodes, parse_node};

/// How long the URL of a closed explorer works.
const TOKEN_SECONDS: u32 = 8 * 3600;

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet open                     the control room
  testnet open 40                  block 40 in the explorer
  testnet open bob --node 3        bob's coins, as node-3 sees them

It also prints the URL. The variable BROWSER chooses the browser.")]
pub struct OpenArgs {
    /// What the explorer shows: a height, an id or its start, a person, an address, or mempool
    pub what: Option<String>,
    /// Open the explorer of this node [default: the first one that has it]
    #[arg(long, value_parser = parse_node)]
    pub node: Option<String>,
    #[command(flatten)]
    pub common: CommonArgs,
}

pub fn run(args: &OpenArgs) -> Result<(), Error> {
    let output = SecretOutput::stdout();
    let layout = args.common.dir.open()?;
    let url = match args.what.is_some() || args.node.is_some() {
        true => explorer_url(&layout, args)?,
        false => access::of_running(&layout)?.page(),
    };

    // The fragment is a token.
    if url.contains('#') {
        output.close_to_others();
    }

    // Without a browser, as over SSH, the URL is still what the user needs.
    if let Err(error) = access::open_in_browser(&layout, &url) {
        say(&format!("note: open the URL yourself: {error}"));
    }
    print_done(args.common.json, &json!({ "url": url }), || url.clone())
}

/// The node's own explorer: the one below the control room needs a cookie that only the room's page sets.
fn explorer_url(layout: &Layout, args: &OpenArgs) -> Result<String, Error> {
    let mut name = nodes::running(layout, args.node.as_deref())?.name;
    let nodes = State::of_running(layout)?.nodes;

    let page = match args.what.as_deref() {
        None => String::new(),
        Some("mempool") => "mempool".to_owned(),
        Some(what) => format!("search?q={}", utf8_percent_encode(what, NON_ALPHANUMERIC)),
    };

    // Only a closed network has invitations. Their token opens its explorers too.
    let invitation = visitors::invite(layout, "owner", TOKEN_SECONDS).map(|(url, _)| url).unwrap_or_default();
    let fragment = invitation.find('#').map_or("", |index| &invitation[index..]);

    // During a split and after it, only some nodes have a block or a payment.
    if args.node.is_none()
        && let [first, ..] = &nodes_with_page(&nodes, &page, fragment.strip_prefix("#token="))[..]
        && *first != name
    {
        say(&format!("note: {name} did not find it, so this uses {first}"));
        name.clone_from(first);
    }

    let node = nodes.iter().find(|node| node.name == name);
    let site = node.and_then(|node| node.reachable()?.web_url()).ok_or_else(|| Error::node_down(&name))?;
    Ok(format!("{site}/{page}{fragment}"))
}
