//! Every control, as a subcommand and as a request of the page. The effects are checked at the nodes.

use std::fs;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tally_control_room::access::ControlFile;
use tally_net::files::Layout;
use tally_net::nodes::our_processes;
use tally_primitives::hash::BlockHash;
use tally_process::system::{End, signal};
use tally_rpc::node_file::NodeFile;
use tally_system::network::{Net, nodes, outcome, programs, testnet, until};
use tally_testing::isolated;

/// A network without miners: all blocks are made on demand.
const ON_DEMAND: [&str; 6] = ["--nodes", "4", "--hashrate", "0", "--spacing", "1"];

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Way {
    Command,
    Page,
}

/// A control in both forms.
struct Control<'a> {
    words: &'a [&'a str],
    action: Value,
}

fn control<'a>(words: &'a [&'a str], action: Value) -> Control<'a> {
    Control { words, action }
}

pub(super) fn file(net: &Net) -> ControlFile {
    ControlFile::load(&net.layout).expect("readable").expect("there")
}

impl Way {
    /// Sends a control. Returns the answer, or the exit code and the error.
    fn ask(self, net: &Net, control: &Control) -> Result<Value, (i32, String)> {
        match self {
            Way::Command => {
                let mut command = testnet(control.words);
                let (code, stdout, stderr) = outcome(command.args(["--json", "--dir"]).arg(net.layout.dir()));
                if code == 0 { Ok(serde_json::from_str(&stdout).expect("JSON")) } else { Err((code, stderr)) }
            }
            Way::Page => {
                let file = file(net);
                let agent = ureq::Agent::config_builder().http_status_as_error(false).proxy(None).build().new_agent();
                let request = agent.post(format!("{}/api/control", file.web)).header("x-tally-token", &file.token);
                let mut response = request.send_json(&control.action).expect("an answer");
                let answer: Value = response.body_mut().read_json().expect("JSON");
                if response.status() == 200 {
                    return Ok(answer);
                }
                let code = answer["code"].as_i64().and_then(|code| i32::try_from(code).ok()).expect("a code");
                Err((code, answer["error"].as_str().expect("text").to_owned()))
            }
        }
    }

    #[track_caller]
    pub(super) fn done(self, net: &Net, words: &[&str], action: Value) -> Value {
        let answer =
            self.ask(net, &control(words, action)).unwrap_or_else(|said| panic!("{self:?} {words:?}: {said:?}"));
        assert_eq!(answer["ok"], true, "{answer}");
        answer
    }

    #[track_caller]
    pub(super) fn mine(self, net: &Net, node: &str) -> BlockHash {
        let answer = self.done(net, &["mine", node], json!({ "action": "mine", "node": node }));
        answer["hash"].as_str().expect("a hash").parse().expect("a hash")
    }
}

/// The state that the page shows.
pub(super) fn state(net: &Net) -> Value {
    let mut response = ureq::get(format!("{}/api/state", file(net).web)).call().expect("an answer");
    response.body_mut().read_json().expect("JSON")
}

/// A block in the page's state.
pub(super) fn shown(state: &Value, hash: BlockHash) -> Option<Value> {
    state["blocks"].as_array().expect("blocks").iter().find(|block| block["hash"] == json!(hash)).cloned()
}

fn connections(net: &Net, node: usize) -> u32 {
    net.client(node).connection_count().expect("an answer")
}

fn mining_and_paying(net: &Net, way: Way) {
    let block = way.mine(net, "node-2");
    assert_eq!(net.client(1).best_block_hash().expect("a tip"), block);
    net.in_sync();
    let info = net.client(3).block(&block).expect("it has it");
    assert_eq!(info.miner.expect("signed").as_str(), "node-2");

    let balance = || net.wallet("bob", &["balance"])["confirmed"].as_u64().expect("a number");
    let before = balance();
    let action = json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "2.5" });
    let paid = way.done(net, &["pay", "2.5", "--from", "alice", "--to", "bob"], action);
    let txid = paid["txid"].as_str().expect("an id").parse().expect("an id");
    for node in 0..4 {
        let has = || net.client(node).mempool_ids().expect("an answer").contains(&txid);
        until("the payment is everywhere", || has().then_some(()));
    }
    until("the room shows it everywhere", || {
        let payments = state(net)["payments"].clone();
        let payment = payments.as_array()?.iter().find(|payment| payment["txid"] == paid["txid"])?.clone();
        (payment["nodes"] == json!([0, 1, 2, 3]) && payment["height"].is_null()).then_some(())
    });
    way.mine(net, "node-1");
    net.in_sync();
    assert_eq!(balance(), before + 250_000_000);
    let height = net.client(0).block_count().expect("a height");
    until("the room shows it in its block", || (state(net)["payments"][0]["height"] == json!(height)).then_some(()));
}

