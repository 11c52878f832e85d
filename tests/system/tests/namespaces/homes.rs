//! Nodes behind routers call each other by their identities. `.ci/run routers` runs the tests that take long.

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use clap::ValueEnum;
use serde_json::Value;
use tally_net::routers::{Home, Internet, MEMORY_SECONDS, Router};
use tally_system::network::{outcome, programs, until};
use tally_testing::isolated;

use super::computer::{Node, measured, payment};
use super::{alone, or_skip, together};

/// A home with a node.
struct House {
    kind: Router,
    node: Node,
    home: Home,
}

/// An internet with one public node.
struct Town {
    internet: Internet,
    public: House,
}

impl Town {
    fn new() -> Option<Town> {
        let mut internet = or_skip(Internet::new())?;
        or_skip(internet.add_home(Router::Cone))?;
        let home = internet.add_home(Router::None).unwrap();
        let node = Node::start(&measured(), &home.computer, &[]);
        Some(Town { internet, public: House { kind: Router::None, node, home } })
    }

    fn meeting_point(&self) -> String {
        format!("{}:{}", self.public.home.address, self.public.node.port)
    }

    /// Its node knows only the public one.
    fn house(&mut self, kind: Router, more: &[&str]) -> House {
        let (home, public) = (self.internet.add_home(kind).unwrap(), self.meeting_point());
        let node = Node::start(&measured(), &home.computer, &[&["--connect", &public], more].concat());
        until("it is connected to the public node", || node.call_to(&self.public.node));
        House { kind, node, home }
    }

    /// Two houses, of which the first has called the second.
    fn neighbours(&mut self, caller: Router, called: Router) -> [House; 2] {
        let called = self.house(called, &[]);
        let caller = self.house(caller, &["--connect", &called.node.id]);
        expect_outcome(&caller, &called);
        [caller, called]
    }

    /// From now on, only direct connections are left.
    fn stop_public_node(&mut self) {
        self.public.node.process.kill().unwrap();
    }
}

/// A symmetric router shows the other side a new port, and the strict kinds do not let that in.
fn is_impossible(one: Router, other: Router) -> bool {
    let is_strict = |kind| matches!(kind, Router::Port | Router::Symmetric | Router::Masquerade);
    is_strict(one) && is_strict(other) && [one, other].contains(&Router::Symmetric)
}

/// Waits until the call has got through, or until the caller has said why it cannot.
#[track_caller]
fn expect_outcome(caller: &House, called: &House) -> Option<Value> {
    let pair = format!("{} calls {}", caller.kind, called.kind);
    if is_impossible(caller.kind, called.kind) {
        let start = format!("cannot reach {}: ", called.node.id);
        let says_why = |line: &str| line.contains(&start) && line.contains("the routers let no packet through");
        until(&pair, || caller.node.process.log().lines().any(says_why).then_some(()));
        assert_eq!(caller.node.call_to(&called.node), None, "{pair}");
        // Only the node behind a symmetric router can have evidence of that.
        assert!(caller.kind == Router::Symmetric || !caller.node.process.log().contains("symmetric"), "{pair}");
        return None;
    }
    let peer = until(&pair, || caller.node.call_to(&called.node));
    let address: SocketAddr = peer["addr"].as_str().unwrap().parse().unwrap();
    assert!(address.ip() == called.home.address && peer["carrier"] == "quic", "{pair}: {peer}");
    if caller.kind != Router::None && called.kind != Router::None {
        assert!(peer["reached_by"] == "meeting" && peer["meeting_point"].is_string(), "{pair}: {peer}");
    }
    Some(peer)
}

/// One node mines, another one pays with this coin, and the first one confirms that.
#[track_caller]
fn exchange(miner: &Node, payer: &Node, coin: u32) {
    payer.wait_for_tip(miner.mine());
    let txid = payer.client.send_raw_transaction(&payment(coin, 1)).unwrap();
    until("the payment arrives", || miner.client.mempool_ids().unwrap().contains(&txid).then_some(()));
    payer.wait_for_tip(miner.mine());
    until("the payment is confirmed", || payer.client.mempool_ids().unwrap().is_empty().then_some(()));
}

