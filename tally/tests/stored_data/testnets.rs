//! The directories of local testnets, and saved networks.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use serde_json::Value;

use super::{Fixture, list};

/// A running testnet. It stops when this is dropped, because `wait` closes its standard input.
struct Up {
    process: Child,
    report: Value,
}

impl Drop for Up {
    fn drop(&mut self) {
        let _ = self.process.wait();
    }
}

impl Up {
    fn start(fixture: &Fixture, options: &str) -> Up {
        let mut command = fixture.command(&format!("testnet up --json --until-eof --web 127.0.0.1:0 {options}"));
        let errors = File::create(fixture.path("errors")).expect("a file");
        let mut process =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(errors).spawn().expect("it starts");

        let mut report = String::new();
        BufReader::new(process.stdout.as_mut().expect("piped")).read_line(&mut report).expect("readable");
        assert!(!report.is_empty(), "{}", String::from_utf8_lossy(&fixture.read("errors")));

        Up { process, report: serde_json::from_str(&report).expect("JSON") }
    }

    #[track_caller]
    fn assert_tip(&self, tip: &str) {
        let tips: Vec<&Value> = list(&self.report["nodes"]).iter().map(|node| &node["tip"]).collect();
        assert_eq!(tips, [tip, tip]);
    }
}

#[test]
#[ignore = "long"]
fn the_directory_of_a_testnet_continues() {
    let fixture = Fixture::unpack("941b3f2");
    let up = Up::start(&fixture, "--dir testnet --hashrate 0");
    up.assert_tip("0000df2be18ef56d5ac3433c2e8ea73d1bdfdfcfcdd0fa95dc8da1f5c493f0d6");
    assert_eq!(fixture.wallet("testnet/bob", "balance")["confirmed"], 100_250_000_000_u64);

    fixture.text("testnet pay 1 --dir testnet");
    assert_eq!(fixture.json("testnet mine --dir testnet")["height"], 8);
    assert_eq!(fixture.wallet("testnet/bob", "balance")["confirmed"], 100_350_000_000_u64);
}

#[test]
#[ignore = "long"]
fn a_seeded_network_stays_seeded() {
    let fixture = Fixture::unpack("1a69b552");
    let up = Up::start(&fixture, "--dir seeded");
    up.assert_tip("00004872a1a4eff01249cc5f1fb46840509f182942de3f454386294abc956e8d");

    // Without the seed, the block would have today's date, and Carol random keys.
    assert_eq!(
        fixture.json("testnet mine --dir seeded")["hash"],
        "00002bafa3c7cf619ca754b779ddb0a82cd9ab5898992fc80a159fd91db55674"
    );
    assert_eq!(
        fixture.json("testnet person carol --dir seeded")["address"],
        "dtally1qrgnghp2m6dx29rytpr42zgakn0fepy0ype60kjgjrkqarlqt2h0sgmzuce"
    );
}

#[test]
#[ignore = "long"]
fn a_saved_network_of_format_1_continues() {
    let fixture = Fixture::unpack("8955c57e");
    let up = Up::start(&fixture, "--dir testnet --from saved.network --hashrate 0");

    up.assert_tip("0000ebfa315f53115d5bc1c2aa34392a27544ac15738a5530b69c1927b2230a7");
    assert_eq!(fixture.wallet("testnet/bob", "balance")["confirmed"], 100_250_000_000_u64);
}

#[test]
#[ignore = "long"]
fn a_saved_network_of_format_2_keeps_its_channel() {
    let fixture = Fixture::unpack("1a69b552");
    let up = Up::start(&fixture, "--dir testnet --from saved.network --hashrate 0");
    up.assert_tip("00000bb877934660c3ef89ffe9ea471c592faf117b3e184464b349a425d177bb");

    // The channel has already paid 0.12 TALLY.
    fixture.write("payment", &fixture.text("wallet channel pay testnet/cafe.payer 0.5"));
    assert_eq!(fixture.json("wallet channel receive testnet/cafe.receiver payment")["paid"], 62_000_000);
}

#[test]
#[ignore = "long"]
fn a_saved_network_of_format_3_keeps_its_dates() {
    let fixture = Fixture::unpack("bba9d467");
    let up = Up::start(&fixture, "--dir testnet --from saved.network --hashrate 0");
    up.assert_tip("000013acbfea1f41fe5bcdcd75d7173351f1ff2f10e7fa347415bf08cbc6a80d");

    // The network paused before this payment, so the header of its block is 69 seconds older.
    let payment = &fixture.wallet("testnet/bob", "history")[0];
    assert_eq!(payment["net"], 250_000_000);
    assert_eq!(payment["time"], 1_799_415_544);
}
