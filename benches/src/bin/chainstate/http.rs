//! An HTTP client that hardly influences the measurement: requests are made before the clock starts, and answers are parsed after it stopped.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;

use serde_json::{Value, json};
use tally_rpc::auth;

use crate::Failure;
use crate::process::Node;

const PIECE_BYTES: usize = 64 * 1024;

/// The end of an answer's headers.
const END_OF_HEADERS: &[u8] = b"\r\n\r\n";

/// A call in JSON-RPC.
pub fn call(id: usize, method: &str, params: &[Value]) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params})
}

pub fn request(node: &Node, body: &Value) -> Vec<u8> {
    let body = body.to_string();
    let authorization = auth::basic(&node.cookie);
    let mut request = format!(
        "POST / HTTP/1.1\r\nhost: {}\r\nauthorization: {authorization}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n",
        node.rpc,
        body.len()
    )
    .into_bytes();
    request.extend_from_slice(body.as_bytes());
    request
}

/// A connection to a node's RPC.
pub struct Connection {
    stream: TcpStream,
    buffer: Vec<u8>,
}

impl Connection {
    pub fn open(node: &Node) -> Result<Connection, Failure> {
        let stream = TcpStream::connect(&node.rpc)?;
        stream.set_nodelay(true)?;
        Ok(Connection { stream, buffer: Vec::new() })
    }

    /// Sends a request and returns the body of the answer.
    pub fn post(&mut self, request: &[u8]) -> Result<Vec<u8>, Failure> {
        self.stream.write_all(request)?;
        self.buffer.clear();
        let mut piece = vec![0; PIECE_BYTES];
        loop {
            let count = match self.stream.read(&mut piece) {
                Ok(0) => return Err("the node closed the connection".into()),
                Ok(count) => count,
                Err(error) if error.kind() == ErrorKind::Interrupted => continue,
                Err(error) => return Err(error.into()),
            };
            self.buffer.extend_from_slice(&piece[..count]);
            if let Some(body) = whole_body(&self.buffer) {
                return Ok(body.to_vec());
            }
        }
    }
}

/// `None` until the whole body has arrived.
fn whole_body(answer: &[u8]) -> Option<&[u8]> {
    let end = answer.windows(END_OF_HEADERS.len()).position(|window| window == END_OF_HEADERS)?;
    let headers = std::str::from_utf8(&answer[..end]).ok()?;
    let length = headers.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.eq_ignore_ascii_case("content-length").then(|| value.trim().parse::<usize>().ok())?
    })?;
    answer[end + END_OF_HEADERS.len()..].get(..length)
}
