//! Which links are up, cut or down.

use std::collections::BTreeMap;
use std::time::Duration;

use tally_testnet_core::topology::Link;

use super::{START_MS, hash, listen, model, report};
use crate::model::{Event, LinkState};
use crate::view_model::{Report, ViewModel};

#[test]
fn the_room_corrects_which_links_are_cut() {
    let mut model = model();
    let (first, second) = (Link { from: 1, to: 0 }, Link { from: 2, to: 0 });
    model.cut(first, true);
    model.drain(START_MS);
    model.cut_only(&[second].into());
    let cut = model.links().into_iter().filter(|link| link.state == LinkState::Cut);
    assert_eq!(cut.map(|link| (link.a, link.b)).collect::<Vec<_>>(), [(0, 2)]);
    let told = |events: &[Event]| events.iter().filter(|event| matches!(event, Event::Link { .. })).count();
    assert_eq!(told(&model.drain(START_MS)), 2);
    model.cut_only(&[second].into());
    assert_eq!(told(&model.drain(START_MS)), 0, "nothing has changed");
}

#[test]
fn a_slow_link_shows_its_delay() {
    let mut model = model();
    let link = Link { from: 1, to: 0 };
    let delays = |model: &ViewModel| model.links().iter().filter_map(|link| link.delay_ms).collect::<Vec<_>>();
    model.slow_only(&[(link, Duration::from_millis(1_500))].into());
    assert_eq!(delays(&model), [1_500]);
    let events = model.drain(START_MS);
    assert!(matches!(events[..], [Event::Link { link }] if (link.a, link.b) == (0, 1)), "{events:?}");
    model.slow_only(&BTreeMap::new());
    assert!(delays(&model).is_empty());
}

#[test]
fn links_are_up_cut_or_down() {
    let mut model = model();
    let state = |model: &ViewModel, a, b| {
        let link = model.links().into_iter().find(|link| (link.a, link.b) == (a, b));
        link.expect("there is such a link").state
    };
    let link = Link { from: 1, to: 0 };
    assert_eq!(state(&model, 0, 1), LinkState::Up);
    model.cut(link, true);
    let events = model.drain(START_MS);
    assert!(events.iter().any(|event| matches!(event, Event::Link { link } if link.state == LinkState::Cut)));
    model.report(1, &Report { dialled: vec![listen(0)], ..report(1, 0, hash(0)) });
    assert_eq!(state(&model, 0, 1), LinkState::Cut, "the user cut it");
    model.report(1, &Report { dialled: vec![], ..report(1, 0, hash(0)) });
    model.cut(link, false);
    assert_eq!(state(&model, 0, 1), LinkState::Down, "healed, and not connected yet");
    model.process(2, None, None, None);
    assert_eq!((state(&model, 0, 2), state(&model, 2, 3)), (LinkState::Down, LinkState::Down));
}

#[test]
fn a_silent_node_does_not_answer() {
    let mut model = model();
    let link = |model: &ViewModel| model.links().iter().find(|link| (link.a, link.b) == (0, 1)).map(|link| link.state);
    model.no_answer(1, START_MS);
    assert!(model.node(1).is_some_and(|node| node.answers), "a busy moment");
    model.no_answer(1, START_MS + 2_000);
    assert!(model.node(1).is_some_and(|node| node.running && !node.answers));
    assert_eq!(link(&model), Some(LinkState::Down));
    model.report(1, &report(1, 0, hash(0)));
    assert!(model.node(1).is_some_and(|node| node.answers));
    assert_eq!(link(&model), Some(LinkState::Up));
}