#[test]
fn all_routers_meet_or_say_why_not() {
    let _together = together();
    let Some(mut town) = Town::new() else { return };
    let kinds = [Router::None, Router::Cone, Router::Address, Router::Port, Router::Symmetric];
    let mut street = || kinds.iter().map(|kind| town.house(*kind, &[])).collect::<Vec<_>>();
    let (callers, called) = (street(), street());
    let pairs = || callers.iter().flat_map(|caller| called.iter().map(move |called| (caller, called)));
    pairs().for_each(|(caller, called)| caller.node.client.add_node(&called.node.id, "add").unwrap());
    // The 15 pairs, and each mixed one in the other direction too.
    assert_eq!(pairs().filter_map(|(caller, called)| expect_outcome(caller, called)).count(), 22);

    town.stop_public_node();
    let (miner, payer) = (&callers[4].node, &called[4].node);
    exchange(miner, payer, 0);
    let tip = miner.client.best_block_hash().unwrap();
    callers.iter().chain(&called).for_each(|house| house.node.wait_for_tip(tip));
}

/// It runs alone: the caller's first knock must leave while those of the other side still have a low TTL.
#[test]
fn two_plain_linux_routers_meet() {
    let _alone = alone();
    let Some(mut town) = Town::new() else { return };
    town.neighbours(Router::Masquerade, Router::Masquerade);
}

#[test]
#[ignore = "takes a minute: .ci/run routers"]
fn each_pair_alone_exchanges_blocks_and_payments() {
    let _alone = alone();
    let kinds = Router::value_variants();
    for (place, caller) in kinds.iter().enumerate() {
        for called in &kinds[place..] {
            let Some(mut town) = Town::new() else { return };
            let called = town.house(*called, &[]);
            let started = Instant::now();
            let caller = town.house(*caller, &["--connect", &called.node.id]);
            let peer = expect_outcome(&caller, &called);
            let how = peer.as_ref().map_or("says why not", |peer| peer["reached_by"].as_str().unwrap());
            let (one, other, seconds) =
                (caller.kind.to_string(), called.kind.to_string(), started.elapsed().as_secs_f64());
            println!("{one:<9} calls {other:<9} {seconds:5.2} s after its start: {how}");
            if peer.is_some() {
                town.stop_public_node();
            }
            exchange(&caller.node, &called.node, 0);
            exchange(&called.node, &caller.node, 1);
        }
    }
}

/// How many UDP ports a computer has open, and how many such packets it has ever sent.
fn udp(home: &Home) -> (usize, u64) {
    let read =
        |name| home.computer.inside(|| std::fs::read_to_string(format!("/proc/thread-self/net/{name}"))).unwrap();
    let ports = ["udp", "udp6"].map(|table| read(table).unwrap_or_default().lines().skip(1).count());
    let counters = read("snmp").unwrap();
    let mut rows = counters.lines().filter(|line| line.starts_with("Udp:")).map(str::split_whitespace);
    let (_, sent) = rows.next().unwrap().zip(rows.next().unwrap()).find(|(name, _)| *name == "OutDatagrams").unwrap();
    (ports.iter().sum(), sent.parse().unwrap())
}

