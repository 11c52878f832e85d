//! What strangers and lying meeting points can make a node keep or send.

use std::net::SocketAddr;

use tally_meet::limits::{
    ANSWERS, MAX_PER_GROUP, MAX_TALKS, MAX_TALKS_PER_GROUP, MEETINGS_PER_GROUP, MESSAGE_BYTES, MESSAGES, OFFERS,
};
use tally_meet::message::{Knock, Message};
use tally_meet::output::{NoWay, Output, TalkId};
use tally_meet::table::{Contact, Id, Table};
use tally_primitives::hash::sha256;
use tally_primitives::units::Timestamp;
use tally_wire::groups::{AddressGroups, Scope, scope};

use crate::finding::public_nodes;
use crate::net::{Net, address, contact, finder, six};

const START: Timestamp = Timestamp::from_millis(0);

/// One of many identities that begin like the victim's, at one of many addresses in a single network.
fn sybil(victim: Id, number: u32) -> Contact {
    let mut id = sha256(&number.to_le_bytes());
    id[..3].copy_from_slice(&victim.0[..3]);
    let [_, port, high, low] = number.to_be_bytes();
    Contact { id: Id(id), address: SocketAddr::from(([66, 66, high, low], 1 + u16::from(port))) }
}

/// A home that waits at a meeting point which the test plays.
fn home_at_a_liar() -> (Net, TalkId) {
    let mut net = Net::default();
    net.add(contact(100), false, Some(address(66)));
    let talk = net.open_as(contact(66), address(100), true);
    assert!(net.heard.contains(&(talk, Message::Wait)));
    net.say(talk, Message::Closest { target: contact(100).id, is_here: true, contacts: Vec::new() });
    (net, talk)
}

#[test]
fn a_flood_of_requests_leaves_others_room() {
    let mut net = public_nodes(1);
    net.add(contact(100), false, Some(address(0)));
    net.add(contact(101), false, Some(address(0)));
    for number in 0..10 {
        let talk = net.open_as(sybil(contact(100).id, number), address(0), false);
        (0..1_000).for_each(|_| net.say(talk, Message::Meet { target: contact(100).id }));
    }
    let count = |is_kind: fn(&Message) -> bool| net.heard.iter().filter(|(_, message)| is_kind(message)).count() as u64;
    assert_eq!(count(|message| matches!(message, Message::Call { .. })), MEETINGS_PER_GROUP.0);
    assert_eq!(count(|message| matches!(message, Message::NoMeeting { .. })), 10 * MESSAGES.0 - MEETINGS_PER_GROUP.0);
    assert_eq!(net.find(address(101), contact(100).id).map(|way| way.address), Ok(address(100)));
}

#[test]
fn full_meeting_points_drop_the_largest_network() {
    let mut point = finder(contact(0), true);
    let mut open = |talk: u64, other: Contact| {
        point.handle_opened(START, TalkId(talk), other, false);
        std::iter::from_fn(|| point.poll_output()).find(|output| matches!(output, Output::Close { .. }))
    };
    let most = MAX_TALKS_PER_GROUP as u64;
    for number in 0..100 {
        let closed = open(number.into(), sybil(contact(0).id, number));
        assert_eq!(closed, (u64::from(number) >= most).then_some(Output::Close { talk: TalkId(number.into()) }));
    }
    let honest = u16::try_from(MAX_TALKS - MAX_TALKS_PER_GROUP).unwrap();
    (1..=honest).for_each(|number| assert_eq!(open(100 + u64::from(number), contact(number)), None));
    assert_eq!(open(1_000, contact(1_000)), Some(Output::Close { talk: TalkId(most - 1) }));
}

#[test]
fn only_meeting_points_can_cause_knocks() {
    let mut net = public_nodes(1);
    let stranger = net.open_as(contact(66), address(0), false);
    net.say(stranger, Message::Offer { token: 7, caller: contact(200) });
    net.say(stranger, Message::Call { token: 7, called: contact(200) });
    net.say(stranger, Message::Closest { target: contact(0).id, is_here: true, contacts: vec![contact(200)] });
    net.run(60_000);
    assert_eq!(net.knocked.get(&address(200)), None);
}

#[test]
fn a_liar_sends_more_than_its_victim_gets() {
    let (mut net, liar) = home_at_a_liar();
    (1..=200).for_each(|token| net.say(liar, Message::Offer { token, caller: contact(200) }));
    net.run(10_000);
    assert_eq!(net.knocked[&address(200)] as u64, OFFERS.0 * 12 * 65);
    assert!(net.knocked[&address(200)] < usize::try_from(OFFERS.0).unwrap() * MESSAGE_BYTES);

    let target = contact(101).id;
    net.begin_search(address(100), target);
    net.say(liar, Message::Closest { target, is_here: true, contacts: (300..320).map(contact).collect() });
    net.say(liar, Message::Call { token: 999, called: Contact { id: target, address: address(201) } });
    assert!(matches!(net.end_search(), Err(NoWay::Routers { .. })));
    assert_eq!(net.knocked[&address(201)], 12 * 65);
    let named: usize = (300..320).filter_map(|number| net.knocked.get(&address(number))).sum();
    assert!((1..MESSAGE_BYTES).contains(&named), "{named} bytes");
}

