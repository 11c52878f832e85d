//! A proxy that delays everything, like a long distance between two nodes.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;
use std::time::{Duration, Instant};

use crate::Failure;

const PIECE_BYTES: usize = 64 * 1024;

/// Forwards connections to `target`, and delays the data in both directions. Returns the address to connect to.
pub fn start_proxy(target: &str, delay: Duration) -> Result<String, Failure> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?.to_string();
    let target = target.to_owned();
    thread::spawn(move || {
        for caller in listener.incoming().flatten() {
            // After a failure the caller sees a closed connection, and connects again.
            let _ = connect(caller, &target, delay);
        }
    });
    Ok(address)
}

fn connect(caller: TcpStream, target: &str, delay: Duration) -> std::io::Result<()> {
    let called = TcpStream::connect(target)?;
    for stream in [&caller, &called] {
        stream.set_nodelay(true)?;
    }
    pass_on(caller.try_clone()?, called.try_clone()?, delay);
    pass_on(called, caller, delay);
    Ok(())
}

fn pass_on(from: TcpStream, to: TcpStream, delay: Duration) {
    let (sender, receiver) = channel();
    thread::spawn(move || read(from, &sender, delay));
    thread::spawn(move || write(to, &receiver));
}

fn read(mut from: TcpStream, sender: &Sender<(Instant, Vec<u8>)>, delay: Duration) {
    let mut buffer = vec![0; PIECE_BYTES];
    while let Ok(count) = from.read(&mut buffer)
        && count > 0
    {
        if sender.send((Instant::now() + delay, buffer[..count].to_vec())).is_err() {
            return;
        }
    }
}

fn write(mut to: TcpStream, receiver: &Receiver<(Instant, Vec<u8>)>) {
    while let Ok((due, bytes)) = receiver.recv() {
        thread::sleep(due.saturating_duration_since(Instant::now()));
        if to.write_all(&bytes).is_err() {
            break;
        }
    }
    // The other side may have closed it already.
    let _ = to.shutdown(Shutdown::Both);
}
