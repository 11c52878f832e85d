//! What `testnet join` keeps on a student's computer: a directory with the seat and the wallet, and a node.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tally_class_core::words::SeatState;
use tally_local::launch::NodeProcess;
use tally_local::process_record;
use tally_net::files::{self, Error, Layout, logs};
use tally_net::network::wallets::{self, RpcEndpoint};
use tally_net::network::{self, Addresses, Programs, Wallet, rules};
use tally_net::nodes::{end_ours, require_ended};
use tally_net::terminal::{Interrupts, print_line};
use tally_net::web::new_token;
use tally_present::miner_name::MinerName;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::params::Params;
use tally_primitives::parsing::printable::one_line;
use tally_process::files::FileLock;
use tally_process::shell;
use tally_process::system::{CommandExt, End, signal};
use tally_process::threads;
use tally_rpc::client::{Client, ClientError, Timeouts};
use tally_rpc::network::PeerInfo;
use tally_web::site::SiteUrl;

/// With the name of a network's node, one that a killed run has left is found again.
const NODE: &str = "node-1";
const OWNER: &str = "my";
const SEAT_FILE: &str = "seat.json";
const PEOPLE_FILE: &str = "people.txt";

const STOP_LIMIT: Duration = Duration::from_secs(10);
const MINE_LIMIT: Duration = Duration::from_secs(120);
const TIMEOUTS: Timeouts = Timeouts { connect: Duration::from_secs(5), call: Duration::from_secs(10) };

/// `seat.json`: what lasts from one lesson to the next.
#[derive(Serialize, Deserialize)]
pub struct Seat {
    /// The secret by which the class knows the seat.
    pub key: String,
    pub name: String,
    /// Where the class pays, and the node mines.
    address: Option<Address>,
    /// The address of the class that was last joined.
    #[serde(default)]
    class: Option<String>,
}

/// The directory, for this process alone.
pub struct StudentDir {
    pub seat: Seat,
    layout: Layout,
    programs: Programs,
    _lock: FileLock,
}

impl StudentDir {
    pub fn open(layout: Layout, name: Option<String>, usual_name: Option<String>) -> Result<StudentDir, Error> {
        layout.check()?;
        let programs = Programs::find()?;
        let (shown, path) = (layout.dir().display(), layout.dir().join(SEAT_FILE));
        let other_dir = |problem: &str| Error::bad(format!("{shown} {problem}: choose another --dir"));
        if !path.exists() && layout.names()?.iter().any(|name| layout.dir().join(name) != layout.lock_file()) {
            return Err(other_dir("holds files that `testnet join` has not made"));
        }
        let lock = layout.lock(Duration::ZERO).map_err(|error| match error {
            Error::InUse { .. } => other_dir("is in use by another `testnet join`"),
            error => error,
        })?;
        // The first check passes a directory without a network.
        layout.check()?;

        let mut seat = match files::read_if_there(&path)? {
            Some(text) => serde_json::from_str(&text).map_err(|_| other_dir(&format!("has a damaged {SEAT_FILE}")))?,
            None => Seat { key: new_token()?, name: usual_name.unwrap_or_default(), address: None, class: None },
        };
        seat.name = name.unwrap_or(seat.name);
        let dir = StudentDir { seat, layout, programs, _lock: lock };
        dir.save()?;
        end_ours(&dir.layout, STOP_LIMIT);
        require_ended(&dir.layout)?;
        Ok(dir)
    }

    pub fn last_class(dir: &Path) -> Option<SiteUrl> {
        let seat: Seat = serde_json::from_str(&files::read_if_there(&dir.join(SEAT_FILE)).ok()??).ok()?;
        seat.class?.parse().ok()
    }

    fn save(&self) -> Result<(), Error> {
        files::replace_private(&self.layout.dir().join(SEAT_FILE), &files::json(&self.seat)?)
    }

    /// Saves the address and the network file of the class, unless the directory has the chain of another one.
    pub fn accept_network(&mut self, text: &str, class: &SiteUrl) -> Result<Params, Error> {
        let unusable = |error| Error::bad(one_line(&format!("the class's network cannot be used: {error}")));
        // The class decides who is linked to whom.
        let params = Params { seeds: Vec::new(), ..Params::from_toml(text).map_err(unusable)? };
        if self.layout.network_file().exists() && rules::load(&self.layout)?.genesis_hash() != params.genesis_hash() {
            let dir = self.layout.dir().display();
            return Err(Error::bad(format!(
                "{dir} has the chain of another class, or an earlier one: choose another --dir"
            )));
        }
        files::replace(&self.layout.network_file(), &params.to_toml())?;
        self.seat.class = Some(class.to_string());
        self.save()?;
        Ok(params)
    }

    /// Writes down who can be paid, with addresses of the same network as `own`.
    pub fn list_people(&self, people: &BTreeMap<LockHash, String>, own: &Address) -> Result<(), Error> {
        let mut people: Vec<(&String, &LockHash)> = people.iter().map(|(lock, name)| (name, lock)).collect();
        people.sort_unstable();
        let line = |(name, lock): (&String, &LockHash)| format!("{}  {name}\n", Address { lock: *lock, ..own.clone() });
        files::replace(&self.layout.dir().join(PEOPLE_FILE), &people.into_iter().map(line).collect::<String>())
    }

    /// The wallet's address. Makes the wallet if there is none.
    fn address(&mut self, params: &Params) -> Result<Address, Error> {
        if let Some(address) = &self.seat.address {
            return Ok(Address::new(params.address_prefix.clone(), address.lock));
        }
        let wallet = Wallet::of(&self.programs.wallet, &self.layout, OWNER);
        let address =
            if self.layout.wallet(OWNER).exists() { wallet.offline().address()? } else { wallet.create(None)? };
        self.seat.address = Some(address.clone());
        self.save()?;
        Ok(address)
    }
}

