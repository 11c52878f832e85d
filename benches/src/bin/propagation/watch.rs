//! Records the times of the nodes' events. Each node has a subscription with its own thread, and all use the same clock.

use std::collections::BTreeSet;
use std::net::TcpStream;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_rpc::auth;
use tungstenite::client::IntoClientRequest;
use tungstenite::{Message, WebSocket};

use crate::Failure;
use crate::cluster::Node;

const DEADLINE: Duration = Duration::from_secs(60);

struct Received {
    node: usize,
    at: Instant,
    text: String,
}

/// Subscriptions to one topic at several nodes.
pub struct Watch {
    said: Receiver<Received>,
    nodes: usize,
}

impl Watch {
    pub fn start(nodes: &[Node], topic: &str) -> Result<Watch, Failure> {
        let (sender, said) = channel();
        for (number, node) in nodes.iter().enumerate() {
            let mut socket = open(node)?;
            let subscribe = json!({"jsonrpc": "2.0", "id": 1, "method": "subscribe", "params": [[topic]]});
            socket.send(Message::text(subscribe.to_string()))?;
            socket.read()?;
            let sender = sender.clone();
            thread::spawn(move || listen(number, socket, &sender));
        }
        Ok(Watch { said, nodes: nodes.len() })
    }

    /// Waits until each node has sent an event that contains both texts. Returns the time of the last one, in milliseconds after `started`.
    pub fn wait(&self, kind: &str, id: &str, started: Instant) -> Result<f64, Failure> {
        let mut last = started;
        let mut missing: BTreeSet<usize> = (0..self.nodes).collect();
        while !missing.is_empty() {
            let said = self.said.recv_timeout(DEADLINE).map_err(|error| match error {
                RecvTimeoutError::Timeout => format!("{kind} of {id} did not come to nodes {missing:?}"),
                RecvTimeoutError::Disconnected => "the nodes are gone".to_owned(),
            })?;
            if said.text.contains(kind) && said.text.contains(id) && missing.remove(&said.node) {
                last = last.max(said.at);
            }
        }
        Ok((last - started).as_secs_f64() * 1_000.0)
    }
}

fn open(node: &Node) -> Result<WebSocket<TcpStream>, Failure> {
    let stream = TcpStream::connect(&node.rpc)?;
    stream.set_nodelay(true)?;
    let mut request = format!("ws://{}/", node.rpc).into_client_request()?;
    request.headers_mut().insert("authorization", auth::basic(&node.cookie).parse()?);
    let (socket, _) = tungstenite::client(request, stream).map_err(|error| error.to_string())?;
    Ok(socket)
}

fn listen(node: usize, mut socket: WebSocket<TcpStream>, sender: &Sender<Received>) {
    // Ends when the node ends or the watch is dropped.
    while let Ok(message) = socket.read() {
        let at = Instant::now();
        if let Message::Text(text) = message
            && sender.send(Received { node, at, text: text.to_string() }).is_err()
        {
            return;
        }
    }
}
