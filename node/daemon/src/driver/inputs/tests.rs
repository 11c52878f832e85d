//! Which input goes first.

use std::future::pending;
use std::time::Duration;

use tokio::sync::mpsc;

use super::{Call, CallSender, Input, Inputs};
use crate::network::PeerEvent;

/// Inputs with one call and one peer event waiting. The senders keep the queues open.
async fn one_of_each() -> (Inputs, CallSender, mpsc::Sender<PeerEvent>) {
    let (peers, peer_events) = mpsc::channel(1);
    let (inputs, calls) = Inputs::new(peer_events);

    calls.send(Call::WhenSynced(Box::new(|| ()))).await.unwrap();
    let event = PeerEvent::Seed { name: "seed".to_owned(), addresses: Vec::new() };
    assert!(peers.send(event).await.is_ok());

    (inputs, calls, peers)
}

#[tokio::test]
async fn waiting_inputs_go_before_a_due_tick() {
    let (mut inputs, _calls, _peers) = one_of_each().await;

    assert!(matches!(inputs.next(Duration::ZERO, pending()).await, Input::Peer(_)));
    assert!(matches!(inputs.next(Duration::ZERO, pending()).await, Input::Call(_)));
    assert!(matches!(inputs.next(Duration::ZERO, pending()).await, Input::Tick));
}

#[tokio::test]
async fn calls_go_first_while_the_node_stops() {
    let (mut inputs, calls, _peers) = one_of_each().await;
    calls.prepare_stop();

    assert!(matches!(inputs.next(Duration::ZERO, pending()).await, Input::Call(_)));
    assert!(matches!(inputs.next(Duration::ZERO, pending()).await, Input::Peer(_)));
}
