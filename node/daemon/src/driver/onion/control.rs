//! Tor's control port, as far as a node needs it: the log-in, and commands with their answers. Tor's `control-spec`
//! describes it.

use std::fs;
use std::io::{self, ErrorKind};
use std::iter::Peekable;
use std::path::Path;
use std::time::Duration;

use hmac::{Hmac, KeyInit, Mac};
use rustix::net::sockopt;
use sha2::Sha256;
use tally_process::files;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::OnionError;
use crate::machine::random_bytes;

const ANSWER_LIMIT: Duration = Duration::from_secs(30);

/// Limits of an answer. Those to our commands have five lines at most.
const MAX_LINES: usize = 100;
const MAX_LINE_BYTES: u64 = 8 << 10;

const KEEPALIVE: Duration = Duration::from_secs(15);

const COOKIE_BYTES: usize = 32;

/// Tor and its client prove with these keys that both know the cookie. So a program that only pretends to be Tor learns
/// nothing of the files that it names.
const TOR_PROOF: &[u8] = b"Tor safe cookie authentication server-to-controller hash";
const OUR_PROOF: &[u8] = b"Tor safe cookie authentication controller-to-server hash";

pub struct Control {
    stream: BufReader<TcpStream>,
}

impl Control {
    /// Connects to `HOST:PORT`.
    pub async fn connect(address: &str) -> Result<Self, OnionError> {
        let stream = timeout(ANSWER_LIMIT, TcpStream::connect(address)).await.map_err(|_| OnionError::Silent)??;
        // Nothing is said on this connection for months. If Tor's machine loses power, only these probes notice it.
        sockopt::set_socket_keepalive(&stream, true).map_err(io::Error::from)?;
        sockopt::set_tcp_keepidle(&stream, KEEPALIVE).map_err(io::Error::from)?;
        sockopt::set_tcp_keepintvl(&stream, KEEPALIVE).map_err(io::Error::from)?;
        Ok(Self { stream: BufReader::new(stream) })
    }

    pub fn stream(&self) -> &TcpStream {
        self.stream.get_ref()
    }

    /// Logs in with the best of the ways that Tor offers.
    pub async fn log_in(&mut self, password: Option<&str>) -> Result<(), OnionError> {
        let info = self.ask("PROTOCOLINFO 1").await?;
        let words = info.iter().find_map(|line| line.strip_prefix("AUTH ")).map(words_of).unwrap_or_default();
        let methods = value(&words, "METHODS=").unwrap_or_default();
        let allows = |method: &str| methods.split(',').any(|allowed| allowed == method);
        let cookie = || read_cookie(value(&words, "COOKIEFILE=").unwrap_or_default());
        let proof = match password {
            _ if allows("NULL") => String::new(),
            Some(password) if allows("HASHEDPASSWORD") => hex::encode(password),
            _ if allows("SAFECOOKIE") => self.prove(&cookie()?).await?,
            _ if allows("COOKIE") => hex::encode(cookie()?),
            _ => return Err(OnionError::WantsPassword),
        };
        self.ask(format!("AUTHENTICATE {proof}").trim_end()).await.map(|_| ())
    }

    /// The proof that we know the cookie, after Tor has proved the same.
    async fn prove(&mut self, cookie: &[u8]) -> Result<String, OnionError> {
        let nonce = random_bytes::<32>().map_err(|error| OnionError::Key { reason: error.message })?;
        let answer = self.ask(&format!("AUTHCHALLENGE SAFECOOKIE {}", hex::encode(nonce))).await?;
        let words = answer.last().map(|line| words_of(line)).unwrap_or_default();
        let bytes = |name: &str| value(&words, name).and_then(|text| hex::decode(text).ok()).unwrap_or_default();
        let (their_proof, their_nonce) = (bytes("SERVERHASH="), bytes("SERVERNONCE="));
        let proof = |key: &[u8]| {
            let mac = <Hmac<Sha256> as KeyInit>::new_from_slice(key).map_err(|_| OnionError::Stranger)?;
            Ok::<_, OnionError>(mac.chain_update(cookie).chain_update(nonce).chain_update(&their_nonce))
        };
        proof(TOR_PROOF)?.verify_slice(&their_proof).map_err(|_| OnionError::Stranger)?;
        Ok(hex::encode(proof(OUR_PROOF)?.finalize().into_bytes()))
    }

