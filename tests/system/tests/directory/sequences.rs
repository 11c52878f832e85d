//! Random commands, kills, and changes of the directory. After each step:
//!
//! - `status` is true,
//! - nothing outside the directory has changed, and no file of the user inside it,
//! - `down` leaves no process, and `up` works or names the one thing to do. These two would repair the damage, so a
//!   random half of the steps leaves them out.
//!
//! `TALLY_SEEDS=0..100` chooses the seeds. A seed fixes the steps, but not what a kill interrupts.

use std::net::TcpListener;
use std::ops::Range;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, panic, thread};

use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;
use tally_primitives::random::Random;

use super::shell::{Shell, UP, eventually, seeds};

const USUAL_SEEDS: Range<u64> = 0..4;
const STEPS: usize = 12;

/// The content of the user's files.
const PRECIOUS: &str = "name:three years of work\n";

/// Parts of the command lines of a detached `up` and of a node.
const SUPERVISOR: &str = "--in-background";
const NODE: &str = "--data-dir";

#[test]
fn a_network_survives_random_sequences() {
    let failed: Vec<u64> =
        seeds(USUAL_SEEDS).filter(|seed| panic::catch_unwind(|| World::new(*seed).play()).is_err()).collect();
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
}

struct World {
    shell: Shell,
    random: Random,
    /// A directory of the user, with one file.
    outside: PathBuf,
    /// A server that only planted settings name.
    server: TcpListener,
    /// The names of the user's files in the network's directory.
    own_files: Vec<&'static str>,
    /// Directories that were deleted or moved.
    gone: Vec<PathBuf>,
}

impl World {
    fn new(seed: u64) -> World {
        println!("=== seed {seed}");
        let shell = Shell::new();
        let outside = shell.home.join("thesis");
        fs::create_dir(&outside).unwrap();
        fs::write(outside.join("notes"), PRECIOUS).unwrap();

        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        server.set_nonblocking(true).unwrap();

        World { shell, random: Random::new(seed), outside, server, own_files: Vec::new(), gone: Vec::new() }
    }