fn limiting(net: &Net, way: Way) {
    let limit = |rate: u32| {
        let text = rate.to_string();
        let action = json!({ "action": "limit", "node": "node-3", "rate": rate });
        way.done(net, &["limit", "node-3", &text], action);
    };
    let client = net.client(2);
    let miner = || client.mining_info().expect("an answer").miner.expect("a miner");
    let before = client.block_count().expect("a height");
    limit(2_000_000);
    assert_eq!(miner().limit, Some(2e6));
    until("node-3 mines", || (client.block_count().expect("a height") > before).then_some(()));
    for (factor, rate) in [("0.5", 1e6), ("0", 0.0), ("1", 2e6)] {
        let number: f64 = factor.parse().expect("a number");
        way.done(net, &["speed", factor], json!({ "action": "speed", "factor": number }));
        assert_eq!(miner().limit, Some(rate), "all miners at {factor}");
    }
    limit(0);
    assert_eq!(miner().limit, Some(0.0));
    until("it is paused", || {
        let hashes = miner().hashes;
        client.block_template(None).expect("a template");
        (miner().hashes == hashes).then_some(())
    });
    let status = net.in_sync();
    let tip = nodes(&status)[2]["tip"].as_str().expect("a tip").parse().expect("a hash");
    assert_eq!(client.block(&tip).expect("its own").miner.expect("signed").as_str(), "node-3");
}

fn partition_and_heal(net: &Net, way: Way) {
    let action = json!({ "action": "partition", "side": ["node-1", "node-2"] });
    let cut = way.done(net, &["partition", "node-1", "node-2"], action);
    assert_eq!(cut["cut"].as_array().expect("links").len(), 3, "{cut}");
    until("both sides are alone", || (0..4).all(|node| connections(net, node) == 1).then_some(()));
    let lost = way.mine(net, "node-1");
    let kept = [way.mine(net, "node-3"), way.mine(net, "node-4")];
    let tips = |net: &Net| -> Vec<BlockHash> {
        (0..4).map(|node| net.client(node).best_block_hash().expect("a tip")).collect()
    };
    until("two tips", || (tips(net) == [lost, lost, kept[1], kept[1]]).then_some(()));
    until("the room shows the fork", || {
        let state = state(net);
        let (a, b) = (shown(&state, lost)?, shown(&state, kept[0])?);
        assert_eq!((&a["prev"], &a["height"]), (&b["prev"], &b["height"]));
        (state["nodes"][0]["tip"] == json!(lost) && state["nodes"][2]["tip"] == json!(kept[1])).then_some(())
    });
    let healed = way.done(net, &["heal"], json!({ "action": "heal" }));
    assert_eq!(healed["healed"].as_array().expect("links").len(), 3, "{healed}");
    until("one tip", || (tips(net) == [kept[1]; 4]).then_some(()));
    assert_eq!(net.client(0).header(&lost).expect("known").confirmations, -1);
    until("the room shows that too", || {
        let state = state(net);
        let links = state["links"].as_array()?.iter().all(|link| link["state"] == "up");
        (links && state["nodes"][0]["tip"] == json!(kept[1])).then_some(())
    });
    assert!(shown(&state(net), lost).is_some(), "a stale block stays");
}

fn killing_and_starting(net: &Net, way: Way) {
    let kill = || way.ask(net, &control(&["kill", "node-4"], json!({ "action": "kill", "node": "node-4" })));
    kill().expect("killed");
    let (code, said) = kill().expect_err("it is down");
    assert!(code == 5 && said.contains("node-4 is down"), "{said}");
    // The others continue.
    let block = way.mine(net, "node-1");
    let runs = |name: &str| our_processes(&net.layout).iter().any(|process| process.node == name);
    assert!(nodes(&net.status())[3]["pid"].is_null() && !runs("node-4") && runs("node-3"));
    until("the room shows it down", || {
        let state = state(net);
        let links = state["links"].as_array()?.iter().filter(|link| link["b"] == 3);
        (state["nodes"][3]["running"] == false && links.clone().all(|link| link["state"] == "down")).then_some(())
    });
    let started = way.done(net, &["start", "node-4"], json!({ "action": "start", "node": "node-4" }));
    let status = net.in_sync();
    assert_eq!(nodes(&status)[3]["pid"], started["pid"]);
    assert_eq!(nodes(&status)[3]["tip"], json!(block));
    let start = control(&["start", "node-4"], json!({ "action": "start", "node": "node-4" }));
    assert!(way.ask(net, &start).expect_err("it runs").1.contains("node-4 is already running"));
    // The room observes the node again.
    let block = way.mine(net, "node-4");
    until("the room hears of it", || (shown(&state(net), block)?["miner"] == "node-4").then_some(()));
}

