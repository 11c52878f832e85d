//! `miner run --network local`: the nodes and people of the local testnet.

use tally_local::testnet;
use tally_present::names::Name;
use tally_rpc::client::Auth;

use super::args::RunArgs;
use crate::error::MinerError;

/// Fills in the testnet's running nodes, and replaces a person's name with their address. Returns each node's cookie.
pub fn complete(args: &mut RunArgs) -> Result<Vec<Auth>, MinerError> {
    let has_file = !args.cookie.is_empty() || args.token_file.is_some() || args.certificate.is_some();
    if has_file || args.rpc_user.is_some() || !args.rpc.is_empty() || args.wait {
        return Err(MinerError::NotForLocal);
    }

    let testnet = testnet::find(None)?;

    if let Some(name) = args.address.take_if(|text| text.parse::<Name>().is_ok()) {
        let Some(address) = testnet.address_of(&name) else {
            return Err(MinerError::UnknownPerson { name, people: testnet.list_people() });
        };
        args.address = Some(address.to_string());
    }

    let mut cookies = Vec::new();
    for node in testnet.nodes()? {
        args.rpc.push(node.rpc);
        cookies.push(Auth::CookieFile(node.cookie));
    }
    Ok(cookies)
}

/// Lists the testnets that run elsewhere, if none runs here.
pub fn hint(error: &MinerError) -> Option<String> {
    let is_not_running = matches!(error, MinerError::Testnet(error) if error.is_not_running());
    is_not_running.then(|| testnet::elsewhere::hint_with_variable("miner"))?
}
