//! A peer that connects again and again does not fill the log.

use std::net::IpAddr;

use tally_node_core::node::peers::connection::DisconnectReason;

use super::{DisconnectLog, MAX_LOGGED};

#[test]
fn each_address_is_named_once() {
    let mut log = DisconnectLog::default();
    let ip = |number: u32| IpAddr::from(number.to_be_bytes());
    assert!(log.is_first_refusal(ip(1), &DisconnectReason::Banned));
    assert!(!log.is_first_refusal(ip(1), &DisconnectReason::Discouraged));
    assert!(log.is_first_refusal(ip(2), &DisconnectReason::Discouraged));
    assert!(!log.is_first_refusal(ip(3), &DisconnectReason::ByHand), "not a refusal");
    for number in 0..5_000 {
        log.is_first_refusal(ip(number), &DisconnectReason::Banned);
        assert!(log.logged.len() <= MAX_LOGGED);
    }
}
