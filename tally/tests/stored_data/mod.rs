//! Today's `tally` opens what earlier commits have stored. `README.md` lists the fixtures.
//!
//! The expected hashes, balances and addresses are the answers of the commit that wrote the fixture.

mod contracts;
mod nodes;
mod testnets;
mod wallets;

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use flate2::read::GzDecoder;
use serde_json::Value;
use tally_testing::isolated::command_in;
use tally_testing::node::{Place, TestNode, wait_for};
use tar::Archive;
use tempfile::TempDir;

const TALLY: &str = env!("CARGO_BIN_EXE_tally");

/// The files of one commit, unpacked in a temporary directory. Commands run in that directory.
struct Fixture {
    place: Place,
}

impl Fixture {
    fn unpack(commit: &str) -> Fixture {
        // A failed test shows this line, and so says which fixture it was opening.
        println!("the fixture of {commit}");

        let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/stored_data/fixtures");
        let file = File::open(fixtures.join(format!("{commit}.tar.gz"))).expect("a fixture");
        let directory = TempDir::new().expect("a directory");
        Archive::new(GzDecoder::new(file)).unpack(&directory).expect("an archive");

        Fixture { place: Place { directory, network: "devnet".into() } }
    }

    fn root(&self) -> &Path {
        self.place.directory.path()
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root().join(name)
    }

    fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.path(name)).expect(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect(name);
    }

    /// Replaces a placeholder for something that differs in each run, such as a port.
    fn fill_in(&self, file: impl AsRef<Path>, placeholder: &str, value: &str) {
        let file = self.root().join(file);
        let text = fs::read_to_string(&file).expect("a text");
        fs::write(&file, text.replace(placeholder, value)).expect("written");
    }

    fn command(&self, line: &str) -> Command {
        let mut command = command_in(TALLY, self.root());
        command.args(line.split(' ')).stdin(Stdio::null());
        command
    }

    /// Runs a command that must succeed, and returns its standard output.
    #[track_caller]
    fn text(&self, line: &str) -> String {
        let output = self.command(line).output().expect("it starts");
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).expect("text")
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.text(&format!("{line} --json"))).expect("JSON")
    }

    /// Runs a command of the wallet `NAME.wallet`.
    #[track_caller]
    fn wallet(&self, name: &str, line: &str) -> Value {
        self.json(&format!("wallet --wallet {name}.wallet {line}"))
    }

    /// Starts a node that calls no peers, and waits until it has loaded its mempool. The wallets beside its data
    /// directory get its ports.
    fn start_node(&mut self, network: &str, data_dir: &str) -> TestNode {
        self.place.network = network.into();
        let mut node = TestNode::spawn_program(self.command("node"), &self.place, data_dir, &[], &[]);
        assert!(node.try_wait_until_it_answers(), "{data_dir} does not open:\n{}", node.log());
        wait_for("the mempool is loaded", || (node.call("getmempoolinfo", &[])["loaded"] == true).then_some(()));

        for entry in fs::read_dir(node.data_dir.parent().expect("a folder")).expect("readable") {
            let file = entry.expect("a file").path();
            if file.to_string_lossy().ends_with(".wallet.toml") {
                self.fill_in(&file, "@RPC@", &node.file.rpc.to_string());
                self.fill_in(&file, "@PEER@", &node.listen());
            }
        }
        node
    }

    /// Starts the node whose chain has the coins of the wallets in `devnet`.
    fn start_devnet(&mut self) -> TestNode {
        self.start_node("devnet", "devnet/node-fjall")
    }
}

#[track_caller]
fn list(value: &Value) -> &[Value] {
    value.as_array().expect("a list")
}
