use std::os::unix::fs::{PermissionsExt, symlink};

use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::mempool::{Mempool, RelayPolicy};
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::peers::bans::Ban;
use tally_node_core::node::{Node, NodeConfig, Output};
use tally_node_core::stratum::limits::MAX_CONNECTIONS as STRATUM_CONNECTIONS;
use tally_node_core::testing;
use tally_node_store::directory::{ADDRESSES_FILE, BANS_FILE, FEES_FILE};
use tally_node_store::system::open_files::MaxOpenFiles;
use tally_primitives::units::Timestamp;
use tally_rpc::node_file::NodeFile;
use tempfile::TempDir;

use super::{
    Budget, CommandError, HTTP_CONNECTIONS, LastRun, Opened, PrivateFile, Replaceable, SPARE_INBOUND, STORES,
    UNCOUNTED, clock, open_checked, read_addresses, read_estimates, save_addresses, save_bans, seal,
    wanted_descriptors,
};

#[test]
fn a_long_value_leaves_cause_and_place() {
    let message = |length| CommandError::usage(format!("line 7: '{}' is not a number", "ä".repeat(length))).message;
    assert_eq!(message(3), "line 7: 'äää' is not a number");
    let long = message(200_000);
    assert!(long.len() < 2100 && long.starts_with("line 7: 'ä") && long.ends_with("ä' is not a number"), "{long}");
}

#[test]
fn a_cookie_is_private_and_temporary() {
    let directory = TempDir::new().unwrap();
    let (first, one) = PrivateFile::write_cookie(directory.path()).unwrap();
    let path = directory.path().join(".cookie");
    assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(std::fs::read_to_string(&path).unwrap(), one);
    assert!(one.starts_with("__cookie__:") && one.len() == 11 + 64);
    let (second, two) = PrivateFile::write_cookie(directory.path()).unwrap();
    assert_ne!(one, two);
    drop((first, second));
    assert!(!path.exists());
}

#[test]
fn the_node_file_is_read_back() {
    let directory = TempDir::new().unwrap();
    assert_eq!(NodeFile::read(directory.path()), None);
    let node = NodeFile {
        pid: 7,
        listen: "127.0.0.1:1".parse().unwrap(),
        rpc: "127.0.0.1:2".parse().unwrap(),
        web: None,
        stratum: None,
        certificate: None,
    };
    let file = PrivateFile::write_node(directory.path(), &node).unwrap();
    assert_eq!(NodeFile::read(directory.path()), Some(node));
    drop(file);
    assert_eq!(NodeFile::read(directory.path()), None);
}

