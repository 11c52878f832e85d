//! A class at home: only the relay is public. The lecturer and all students are behind routers.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tally_local::relay::RelayProcess;
use tally_net::routers::{Home, Internet, Router};
use tally_rpc::client::{Auth, Client};
use tally_rpc::node_file::NodeFile;
use tally_system::network::{Background, Net, outcome, programs, start_relay, testnet, until};
use tally_testing::isolated;

use super::{or_skip, together};

struct Lecturer {
    net: Net,
    home: Home,
}

impl Lecturer {
    fn state(&self) -> Value {
        let url = format!("{}/api/state", self.net.report["web"].as_str().unwrap());
        self.home.computer.inside(|| ureq::get(url).call().unwrap().body_mut().read_json().unwrap()).unwrap()
    }

    #[track_caller]
    fn control(&self, action: &Value) -> Value {
        let file: Value = serde_json::from_slice(&fs::read(self.net.layout.control()).unwrap()).unwrap();
        let request = ureq::post(format!("{}/api/control", file["web"].as_str().unwrap()));
        let request = request.header("x-tally-token", file["token"].as_str().unwrap());
        self.home.computer.inside(|| request.send_json(action).unwrap().body_mut().read_json().unwrap()).unwrap()
    }

    /// Waits until the stage shows these people at this block.
    #[track_caller]
    fn sees(&self, names: &[&str], tip: &Value) {
        until("the stage shows the students", || {
            let nodes = self.state()["nodes"].as_array()?.clone();
            let is_there = |name: &&str| {
                nodes.iter().any(|node| node["name"] == *name && node["tip"] == *tip && node["running"] == true)
            };
            names.iter().all(is_there).then_some(())
        });
    }
}

struct Student {
    join: Option<Background>,
    dir: PathBuf,
    home: Home,
}

impl Student {
    fn join(&mut self, arguments: &[&str]) {
        let mut command = testnet(["join", "--dir"]);
        command.arg(&self.dir).args(arguments).stdout(File::create(self.dir.with_extension("said")).unwrap());
        self.join = Some(Background(self.home.computer.inside(|| command.spawn()).unwrap().unwrap()));
        self.says("You are in the class as");
    }

    #[track_caller]
    fn says(&self, text: &str) {
        until(text, || fs::read_to_string(self.dir.with_extension("said")).unwrap().contains(text).then_some(()));
    }

    fn ask(&self, method: &str) -> Value {
        let data = self.dir.join("node-1");
        let client = Client::new(NodeFile::read(&data).unwrap().rpc_url(), Auth::of_node_in(&data, None));
        self.home.computer.inside(|| client.call(method, Vec::new())).unwrap().unwrap()
    }

    /// How its node is connected to that of the other one.
    fn ways_to(&self, other: &Student) -> Vec<Value> {
        let (peers, id) = (self.ask("getpeerinfo"), other.ask("getnetworkinfo")["node_id"].clone());
        peers
            .as_array()
            .unwrap()
            .iter()
            .filter(|peer| peer["node_id"] == id)
            .map(|peer| peer["reached_by"].clone())
            .collect()
    }

    #[track_caller]
    fn wallet(&self, arguments: &[&str]) -> Value {
        let mut command = isolated::command(programs().join("wallet"));
        command.arg("--wallet").arg(self.dir.join("my.wallet")).arg("--json").args(arguments);
        let (code, said, error) = self.home.computer.inside(|| outcome(&mut command)).unwrap();
        assert_eq!(code, 0, "{arguments:?}: {error}");
        serde_json::from_str(&said).unwrap()
    }

    fn address_of(&self, name: &str) -> Option<String> {
        let people = fs::read_to_string(self.dir.join("people.txt")).ok()?;
        people.lines().find_map(|line| line.strip_suffix(&format!("  {name}"))).map(str::to_owned)
    }
}

/// Starts the relay and the class. Returns them with the address of the class.
fn open_class(internet: &mut Internet, dir: &Path) -> ((RelayProcess, Home), Lecturer, String) {
    let server = internet.add_home(Router::None).unwrap();
    let relay = server.computer.inside(|| start_relay("0.0.0.0:0", &[])).unwrap();
    let url = relay.url().replace("0.0.0.0", &server.address.to_string());
    let home = internet.add_home(Router::Symmetric).unwrap();
    let arguments = ["--class", "--relay", &url, "--nodes", "1", "--hashrate", "0", "--made-for", "1"];
    let lecturer = Lecturer { net: home.computer.inside(|| Net::up(dir, &arguments)).unwrap(), home };
    // The students' nodes mine only when they are told to.
    lecturer.control(&json!({ "action": "speed", "factor": 0 }));
    let address =
        until("the class has an address", || lecturer.state()["class"]["address"].as_str().map(str::to_owned));
    until("the relay knows the class", || {
        server.computer.inside(|| ureq::get(&address).call().ok().map(drop)).unwrap()
    });
    ((relay, server), lecturer, address)
}