#[test]
fn a_light_wallet_calls_a_home_by_identity() {
    let _together = together();
    let Some(mut town) = Town::new() else { return };
    // Its call proves that the other node waits at the meeting point.
    let [_caller, house] = town.neighbours(Router::Cone, Router::Port);
    let (home, directory) = (town.internet.add_home(Router::Port).unwrap(), tempfile::tempdir().unwrap());
    let wallet = |arguments: &[&str]| -> Result<Value, String> {
        let mut command = isolated::command(programs().join("wallet"));
        command.arg("--wallet").arg(directory.path().join("wallet"));
        command.arg("--network").arg(&house.node.network_file).arg("--json").args(arguments);
        let (code, said, error) = home.computer.inside(|| outcome(&mut command)).unwrap();
        if code == 0 { Ok(serde_json::from_str(&said).unwrap()) } else { Err(error) }
    };
    // A call has time limits, which a busy machine may miss.
    let ask = |arguments: &[&str]| {
        until("the wallet answers", || wallet(arguments).inspect_err(|why| eprintln!("{why}")).ok())
    };
    let address = wallet(&["create", "--no-passphrase"]).unwrap()["address"].as_str().unwrap().parse().unwrap();
    town.public.node.wait_for_tip(house.node.client.generate(1, &address).unwrap()[0]);

    let public = town.meeting_point();
    let by_address = ask(&["--light", &public, "balance"]);
    assert!(by_address["immature"].as_u64() > Some(0), "{by_address}");
    assert_eq!(udp(&home), (0, 0), "a call to an address needs no UDP");

    house.node.client.generate(1, &address).unwrap();
    let by_identity = ask(&["--light", &house.node.id, "--seed", &public, "balance"]);
    assert_eq!(by_identity["immature"].as_u64(), by_address["immature"].as_u64().map(|one| 2 * one));
    assert!(matches!(udp(&home), (0, 1..)), "the port is open only during the call");
}

#[test]
fn a_node_without_callers_opens_no_port() {
    let _together = together();
    let Some(mut town) = Town::new() else { return };
    let closed = town.house(Router::Port, &["--max-inbound", "0"]);
    exchange(&town.public.node, &closed.node, 0);
    assert_eq!((udp(&closed.home), udp(&town.public.home).0), ((0, 0), 1));
}

#[test]
#[ignore = "waits until routers forget: .ci/run routers"]
fn forgetful_routers_end_no_connection() {
    let _together = together();
    let Some(mut town) = Town::new() else { return };
    let [caller, called] = town.neighbours(Router::Port, Router::Port);
    let connection = || caller.node.call_to(&called.node).map(|peer| peer["id"].clone());
    let before = connection();

    // This way through the same router is not kept alive.
    let socket = |home: &Home| home.computer.inside(|| UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0))).unwrap().unwrap();
    let (inside, outside) = (socket(&caller.home), socket(&town.public.home));
    inside.send_to(&[0], (town.public.home.address, outside.local_addr().unwrap().port())).unwrap();
    let (_, way_in) = outside.recv_from(&mut [0]).unwrap();
    inside.set_read_timeout(Some(Duration::from_secs(2))).unwrap();
    let is_open = || outside.send_to(&[0], way_in).and_then(|_| inside.recv(&mut [0])).is_ok();
    assert!(is_open());

    // Silence is what this test is about.
    thread::sleep(Duration::from_secs(MEMORY_SECONDS + 10));
    assert!(!is_open(), "the router has not forgotten");
    // The meeting point still reaches a node that waits there.
    expect_outcome(&town.house(Router::Port, &["--connect", &called.node.id]), &called);
    town.stop_public_node();
    exchange(&called.node, &caller.node, 0);
    assert_eq!(connection(), before);
}

#[test]
#[ignore = "waits until nodes notice a silence: .ci/run routers"]
fn a_node_is_found_at_its_new_address() {
    let _together = together();
    let Some(mut town) = Town::new() else { return };
    let [caller, mut called] = town.neighbours(Router::Port, Router::Port);
    town.internet.renumber(&mut called.home).unwrap();
    let (started, new) = (Instant::now(), format!("{}:", called.home.address));
    let is_new = |peer: &Value| peer["addr"].as_str().unwrap().starts_with(&new);
    until("it is found again", || caller.node.call_to(&called.node).filter(is_new));
    println!("found at its new address after {:.1} s", started.elapsed().as_secs_f64());
    town.stop_public_node();
    exchange(&called.node, &caller.node, 0);
}
