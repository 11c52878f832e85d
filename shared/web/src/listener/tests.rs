use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use axum::serve::Listener;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};

use super::Limited;

async fn limited(connections: usize) -> (Limited, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    (Limited::new(listener, connections), address)
}

#[tokio::test]
async fn further_connections_wait_until_one_ends() {
    let (mut listener, address) = limited(1).await;
    let first = TcpStream::connect(&address).await.expect("connected");
    let (taken, peer) = listener.accept().await;
    assert_eq!(peer, first.local_addr().expect("an address"));
    // It is in the system's queue already: only the limit keeps it there.
    let second = TcpStream::connect(&address).await.expect("connected");
    {
        let mut accepting = Box::pin(listener.accept());
        let waits = poll_fn(|task| Poll::Ready(Pin::new(&mut accepting).poll(task).is_pending())).await;
        assert!(waits);
    }
    drop(taken);
    let (_taken, peer) = listener.accept().await;
    assert_eq!(peer, second.local_addr().expect("an address"));
}

#[tokio::test]
async fn a_connection_on_which_nothing_moves_ends() {
    let (listener, address) = limited(1).await;
    let mut listener = listener.with_idle_limit(Duration::from_millis(1));
    let _silent = TcpStream::connect(&address).await.expect("connected");
    let (mut taken, _) = listener.accept().await;
    let read: io::Result<usize> = taken.read(&mut [0; 8]).await;
    assert_eq!(read.expect_err("nothing came").kind(), ErrorKind::TimedOut);
}

#[tokio::test]
async fn a_known_client_may_wait_for_a_slow_answer() {
    let (listener, address) = limited(2).await;
    let listener = listener.with_idle_limit(Duration::from_millis(1));

    let _known_client = TcpStream::connect(&address).await.expect("connected");
    let (mut known, place) = listener.next_connection().await;
    let request = place.begin(true, true).expect("a request");

    // This connection is younger, so its limit is over later.
    let _other_client = TcpStream::connect(&address).await.expect("connected");
    let (mut stranger, place) = listener.next_connection().await;
    let _other_request = place.begin(false, true).expect("a request");

    tokio::select! {
        biased;
        read = known.read_u8() => panic!("it has ended before its answer: {read:?}"),
        read = stranger.read_u8() => assert_eq!(read.expect_err("nothing came").kind(), ErrorKind::TimedOut),
    }

    drop(request);
    assert_eq!(known.read_u8().await.expect_err("nothing came").kind(), ErrorKind::TimedOut);
}
