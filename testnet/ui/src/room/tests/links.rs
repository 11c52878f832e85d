//! Which links are up, cut or down.

use std::collections::BTreeMap;
use std::time::Duration;

use tally_testnet_core::topology::Link;

use super::{START_MS, hash, listen, report, room};
use crate::model::{Event, LinkState};
use crate::room::{BROKEN_MS, Report, Room};

#[test]
fn the_supervisor_corrects_which_links_are_cut() {
    let mut room = room();
    let (first, second) = (Link { from: 1, to: 0 }, Link { from: 2, to: 0 });
    room.cut(first, true);
    room.drain(START_MS);
    room.cut_only(&[second].into());
    let cut = room.links().into_iter().filter(|link| link.state == LinkState::Cut);
    assert_eq!(cut.map(|link| (link.a, link.b)).collect::<Vec<_>>(), [(0, 2)]);
    let told = |events: &[Event]| events.iter().filter(|event| matches!(event, Event::Link { .. })).count();
    assert_eq!(told(&room.drain(START_MS)), 2);
    room.cut_only(&[second].into());
    assert_eq!(told(&room.drain(START_MS)), 0, "nothing has changed");
}

#[test]
fn a_slow_link_shows_its_delay() {
    let mut room = room();
    let link = Link { from: 1, to: 0 };
    let delays = |room: &Room| room.links().iter().filter_map(|link| link.delay_ms).collect::<Vec<_>>();
    room.slow_only(&[(link, Duration::from_millis(1_500))].into());
    assert_eq!(delays(&room), [1_500]);
    let events = room.drain(START_MS);
    assert!(matches!(events[..], [Event::Link { link }] if (link.a, link.b) == (0, 1)), "{events:?}");
    room.slow_only(&BTreeMap::new());
    assert!(delays(&room).is_empty());
}

#[test]
fn links_are_up_cut_or_down() {
    let mut room = room();
    let state = |room: &Room, a, b| {
        let link = room.links().into_iter().find(|link| (link.a, link.b) == (a, b));
        link.expect("there is such a link").state
    };
    let link = Link { from: 1, to: 0 };
    assert_eq!(state(&room, 0, 1), LinkState::Up);
    room.cut(link, true);
    let events = room.drain(START_MS);
    assert!(events.iter().any(|event| matches!(event, Event::Link { link } if link.state == LinkState::Cut)));
    // The nodes are still connected, so the link is wrong after some time.
    assert_eq!(room.wrong_links(START_MS), []);
    assert_eq!(room.wrong_links(START_MS + BROKEN_MS), [link]);
    room.report(1, &Report { dialled: vec![listen(0)], ..report(1, 0, hash(0)) });
    assert_eq!(state(&room, 0, 1), LinkState::Cut, "the user cut it");
    room.report(1, &Report { dialled: vec![], ..report(1, 0, hash(0)) });
    assert_eq!(room.wrong_links(START_MS + 9 * BROKEN_MS), []);
    room.cut(link, false);
    assert_eq!(state(&room, 0, 1), LinkState::Down, "healed, and not connected yet");
    assert_eq!(room.wrong_links(START_MS), []);
    assert_eq!(room.wrong_links(START_MS + BROKEN_MS), [link]);
    room.process(2, None, None, None);
    assert_eq!((state(&room, 0, 2), state(&room, 2, 3)), (LinkState::Down, LinkState::Down));
    assert_eq!(room.wrong_links(START_MS), [], "a node that is down has no wrong links");
}

#[test]
fn a_silent_node_does_not_answer() {
    let mut room = room();
    let link = |room: &Room| room.links().iter().find(|link| (link.a, link.b) == (0, 1)).map(|link| link.state);
    room.no_answer(1, START_MS);
    assert!(room.node(1).is_some_and(|node| node.answers), "a busy moment");
    room.no_answer(1, START_MS + 2_000);
    assert!(room.node(1).is_some_and(|node| node.running && !node.answers));
    assert_eq!(link(&room), Some(LinkState::Down));
    room.report(1, &report(1, 0, hash(0)));
    assert!(room.node(1).is_some_and(|node| node.answers));
    assert_eq!(link(&room), Some(LinkState::Up));
}
