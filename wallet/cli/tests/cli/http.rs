//! JSON-RPC over HTTP, for nodes that tests imitate.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use serde_json::{Value, json};
use tally_rpc::auth;
use tally_rpc::error::RpcError;

/// The cookie that callers must send.
pub const COOKIE: &str = "__cookie__:0123456789abcdef";

/// For an error with this code the connection ends without an answer.
pub const HANG_UP: i32 = 0;

type Call = dyn Fn(&str, &[Value]) -> Result<Value, RpcError>;

/// Dropping it closes its port. All tests run in one process, which may have only 256 open files.
pub struct Server {
    address: SocketAddr,
    is_closed: Arc<AtomicBool>,
}

impl Server {
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.is_closed.store(true, Ordering::SeqCst);
        // Wakes the thread that waits for a connection.
        let _ = TcpStream::connect(self.address);
    }
}

/// Listens on a free port.
pub fn serve(call: impl Fn(&str, &[Value]) -> Result<Value, RpcError> + Send + Sync + 'static) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let server = Server { address: listener.local_addr().unwrap(), is_closed: Arc::default() };

    let is_closed = Arc::clone(&server.is_closed);
    let call = Arc::new(call);
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten().take_while(|_| !is_closed.load(Ordering::SeqCst)) {
            let call = Arc::clone(&call);
            std::thread::spawn(move || converse(stream, &*call));
        }
    });
    server
}

fn converse(stream: TcpStream, call: &Call) -> Option<()> {
    stream.set_nodelay(true).ok()?;
    let mut reader = BufReader::new(stream.try_clone().ok()?);
    let mut stream = stream;
    loop {
        let mut length = 0;
        let mut is_known = false;
        let mut line = String::new();
        reader.read_line(&mut line).ok().filter(|size| *size > 0)?;
        loop {
            line.clear();
            reader.read_line(&mut line).ok()?;
            let Some((name, value)) = line.trim_end().split_once(": ") else { break };
            match name.to_lowercase().as_str() {
                "content-length" => length = value.parse().ok()?,
                "authorization" => is_known = value == auth::basic(COOKIE),
                _ => {}
            }
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body).ok()?;
        let (status, answer) = match is_known {
            false => ("401 Unauthorized", String::new()),
            true => ("200 OK", answer(&body, call)?.to_string()),
        };
        let head =
            format!("HTTP/1.1 {status}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n", answer.len());
        stream.write_all((head + &answer).as_bytes()).ok()?;
    }
}

fn answer(body: &[u8], call: &Call) -> Option<Value> {
    let request: Value = serde_json::from_slice(body).unwrap();
    match call(request["method"].as_str().unwrap(), request["params"].as_array().unwrap()) {
        Ok(result) => Some(json!({"jsonrpc": "2.0", "id": request["id"], "result": result})),
        Err(error) if error.code == HANG_UP => None,
        Err(error) => Some(json!({"jsonrpc": "2.0", "id": request["id"], "error": error})),
    }
}
