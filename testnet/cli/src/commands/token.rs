//! `testnet token`: an address for people who only look at a closed network.

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_control_room::visitors;
use tally_net::files::Error;
use tally_net::network::Settings;
use tally_net::terminal::print_done;
use tally_process::secret_output::SecretOutput;
use tally_rpc::token::parse_time;

use super::CommonArgs;

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet up --closed              start a network that only people with a token see
  testnet token --for 90m          print a URL for them, which works for 90 minutes
  testnet token --revoke-all       revoke all these URLs

With the URL, people see the control room and the explorers of the nodes. They cannot change anything.")]
pub struct TokenArgs {
    /// How long the URL works: a number with s, m, h or d, such as 90m; at most 366d
    #[arg(long = "for", value_name = "TIME", default_value = "8h", value_parser = parse_time)]
    pub valid_for: u32,
    /// Who gets the URL
    #[arg(long, value_name = "NAME", default_value = "guest")]
    pub user: String,
    /// Revoke all URLs of this network
    #[arg(long, conflicts_with_all = ["valid_for", "user"])]
    pub revoke_all: bool,
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Serialize)]
struct Invitation {
    /// The address; null if all were ended.
    address: Option<String>,
    /// Seconds since 1970.
    end: Option<u32>,
}

pub fn run(args: &TokenArgs) -> Result<(), Error> {
    let output = SecretOutput::stdout();
    let layout = args.common.dir.open()?;
    if args.revoke_all {
        let settings = Settings::of_existing(&layout)?;
        tally_net::web::revoke_all(&layout, settings.nodes.into())?;
        return print_done(args.common.json, &Invitation { address: None, end: None }, || {
            "all addresses of this network have ended".to_owned()
        });
    }
    let (address, claims) = visitors::invite(&layout, &args.user, args.valid_for)?;
    let text = format!("{address}\n{:?} may look until {}", args.user, claims.end_text());

    output.close_to_others();
    print_done(args.common.json, &Invitation { address: Some(address), end: Some(claims.end) }, || text)
}
