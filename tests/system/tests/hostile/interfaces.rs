//! The node's other interfaces, JSON-RPC and Stratum: under attack there, it still connects blocks from peers.

use std::fs;
use std::io::Write;
use std::net::{SocketAddr, TcpStream};

use tally_rpc::auth;
use tally_testing::node::{somebody, wait_for, wait_for_tip};

use super::{MAX_MEMORY, Scene, peak_memory};

/// Silent connections to RPC: more than it accepts.
const SILENT: usize = 300;

/// Silent connections to Stratum: fewer than it accepts.
const SILENT_MINERS: usize = 50;

/// Requests whose bodies never end.
const SLOW: usize = 30;

/// Bodies of the maximum length, full of opening brackets.
const DEEP: usize = 8;

fn connect(to: SocketAddr) -> TcpStream {
    TcpStream::connect(to).unwrap()
}

fn post(to: SocketAddr, authorization: &str, length: usize, body: &[u8]) -> TcpStream {
    let mut stream = connect(to);
    let head = format!(
        "POST / HTTP/1.1\r\nHost: localhost\r\nAuthorization: {authorization}\r\nContent-Length: {length}\r\n\r\n"
    );
    stream.write_all(head.as_bytes()).unwrap();
    // The server may have refused it before it was written.
    let _ = stream.write_all(body);
    stream
}

#[test]
fn blocks_connect_while_the_other_doors_are_besieged() {
    let payout = somebody().to_string();
    let scene = Scene::new(&["--stratum-listen", "127.0.0.1:0", "--payout", &payout]);
    let (rpc, stratum) = (scene.victim.file.rpc, scene.victim.file.stratum.unwrap());
    let cookie = auth::basic(&fs::read_to_string(scene.victim.data_dir.join(".cookie")).unwrap());
    let mut held = Vec::new();
    for number in 0..SILENT {
        held.push(connect(rpc));
        if number < SILENT_MINERS {
            held.push(connect(stratum));
        }
    }
    for _ in 0..SLOW {
        held.push(post(rpc, &cookie, 1_000_000, b"{"));
    }
    let brackets = vec![b'['; 8 << 20];
    for _ in 0..DEEP {
        held.push(post(rpc, &cookie, brackets.len(), &brackets));
    }
    for _ in 0..3 {
        let tip = scene.honest.generate(1)[0];
        wait_for_tip(&[&scene.victim], tip);
    }
    let memory = peak_memory(scene.victim.pid());
    eprintln!("besieged: {} MB at most", memory / 1_000_000);
    assert!(memory < MAX_MEMORY, "{memory} bytes");
    drop(held);
    wait_for("the doors are free again", || scene.victim.try_call("getblockcount", &[]).ok());
    assert!(!scene.victim.log().contains("panicked"), "{}", scene.victim.log());
    assert_eq!(scene.victim.stop(), Some(0), "it still stops as it should");
}
