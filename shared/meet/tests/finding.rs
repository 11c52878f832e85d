//! Honest nodes find each other.

use std::net::SocketAddr;

use tally_meet::message::{Knock, Message};
use tally_meet::output::{NoWay, Output, TalkId, Way};
use tally_meet::table::Contact;

use crate::net::{Net, address, contact, finder, six};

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

fn table_of(net: &mut Net, number: u16) -> Vec<Contact> {
    net.with(address(number), |finder| finder.table().contacts().to_vec()).unwrap()
}

#[test]
fn a_firewall_without_nat_is_not_public() {
    let mut net = public_nodes(1);
    net.add_with(contact(1), vec![address(1)], true, Some(address(0)));
    net.add_with(contact(100), vec![address(100)], false, Some(address(0)));
    net.run(120_000);
    assert_eq!(table_of(&mut net, 0), [contact(1)]);
    assert_eq!(table_of(&mut net, 1), [contact(0)]);
}

#[test]
fn a_home_waits_in_both_families() {
    let mut net = Net::default();
    net.add_with(contact(0), vec![address(0), six(address(0))], true, None);
    net.add_with(contact(100), vec![six(address(100))], false, Some(six(address(0))));
    net.add(contact(101), false, Some(address(0)));
    assert_eq!(net.find(address(101), contact(100).id).map(|way| way.address), Ok(address(100)));
    net.add(Contact { address: six(address(102)), ..contact(102) }, false, Some(six(address(0))));
    assert_eq!(net.find(six(address(102)), contact(100).id).map(|way| way.address), Ok(six(address(100))));
    let other_family = NoWay::OtherFamily { meeting_point: address(0), address: six(address(102)) };
    assert_eq!(net.find(address(101), contact(102).id), Err(other_family));
}

#[test]
fn each_family_has_its_own_look_up() {
    let mut net = Net::default();
    for number in 0..30 {
        let anchor = u16::checked_sub(number, 1).map(|before| six(address(before)));
        net.add_with(contact(number), vec![address(number), six(address(number))], true, anchor);
    }
    net.add_with(contact(100), vec![six(address(100))], false, Some(six(address(3))));
    net.add(contact(101), false, Some(address(27)));
    net.run(40_000);
    assert_eq!(net.find(address(101), contact(100).id).map(|way| way.address), Ok(address(100)));
}

#[test]
fn a_forwarded_port_is_checked_and_named() {
    let mut net = Net::default();
    let forwarded = SocketAddr::new(address(100).ip(), 5_000);
    net.add_with(contact(100), vec![forwarded], true, Some(address(66)));
    let talk = net.open_as(contact(66), address(100), true);
    net.say(talk, Message::YouAre { address: address(100) });
    let Some(&(_, Message::Check { token, port: 5_000 })) = net.heard.last() else { panic!("{:?}", net.heard) };
    // A knock from the port that the node has sent to proves nothing.
    for (port, is_public) in [(address(66).port(), false), (1, true)] {
        let (now, from) = (net.now(), SocketAddr::new(address(66).ip(), port));
        net.with(address(100), |finder| finder.handle_knock(now, from, Knock::Ask { token, challenge: 0 }));
        net.run(0);
        assert_eq!(net.heard.contains(&(talk, Message::PublicAt { port: 5_000 })), is_public);
    }

    let mut net = public_nodes(1);
    let (friend, caller) = (net.open_as(contact(100), address(0), false), net.open_as(contact(101), address(0), false));
    net.say(friend, Message::PublicAt { port: 5_000 });
    net.say(caller, Message::Wait);
    net.say(friend, Message::Meet { target: contact(101).id });
    assert!(matches!(net.heard.last(), Some((_, Message::Offer { caller, .. })) if caller.address == forwarded));
    assert_eq!(table_of(&mut net, 0), [Contact { address: forwarded, ..contact(100) }]);
}