    fn play(mut self) {
        let steps: &[fn(&mut World)] = &[
            World::up,
            World::control,
            World::disagree,
            World::rush_hour,
            World::end_chain,
            World::interrupt_first_start,
            World::interrupt_command,
            World::kill_process,
            World::kill_wait,
            World::delete_or_move,
            World::copy,
            World::delete_working_directory,
            World::delete_file,
            World::add_own_file,
            World::plant_link,
            World::plant_node_settings,
            World::plant_wallet_settings,
            World::pay_from_home,
            World::go_back,
        ];

        for index in 1..=STEPS {
            self.pick(steps)(&mut self);
            self.check();

            if self.pick(&[true, false]) || index == STEPS {
                self.down();
                self.check();
                self.up();
                self.check();
            }
        }
        self.down();
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.index(choices.len())]
    }

    fn new_directory(&mut self) -> PathBuf {
        let dir = self.shell.root.join(format!("place-{}", self.random.below(u64::MAX)));
        fs::create_dir(&dir).unwrap();
        dir
    }

    fn check(&self) {
        eventually("`status` lists exactly the running nodes", || {
            let status = self.shell.run("testnet status --json");
            let report: Value = serde_json::from_str(&status.stdout).unwrap_or_default();
            let nodes = report["nodes"].as_array().into_iter().flatten();
            let mut listed: Vec<u32> = nodes.filter_map(|node| node["pid"].as_u64()?.try_into().ok()).collect();
            listed.sort_unstable();

            // Nobody mines, so catching up must end.
            let is_settled = report["state"]["agreement"]["kind"] != "catching_up";
            let code = if listed.is_empty() { 5 } else { 0 };
            listed == self.shell.processes(NODE) && status.code == Some(code) && is_settled
        });
        self.check_files();
    }

    fn check_files(&self) {
        assert_eq!(names_in(&self.outside), ["notes"], "a directory outside has changed");
        assert!(names_in(&self.shell.project).iter().all(|name| name == "testnet-data"));
        assert!(names_in(&self.shell.home).iter().all(|name| name == "thesis" || name == ".tallystick"));

        let inside = self.own_files.iter().map(|name| self.shell.data().join(name));
        for file in inside.chain([self.outside.join("notes")]) {
            assert!(fs::read_to_string(&file).is_ok_and(|text| text == PRECIOUS), "a file has changed: {file:?}");
        }

        assert_eq!(self.gone.iter().find(|dir| dir.exists()), None, "an old path is back");
        assert!(self.server.accept().is_err(), "a planted server was called");
    }

    fn down(&self) {
        self.shell.must("testnet down");
        assert!(self.shell.processes(NODE).is_empty(), "`down` has left a node");
        self.shell.expect_no_process();
    }

    fn up(&mut self) {
        let first = self.shell.run(UP);
        if first.code == Some(0) {
            return;
        }

        // What is left of a deleted network is a directory of the user.
        let names_own_file = self.own_files.iter().any(|name| first.text.contains(name));
        if !names_own_file {
            self.shell.must(first.advice());
        }
        self.check_files();
        for name in self.own_files.drain(..) {
            fs::remove_file(self.shell.data().join(name)).unwrap();
        }
        self.shell.must(UP);
    }

    /// Runs a command that may be refused.
    fn control(&mut self) {
        let line = self.pick(&[
            "testnet mine",
            "testnet pay 1",
            "testnet person carol --with 1",
            "testnet restart node-1",
            "testnet kill node-2",
            "testnet partition node-1",
            "testnet heal",
            "testnet crowd",
            "testnet crowd off",
            "testnet save ../lesson.tar.gz",
            "testnet logs",
            "wallet balance",
            "show bob",
        ]);
        self.shell.run(line);
    }

    fn disagree(&mut self) {
        self.up();
        self.shell.run("testnet mine node-2");

        let tip = self.shell.run("testnet rpc --node 2 getbestblockhash").stdout;
        let invalidate = format!("invalidateblock {}", tip.trim());
        let call = self.pick(&[invalidate.as_str(), "setban 127.0.0.1 add"]);
        self.shell.run(&format!("testnet rpc --node 2 {call}"));
        self.shell.run("testnet mine node-1");
    }

    /// The next steps meet a network with a crowd, unless the nodes disagree or are down.
    fn rush_hour(&mut self) {
        self.up();
        self.shell.run("testnet mine --blocks 11");
        self.shell.run("testnet crowd");
        self.shell.run("testnet mine --blocks 2");
    }

    fn end_chain(&mut self) {
        let line = self.pick(&["testnet reset", "testnet down --delete", "testnet down --delete --yes"]);
        self.shell.run(line);
    }

    /// A purpose of an outside wallet is paid exactly once, whether the saved network has its payment or not.
    fn go_back(&mut self) {
        self.leave_network();
        self.up();
        let outside = self.new_directory();
        let wallet = format!("wallet -w {}/own", outside.display());
        let pay = format!("{wallet} send bob 10 --purpose rent --yes");
        let save = format!("testnet save {}/saved.tar.gz", outside.display());

        self.shell.must(&format!("{wallet} create --network local --no-passphrase"));
        let address = self.shell.must(&format!("{wallet} address")).stdout;
        self.shell.must(&format!("testnet pay 100 --to {}", address.trim()));
        self.shell.must("testnet mine");

        let is_payment_saved = self.pick(&[true, false]);
        for line in if is_payment_saved { [&pay, &save] } else { [&save, &pay] } {
            self.shell.must(line);
        }
        let blocks = self.pick(&[1, 101]);
        self.shell.must(&format!("testnet mine node-1 --blocks {blocks}"));
        self.shell.must(&format!("{wallet} balance"));

        self.shell.must(&format!("testnet restore {}/saved.tar.gz", outside.display()));
        self.shell.must("testnet kill node-2");
        self.shell.run(&pay).expect(i32::from(!is_payment_saved), "");
        self.shell.must("testnet start node-2");

        eventually("all nodes answer", || self.shell.run(&pay).code == Some(0));
        self.shell.must("testnet mine node-1");
        assert_eq!(self.shell.json("wallet -w bob balance")["spendable"], 101_000_000_000_u64);
    }

    /// Continues in a directory that has no network yet.
    fn leave_network(&mut self) {
        self.down();
        self.shell.project = self.new_directory();
        self.own_files.clear();
    }

    fn interrupt_first_start(&mut self) {
        self.leave_network();
        self.interrupt(UP);
    }

    fn interrupt_command(&mut self) {
        let line = self.pick(&[UP, "testnet reset", "testnet down", "testnet down --delete --yes"]);
        self.interrupt(line);
    }

    fn interrupt(&mut self, line: &str) {
        let signal = self.pick(&[Signal::INT, Signal::KILL]);
        let longest_micros = self.pick(&[30_000, 100_000, 400_000]);
        let delay = Duration::from_micros(self.random.below(longest_micros));
        println!("{signal:?} after {delay:?}:");

        let job = self.shell.start(line);
        // This synchronises nothing: every moment must do.
        thread::sleep(delay);
        let _ = kill_process_group(Pid::from_child(&job.child), signal);
        job.finish();

        // A network that was asked to stop may still run, and the next step could not rely on it.
        if !self.shell.processes(SUPERVISOR).is_empty() {
            self.down();
        }
    }

    fn kill_process(&mut self) {
        let victim = self.pick(&[SUPERVISOR, "node-1", ""]);
        println!("kill -9 {victim:?}");
        self.shell.signal(victim, Signal::KILL);

        // `up` starts a crashed node again.
        eventually("the node is back", || {
            self.shell.processes(SUPERVISOR).is_empty() || self.shell.run("testnet rpc uptime --node 1").code == Some(0)
        });
    }

    fn kill_wait(&mut self) {
        self.up();
        let mut wait = self.shell.start("wallet send bob 1 --yes --new-order --wait");
        wait.wait_for_text("paused");
        wait.child.kill().unwrap();
        wait.finish();

        self.end_chain();
    }

    fn delete_or_move(&mut self) {
        self.up();
        if self.pick(&[true, false, false]) {
            self.shell.signal(SUPERVISOR, Signal::KILL);
        }

        let old = self.shell.data();
        self.shell.project = self.new_directory();
        if self.pick(&[true, false]) {
            println!("mv {old:?}");
            fs::rename(&old, self.shell.data()).unwrap();
        } else {
            println!("rm -r {old:?}");
            // A file that is written at this moment makes `rm -r` fail, too.
            eventually("the directory is deleted", || fs::remove_dir_all(&old).is_ok());
            self.own_files.clear();
        }
        self.gone.push(old);

        if self.pick(&[true, false]) { self.shell.expect_no_process() } else { self.up() }
    }

    fn copy(&mut self) {
        self.up();
        let copy = self.new_directory();
        // It fails if a temporary file vanishes, and copies the rest.
        Command::new("cp").arg("-a").arg(self.shell.data()).arg(&copy).status().unwrap();

        for line in [
            "testnet status",
            "testnet pay 1",
            "node rpc --data-dir testnet-data/node-1 stop",
            "wallet send bob 2 --yes --new-order",
            "wallet -w testnet-data/bob.wallet send alice 2 --yes --new-order",
        ] {
            self.shell.run_in(&copy, line).expect(5, "");
        }

        let nodes = self.shell.processes(NODE);
        self.shell.run_in(&copy, "testnet down --delete --yes").expect(0, "nothing runs");
        assert!(nodes.iter().all(|pid| self.shell.processes(NODE).contains(pid)), "the original was stopped");
    }

    fn delete_working_directory(&mut self) {
        self.up();
        self.down();
        let start = self.new_directory();
        self.shell.run_in(&start, &format!("{UP} --dir {}", self.shell.data().display())).expect(0, "");
        fs::remove_dir(start).unwrap();

        let line = self.pick(&["testnet restart node-2", "testnet save ../lesson.tar.gz"]);
        self.shell.must(line);
    }

    fn delete_file(&mut self) {
        let name = self.pick(&["state.json", "control.json", "ports.json", "up.log", "up.lock"]);
        println!("rm {name}");
        let _ = fs::remove_file(self.shell.data().join(name));
        if name == "up.lock" {
            self.down();
        }
    }

    fn add_own_file(&mut self) {
        self.up();
        let name = self.pick(&[
            "notes.tmp",
            "notes.0123456789abcdef.tmp",
            "alice.wallet.new",
            "alice.wallet.wait-for-me.lock",
            "settings.json.old",
        ]);
        if !self.own_files.contains(&name) {
            fs::write(self.shell.data().join(name), PRECIOUS).unwrap();
            self.own_files.push(name);
        }
    }

    fn plant_link(&mut self) {
        let directories = ["node-1/checkpoint", "node-1/blocks", "node-2", "attacker", "running-programs"];
        let files = ["up.log", "up.lock", "node-1/node.log", "node-2/.lock", "alice.wallet.cache", "token.key"];
        let name = self.pick(&[&directories[..], &files[..]].concat());
        let target = if files.contains(&name) { self.pick(&["notes", "missing"]) } else { "" };

        let target = self.outside.join(target);
        self.plant(name, UP, |path| symlink(target, path).unwrap());
    }

    fn plant_node_settings(&mut self) {
        // Nothing can listen at an address for documentation, so a program that obeys this reaches nobody.
        let settings = self.pick(&["stratum-listen = '192.0.2.1:0'", "tls-certificate = '~/thesis/notes'"]);
        self.plant("node-1/node.toml", UP, |path| fs::write(path, settings).unwrap());
    }

    fn plant_wallet_settings(&mut self) {
        let url = self.server.local_addr().unwrap();
        let settings = format!("network = 'network.toml'\n[[rpc]]\nurl = '{url}'\ncookie = '~/thesis/notes'\n");
        let line = self.pick(&["wallet balance", "wallet -w alice history"]);
        self.plant("alice.wallet.toml", line, |path| fs::write(path, settings).unwrap());
    }

    /// Replaces a file of the stopped network for a while. The `refused` command must name it.
    fn plant(&mut self, name: &str, refused: &str, make: impl FnOnce(&Path)) {
        self.up();
        self.down();
        let path = self.shell.data().join(name);
        let original = self.new_directory().join("original");
        let has_original = fs::rename(&path, &original).is_ok();
        println!("planted {name}");
        make(&path);

        let finished = self.shell.run(refused);
        self.check_files();
        assert!(finished.code != Some(0) && finished.text.contains(name), "a planted file is used: {name}");
        self.control();
        self.shell.run("testnet reset");
        self.down();

        fs::remove_file(&path).unwrap();
        if has_original {
            fs::rename(original, path).unwrap();
        }
    }

    fn pay_from_home(&mut self) {
        self.up();
        let line = self.pick(&["wallet send bob 3 --yes --new-order", "wallet -wbob balance", "testnet mine", "show"]);

        let lost = self.shell.run_in(&self.shell.home, line);
        assert!(lost.code != Some(0), "a command has chosen a network by itself");
        assert!(lost.advice().contains(self.shell.data().to_str().unwrap()), "the running network is not named");
        self.shell.run_in(&self.shell.home, lost.advice()).expect(0, "");
    }
}

fn names_in(dir: &Path) -> Vec<String> {
    fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}
