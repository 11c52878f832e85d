//! A small internet on this machine, with homes behind routers. Each computer and each router is a network namespace of
//! Linux, and the kernel's own NAT translates the packets. This needs root and the programs `unshare`, `ip` and `nft`.
//!
//! ```text
//! computer 192.168.1.2 ── router 203.0.113.2 ──┐
//! computer 192.168.1.2 ── router 203.0.113.3 ──┼── switch
//!                       computer 203.0.113.1 ──┘
//! ```
//!
//! No cable leads to the machine's own network, so its addresses, routes and rules stay as they are. The namespaces
//! have no names: the kernel removes each when the last process that uses it ends, also after a crash.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::panic::resume_unwind;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use tally_process::system::{enter_network, path_for_others};
use tally_process::threads;

use crate::files::Error;

/// The kinds of RFC 4787, and plain Linux. They differ in who may send to a port that the computer has used, and in
/// whether that port looks the same to everybody.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Router {
    /// The computer has a public address
    None,
    /// Lets everybody in
    Cone,
    /// Lets in the addresses that the computer has contacted
    Address,
    /// Lets in only the ports that the computer has contacted
    Port,
    /// The same, and shows each destination another port
    Symmetric,
    /// Plain Linux with one rule: like `port`, but a refused packet makes it choose another port
    Masquerade,
}

impl fmt::Display for Router {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_possible_value().map_or(Ok(()), |value| f.write_str(value.get_name()))
    }
}

/// A router forgets UDP that is silent for this long, as the most impatient real ones do.
pub const MEMORY_SECONDS: u64 = 30;

/// The same in every home.
const COMPUTER: &str = "192.168.1.2";
const GATEWAY: &str = "192.168.1.1";

impl Router {
    /// The router's rules for `nft`. The kernel always lets answers in, so `port` needs no rule for that.
    fn rules(self) -> String {
        // The switch stands for many hops, on which a packet with a low TTL would die.
        let distance = "chain distance { type filter hook prerouting priority raw; iif wan ip ttl < 8 drop; }";
        if self == Router::Masquerade {
            let leave = "chain leave { type nat hook postrouting priority srcnat; oif wan masquerade; }";
            return format!("table ip router {{\n{distance}\n{leave}\n}}\n");
        }
        // The public port differs from the computer's own, so that a program cannot succeed by guessing it.
        let public_port = if self == Router::Symmetric { "fully-random" } else { "to : th sport ^ 1" };
        // The bits of a caller's address that must be those of an earlier destination.
        let compared = if self == Router::Cone { "0.0.0.0" } else { "255.255.255.255" };
        let strangers = match self {
            Router::Cone | Router::Address => format!(
                "iif wan meta l4proto {{ tcp, udp }} meta l4proto . th dport ^ 1 . ip saddr & {compared} @used dnat to {COMPUTER} : th dport ^ 1;"
            ),
            _ => String::new(),
        };
        // Without the last rule, the kernel would remember a refused packet, and avoid its port from then on.
        format!(
            "table ip router {{
                set used {{ typeof meta l4proto . th sport . ip daddr; flags dynamic, timeout; timeout {MEMORY_SECONDS}s; }}
                {distance}
                chain remember {{ type filter hook forward priority filter;
                    iif lan meta l4proto {{ tcp, udp }} update @used {{ meta l4proto . th sport . ip daddr & {compared} }}; }}
                chain leave {{ type nat hook postrouting priority srcnat; oif wan meta l4proto {{ tcp, udp }} masquerade {public_port}; }}
                chain enter {{ type nat hook prerouting priority dstnat; {strangers} }}
                chain refuse {{ type filter hook input priority filter; iif wan drop; }}
            }}\n"
        )
    }
}

/// The switch that connects all homes.
#[derive(Debug)]
pub struct Internet {
    switch: Namespace,
    addresses: u8,
}

/// A computer and its router.
#[derive(Debug)]
pub struct Home {
    pub computer: Arc<Namespace>,
    router: Option<Namespace>,
    /// The address that others see.
    pub address: Ipv4Addr,
}

impl Internet {
    pub fn new() -> Result<Internet, Error> {
        let switch = Namespace::new()?;
        switch.ip("link add switch up type bridge")?;
        Ok(Internet { switch, addresses: 0 })
    }

    pub fn add_home(&mut self, kind: Router) -> Result<Home, Error> {
        let (computer, address) = (Arc::new(Namespace::new()?), self.next_address()?);
        // The ports of doors are lower, and must stay free while their program is down.
        computer.set("ipv4/ip_local_port_range", "61000 65535")?;
        let router = (kind != Router::None).then(Namespace::new).transpose()?;
        let (edge, socket) = (router.as_ref().unwrap_or(&computer), format!("home{}", self.addresses));
        self.switch.ip(&format!("link add {socket} up master switch type veth peer name wan netns {}", edge.path()))?;
        edge.ip(&format!("address add {address}/24 dev wan\nlink set wan up"))?;
        if let Some(router) = &router {
            let other_end = computer.path();
            router.ip(&format!(
                "link add lan up type veth peer name lan netns {other_end}\naddress add {GATEWAY}/24 dev lan"
            ))?;
            computer
                .ip(&format!("address add {COMPUTER}/24 dev lan\nlink set lan up\nroute add default via {GATEWAY}"))?;
            router.run("nft", &["-f", "-"], &kind.rules())?;
            router.set("ipv4/ip_forward", "1")?;
            for timeout in ["netfilter/nf_conntrack_udp_timeout", "netfilter/nf_conntrack_udp_timeout_stream"] {
                router.set(timeout, &MEMORY_SECONDS.to_string())?;
            }
        }
        Ok(Home { computer, router, address })
    }

