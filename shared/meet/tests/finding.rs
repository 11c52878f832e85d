//! Honest nodes find each other.

use tally_meet::message::Message;
use tally_meet::output::{NoWay, Way};
use tally_meet::table::Contact;

use crate::net::{Net, address, contact};

/// Public nodes 0, 1, …, each of which knows only the one before it.
pub fn public_nodes(count: u16) -> Net {
    let mut net = Net::default();
    for number in 0..count {
        net.add(contact(number), true, number.checked_sub(1).map(address));
    }
    net
}

#[test]
fn two_homes_meet_at_their_peer() {
    let mut net = public_nodes(1);
    net.add(contact(100), false, Some(address(0)));
    net.add(contact(101), false, Some(address(0)));
    let way = net.find(address(100), contact(101).id);
    assert_eq!(way, Ok(Way { address: address(101), meeting_point: Some(address(0)) }));
    assert_eq!(net.with(address(101), |finder| finder.introducer_of(contact(100).id)), Some(Some(address(0))));
    for number in [0, 100, 101] {
        let known = net.with(address(number), |finder| finder.table().contacts().to_vec()).unwrap();
        assert!(known.iter().all(|known| *known == contact(0)), "homes are in the table of {number}: {known:?}");
    }
}

#[test]
fn homes_without_a_common_peer_meet() {
    let mut net = public_nodes(60);
    for number in 0..10 {
        net.add(contact(100 + number), false, Some(address(6 * number)));
    }
    for number in 0..10 {
        let called = contact(100 + (number + 5) % 10);
        assert_eq!(net.find(address(100 + number), called.id).map(|way| way.address), Ok(called.address));
    }
    assert_eq!(net.find(address(100), contact(33).id), Ok(Way { address: address(33), meeting_point: None }));
}

#[test]
fn a_node_is_found_after_it_moves() {
    let mut net = public_nodes(12);
    net.add(contact(100), false, Some(address(0)));
    net.add(contact(101), false, Some(address(11)));
    assert_eq!(net.find(address(100), contact(101).id).map(|way| way.address), Ok(address(101)));
    net.remove(address(101));
    assert!(matches!(net.find(address(100), contact(101).id), Err(NoWay::Unknown { asked: 8.. })));
    net.add(Contact { address: address(102), ..contact(101) }, false, Some(address(11)));
    assert_eq!(net.find(address(100), contact(101).id).map(|way| way.address), Ok(address(102)));
}

#[test]
fn a_node_waits_again_after_a_restart() {
    let mut net = public_nodes(1);
    net.add(contact(100), false, Some(address(0)));
    net.remove(address(0));
    net.run(600_000);
    net.add(contact(0), true, None);
    net.run(70_000);
    net.add(contact(101), false, Some(address(0)));
    assert_eq!(net.find(address(101), contact(100).id).map(|way| way.address), Ok(address(100)));
}

#[test]
fn a_silent_anchor_is_named_as_reason() {
    let mut net = Net::default();
    net.add(contact(100), false, Some(address(0)));
    assert_eq!(net.find(address(100), contact(101).id), Err(NoWay::NobodyToAsk));
}

/// Behind a symmetric router, only these knocks show the caller where to call.
#[test]
fn an_early_answer_ends_no_knocking() {
    let mut net = public_nodes(1);
    net.add(contact(100), false, Some(address(0)));
    // This finder answers knocks, and never hears of the meeting.
    net.add(contact(101), true, None);
    let talk = net.open_as(contact(101), address(0), false);
    net.say(talk, Message::Meet { target: contact(100).id });
    let first = net.knocked[&address(101)];
    net.run(1_000);
    assert!(net.knocked[&address(101)] > first);
}