#[test]
fn students_at_home_join_pay_and_meet() {
    let _together = together();
    let Some(mut internet) = or_skip(Internet::new()) else { return };
    let Some(_) = or_skip(internet.add_home(Router::Cone)) else { return };
    let dir = tempfile::tempdir().unwrap();
    let (_relay, lecturer, address) = open_class(&mut internet, &dir.path().join("lecturer"));
    let [mut mia, ben, ada] =
        [("Mia", Router::Port), ("Ben", Router::Cone), ("Ada", Router::Symmetric)].map(|(name, router)| {
            let mut student =
                Student { join: None, dir: dir.path().join(name), home: internet.add_home(router).unwrap() };
            student.join(&[&address, "--name", name]);
            student
        });
    let (everybody, meeting) = (["Mia", "Ben", "Ada"], json!("meeting"));
    for student in [&mia, &ada] {
        until("Ben is connected directly", || student.ways_to(&ben).contains(&meeting).then_some(()));
    }

    for (student, other) in [(&mia, "Ben"), (&ben, "Mia")] {
        student.says(&format!("{other} is connected directly"));
    }

    let mine = |node: &str| lecturer.control(&json!({ "action": "mine", "node": node }))["hash"].clone();
    lecturer.sees(&everybody, &mine("node-1"));
    lecturer.control(&json!({ "action": "coins", "amount": "3" }));
    lecturer.sees(&everybody, &mine("node-1"));
    mia.wallet(&["send", &until("Mia knows Ada", || mia.address_of("Ada")), "1", "--yes"]);
    until("the payment arrives", || (ben.ask("getmempoolinfo")["size"] == 1).then_some(()));
    lecturer.sees(&["node-1", "Mia", "Ada"], &mine("Ben"));
    assert_eq!(ada.wallet(&["balance"])["confirmed"], 400_000_000);

    // These two routers let no call through.
    until("the relay carries their connection", || (mia.ways_to(&ada) == ["address"]).then_some(()));
    lecturer.control(&json!({ "action": "partition", "side": ["Ben"] }));
    until("a split also ends direct connections", || (ben.ask("getconnectioncount") == 0).then_some(()));
    let healed = lecturer.control(&json!({ "action": "heal" }))["healed"].clone();
    assert!(healed.as_array().unwrap().contains(&json!({ "a": "Mia", "b": "Ben" })), "{healed}");
    until("Ben is connected directly again", || mia.ways_to(&ben).contains(&meeting).then_some(()));

    // The next run finds the seat, the money, and the node that the killed one has left.
    let before = mia.wallet(&["balance"])["confirmed"].clone();
    let killed = &mut mia.join.as_mut().unwrap().0;
    killed.kill().and_then(|()| killed.wait()).unwrap();
    mia.join(&[]);
    mia.says("You are in the class as Mia.");
    lecturer.sees(&everybody, &mine("node-1"));
    assert_eq!(mia.wallet(&["balance"])["confirmed"], before);
    mia.join = None;
    assert_eq!(NodeFile::read(&mia.dir.join("node-1")), None, "the node ends with `join`");
}

/// This needs no namespaces.
#[test]
fn joining_works_without_a_relay_too() {
    let _together = together();
    let dir = tempfile::tempdir().unwrap();
    let class =
        |name| Net::up(&dir.path().join(name), &["--class", "--web", "127.0.0.1:0", "--nodes", "1", "--hashrate", "0"]);
    let join = |net: &Net, path: &str, own: &str| {
        let mut command = testnet(["join", &format!("{}{path}", net.report["web"].as_str().unwrap()), "--name", "Mia"]);
        command.arg("--dir").arg(dir.path().join(own));
        command
    };
    let refusal = |mut command: Command| Some(outcome(&mut command)).filter(|(code, ..)| *code != 0).unwrap().2;
    let (one, other) = (class("one"), class("other"));
    assert!(refusal(join(&one, "/nothing", "mia")).contains("cannot join the class at http://"));
    assert!(refusal(join(&one, "/join", "one")).contains("holds files that `testnet join` has not made"));
    let running = Background(join(&one, "/join", "mia").stdout(Stdio::null()).spawn().unwrap());
    until("Mia's node is a peer", || (one.client(0).connection_count().ok()? == 1).then_some(()));
    assert!(refusal(join(&one, "/join", "mia")).contains("in use by another `testnet join`"));
    drop(running);
    assert!(refusal(join(&other, "/join", "mia")).contains("the chain of another class"));
}

/// This needs no namespaces.
#[test]
fn the_lecturer_hears_that_the_relay_refuses() {
    let _together = together();
    let (dir, relay) = (tempfile::tempdir().unwrap(), start_relay("127.0.0.1:0", &[]));
    let (said, url) = (dir.path().join("said"), format!("{}/no/such/relay", relay.url()));
    let mut up = testnet(["up", "--class", "--relay", &url, "--nodes", "1", "--hashrate", "0", "--until-eof", "--dir"]);
    up.arg(dir.path().join("net")).stdin(Stdio::piped()).stdout(fs::File::create(&said).unwrap());
    let mut running = Background(up.spawn().unwrap());
    let text = until("the terminal warns", || {
        fs::read_to_string(&said).ok().filter(|text| text.contains("nobody can join, because the relay cannot be used"))
    });
    assert!(!text.contains("testnet join"), "{text}");
    running.0.wait().unwrap();
}
