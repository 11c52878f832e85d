//! A TCP connection to a server. Its owner writes lines, and a thread of the connection reads them.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::time::Duration;

use rustix::net::sockopt;
use tally_process::threads;
use tally_stratum::LineBuffer;

use super::endpoint::Endpoint;
use super::inbox::{ConnectionSender, Input};

/// The longest line that a server may send: jobs of pools that pay hundreds of miners in the coinbase are long.
/// The server is not trusted, so its texts are also cleaned before they reach a terminal.
const LINE_MAX_BYTES: usize = 128 * 1024;

const READ_BYTES: usize = 4096;

/// The longest attempt for each address of the host.
pub(super) const CONNECT_MAX: Duration = Duration::from_secs(10);

/// How long a server may accept no bytes before it counts as gone.
const WRITE_MAX: Duration = Duration::from_secs(10);

/// The system asks whether a silent host is still there, so one that has vanished is noticed after 90 seconds.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(60);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_TRIES: u32 = 3;

/// One text for all the ways in which a system reports that the server hung up.
const CLOSED: &str = "it has closed the connection";

/// To drop it closes the socket, which ends the reading thread.
#[derive(Debug)]
pub(super) struct Connection {
    stream: TcpStream,
}

impl Connection {
    pub(super) fn open(server: &Endpoint) -> io::Result<Connection> {
        let mut last_error = io::Error::new(io::ErrorKind::NotFound, "the host has no address");
        for address in server.resolvable().to_socket_addrs()? {
            match TcpStream::connect_timeout(&address, CONNECT_MAX) {
                Ok(stream) => return Connection::with(stream),
                Err(error) => last_error = error,
            }
        }
        Err(last_error)
    }

    fn with(stream: TcpStream) -> io::Result<Connection> {
        // A share must leave at once: a late one is stale.
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(WRITE_MAX))?;

        sockopt::set_socket_keepalive(&stream, true)?;
        sockopt::set_tcp_keepidle(&stream, KEEPALIVE_IDLE)?;
        sockopt::set_tcp_keepintvl(&stream, KEEPALIVE_INTERVAL)?;
        sockopt::set_tcp_keepcnt(&stream, KEEPALIVE_TRIES)?;
        Ok(Connection { stream })
    }

    /// Starts the thread that puts lines into the inbox, and at the end the reason why no more will come.
    pub(super) fn start_reader(&self, inbox: ConnectionSender) -> io::Result<()> {
        let stream = self.stream.try_clone()?;

        let read = move || {
            let reason = read_lines(stream, |line| inbox.send(Input::Line(line)));
            inbox.send(Input::Closed { reason });
        };
        threads::spawn("miner-stratum-read", read).map(drop)
    }

    /// Sends a line, given without its line break.
    pub(super) fn send(&self, line: &str) -> io::Result<()> {
        (&self.stream).write_all(format!("{line}\n").as_bytes()).map_err(|error| match error.kind() {
            // Systems have different names for a write that timed out.
            io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut => {
                io::Error::new(io::ErrorKind::TimedOut, "it does not read what we send")
            }
            _ if is_closed(&error) => io::Error::new(error.kind(), CLOSED),
            _ => error,
        })
    }
}

/// Hands each line to `take` until that returns false, or until no more come. Returns why it ended.
fn read_lines(mut stream: impl Read, mut take: impl FnMut(Vec<u8>) -> bool) -> String {
    let mut lines = LineBuffer::new(LINE_MAX_BYTES);
    let mut bytes = [0; READ_BYTES];

    loop {
        match stream.read(&mut bytes) {
            Ok(0) => return CLOSED.to_owned(),
            Ok(count) => lines.push(&bytes[..count]),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if is_closed(&error) => return CLOSED.to_owned(),
            Err(error) => return error.to_string(),
        }

        loop {
            match lines.next_line() {
                Ok(Some(line)) if take(line.to_vec()) => {}
                Ok(Some(_)) => return "the miner has stopped".to_owned(),
                Ok(None) => break,
                Err(error) => return format!("it has sent {error}"),
            }
        }
    }
}

fn is_closed(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset)
}

impl Drop for Connection {
    fn drop(&mut self) {
        // This fails if the connection is closed already.
        let _ = self.stream.shutdown(Shutdown::Both);
    }
}

#[cfg(test)]
mod tests;