fn a_cut_link_stays_cut(net: &Net, way: Way) {
    until("all links are there", || (connections(net, 0) == 3 && connections(net, 1) == 2).then_some(()));
    let both = json!({ "a": "node-1", "b": "node-2" });
    let with = |action: &str| json!({ "action": action, "a": "node-2", "b": "node-1" });
    let cut = way.done(net, &["cut", "node-2", "node-1"], with("cut"));
    assert_eq!(cut["cut"], json!([both]));
    until("the link is gone", || (connections(net, 0) == 2 && connections(net, 1) == 1).then_some(()));
    for node in ["node-2", "node-1"] {
        way.done(net, &["restart", node], json!({ "action": "restart", "node": node }));
    }
    until("the other links are back", || (connections(net, 0) == 2 && connections(net, 1) == 1).then_some(()));
    let peers = net.client(1).peer_info().expect("an answer");
    let status = net.status();
    let first = nodes(&status)[0]["listen"].as_str().expect("an address");
    assert!(peers.iter().all(|peer| peer.addr != first), "node-2 dials over the cut");
    assert_eq!(state(net)["links"][0], json!({ "a": 0, "b": 1, "state": "cut" }));
    let healed = way.done(net, &["heal", "node-1", "node-2"], with("heal"));
    assert_eq!(healed["healed"], json!([both]));
    until("the link is back", || (connections(net, 0) == 3 && connections(net, 1) == 2).then_some(()));
}

fn a_slow_link_stays_slow(net: &Net, way: Way) {
    let ends = |action: &str| json!({ "action": action, "a": "node-1", "b": "node-2" });
    let mut slow = ends("slow");
    slow["seconds"] = json!(0.3);
    assert_eq!(way.done(net, &["slow", "node-1", "node-2", "0.3"], slow)["seconds"], 0.3);
    let shown = json!({ "a": 0, "b": 1, "state": "up", "delay_ms": 300 });
    for node in ["node-2", "node-1"] {
        until("the room shows the slow link", || (state(net)["links"][0] == shown).then_some(()));
        way.done(net, &["restart", node], json!({ "action": "restart", "node": node }));
    }
    until("the link is slow again", || (state(net)["links"][0] == shown).then_some(()));
    way.done(net, &["heal", "node-1", "node-2"], ends("heal"));
    assert_eq!(state(net)["links"][0]["delay_ms"], Value::Null);
}

fn a_frozen_node_is_seen(net: &Net) {
    let answers = |net: &Net| state(net)["nodes"][2]["answers"].clone();
    let pid = nodes(&net.status())[2]["pid"].to_string();
    // A shell has `kill` built in.
    let signal = |name: &str| assert_eq!(outcome(Command::new("sh").args(["-c", &format!("kill {name} {pid}")])).0, 0);
    signal("-STOP");
    until("the room shows that node-3 does not answer", || (answers(net) == false).then_some(()));
    signal("-CONT");
    until("the room shows that it answers again", || (answers(net) == true).then_some(()));
}

/// When nothing happens, the page must agree with the nodes.
fn the_page_agrees_with_the_nodes(net: &Net) {
    until("the room agrees with the nodes", || {
        let state = state(net);
        let same = |node: usize| {
            let (shown, client) = (&state["nodes"][node], net.client(node));
            let chain = client.blockchain_info().expect("an answer");
            shown["tip"] == json!(chain.bestblockhash)
                && shown["height"] == json!(chain.blocks)
                && shown["peers"] == json!(connections(net, node))
                && shown["mempool"] == json!(client.mempool_info().expect("an answer").size)
        };
        (0..4).all(same).then_some(())
    });
}