    /// Sends a command. Returns the lines of the answer without their code.
    pub async fn ask(&mut self, command: &str) -> Result<Vec<String>, OnionError> {
        timeout(ANSWER_LIMIT, self.exchange(command)).await.map_err(|_| OnionError::Silent)?
    }

    async fn exchange(&mut self, command: &str) -> Result<Vec<String>, OnionError> {
        self.stream.get_mut().write_all(format!("{command}\r\n").as_bytes()).await?;
        let (mut lines, mut is_data) = (Vec::new(), false);
        for _ in 0..MAX_LINES {
            let line = self.line().await?;
            // After `250+` come lines without a code, up to one with a full stop. After `250 ` comes nothing more.
            match line.split_at_checked(4) {
                _ if is_data => is_data = line != ".",
                Some(("250-", text)) => lines.push(text.to_owned()),
                Some(("250+", text)) => {
                    lines.push(text.to_owned());
                    is_data = true;
                }
                Some(("250 ", text)) => {
                    lines.push(text.to_owned());
                    return Ok(lines);
                }
                _ => return Err(OnionError::Refused { answer: line }),
            }
        }
        Err(OnionError::Refused { answer: "more lines than any answer has".to_owned() })
    }

    /// Waits until Tor ends the connection.
    pub async fn ended(&mut self) {
        while self.line().await.is_ok() {}
    }

    async fn line(&mut self) -> io::Result<String> {
        let mut line = Vec::new();
        (&mut self.stream).take(MAX_LINE_BYTES).read_until(b'\n', &mut line).await?;
        if !line.ends_with(b"\n") {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        Ok(String::from_utf8_lossy(&line).trim_end().to_owned())
    }
}

/// Reads the cookie. The other side names its file, so nothing else than a cookie may be used.
fn read_cookie(path: &str) -> Result<Vec<u8>, OnionError> {
    let unreadable = |source| OnionError::Cookie { path: path.to_owned(), source };
    // To open a pipe could take forever.
    let is_file = fs::metadata(Path::new(path)).map_err(unreadable)?.is_file();
    let cookie = if is_file { files::read(Path::new(path), COOKIE_BYTES as u64) } else { Ok(Vec::new()) };
    match cookie {
        Ok(cookie) if cookie.len() == COOKIE_BYTES => Ok(cookie),
        Err(error) if error.kind() != ErrorKind::FileTooLarge => Err(unreadable(error)),
        _ => Err(OnionError::NoCookie { path: path.to_owned() }),
    }
}

fn value<'a>(words: &'a [String], name: &str) -> Option<&'a str> {
    words.iter().find_map(|word| word.strip_prefix(name))
}

/// The words of a line. Between quotes there may be spaces and escapes: Tor writes `ü` as `\303\274`.
fn words_of(line: &str) -> Vec<String> {
    let (mut words, mut word, mut is_quoted) = (Vec::new(), Vec::new(), false);
    let mut bytes = line.bytes().peekable();
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_quoted = !is_quoted,
            b'\\' if is_quoted => word.push(unescape(&mut bytes)),
            b' ' if !is_quoted => words.push(std::mem::take(&mut word)),
            _ => word.push(byte),
        }
    }
    words.push(word);
    words.iter().map(|word| String::from_utf8_lossy(word).into_owned()).collect()
}

/// The byte that an escape stands for, behind its backslash.
fn unescape(bytes: &mut Peekable<impl Iterator<Item = u8>>) -> u8 {
    match bytes.next() {
        Some(b'n') => b'\n',
        Some(b'r') => b'\r',
        Some(b't') => b'\t',
        Some(first @ b'0'..=b'7') => {
            let mut value = first - b'0';
            for _ in 0..2 {
                let Some(digit) = bytes.next_if(|byte| (b'0'..=b'7').contains(byte)) else { break };
                value = value.wrapping_mul(8).wrapping_add(digit - b'0');
            }
            value
        }
        Some(other) => other,
        None => b'\\',
    }
}

#[cfg(test)]
mod tests;
