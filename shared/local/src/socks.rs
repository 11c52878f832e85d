//! A SOCKS5 proxy (RFC 1928 and 1929) for tests. It records what it is asked for, and connects to this machine only.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;

/// What somebody asked the proxy for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The user name; empty for a client without one.
    pub user: String,
    /// A name, or an IP address as text.
    pub host: String,
    /// The port.
    pub port: u16,
}

/// Which clients the proxy lets in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guests {
    /// Every user, and clients without one.
    All,
    /// The user with this name and this password.
    Account(&'static str, &'static str),
    /// Clients that offer no user. The others are refused, because the proxy knows none.
    Nameless,
}

/// A running proxy. Its threads end with the process.
pub struct SocksServer {
    /// Where it accepts connections.
    pub address: SocketAddr,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl SocksServer {
    /// Starts a proxy that knows these names. Their connections lead to the given addresses, whatever the port.
    pub fn start(names: &[(&str, SocketAddr)]) -> io::Result<SocksServer> {
        SocksServer::start_for(Guests::All, names)
    }

    /// The same for these guests only.
    pub fn start_for(guests: Guests, names: &[(&str, SocketAddr)]) -> io::Result<SocksServer> {
        SocksServer::start_at(TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?, guests, names)
    }

    /// The same on a socket that is open already.
    pub fn start_at(listener: TcpListener, guests: Guests, names: &[(&str, SocketAddr)]) -> io::Result<SocksServer> {
        let address = listener.local_addr()?;
        let names: Arc<BTreeMap<_, _>> =
            Arc::new(names.iter().map(|(name, address)| ((*name).to_owned(), *address)).collect());
        let requests = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&requests);
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let (names, seen) = (Arc::clone(&names), Arc::clone(&seen));
                // A client that hangs up needs no answer.
                thread::spawn(move || serve(client, guests, &names, &seen));
            }
        });
        Ok(SocksServer { address, requests })
    }

    /// Everything that was asked for until now.
    pub fn requests(&self) -> Vec<Request> {
        self.requests.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

fn serve(
    mut client: TcpStream,
    guests: Guests,
    names: &BTreeMap<String, SocketAddr>,
    requests: &Mutex<Vec<Request>>,
) -> io::Result<()> {
    let Some(user) = admit(&mut client, guests)? else { return Ok(()) };
    let [_version, _connect, _reserved, kind] = read(&mut client)?;
    let host = match kind {
        1 => Ipv4Addr::from(read::<4>(&mut client)?).to_string(),
        4 => Ipv6Addr::from(read::<16>(&mut client)?).to_string(),
        _ => {
            let [length] = read(&mut client)?;
            read_text(&mut client, length)?
        }
    };
    let port = u16::from_be_bytes(read(&mut client)?);
    requests.lock().unwrap_or_else(PoisonError::into_inner).push(Request { user, host: host.clone(), port });

    let is_here = host.parse::<IpAddr>().ok().filter(IpAddr::is_loopback);
    let target = names.get(&host).copied().or(is_here.map(|ip| SocketAddr::new(ip, port)));
    let connected = target.and_then(|target| TcpStream::connect(target).ok());
    // 0: connected; 4: the host cannot be reached. The address that follows means nothing here.
    client.write_all(&[5, if connected.is_some() { 0 } else { 4 }, 0, 1, 0, 0, 0, 0, 0, 0])?;
    let Some(peer) = connected else { return Ok(()) };
    let (from_peer, to_client) = (peer.try_clone()?, client.try_clone()?);
    thread::spawn(move || copy(from_peer, to_client));
    copy(client, peer);
    Ok(())
}

/// Lets a client in, and returns its user name.
fn admit(client: &mut TcpStream, guests: Guests) -> io::Result<Option<String>> {
    let [_version, count] = read(client)?;
    let mut methods = vec![0; usize::from(count)];
    client.read_exact(&mut methods)?;
    // The proxy answers 0 to go on without a log-in, 2 to ask for a user name and a password, and 255 to refuse.
    if !methods.contains(&2) {
        let is_welcome = !matches!(guests, Guests::Account(..));
        client.write_all(&[5, if is_welcome { 0 } else { 255 }])?;
        return Ok(is_welcome.then(String::new));
    }
    client.write_all(&[5, 2])?;
    let [_version, length] = read(client)?;
    let user = read_text(client, length)?;
    let [length] = read(client)?;
    let password = read_text(client, length)?;
    let is_welcome = match guests {
        Guests::All => true,
        Guests::Account(name, secret) => (&*user, &*password) == (name, secret),
        Guests::Nameless => false,
    };
    client.write_all(&[1, u8::from(!is_welcome)])?;
    Ok(is_welcome.then_some(user))
}

fn copy(mut from: TcpStream, mut to: TcpStream) {
    // The end of one direction, clean or not, ends both.
    let _ = io::copy(&mut from, &mut to);
    let _ = (from.shutdown(Shutdown::Both), to.shutdown(Shutdown::Both));
}

fn read<const N: usize>(stream: &mut TcpStream) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    stream.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn read_text(stream: &mut TcpStream, length: u8) -> io::Result<String> {
    let mut bytes = vec![0; usize::from(length)];
    stream.read_exact(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