#[test]
fn every_single_bit_is_put_back() {
    let text = "0123456789abcdef\n";
    let sealed = seal(text);
    assert_eq!(open_checked(sealed.as_bytes()), Opened::Good(text.to_owned()));
    for bit in 0..8 * sealed.len() {
        let mut damaged = sealed.clone().into_bytes();
        damaged[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(open_checked(&damaged), Opened::Repaired(text.to_owned()), "bit {bit}");
    }
}

#[test]
fn files_without_a_checksum_are_accepted() {
    let sealed = seal("some text\n");
    assert_eq!(open_checked(sealed.replace("some", "same").replace("text", "test").as_bytes()), Opened::Damaged);
    assert_eq!(open_checked(b"no checksum\n"), Opened::Bare("no checksum\n".to_owned()));
    assert_eq!(open_checked(&[0xff, 0xfe]), Opened::Damaged);
    assert_eq!(open_checked(b""), Opened::Bare(String::new()));
}

#[test]
fn what_cannot_be_read_is_not_replaced() {
    let directory = TempDir::new().unwrap();
    let read = || LastRun::read(directory.path(), testing::params().genesis_hash());
    let all = Replaceable { estimates: true, addresses: true, bans: true };
    assert_eq!(read().1, all, "there is nothing to lose");
    let names = [FEES_FILE, ADDRESSES_FILE, BANS_FILE];
    for name in names {
        std::fs::write(directory.path().join(name), "damaged").unwrap();
    }
    assert_eq!(read().1, all, "damaged files are of no use");
    for name in names {
        std::fs::remove_file(directory.path().join(name)).unwrap();
        // The system refuses to follow it, even for root.
        symlink(name, directory.path().join(name)).unwrap();
    }
    let (last_run, replaceable) = read();
    assert_eq!(replaceable, Replaceable { estimates: false, addresses: false, bans: false });
    assert!(last_run.estimates.is_none() && last_run.addresses.is_none() && last_run.bans.is_empty());
}

#[test]
fn edited_bans_still_hold() {
    let directory = TempDir::new().unwrap();
    let bans = || LastRun::read(directory.path(), testing::params().genesis_hash()).0.bans;
    let date = Timestamp::from_seconds(1);
    let ban = |ip: &str| Ban { target: ip.parse().unwrap(), created: date, until: date };
    save_bans(directory.path(), &[ban("192.0.2.7")]).unwrap();
    assert_eq!(bans(), [ban("192.0.2.7")]);
    let path = directory.path().join(BANS_FILE);
    let text = std::fs::read_to_string(&path).unwrap().replace("192.0.2.7", "192.0.2.99");
    std::fs::write(&path, format!("\u{feff}{text}").replace('\n', "\r\n")).unwrap();
    assert_eq!(bans(), [ban("192.0.2.99")]);
}

/// The address book of a node that knows one address.
fn book() -> Vec<u8> {
    let finding = FindingConfig::standard();
    let config = NodeConfig { finding, ..NodeConfig::default() };
    let store = Box::new(MemoryStore::new());
    let mut node = Node::new(config, testing::params(), store, 1, clock::now()).unwrap();
    node.handle_seed(clock::now(), "seed", &["8.8.8.8:9740".parse().unwrap()]);
    node.flush(clock::now());
    std::iter::from_fn(|| node.poll_output())
        .find_map(|output| match output {
            Output::KeepAddresses { book } => Some(book),
            _ => None,
        })
        .unwrap()
}

#[test]
fn the_address_book_survives_a_restart() {
    let directory = TempDir::new().unwrap();
    let genesis = testing::params().genesis_hash();
    assert!(read_addresses(directory.path(), genesis).unwrap().is_none(), "none yet");
    save_addresses(directory.path(), &book());
    assert_eq!(read_addresses(directory.path(), genesis).unwrap().unwrap().len(), 1);
    let path = directory.path().join(ADDRESSES_FILE);
    let mut bytes = std::fs::read(&path).unwrap();
    bytes[20] ^= 1;
    std::fs::write(&path, &bytes).unwrap();
    assert!(read_addresses(directory.path(), genesis).unwrap().is_none());
    std::fs::write(&path, b"").unwrap();
    assert!(read_addresses(directory.path(), genesis).unwrap().is_none());
    std::fs::File::create(&path).unwrap().set_len(1 << 30).unwrap();
    assert!(read_addresses(directory.path(), genesis).unwrap().is_none(), "a file of a gigabyte is not even read");
    std::fs::remove_file(&path).unwrap();
    std::fs::create_dir(&path).unwrap();
    assert!(read_addresses(directory.path(), genesis).unwrap().is_none());
    save_addresses(directory.path(), &book());
}

#[test]
fn damaged_fee_estimates_are_ignored() {
    let directory = TempDir::new().unwrap();
    let genesis = testing::params().genesis_hash();
    assert!(read_estimates(directory.path(), genesis).unwrap().is_none(), "there is none");
    let mempool = Mempool::new(RelayPolicy::default(), genesis);
    let saved = mempool.save_estimates(genesis);
    let path = directory.path().join(FEES_FILE);
    std::fs::write(&path, saved.encode()).unwrap();
    assert_eq!(read_estimates(directory.path(), genesis).unwrap(), Some(saved.clone()));
    std::fs::write(&path, &saved.encode()[1..]).unwrap();
    assert!(read_estimates(directory.path(), genesis).unwrap().is_none());
    std::fs::write(&path, vec![0; 1 << 20]).unwrap();
    assert!(read_estimates(directory.path(), genesis).unwrap().is_none());
}

/// The default number of inbound peers.
const INBOUND: usize = 117;

#[test]
fn all_shares_fit_the_limit_of_the_process() {
    for limit in [256, 300, 512, 1024, 2048, 4096] {
        let budget = Budget { wanted: wanted_descriptors(INBOUND), available: limit - UNCOUNTED };
        let files = MaxOpenFiles::reduced(|wanted| budget.share(wanted)).total();
        let connections = 2 * budget.share(HTTP_CONNECTIONS) + budget.share(STRATUM_CONNECTIONS);
        let sum = UNCOUNTED + STORES * files + connections + budget.share(INBOUND + SPARE_INBOUND);
        assert!(sum <= limit, "{sum} of {limit}");
    }
}

#[test]
fn where_there_is_enough_nobody_gets_less() {
    let budget = Budget { wanted: wanted_descriptors(INBOUND), available: wanted_descriptors(INBOUND) };
    assert_eq!(budget.share(HTTP_CONNECTIONS), HTTP_CONNECTIONS);
}

#[test]
fn a_limit_of_zero_stays_zero() {
    let budget = Budget { wanted: wanted_descriptors(0), available: 100 };
    assert_eq!(budget.share(0), 0, "a node with --max-inbound 0 takes no callers");
    assert_eq!(budget.share(1), 1);
}
