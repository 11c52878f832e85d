//! Wrong files, and sizes that no machine can hold. Each program runs with little memory, and must refuse them.

use std::fs::{self, File};
use std::path::Path;

use tally_primitives::params::Params;
use tally_system::network::outcome;
use tally_testing::isolated;
use tally_testing::node::somebody;
use tally_testing::programs::path_of;

const MEMORY_KIB: u32 = 250_000;

/// Runs `tally`, checks its exit code, and returns its errors.
#[track_caller]
fn run(directory: &Path, line: &str, code: i32) -> String {
    let mut command = isolated::command_in("sh", directory);
    command.arg("-c").arg(format!(r#"ulimit -d {MEMORY_KIB} && exec "$0" {line}"#)).arg(path_of("tally"));
    // The stack of each thread counts as memory.
    command.current_dir(directory).envs([("RAYON_NUM_THREADS", "2"), ("TOKIO_WORKER_THREADS", "2")]);

    let (ended, _, errors) = outcome(&mut command);
    assert_eq!(ended, code, "{line}: {errors}");
    errors
}

/// Makes a file of 3 GiB that takes no room on the disk.
fn enlarge(path: &Path) {
    File::options().create(true).append(true).open(path).unwrap().set_len(3 << 30).unwrap();
}

#[test]
fn wrong_files_are_refused_by_name() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    fs::write(directory.join("table.csv"), "1,2\r\n".repeat(3_000_000)).unwrap();
    enlarge(&directory.join("disk.img"));
    run(directory, "wallet -w ./mine create --network devnet --no-passphrase", 0);

    for (line, code) in [
        ("wallet -w ./new create --no-passphrase --network ./FILE", 2),
        ("node run --network ./FILE", 2),
        (&format!("miner run --address {} --network ./FILE", somebody()), 2),
        ("testnet examine --network FILE 127.0.0.1:1", 1),
        ("wallet -w ./FILE --network devnet address", 1),
        ("wallet -w ./mine --network devnet labels import FILE", 2),
        ("node inspect headers FILE", 2),
    ] {
        let errors = run(directory, &line.replace("FILE", "table.csv"), code);
        assert!(errors.contains("table.csv") && errors.len() < 500, "{line}: {errors:.600}");

        let errors = run(directory, &line.replace("FILE", "disk.img"), code);
        assert!(errors.contains("disk.img") && errors.contains("it has more than"), "{line}: {errors}");
    }
}

#[test]
fn a_wrong_list_is_refused_by_its_start() {
    let directory = tempfile::tempdir().unwrap();
    let letter = directory.path().join("letter.txt");
    fs::write(&letter, "1 2\n".to_owned() + &"Dear reader, ".repeat(1_000)).unwrap();
    enlarge(&letter);

    let next_bits = "next-bits --anchor-bits 0x1d00ffff --limit 0x1d00ffff --spacing 600 --half-life 1";
    for (what, problem) in [("headers -", "'r' is not a hex digit"), (next_bits, "line 2 is not")] {
        let errors = run(directory.path(), &format!("node inspect {what} < letter.txt"), 2);
        assert!(errors.contains(problem) && errors.len() < 500, "{what}: {errors:.600}");
    }
}

#[test]
fn huge_files_of_a_node_name_their_limit() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();

    for name in ["node.key", "genesis"] {
        let data = directory.join(format!("with-{name}"));
        fs::create_dir(&data).unwrap();
        fs::write(data.join("genesis"), format!("{}\n", Params::devnet().genesis_hash())).unwrap();
        fs::write(data.join("node.key"), "11".repeat(32)).unwrap();
        enlarge(&data.join(name));

        let listen = "--listen 127.0.0.1:0 --rpc-listen 127.0.0.1:0 --web-listen 127.0.0.1:0";
        let errors = run(directory, &format!("node run --network devnet --data-dir with-{name} {listen}"), 1);
        assert!(errors.contains(&format!("/{name}: it has more than")), "{errors}");
    }
}

#[test]
fn labs_name_the_size_that_they_refuse() {
    let directory = tempfile::tempdir().unwrap();

    for (line, limit) in [
        ("pow --searches 2000000", "5000000"),
        ("double-spend --worlds 100000 --confirmations 1,2,3,4,5,6,7,8,9,10,11", "1000000"),
        ("replay 'v1&nodes=20&spacing=1&at=600000'", "2000000"),
    ] {
        let errors = run(directory.path(), &format!("testnet lab {line}"), 2);
        assert!(errors.contains(&format!("at most {limit}")), "{line}: {errors}");
    }
}

#[test]
fn a_long_lab_needs_little_memory() {
    let directory = tempfile::tempdir().unwrap();
    run(
        directory.path(),
        "testnet lab intervals --miners 1 --confirmations 1 --blocks 10000000 --worlds 2 --no-plot",
        0,
    );
}
