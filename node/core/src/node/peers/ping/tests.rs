use tally_primitives::units::Timestamp;

use crate::node::limits::PONG_TIMEOUT_MS;
use crate::node::peers::ping::{PeerPing, PingStep};

const NOW: Timestamp = Timestamp::from_seconds(1_700_000_000);
const INTERVAL_MS: u64 = 60_000;

fn after(millis: u64) -> Timestamp {
    NOW.saturating_add_millis(millis)
}

#[test]
fn a_pong_gives_the_round_trip() {
    let mut ping = PeerPing::new(NOW);
    assert_eq!(ping.tick(NOW, INTERVAL_MS, || 7), Some(PingStep::Send { nonce: 7 }));
    ping.pong(8, after(20));
    assert_eq!((ping.last_millis, ping.wait_millis(after(20))), (None, Some(20)), "another number proves nothing");
    ping.pong(7, after(30));
    assert_eq!((ping.last_millis, ping.wait_millis(after(30))), (Some(30), None));

    assert_eq!(ping.tick(after(INTERVAL_MS - 1), INTERVAL_MS, || 9), None);
    ping.tick(after(INTERVAL_MS), INTERVAL_MS, || 9);
    ping.pong(9, after(INTERVAL_MS + 50));
    assert_eq!((ping.last_millis, ping.min_millis), (Some(50), Some(30)));
}

#[test]
fn a_silent_peer_is_given_up() {
    let mut ping = PeerPing::new(NOW);
    ping.tick(NOW, INTERVAL_MS, || 7);
    assert_eq!(ping.tick(after(PONG_TIMEOUT_MS - 1), INTERVAL_MS, || 8), None);
    assert_eq!(ping.tick(after(PONG_TIMEOUT_MS), INTERVAL_MS, || 8), Some(PingStep::GiveUp));
}