/// The student's node. Dropping it stops the node.
pub struct Computer {
    pub client: Arc<Client>,
    pub identity: String,
    pub listen: SocketAddr,
    pub has_meeting_point: bool,
    pub address: Address,
    miner_name: Option<MinerName>,
    process: NodeProcess,
    log: PathBuf,
    mining: Option<JoinHandle<()>>,
}

impl Computer {
    pub fn start(
        dir: &mut StudentDir,
        params: &Params,
        name: &str,
        meeting_point: Option<SocketAddr>,
        interrupts: &Interrupts,
    ) -> Result<Computer, Error> {
        let (address, miner_name) = (dir.address(params)?, name.parse::<MinerName>().ok());
        let StudentDir { layout, programs, .. } = &*dir;
        let mut command = programs.node.command();
        command.arg("run").arg("--network").arg(layout.network_file()).arg("--data-dir").arg(layout.node_dir(NODE));
        command.args(["--rpc-listen", "127.0.0.1:0", "--web-listen", "127.0.0.1:0", "--max-outbound", "0"]);
        // Callers through cables seem to be on this machine.
        command.args(["--accept-plaintext", "none", "--mine-limit", "0", "--mine", &address.to_string()]);
        command.args(miner_name.as_ref().map(|name| format!("--mine-name={}", name.as_str())));
        match meeting_point {
            Some(point) => command.args(["--listen", "0", "--meeting-point", &point.to_string()]),
            None => command.args(["--listen", "127.0.0.1:0", "--quic", "off"]),
        };
        // Ctrl-C in a terminal reaches the whole process group. We stop the node ourselves.
        command.process_group(0);
        let log = layout.node_log(NODE);
        let mut process = process_record::start(command, &layout.node_dir(NODE), &log)?;
        let file = loop {
            match process.ready() {
                Some(file) => break file,
                None => check(&mut process, &log).and_then(|()| interrupts.pause(Duration::from_millis(20)))?,
            }
        };
        let (client, addresses) = (Arc::new(process.client(&file, TIMEOUTS)), Addresses::from(file));
        let identity =
            client.network_info().map_err(|error| Error::node("the node", error))?.node_id.unwrap_or_default();
        wallets::configure(layout, &[OWNER], &[RpcEndpoint { url: addresses.rpc_url(), cookie: layout.cookie(NODE) }])?;

        let wallet = format!("{} --wallet {}", programs.wallet.typed(), shell::word(layout.wallet(OWNER)));
        print_line(&format!("Your node runs until Ctrl-C. Its explorer: {}", addresses.web_url().unwrap_or_default()))?;
        print_line(&format!("Try in another terminal:\n  {wallet} balance\n  {wallet} send ADDRESS 1"))?;
        print_line(&format!("The addresses of the others are in {}.", layout.dir().join(PEOPLE_FILE).display()))?;
        let (listen, has_meeting_point) = (addresses.listen, meeting_point.is_some());
        Ok(Computer { client, identity, listen, has_meeting_point, address, miner_name, process, log, mining: None })
    }

    /// Fails if the node has ended. Otherwise rotates its log when that is full.
    pub fn check(&mut self) -> Result<(), Error> {
        check(&mut self.process, &self.log)?;
        logs::rotate(&self.log);
        Ok(())
    }

    pub fn look(&self) -> Result<(SeatState, Vec<PeerInfo>), ClientError> {
        let (chain, mempool) = (self.client.blockchain_info()?, self.client.mempool_info()?.size);
        let peers = self.client.peer_info()?;
        let state = SeatState {
            height: chain.blocks,
            tip: chain.bestblockhash,
            mempool: u32::try_from(mempool).unwrap_or(u32::MAX),
            peers: u32::try_from(peers.len()).unwrap_or(u32::MAX),
            lock: Some(self.address.lock),
            ..SeatState::default()
        };
        Ok((state, peers))
    }

    pub fn has_mined(&self, block: &BlockHash) -> bool {
        self.client.block(block).is_ok_and(|block| block.miner.is_some() && block.miner == self.miner_name)
    }

    /// A node that misses this learns the date with the next block that the lecturer orders.
    pub fn set_date(&self, since_epoch: Duration) {
        let ahead = since_epoch.saturating_sub(network::since_epoch());
        let _ = self.client.set_clock_ahead(u32::try_from(ahead.as_secs()).unwrap_or(u32::MAX));
    }

    /// In hashes a second. A node that misses this hears it again when somebody comes or leaves.
    pub fn set_rate(&self, rate: u64) {
        let _ = self.client.set_mining_limit(Some(rate as f64));
    }

    pub fn mine_now(&mut self) {
        if self.mining.as_ref().is_none_or(JoinHandle::is_finished) {
            let (client, address) = (Arc::clone(&self.client), self.address.clone());
            // The lecturer sees it if no block comes.
            self.mining = threads::spawn("mine", move || drop(client.generate_one(MINE_LIMIT, &address))).ok();
        }
    }
}

impl Drop for Computer {
    fn drop(&mut self) {
        if self.check().is_ok() {
            signal(self.process.pid(), End::Ask);
            self.process.wait(STOP_LIMIT);
        }
    }
}

fn check(process: &mut NodeProcess, log: &Path) -> Result<(), Error> {
    let Ok(Some(status)) = process.status() else { return Ok(()) };
    let log = files::last_lines(log, 0, 1).concat();
    Err(Error::NodeFailed { name: "the node".to_owned(), how: format!("ended ({status})"), log })
}
