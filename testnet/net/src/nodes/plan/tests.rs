use std::collections::BTreeSet;
use std::path::PathBuf;

use tally_primitives::address::Address;
use tally_primitives::hash::LockHash;

use super::{MAX_NODES, Plan, Ports, Start};
use crate::files::Layout;
use crate::network::Addresses;
use crate::network::rules::fresh;

#[test]
fn fixed_ports_are_all_different() {
    assert_eq!(Ports::counted_from(5000, 0), Ports { peers: 5000, rpc: 5001, explorer: 5060 });
    assert_eq!(Ports::counted_from(5000, 2), Ports { peers: 5004, rpc: 5005, explorer: 5062 });
    let ports = |number| {
        let Ports { peers, rpc, explorer } = Ports::counted_from(65_000, number);
        [peers, rpc, explorer]
    };
    let all: BTreeSet<u16> = (0..MAX_NODES).flat_map(ports).collect();
    assert_eq!(all.len(), 3 * usize::from(MAX_NODES));
}

#[test]
fn a_plan_becomes_a_command_line() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let prefix = fresh(1, 1).expect("a network").address_prefix;
    let address = Address::new(prefix, LockHash::from_bytes([7; 32]));
    let mut plan = Plan::new("node-1".to_owned(), &PathBuf::from("/bin/node").into(), address.clone());
    let line = |plan: &Plan, addresses| {
        let start = Start { addresses, limit: 1e5, ..Start::default() };
        plan.arguments(&layout, &start).join(" ").replace(&layout.dir().display().to_string(), "D")
    };
    let common = "run --network D/network.toml --data-dir D/node-1";
    let mining = format!("--mine {address} --mine-threads 1 --mine-limit 100000");
    assert_eq!(
        line(&plan, None),
        format!(
            "{common} --listen 127.0.0.1:0 --rpc-listen 127.0.0.1:0 --web-listen 127.0.0.1:0 --web-names D/names.toml --payout {address} --max-outbound 0 --mine-name node-1 {mining}"
        )
    );
    let at = |port: u16| format!("127.0.0.1:{port}").parse().expect("an address");
    let usual = Some(Addresses { listen: at(5), rpc: at(6), web: Some(at(4)), stratum: Some(at(3)) });
    assert_eq!(
        line(&plan, usual),
        format!(
            "{common} --listen 127.0.0.1:5 --rpc-listen 127.0.0.1:6 --web-listen 127.0.0.1:4 --web-names D/names.toml --payout {address} --max-outbound 0 --mine-name node-1 {mining}"
        )
    );
    plan.ports = Some(Ports { peers: 9, rpc: 10, explorer: 11 });
    plan.stratum = Some(at(0));
    assert_eq!(
        line(&plan, None),
        format!(
            "{common} --listen 127.0.0.1:9 --rpc-listen 127.0.0.1:10 --web-listen 127.0.0.1:11 --web-names D/names.toml --payout {address} --stratum-listen 127.0.0.1:0 --max-outbound 0 --mine-name node-1 {mining}"
        )
    );
    plan.closed = true;
    assert!(line(&plan, None).contains(" --web-listen 127.0.0.1:11 --web-names D/names.toml --web-closed true "));
    // Miners keep trying the old address.
    assert!(line(&plan, usual).contains(" --stratum-listen 127.0.0.1:3 "));
}