fn every_control(way: Way) {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &ON_DEMAND);
    mining_and_paying(&net, way);
    limiting(&net, way);
    the_page_agrees_with_the_nodes(&net);
    partition_and_heal(&net, way);
    killing_and_starting(&net, way);
    the_page_agrees_with_the_nodes(&net);
    a_cut_link_stays_cut(&net, way);
    a_slow_link_stays_slow(&net, way);
    if way == Way::Command {
        a_frozen_node_is_seen(&net);
    }
    the_page_agrees_with_the_nodes(&net);
}

#[test]
fn every_control_works_as_a_subcommand() {
    every_control(Way::Command);
}

#[test]
fn every_control_works_from_the_page() {
    every_control(Way::Page);
}

#[test]
fn refusals_have_exit_codes_and_reasons() {
    let dir = tempfile::tempdir().expect("a directory");
    let _net = Net::up(dir.path(), &ON_DEMAND);
    for (words, code, part) in [
        (&["mine", "node-9"][..], 2, "error: there is no node \"node-9\"; there are node-1, node-2, node-3, node-4\n"),
        (&["cut", "node-2", "node-4"], 2, "no link between node-2 and node-4; node-2 is linked to node-1, node-3\n"),
        (&["partition", "node-1", "node-2", "node-3", "node-4"], 2, "a partition has two sides"),
        (&["heal", "node-1"], 2, "required arguments"),
        (&["limit", "node-1", "fast"], 2, "expected a hash rate"),
        (&["pay", "1", "--from", "eve"], 2, "there is no wallet \"eve\"; there are alice, bob, miner"),
        (&["pay", "1", "--to", "nobody"], 2, "error: "),
        (&["pay", "20000000"], 3, "error: "),
        (&["stop-attack"], 1, "no attack is running"),
    ] {
        let (exit, stdout, stderr) = outcome(testnet(words).arg("--dir").arg(dir.path()));
        assert_eq!((exit, stdout.as_str()), (code, ""), "{words:?}: {stderr}");
        assert!(stderr.contains(part), "{words:?}: {stderr}");
    }
    let (code, stdout, stderr) = outcome(testnet(["mine", "node-1", "--dir"]).arg(dir.path()));
    assert!(code == 0 && stdout.starts_with("node-1 mined block 1 "), "{stdout}{stderr}");

    // After an error, a script would try again and pay twice.
    let script = "exec \"$0\" pay 1 --dir \"$1\" > /dev/full";
    let mut pay = isolated::command("sh");
    let (code, _, stderr) = outcome(pay.args(["-c", script]).arg(programs().join("testnet")).arg(dir.path()));
    assert!(code == 0 && stderr.contains("paid 1 TALLY to "), "{stderr}");
}

#[test]
fn the_room_clears_away_a_killed_attack() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "20k"]);
    let mut command = testnet(["attack", "--share", "0.5", "--confirmations", "100", "--auto", "--dir"]);
    let mut attack = command.arg(dir.path()).stdout(Stdio::null()).spawn().expect("it starts");
    until("both sides mine", || {
        let record: Value = serde_json::from_str(&fs::read_to_string(net.layout.attack()).ok()?).ok()?;
        (record["phase"] == "mining").then_some(())
    });
    let attackers = Layout::open(Some(&net.layout.attackers_dir())).expect("it is there");
    assert_eq!(our_processes(&attackers).len(), 1);

    let explorer = NodeFile::read(&attackers.node_dir("node-1")).and_then(|file| file.web).expect("it has one");
    let answer = ureq::get(format!("http://{explorer}/block/0")).call();
    assert!(matches!(answer, Err(ureq::Error::StatusCode(401))), "a closed network must stay closed: {answer:?}");

    signal(attack.id(), End::Kill);
    attack.wait().expect("it ends");
    until("the record is gone", || (!net.layout.attack().exists()).then_some(()));
    until("the node has ended", || our_processes(&attackers).is_empty().then_some(()));
    assert_eq!(nodes(&net.status()).len(), 1);
}

#[test]
fn controls_need_a_control_room() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--no-web"]);
    assert!(net.report["web"].is_null() && !net.layout.control().exists());
    let (code, _, stderr) = outcome(testnet(["mine", "node-1", "--dir"]).arg(dir.path()));
    let directory = net.layout.dir().display();
    let expected = format!(
        "error: the network in {directory} was started without its control room\nhint: stop it, and start it without --no-web; `testnet save` \
         needs no running network\n"
    );
    assert_eq!((code, stderr), (1, expected));
}