    /// Gives a home another public address, as providers do. Its router forgets all connections.
    pub fn renumber(&mut self, home: &mut Home) -> Result<(), Error> {
        home.address = self.next_address()?;
        let edge = home.router.as_ref().unwrap_or(&home.computer);
        edge.ip(&format!("address flush dev wan\naddress add {}/24 dev wan", home.address))
    }

    /// These addresses are reserved for examples (RFC 5737).
    fn next_address(&mut self) -> Result<Ipv4Addr, Error> {
        let next = Some(self.addresses + 1).filter(|next| *next < u8::MAX);
        self.addresses = next.ok_or_else(|| failed("homes", "there are too many"))?;
        Ok(Ipv4Addr::new(203, 0, 113, self.addresses))
    }
}

/// A network of its own, with its own 127.0.0.1.
#[derive(Debug)]
pub struct Namespace(File);

impl Namespace {
    pub fn new() -> Result<Namespace, Error> {
        // The shell says that it is inside, and waits until we have opened its namespace.
        let mut shell = start("unshare", &["--net", "sh", "-c", "echo; read -r line; true"])?;
        let is_inside = shell.stdout.as_mut().is_some_and(|said| said.read_exact(&mut [0]).is_ok());
        let file = is_inside.then(|| File::open(format!("/proc/{}/ns/net", shell.id())));
        finish("unshare", shell)?;
        let file = file.ok_or_else(|| failed("unshare", "it has made no namespace"))?;
        let namespace = Namespace(file.map_err(|error| failed("unshare", error))?);
        namespace.ip("link set lo up")?;
        Ok(namespace)
    }

    /// The name by which `ip` and `nsenter` find it.
    pub fn path(&self) -> String {
        path_for_others(&self.0)
    }

    /// Does some work in this network. Sockets, threads and processes that it makes stay there.
    pub fn inside<T: Send>(&self, work: impl FnOnce() -> T + Send) -> Result<T, Error> {
        let entered = thread::scope(|scope| scope.spawn(|| enter_network(&self.0).map(|()| work())).join());
        entered.unwrap_or_else(|panic| resume_unwind(panic)).map_err(|error| failed("setns", error))
    }

    /// Runs commands of `ip`, one in each line.
    fn ip(&self, commands: &str) -> Result<(), Error> {
        self.run("ip", &["-batch", "-"], &format!("{commands}\n"))
    }

    fn run(&self, program: &str, arguments: &[&str], input: &str) -> Result<(), Error> {
        let mut child = self.inside(|| start(program, arguments))??;
        // If the program ends before it reads this, its own error says why.
        let _ = child.stdin.as_mut().map(|stdin| stdin.write_all(input.as_bytes()));
        finish(program, child)
    }

    /// Changes a setting of the kernel, for this network alone.
    fn set(&self, setting: &str, value: &str) -> Result<(), Error> {
        let path = format!("/proc/sys/net/{setting}");
        self.inside(|| fs::write(&path, value))?.map_err(|error| failed(&path, error))
    }
}

fn start(program: &str, arguments: &[&str]) -> Result<Child, Error> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command.spawn().map_err(|error| failed(program, threads::explain(error)))
}

fn finish(program: &str, child: Child) -> Result<(), Error> {
    let output = child.wait_with_output().map_err(|error| failed(program, error))?;
    if output.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    let reason = said.lines().next().unwrap_or("it has failed");
    Err(failed(program, reason.trim_start_matches(&format!("{program}: "))))
}

fn failed(what: &str, reason: impl fmt::Display) -> Error {
    Error::NoRouters { reason: format!("{what}: {reason}") }
}

/// A TCP port of this machine's 127.0.0.1 that leads to the same port in a namespace. Dropping it closes the port.
#[derive(Debug)]
pub struct Door {
    pub address: SocketAddr,
    is_open: Arc<AtomicBool>,
}

impl Door {
    /// Port 0 means any free port.
    pub fn open(namespace: &Namespace, port: u16) -> Result<Door, Error> {
        let unusable = |error| failed(&format!("port {port}"), error);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).map_err(unusable)?;
        let door = Door { address: listener.local_addr().map_err(unusable)?, is_open: Arc::new(AtomicBool::new(true)) };
        let (address, is_open) = (door.address, Arc::clone(&door.is_open));
        let admit = move || {
            for outer in listener.incoming().take_while(|_| is_open.load(Ordering::SeqCst)).flatten() {
                // If nobody listens inside, the caller sees a closed connection.
                let _ = TcpStream::connect(address).and_then(|inner| join(outer, inner));
            }
        };
        namespace.inside(|| threads::spawn("door", admit))?.map_err(Error::system("start a thread"))?;
        Ok(door)
    }
}

impl Drop for Door {
    fn drop(&mut self) {
        self.is_open.store(false, Ordering::SeqCst);
        // Its thread waits for a caller.
        let _ = TcpStream::connect(self.address);
    }
}

fn join(outer: TcpStream, inner: TcpStream) -> io::Result<()> {
    for (mut from, mut to) in [(outer.try_clone()?, inner.try_clone()?), (inner, outer)] {
        to.set_nodelay(true)?;
        threads::spawn("door-copy", move || {
            let how = if io::copy(&mut from, &mut to).is_ok() { Shutdown::Write } else { Shutdown::Both };
            let _ = to.shutdown(how);
        })?;
    }
    Ok(())
}
