use std::io;
use std::net::TcpListener;

use super::{CLOSED, Connection, LINE_MAX_BYTES, read_lines};

#[test]
fn a_closed_connection_is_reported_in_one_way() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let server = listener.local_addr().unwrap().to_string().parse().unwrap();
    let connection = Connection::open(&server).unwrap();
    drop(listener.accept().unwrap());
    // The system may still accept the first line.
    let error = loop {
        if let Err(error) = connection.send("{}") {
            break error;
        }
    };
    assert_eq!(error.to_string(), CLOSED);
}

#[test]
fn a_line_without_an_end_is_refused() {
    let reason = read_lines(io::repeat(b'x'), |_| true);
    assert_eq!(reason, format!("it has sent a line of more than {LINE_MAX_BYTES} bytes"));
}

#[test]
fn an_unfinished_line_is_not_a_line() {
    let mut lines = Vec::new();
    let reason = read_lines(&b"one\ntwo\r\n\nunfinished"[..], |line| {
        lines.push(line);
        true
    });
    assert_eq!((lines, reason.as_str()), (vec![b"one".to_vec(), b"two".to_vec(), Vec::new()], CLOSED));
}