#[test]
fn a_false_second_address_is_given_up() {
    let mut net = Net::default();
    net.add_with(contact(100), vec![six(address(100))], false, Some(address(66)));
    let liar = net.open_as(contact(66), address(100), true);
    net.say(liar, Message::AlsoAt { address: six(address(200)) });
    net.run(3_600_000);
    assert!((1..MESSAGE_BYTES).contains(&net.knocked[&six(address(200))]));
}

#[test]
fn the_internet_cannot_name_our_lan() {
    let (mut net, liar) = home_at_a_liar();
    let target = contact(101).id;
    for place in ["127.0.0.1:53", "192.168.1.1:53", "[fd00::1]:53", "224.0.0.1:53", "11.1.1.1:0"] {
        let victim = Contact { id: target, address: place.parse().unwrap() };
        net.say(liar, Message::Offer { token: 7, caller: victim });
        net.begin_search(address(100), target);
        net.say(liar, Message::Closest { target, is_here: true, contacts: vec![victim] });
        net.say(liar, Message::Call { token: 8, called: victim });
        net.say(liar, Message::AlsoAt { address: victim.address });
        let reason = match scope(victim.address.ip()) {
            Scope::Public => NoWay::NotAgreed { meeting_point: address(66) },
            _ => NoWay::RendezvousInLan { meeting_point: address(66), is_own: false },
        };
        assert_eq!(net.end_search(), Err(reason));
        assert_eq!(net.knocked.get(&victim.address), None, "{place}");
    }
}

#[test]
fn another_node_is_not_the_one_sought() {
    let (mut net, liar) = home_at_a_liar();
    net.add(contact(5), true, None);
    let false_one = Contact { id: contact(101).id, address: address(5) };
    net.begin_search(address(100), false_one.id);
    net.say(liar, Message::Closest { target: false_one.id, is_here: true, contacts: vec![false_one] });
    net.say(liar, Message::Call { token: 8, called: false_one });
    assert!(net.end_search().is_err());
}

#[test]
fn forged_knocks_are_not_amplified() {
    let mut node = finder(contact(0), true);
    let ask = Knock::Ask { token: 0, challenge: 5 };
    let answers: Vec<Knock> = (0..5_000).filter_map(|_| node.handle_knock(START, address(200), ask)).collect();
    assert_eq!(answers.len() as u64, ANSWERS.0);
    assert!(answers[0].to_bytes().len() < ask.to_bytes().len());
    // An answer with a guessed challenge opens nothing.
    node.add_anchor(START, address(200));
    assert_eq!(node.handle_knock(START, address(200), answers[0]), None);
    assert_eq!(node.poll_output(), None);
}

#[test]
fn many_identities_get_few_places() {
    let victim = contact(100).id;
    let mut table = Table::new(contact(0).id, AddressGroups::Public);
    (0..100_000).for_each(|number| table.insert(sybil(victim, number)));
    assert_eq!(table.contacts().len(), MAX_PER_GROUP);

    // The victim's own table has many buckets for them, but an answer has no more room.
    let mut table = Table::new(victim, AddressGroups::Public);
    (0..100_000).for_each(|number| table.insert(sybil(victim, number)));
    (0..20).for_each(|number| table.insert(contact(number)));
    assert!(table.contacts().len() < 20 + MAX_PER_GROUP * 24, "{}", table.contacts().len());
    let closest = table.closest(victim, Scope::Public);
    assert_eq!(closest.iter().filter(|contact| contact.id.common_bits(victim) >= 24).count(), MAX_PER_GROUP);
}

#[test]
fn a_surrounded_node_is_still_found() {
    let victim = contact(100);
    let mut net = public_nodes(20);
    // They all become known, and then answer nobody.
    for number in 0..30 {
        net.add(sybil(victim.id, number), true, Some(address(u16::try_from(number % 20).unwrap())));
    }
    net.add(victim, false, Some(address(3)));
    (0..30).for_each(|number| net.remove(sybil(victim.id, number).address));
    net.add(contact(101), false, Some(address(17)));
    assert_eq!(net.find(address(101), victim.id).map(|way| way.address), Ok(victim.address));
}

#[test]
fn any_bytes_are_a_message_or_skipped() {
    let contacts = vec![Contact { address: "[2001:db8::1]:9740".parse().unwrap(), ..contact(1) }; 8];
    let message = Message::Closest { target: contact(0).id, is_here: true, contacts };
    assert_eq!(Message::from_bytes(&message.to_bytes()), Some(message.clone()));
    for place in [0, 1, 2, 5, 38, 39, 46] {
        let mut bytes = message.to_bytes();
        bytes[place] = 0xff;
        assert_eq!(Message::from_bytes(&bytes), None, "byte {place}");
    }
    for bytes in [&[][..], &[1; 16], &[1; 18], &[2; 10], &[3; 9]] {
        assert_eq!(Knock::from_bytes(bytes), None);
    }
}