#[test]
fn the_waiting_side_begins_with_a_low_ttl() {
    let (mut home, mut now) = (finder(contact(100), false), Net::default().now());
    home.add_anchor(now, address(0));
    home.handle_opened(now, TalkId(0), contact(0), true);
    home.handle_message(now, TalkId(0), Some(Message::Offer { token: 7, caller: contact(101) }));
    let mut are_low = Vec::new();
    while are_low.len() < 6 {
        match home.poll_output() {
            Some(Output::LowTtlKnock { .. }) => are_low.push(true),
            Some(Output::Knock { to, .. }) if to == address(101) => are_low.push(false),
            Some(Output::Send { message: Message::Agree { .. }, .. }) => {
                assert_eq!(are_low, [true, true], "the router is open by then, even if one knock is lost")
            }
            Some(_) => {}
            None => {
                now = home.next_timeout().unwrap();
                home.tick(now);
            }
        }
    }
    assert_eq!(are_low, [true, true, true, true, false, false]);
}

#[test]
fn a_socket_that_cannot_ask_says_why() {
    let (own, v6) = (|text: &str| vec![text.parse().unwrap()], six(address(0)));
    for (own, anchor, reason) in [
        (own("192.168.1.2:1"), None, NoWay::NoPublicNode),
        (own("127.0.0.1:1"), Some(address(0)), NoWay::NoRoute { to: address(0), is_loopback: true }),
        (own("192.168.1.2:1"), Some(v6), NoWay::NoRoute { to: v6, is_loopback: false }),
        (own("192.168.1.2:1"), Some(address(0)), NoWay::NobodyToAsk),
    ] {
        let mut net = Net::default();
        net.add_with(contact(100), own, false, anchor);
        assert_eq!(net.find(address(100), contact(101).id), Err(reason));
    }
}

#[test]
fn a_failed_meeting_names_its_evidence() {
    let (meeting_point, target) = (address(66), contact(101).id);
    let beside = |other: SocketAddr| SocketAddr::new(other.ip(), 1);
    let in_lan = NoWay::RendezvousInLan { meeting_point, is_own: true };
    for (seen, called, reason) in [
        (address(100), beside(address(100)), NoWay::SameRouter { address: beside(address(100)) }),
        (beside(meeting_point), address(101), in_lan),
        (address(100), address(101), NoWay::Routers { meeting_point, address: address(101), is_own_symmetric: false }),
    ] {
        let mut net = Net::default();
        net.add(contact(100), false, Some(meeting_point));
        let talk = net.open_as(contact(66), address(100), true);
        net.say(talk, Message::YouAre { address: seen });
        net.begin_search(address(100), target);
        net.say(talk, Message::Closest { target, is_here: true, contacts: Vec::new() });
        net.say(talk, Message::Call { token: 8, called: Contact { id: target, address: called } });
        assert_eq!(net.end_search(), Err(reason));
        assert!(!reason.to_string().contains("symmetric"), "{reason}");
    }

    let (mut net, inside) = (public_nodes(1), "192.168.1.2:9740".parse().unwrap());
    net.add(contact(101), false, Some(address(0)));
    net.add(Contact { address: inside, ..contact(100) }, false, Some(address(0)));
    assert_eq!(net.find(inside, target), Err(NoWay::RendezvousInLan { meeting_point: address(0), is_own: true }));
}

#[test]
fn blocking_routers_are_recognised_in_a_log() {
    let meeting_point = address(0);
    let address = address(101);

    for is_own_symmetric in [false, true] {
        let reason = NoWay::Routers { meeting_point, address, is_own_symmetric };
        assert!(NoWay::is_routers_message(&format!("{reason}. The node keeps trying")));
    }

    for reason in [NoWay::NotAgreed { meeting_point }, NoWay::SameRouter { address }, NoWay::NobodyToAsk] {
        assert!(!NoWay::is_routers_message(&reason.to_string()), "{reason}");
    }
}
