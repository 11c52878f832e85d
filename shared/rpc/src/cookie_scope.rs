//! Which servers get a node's cookie.
//!
//! The cookie allows everything at its node, and every server that receives it can use it there. Another port of this
//! machine is not safe either: it may belong to another user, or be a tunnel to another machine.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use ureq::http::Uri;

use crate::node_file::NodeFile;

/// Where a client may send the cookie of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CookieScope {
    /// To the address in the node's `node.json`. This is for every cookie that the program has found by itself.
    OwnNode,
    /// Also to other ports of this machine, such as a container's. The user has named the data directory.
    ThisMachine,
    /// To any server. The user has named the cookie.
    Anywhere,
}

impl CookieScope {
    /// Whether the server at `url` may get the cookie. `node` is the `node.json` beside the cookie, if there is one.
    pub(crate) fn allows(self, url: &str, node: Option<&NodeFile>) -> bool {
        let is_own_node = || node.is_some_and(|node| address_of_node(url, node).is_some());
        match self {
            CookieScope::OwnNode => is_own_node(),
            CookieScope::ThisMachine => is_this_machine(url) || is_own_node(),
            CookieScope::Anywhere => true,
        }
    }
}

/// Whether the host of a URL is `localhost`, `127.0.0.1` or `[::1]`.
pub fn is_this_machine(url: &str) -> bool {
    match Server::of(url) {
        Some(Server::Localhost { .. }) => true,
        Some(Server::At(address)) => address.ip() == Ipv4Addr::LOCALHOST || address.ip() == Ipv6Addr::LOCALHOST,
        None => false,
    }
}

/// The address at which `url` reaches this node. `None` if it may lead to another server.
pub(crate) fn address_of_node(url: &str, node: &NodeFile) -> Option<SocketAddr> {
    let leads_to_node = |address: &SocketAddr| listens_at(node.rpc, *address);
    match Server::of(url)? {
        Server::At(address) => leads_to_node(&address).then_some(address),
        Server::Localhost { port } => {
            let addresses: [SocketAddr; 2] = [(Ipv4Addr::LOCALHOST, port).into(), (Ipv6Addr::LOCALHOST, port).into()];
            // Some systems accept no IPv4 on a socket for IPv6.
            addresses.into_iter().filter(leads_to_node).find(|address| address.is_ipv4() == node.rpc.is_ipv4())
        }
    }
}

/// Whether a socket that is bound to `bound` accepts the connections to `address`.
fn listens_at(bound: SocketAddr, address: SocketAddr) -> bool {
    if bound == address {
        return true;
    }

    // `[::]` includes the addresses of IPv4, but `0.0.0.0` does not include those of IPv6.
    let has_family = bound.is_ipv6() || address.is_ipv4();
    bound.ip().is_unspecified() && has_family && bound.port() == address.port() && is_own_address(address)
}

/// Whether an interface of this machine has the address. The route to such an address also begins there.
fn is_own_address(address: SocketAddr) -> bool {
    if address.ip().is_loopback() {
        return true;
    }

    // Connecting a UDP socket only chooses the route. It sends nothing.
    let any: IpAddr = if address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let source =
        UdpSocket::bind((any, 0)).and_then(|socket| socket.connect(address).and_then(|()| socket.local_addr()));
    source.is_ok_and(|source| source.ip() == address.ip())
}

/// The server of a URL, as far as it is known without a name server.
enum Server {
    Localhost { port: u16 },
    At(SocketAddr),
}

impl Server {
    /// Uses the parser of the HTTP client, so that both see the same host.
    fn of(url: &str) -> Option<Server> {
        let whole = if url.contains("://") { url.to_owned() } else { format!("http://{url}") };
        let uri: Uri = whole.parse().ok()?;
        // `http://localhost:x@evil.example` leads to evil.example.
        let authority = uri.authority().filter(|authority| !authority.as_str().contains('@'))?;

        let usual_port = if uri.scheme_str() == Some("https") { 443 } else { 80 };
        let port = authority.port_u16().unwrap_or(usual_port);
        match authority.host() {
            host if host.eq_ignore_ascii_case("localhost") => Some(Server::Localhost { port }),
            host => format!("{host}:{port}").parse().ok().map(Server::At),
        }
    }
}

#[cfg(test)]
mod tests;
