//! `testnet up --routers`.

use serde_json::{Value, json};
use tally_net::routers::{Internet, Router};
use tally_system::network::{Net, outcome, testnet, until};

use super::{or_skip, together};

#[test]
fn a_network_behind_routers_works_as_usual() {
    let _together = together();
    let Some(_) = or_skip(Internet::new().and_then(|mut internet| internet.add_home(Router::Cone))) else { return };
    let dir = tempfile::tempdir().unwrap();
    let net = Net::up(dir.path(), &["--routers", "cone,symmetric,port", "--hashrate", "0", "--made-for", "100"]);
    let run = |arguments: &[&str]| outcome(testnet(arguments).arg("--dir").arg(dir.path()));
    let control = |arguments: &[&str]| {
        let (code, said, error) = run(arguments);
        assert_eq!(code, 0, "{arguments:?}: {error}");
        said
    };
    // 2 → 1, 3 → 1, 3 → 2, 4 → 1, 4 → 3.
    let wait_for = |between_homes: Value| {
        let expected = json!(["address", "address", between_homes, "address", null]);
        until("the calls are as expected", || {
            let ways =
                net.status()["calls"].as_array()?.iter().map(|call| call["reached_by"].clone()).collect::<Value>();
            (ways == expected).then_some(())
        });
    };
    assert!(
        net.report["calls"][4]["problem"].as_str().unwrap().contains("the routers let no packet through"),
        "{}",
        net.report
    );
    wait_for(json!("meeting"));
    let blocked =
        "node-4 (port) connects to node-3 (symmetric): not connected: these routers let no connection through";
    until("the table says why", || control(&["status"]).contains(blocked).then_some(()));
    until("the stage shows the links that exist", || {
        let mut answer = ureq::get(format!("{}/api/state", net.report["web"].as_str()?)).call().ok()?;
        let state: Value = answer.body_mut().read_json().ok()?;
        (state["links"].as_array()?.iter().filter(|link| link["state"] == "up").count() == 4).then_some(())
    });

    control(&["pay", "2.5"]);
    until("the payment arrives", || (net.client(3).mempool_info().ok()?.size == 1).then_some(()));
    control(&["mine", "node-4"]);
    net.in_sync();
    assert_eq!(net.wallet("bob", &["balance"])["confirmed"], 100_250_000_000_u64);

    control(&["cut", "node-2", "node-3"]);
    wait_for(Value::Null);
    control(&["heal"]);
    wait_for(json!("meeting"));
    control(&["kill", "node-2"]);
    control(&["start", "node-2"]);
    wait_for(json!("meeting"));
    let (code, _, error) = run(&["slow", "node-2", "node-3", "1"]);
    assert!(code == 2 && error.contains("without --routers"), "{error}");

    // Only the nodes outlive a killed `up`, and `down` ends them.
    net.kill();
    assert!(control(&["down"]).starts_with("stopped 4 nodes"));
}

#[test]
fn routers_say_what_they_need() {
    let _together = together();
    let parent = tempfile::tempdir().unwrap();
    let dir = parent.path().join("network");
    let up =
        |routers: &str| outcome(testnet(["up", "--routers", routers, "--dir"]).arg(&dir).env("PATH", parent.path()));
    let (code, _, error) = up("cone");
    assert!(code == 1 && error.contains("unshare") && error.contains("need Linux, root"), "{error}");
    let (code, _, error) = up(&["port"; 30].join(","));
    assert!(code == 2 && error.contains("at most 29 routers"), "{error}");
    assert!(!dir.exists());
}
