//! Which connection is closed when many send unfinished messages.

use std::sync::Arc;

use tally_node_core::node::peers::peer::PeerId;
use tally_wire::connection::PeerConnection;
use tally_wire::identity::NodeKey;
use tokio::io::{AsyncWriteExt, duplex};
use tokio::sync::Notify;
use tokio::time::{Duration, timeout};

use super::{LONG_BYTES, Unfinished, shake_hands};

const MEGABYTE: usize = 1 << 20;

async fn is_cut_off(notify: &Notify) -> bool {
    timeout(Duration::ZERO, notify.notified()).await.is_ok()
}

#[tokio::test]
async fn whoever_began_first_leaves_and_whoever_ends_stays() {
    let unfinished = Unfinished::new(4 * MEGABYTE);
    let peers: Vec<Arc<Notify>> = (0..6).map(|_| Arc::default()).collect();
    let note = |peer: usize, bytes| unfinished.note(PeerId(peer as u64), bytes, &peers[peer]);
    for peer in 0..4 {
        note(peer, LONG_BYTES + 1);
    }
    // The first one finishes its message, and starts another.
    note(0, 0);
    note(0, MEGABYTE);
    for peer in [1, 2, 3] {
        note(peer, MEGABYTE);
        assert!(!is_cut_off(&peers[peer]).await);
    }
    note(4, MEGABYTE);
    assert!(is_cut_off(&peers[1]).await, "it began first of those who have not ended");
    for peer in [0, 2, 3, 4] {
        assert!(!is_cut_off(&peers[peer]).await, "{peer}");
    }
    unfinished.gone(PeerId(2));
    note(5, MEGABYTE);
    assert!(!is_cut_off(&peers[3]).await, "there was room again");
    note(5, 9 * MEGABYTE);
    assert!(is_cut_off(&peers[5]).await, "even alone it may not have more");
    assert!(unfinished.messages.lock().unwrap().is_empty());
}

#[tokio::test]
async fn a_peer_that_hangs_up_ends_the_handshake() {
    let key = NodeKey::generate().unwrap();
    for opening in [&b"TAL"[..], b"TALLYNX1", b"TALLYNX1\x20\x00 too short"] {
        let (mut near, mut far) = duplex(1 << 10);
        near.write_all(opening).await.unwrap();
        drop(near);
        let mut wire = PeerConnection::answer(&key, 0x7a11_9740, false).unwrap();
        let error = shake_hands(&mut far, &mut wire).await.unwrap_err();
        assert!(error.to_string().contains("ended the encryption handshake"), "{error}");
    }
}
