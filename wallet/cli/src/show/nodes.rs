//! Clients for asking several nodes of the local testnet at once, and their names in sentences.

use std::time::Duration;

use tally_local::testnet::LocalNode;
use tally_rpc::client::{Auth, Client};
use tally_rpc::cookie_scope::CookieScope;

/// A frozen node must not hold up the others' answers for long.
const ANSWER_LIMIT: Duration = Duration::from_secs(2);

/// For a call that reads many blocks, after the node has shown that it answers.
pub(super) const WORK_LIMIT: Duration = Duration::from_secs(10);

/// From this length on, a run of nodes is named by its first and its last.
const FOLDED_RUN: usize = 5;

/// One of several nodes that are asked.
pub(super) struct Node {
    pub(super) local: LocalNode,
    pub(super) client: Client,
}

impl Node {
    pub(super) fn new(local: LocalNode) -> Node {
        let mut client = client(&local);
        client.limit_calls(ANSWER_LIMIT);
        Node { local, client }
    }
}

pub(super) fn client(node: &LocalNode) -> Client {
    Client::new(&node.rpc, Auth::CookieFile(node.cookie.clone())).with_cookie_scope(CookieScope::OwnNode)
}

/// `node-1, node-3 and node-5 to node-30`.
pub(super) fn list(names: &[String]) -> String {
    let mut parts = Vec::new();
    for run in names.chunk_by(|name, next| number(name).map(|number| number + 1) == number(next)) {
        match run {
            [first, .., last] if run.len() >= FOLDED_RUN => parts.push(format!("{first} to {last}")),
            _ => parts.extend_from_slice(run),
        }
    }

    match &parts[..] {
        [before @ .., last] if !before.is_empty() => format!("{} and {last}", before.join(", ")),
        _ => parts.concat(),
    }
}

fn number(name: &str) -> Option<u32> {
    name.strip_prefix("node-")?.parse::<u8>().ok().map(u32::from)
}

#[cfg(test)]
mod tests {
    use super::list;

    fn listed(numbers: &[u8]) -> String {
        list(&Vec::from_iter(numbers.iter().map(|number| format!("node-{number}"))))
    }

    #[test]
    fn only_long_runs_of_nodes_are_folded() {
        assert_eq!(listed(&[3]), "node-3");
        assert_eq!(listed(&[1, 2, 3, 4]), "node-1, node-2, node-3 and node-4");
        assert_eq!(listed(&[1, 3, 4, 5, 6, 7, 9]), "node-1, node-3 to node-7 and node-9");
    }
}
