//! Looks up the names of hosts, and those of interfaces in link-local addresses such as `[fe80::1%eth0]:9740`.

use std::io;
use std::net::{Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::sync::mpsc::{Receiver, channel};

use crate::threads::spawn_or_run;

/// The addresses of `HOST:PORT`.
pub fn look_up(place: &str) -> io::Result<Vec<SocketAddr>> {
    let unknown = || io::Error::new(io::ErrorKind::NotFound, "this machine has no such network interface");
    Ok(with_interface_number(place).ok_or_else(unknown)?.to_socket_addrs()?.collect())
}

/// Looks up all places at once, so that a silent name server delays no other. The addresses of each place arrive when they
/// are found.
pub fn look_up_all(places: &[String]) -> Receiver<Vec<SocketAddr>> {
    look_up_with(places, look_up)
}

fn look_up_with(places: &[String], resolve: fn(&str) -> io::Result<Vec<SocketAddr>>) -> Receiver<Vec<SocketAddr>> {
    let (sender, found) = channel();
    for place in places {
        let is_address = place.parse::<SocketAddr>().is_ok();
        let place = place.clone();
        let sender = sender.clone();
        let find = move || {
            if let Ok(addresses) = resolve(&place) {
                // The caller may have enough already.
                let _ = sender.send(addresses);
            }
        };
        if is_address { find() } else { spawn_or_run("lookup", find) }
    }
    found
}

/// Turns `fe80::1%eth0` into `[fe80::1%2]`, the form that the standard library reads. A port stays, and so does a text
/// without `%`. Returns `None` if the address or its interface is wrong.
pub(crate) fn with_interface_number(text: &str) -> Option<String> {
    if !text.contains('%') {
        return Some(text.to_owned());
    }
    let (host, port) = match text.strip_prefix('[') {
        Some(rest) => rest.split_once(']')?,
        None => (text, ""),
    };
    let (ip, interface) = host.split_once('%')?;
    let ip: Ipv6Addr = ip.parse().ok()?;

    // In a URL, `%` is written as `%25`.
    let number = interface_number(interface).or_else(|| interface_number(interface.strip_prefix("25")?))?;
    Some(format!("[{ip}%{number}]{port}"))
}

fn interface_number(interface: &str) -> Option<u32> {
    if let Ok(number) = interface.parse() {
        return Some(number);
    }
    // The system's resolver reads this without a name server.
    match (format!("fe80::1%{interface}"), 0).to_socket_addrs().ok()?.next()? {
        SocketAddr::V6(address) if address.scope_id() != 0 => Some(address.scope_id()),
        _ => None,
    }
}

#[cfg(test)]
mod tests;
