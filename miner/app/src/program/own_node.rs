//! `miner run --network testnet`: the node that the user runs on this machine.

use std::env;
use std::path::Path;

use tally_primitives::params::{MAX_FILE_BYTES, Params};
use tally_process::files;
use tally_process::home::expand;
use tally_rpc::client::Auth;

use crate::error::MinerError;
use crate::getblocktemplate::{NodeFinder, complete_url};

/// Without `urls`, adds the node in the network's default data directory with its credentials, and returns how to
/// find it again. If `auth` has credentials already, it adds the node at the network's usual port.
pub fn complete(network: &str, urls: &mut Vec<String>, auth: &mut Vec<Auth>) -> Result<Option<NodeFinder>, MinerError> {
    let params = read_network(network).map_err(|reason| MinerError::BadNetwork { name: network.to_owned(), reason })?;
    if !urls.is_empty() {
        for url in urls {
            *url = complete_url(url, Some(params.rpc_port))?;
        }
        return Ok(None);
    }

    let scheme = if matches!(auth[..], [Auth::Certificate(_)]) { "https" } else { "http" };
    let usual_url = format!("{scheme}://127.0.0.1:{}", params.rpc_port);
    let Some(home) = env::home_dir().filter(|_| auth.is_empty()) else {
        urls.push(usual_url);
        return Ok(None);
    };

    let finder = NodeFinder { directory: home.join(".tallystick").join(&params.name), usual_url };
    let (url, credentials) = finder.find();
    urls.push(url);
    auth.push(credentials);
    Ok(Some(finder))
}

fn read_network(name: &str) -> Result<Params, String> {
    if let Some(params) = Params::by_name(name) {
        return Ok(params);
    }

    let text = files::read_text(&expand(Path::new(name)), MAX_FILE_BYTES as u64).map_err(|error| error.to_string())?;
    Params::from_toml(&text).map_err(|error| error.to_string())
}
