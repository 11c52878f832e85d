//! The file in which clients remember the certificates of servers: a line `HOST:PORT FINGERPRINT` for each.
//!
//! People write such lines, too, and copy the fingerprint from `openssl` or a browser. If a line cannot be read that may be
//! for a server, the server must not count as new: then a stranger's certificate would be remembered in its place.
//!
//! What follows the fingerprint is a comment, and so is everything after `#`.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use tally_primitives::hash::Fingerprint;
use tally_primitives::parsing::text;
use tally_process::files::{self, Readers};
use tally_process::server::ServerAddress;

#[cfg(test)]
mod tests;

/// Room for 10,000 servers.
const MAX_BYTES: u64 = 1 << 20;

/// What clients remember.
#[derive(Clone, Debug)]
pub struct KnownServers {
    path: PathBuf,
}

impl KnownServers {
    /// Remembers in this file, which need not exist.
    pub fn new(path: PathBuf) -> KnownServers {
        KnownServers { path }
    }

    /// The file of this user: `~/.tallystick/known-servers`. `None` if there is no home directory.
    pub fn of_user() -> Option<KnownServers> {
        let home = std::env::home_dir().filter(|home| !home.as_os_str().is_empty())?;
        Some(KnownServers::new(home.join(".tallystick").join("known-servers")))
    }

    /// The file, for messages about it.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The certificate that is known for `HOST:PORT`, if there is one. A line without a port is for all ports of its host.
    ///
    /// It is an error if the file cannot be read, or a line that may be for this server, or if two lines name different
    /// certificates for it: somebody must decide which one is right.
    pub fn find(&self, server: &str) -> io::Result<Vec<Fingerprint>> {
        let text = text::decode(&self.read()?)?;
        let wanted = place(server);
        let is_wanted = |name: &str| {
            let (host, port) = place(name);
            host == wanted.0 && (port.is_none() || port == wanted.1)
        };
        let unclear = |problem: String| Err(io::Error::new(ErrorKind::InvalidData, problem));
        let mut found: Option<(usize, Fingerprint)> = None;
        let mut nameless = None;
        for (line, number) in text.lines().zip(1..) {
            let line = line.split('#').next().unwrap_or_default().replace(text::is_invisible, "");
            let mut words = line.split(is_gap).filter(|word| !word.is_empty());
            match (read_line(&line), found) {
                (Some((name, _)), _) if !is_wanted(name) => {}
                (Some((_, new)), Some((first, known))) if new != known => {
                    return unclear(format!("lines {first} and {number} name different fingerprints for {server}"));
                }
                (Some((_, new)), _) => found = found.or(Some((number, new))),
                (None, _) if words.clone().any(is_wanted) => {
                    return unclear(format!("line {number} is not HOST:PORT and a SHA-256 fingerprint of 64 digits"));
                }
                (None, _) if words.next().is_some_and(|name| !is_server(name)) => nameless = nameless.or(Some(number)),
                (None, _) => {}
            }
        }
        match (found, nameless) {
            (None, Some(number)) => unclear(format!("line {number} does not begin with HOST:PORT")),
            _ => Ok(found.map(|(_, fingerprint)| fingerprint).into_iter().collect()),
        }
    }

    /// Adds a server.
    pub fn add(&self, server: &str, fingerprint: Fingerprint) -> io::Result<()> {
        if let Some(directory) = self.path.parent() {
            fs::create_dir_all(directory)?;
        }
        let old = self.read()?;
        // Some editors leave the last line without an end.
        let gap = if old.last().is_none_or(|byte| b"\r\n".contains(byte)) { "" } else { "\n" };
        let line = format!("{gap}{server} {fingerprint}\n");
        if str::from_utf8(&old).is_err() || old.contains(&0) {
            // Windows has saved it in UTF-16.
            let text = text::decode(&old)? + "\n" + &line;
            return files::replace_among_others(&self.path, text.as_bytes(), Readers::Owner);
        }
        let mut file = OpenOptions::new().append(true).create(true).open(&self.path)?;
        // One write, so that the lines of two programs cannot mix.
        file.write_all(line.as_bytes())
    }

    /// Empty if there is no file. A link that leads nowhere is an error: perhaps a disk is missing.
    fn read(&self) -> io::Result<Vec<u8>> {
        match files::read(&self.path, MAX_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound && !self.path.is_symlink() => Ok(Vec::new()),
            bytes => bytes,
        }
    }
}

fn is_gap(letter: char) -> bool {
    letter.is_whitespace() || ",;=\"'".contains(letter)
}

/// The server and the fingerprint of a line. What follows them is a comment.
fn read_line(line: &str) -> Option<(&str, Fingerprint)> {
    let (name, rest) = line.trim_start_matches(is_gap).split_once(is_gap)?;
    is_server(name).then_some((name, read_fingerprint(rest)?))
}

fn is_server(name: &str) -> bool {
    // `openssl` prints this before a fingerprint.
    !name.eq_ignore_ascii_case("sha256") && without_scheme(name).parse::<ServerAddress>().is_ok()
}

/// Reads `ab12…`, `AB:12:…` or `AB 12 …`, also with the words before it that `openssl` and browsers show.
fn read_fingerprint(text: &str) -> Option<Fingerprint> {
    let text = text.to_ascii_lowercase();
    let is_between = |letter: char| letter == ':' || is_gap(letter);
    let digits = ["sha256", "sha-256", "fingerprint"].iter().fold(text.trim_start_matches(is_between), |text, word| {
        text.strip_prefix(word).unwrap_or(text).trim_start_matches(is_between)
    });
    let words = digits.split(is_gap);
    let first = digits.split(is_gap).next()?;
    let digits: String = if first.len() == 2 { words.take(32).collect() } else { first.replace(':', "") };
    digits.parse().ok()
}

fn without_scheme(name: &str) -> &str {
    let place = name.split_once("://").map_or(name, |(_, place)| place);
    place.split('/').next().unwrap_or(place)
}

/// Host and port, in a form that can be compared.
fn place(name: &str) -> (String, Option<u16>) {
    let name = without_scheme(name);
    let (host, port) = match name.parse::<ServerAddress>() {
        Ok(address) => (address.host, address.port),
        Err(_) => (name.to_owned(), None),
    };
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    (address.map_or_else(|_| host.to_ascii_lowercase(), |address| address.to_string()), port)
}
