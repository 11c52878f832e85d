use serde_json::{Value, json};
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::units::Height;

use super::links::{MOST_CABLES, pair};
use super::*;
use crate::words::look;

const KEY: &str = "0123456789abcdef";

/// A class with these people, who are callers 0, 1, 2 …, and whose nodes run.
fn class(names: &[&str]) -> Class {
    let config = Config {
        seats: 20,
        hashes_per_second: 1_000,
        network: "a network file".to_owned(),
        nodes: 2,
        first_question: 0,
    };
    let mut class = Class::new(config, Vec::new());
    for (caller, name) in (0..).zip(names) {
        hello(&mut class, caller, &format!("{KEY}{caller}"), name);
        class.handle_text(0, caller, r#"{"say":"ready"}"#);
    }
    class
}

impl Class {
    fn take(&mut self) -> Vec<Output> {
        std::iter::from_fn(|| self.poll_output()).collect()
    }
}

fn hello(class: &mut Class, caller: ConnectionId, key: &str, name: &str) {
    let hello = json!({ "say": "hello", "version": VERSION, "key": key, "name": name });
    class.handle_text(0, caller, &hello.to_string());
}

/// What a phone hears, without the rest.
fn heard(todo: &[Output], by: ConnectionId) -> Vec<Value> {
    let said = |one: &Output| match one {
        Output::Say { to, text } if *to == by => serde_json::from_str(text).ok(),
        _ => None,
    };
    todo.iter().filter_map(said).collect()
}

/// Everybody who can be reached from a phone over cables.
fn reached(class: &Class, from: End) -> BTreeSet<End> {
    let mut known = BTreeSet::from([from]);
    let mut next = vec![from];
    while let Some(end) = next.pop() {
        for (a, b, cable) in class.links().all() {
            let other = if a == end { b } else { a };
            if cable.is_some() && (a == end || b == end) && known.insert(other) {
                next.push(other);
            }
        }
    }
    known
}

#[test]
fn everybody_has_peers_and_hears_of_everybody() {
    let names: Vec<String> = (0..20).map(|number| format!("phone {number}")).collect();
    let class = class(&names.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(reached(&class, End::Seat(0)).len(), 22);
    for seat in (0..20).map(End::Seat) {
        assert!((WANTED_CABLES..=MOST_CABLES).contains(&class.links.degree(seat)), "{seat:?}");
    }
}

#[test]
fn a_split_parts_and_healing_brings_the_same_cables_back() {
    let mut class = class(&["Mia", "Ben", "Ada", "Max", "Eva", "Tom"]);
    let before: BTreeSet<(End, End)> = class.links().all().map(|(a, b, _)| pair(a, b)).collect();
    let side = BTreeSet::from([End::Node(0), End::Seat(0), End::Seat(1), End::Seat(2)]);
    class.handle_command(0, Command::Partition(side.clone()));
    class.tick(1_000);
    assert_eq!(reached(&class, End::Seat(0)), side);
    class.handle_command(0, Command::HealAll);
    let after: BTreeSet<(End, End)> = class.links().all().map(|(a, b, _)| pair(a, b)).collect();
    assert!(after.is_superset(&before), "{before:?} {after:?}");
    assert!(class.links().all().all(|(_, _, cable)| cable.is_some()));
    assert_eq!(reached(&class, End::Seat(0)).len(), 8);
}

#[test]
fn a_phone_finds_its_seat_again_by_its_key() {
    let mut class = class(&["Mia", "Ben"]);
    class.handle_disconnected(0);
    assert!(!class.seats().all[0].is_awake());
    hello(&mut class, 7, &format!("{KEY}0"), "Mia");
    assert!(class.seats().all[0].is_awake());
    assert_eq!(class.seats().all.len(), 2);
    // While its old connection still seems to be there, too.
    hello(&mut class, 8, &format!("{KEY}0"), "Mia");
    assert!(class.take().contains(&Output::Disconnect { to: 7 }));
    // The end of the old connection does not put it to sleep.
    class.handle_disconnected(7);
    assert!(class.seats().all[0].is_awake());
    class.tick(SILENT_MS + 1_000);
    assert!(!class.seats().all[0].is_awake(), "it has said nothing for a while");
}

#[test]
fn a_class_goes_on_next_week() {
    let mut first = class(&["Mia", "Ben"]);
    first.handle_command(0, Command::Mute(1));
    let mut next = Class::new(first.config.clone(), first.seats().saved());
    hello(&mut next, 3, &format!("{KEY}1"), "something rude");
    assert_eq!(next.seats().all[1].name, "seat 2");
    assert!(next.seats().all[1].is_awake() && !next.seats().all[0].is_awake());
}

#[test]
fn names_are_plain_and_belong_to_one_phone() {
    let class = class(&["Mia", "Mia", "  <b>\u{202e}x/y\n ", "node-1", "A name that is far too long"]);
    let names: Vec<&str> = class.seats().all.iter().map(|seat| seat.name.as_str()).collect();
    assert_eq!(names, ["Mia", "Mia 2", "<b>\u{fffd}x y", "seat 4", "A name that is f"]);
}

/// Somebody who has no phone.
fn person(name: &str) -> Entry {
    Entry { name: name.to_owned(), lock: LockHash::from_bytes([u8::try_from(name.len()).expect("short"); 32]) }
}

#[test]
fn no_name_looks_like_that_of_somebody_else() {
    let mut class = class(&[]);
    class.handle_command(0, Command::Others(vec![person("alice"), person("bob")]));
    let alices = [
        "alice",
        "ALICE",
        " a l i c e",
        "al\u{200b}ice",
        "a\u{301}lice",
        "Alicé",
        "\u{430}lice", // а of the Cyrillic alphabet
        "aIice",
        "\u{ff41}lice", // wide
        "a-l.i_c+e",
    ];
    let others = ["Malice", "Ali", "Bo", "Ми\u{448}а", "小明", "🦊", "🐻"];
    for (caller, name) in (0..).zip(alices.iter().chain(&others)) {
        hello(&mut class, caller, &format!("{KEY}{caller}"), name);
    }
    let names: Vec<&str> = class.seats().all.iter().map(|seat| seat.name.as_str()).collect();
    assert_eq!(names[0], "alice 2");
    assert_eq!(names[alices.len()..], others, "nobody has these");
    let looks: BTreeSet<String> = names.iter().copied().chain(["alice", "bob"]).map(look).collect();
    assert_eq!(looks.len(), names.len() + 2, "{names:?}");
    hello(&mut class, 99, KEY, "\u{200b}\u{2060}");
    assert!(class.take().contains(&Output::Disconnect { to: 99 }), "nobody could read this name");
}

#[test]
fn a_phone_leaves_its_name_to_a_person_of_the_network() {
    let mut class = class(&["Carol", "carol 2", "Mia"]);
    let lock = |seed| LockHash::from_bytes([seed; 32]);
    let tell = |class: &mut Class, caller, lock| {
        let state = Phone::State(SeatState { lock: Some(lock), ..SeatState::default() });
        class.handle_text(0, caller, &serde_json::to_string(&state).expect("JSON"));
    };
    tell(&mut class, 0, lock(100));
    class.tick(1_000);
    class.take();
    class.handle_command(0, Command::Others(vec![person("carol")]));
    class.tick(2_000);
    let todo = class.take();
    let people: Vec<Value> = heard(&todo, 2).into_iter().filter(|said| said["say"] == "people").collect();
    assert_eq!(people.len(), 2);
    assert_eq!(people[0]["people"], json!([person("carol")]));
    assert_eq!(people[1]["people"], json!([{ "name": "Carol 3", "lock": lock(100) }]), "everybody hears of it");
    // Nor can a phone be paid in the place of somebody else.
    tell(&mut class, 2, person("carol").lock);
    tell(&mut class, 1, lock(100));
    assert_eq!(class.seats().all.iter().map(|seat| seat.state.lock).collect::<Vec<_>>(), [Some(lock(100)), None, None]);

    let mut next = Class::new(class.config.clone(), class.seats().saved());
    next.handle_command(0, Command::Others(vec![person("mia"), person("carol")]));
    let names: Vec<&str> = next.seats().all.iter().map(|seat| seat.name.as_str()).collect();
    assert_eq!(names, ["Carol 3", "carol 2", "Mia 2"]);
}

#[test]
fn strangers_are_refused() {
    let mut class = class(&["Mia"]);
    class.take();
    for (text, reason) in [
        ("nonsense", "misunderstood"),
        (r#"{"say":"vote","question":1,"answer":0}"#, "misunderstood"),
        (r#"{"say":"hello","version":0,"key":"0123456789abcdef","name":"x"}"#, "misunderstood"),
        (r#"{"say":"hello","version":1,"key":"0123456789abcdef","name":" "}"#, "no_name"),
    ] {
        class.handle_text(0, 9, text);
        let todo = class.take();
        assert_eq!(heard(&todo, 9), [json!({ "say": "refused", "reason": reason })], "{text}");
        assert!(todo.contains(&Output::Disconnect { to: 9 }));
    }
    for number in 0..20 {
        hello(&mut class, 100 + number, &format!("{KEY}-{number}"), "one of many");
    }
    assert_eq!(heard(&class.take(), 119), [json!({ "say": "refused", "reason": "full" })]);
}

#[test]
fn everybody_votes_once_while_the_question_is_open() {
    let mut class = class(&["Mia", "Ben", "Ada"]);
    class.handle_command(
        0,
        Command::Ask {
            text: "Which one stays?".to_owned(),
            answers: vec!["blue".to_owned(), "orange".to_owned()],
            story: None,
        },
    );
    let vote = |class: &mut Class, caller, answer| {
        class.handle_text(0, caller, &json!({ "say": "vote", "question": 1, "answer": answer }).to_string());
    };
    vote(&mut class, 0, 0);
    vote(&mut class, 0, 1);
    vote(&mut class, 1, 1);
    vote(&mut class, 2, 2);
    assert_eq!(class.votes().counts(), [0, 2]);
    class.handle_command(0, Command::Answer { right: Some(1), reason: None });
    vote(&mut class, 2, 0);
    assert_eq!(class.votes().counts(), [0, 2]);
    let said = heard(&class.take(), 2);
    assert_eq!(said.last().map(|last| (&last["right"], &last["is_over"])), Some((&json!(1), &json!(true))));
}

#[test]
fn all_phones_make_as_many_hashes_unless_one_half_attacks() {
    let mut class = class(&["Mia", "Ben", "Ada", "Max"]);
    let rates = |class: &mut Class| {
        let todo = class.take();
        let last = |caller| heard(&todo, caller).into_iter().rfind(|said| said["say"] == "mine");
        [0, 1].map(|caller| last(caller).map(|mine| mine["rate"].clone()))
    };
    class.tick(1_000);
    assert_eq!(rates(&mut class), [Some(json!(250)), Some(json!(250))]);
    class.handle_command(0, Command::Attackers(BTreeSet::from([1])));
    assert_eq!(rates(&mut class), [Some(json!(250)), Some(json!(1_000))]);
    class.handle_command(0, Command::Speed(0));
    assert_eq!(rates(&mut class), [Some(json!(0)), Some(json!(0))]);
}

#[test]
fn a_slow_cable_delivers_later_and_in_order() {
    let mut class = class(&["Mia", "Ben"]);
    let cable = cable_between_phones(&class);
    class.handle_command(0, Command::Slow(End::Seat(0), End::Seat(1), 500));
    class.take();
    class.handle_frame(100, 0, &frames::join(cable, b"first"));
    class.handle_frame(101, 0, &frames::join(cable, b"second"));
    class.tick(599);
    assert!(!class.take().iter().any(|one| matches!(one, Output::Send { .. })));
    class.tick(700);
    let frames: Vec<Output> = class.take().into_iter().filter(|one| matches!(one, Output::Send { .. })).collect();
    let sent = |bytes| Output::Send { to: 1, frame: frames::join(cable, bytes) };
    assert_eq!(frames, [sent(b"first"), sent(b"second")]);
    // Somebody else's cable carries nothing.
    class.handle_frame(700, 1, &frames::join(cable + 100, b"x"));
    assert_eq!(class.take(), []);
}

#[test]
fn a_flood_of_connections_that_say_nothing_ends() {
    let mut class = class(&["Mia"]);
    class.take();
    for caller in 1_000..2_000 {
        class.handle_connected(0, caller);
    }
    let left = |todo: &[Output]| todo.iter().filter(|one| matches!(one, Output::Disconnect { .. })).count();
    assert_eq!(left(&class.take()), 1_000 - MOST_STRANGERS);
    class.handle_text(HELLO_MS, 0, r#"{"say":"here"}"#);
    class.tick(HELLO_MS);
    assert_eq!(left(&class.take()), MOST_STRANGERS);
    assert!(class.seats().all[0].is_awake());
}

#[test]
fn a_name_has_nothing_invisible() {
    for name in ["Mi\u{200b}a", "\u{3164}Mia\u{2800}", "M\u{200d}i\u{ad}a", &format!("{}Mia", "\u{2060}".repeat(20))] {
        assert_eq!(nickname(name).as_deref(), Some("Mia"), "{name:?}");
    }
    for name in ["\u{2800}", "\u{3164}", "\u{115f}\u{1160}", "\u{ffa0} \u{fe0f}", "\u{e0041}", "\u{1d159}\u{fffc}"] {
        assert_eq!(nickname(name), None, "{name:?}");
    }
    for name in ["👩\u{200d}🚀", "❤\u{fe0f}", "علی\u{200c}رضا", "Zoe\u{308}"] {
        assert_eq!(nickname(name).as_deref(), Some(name));
    }
}

#[test]
fn a_newcomer_gets_the_seat_that_slept_longest() {
    let mut first = class(&["Mia", "Ben", "Ada"]);
    first.config.seats = 3;
    for (caller, last_ms) in [(0, 3_000), (1, 1_000), (2, 2_000)] {
        first.handle_text(last_ms, caller, r#"{"say":"here"}"#);
        first.handle_disconnected(caller);
    }
    let mut next = Class::new(first.config.clone(), first.seats().saved());
    let names = |class: &Class| class.seats().all.iter().map(|seat| seat.name.as_str()).collect::<Vec<_>>().join(" ");
    hello(&mut next, 10, &format!("{KEY}10"), "Eva");
    assert_eq!(names(&next), "Mia Eva Ada");
    // Ben is a newcomer then.
    hello(&mut next, 11, &format!("{KEY}1"), "Ben");
    assert_eq!(names(&next), "Mia Eva Ben");
    hello(&mut next, 12, &format!("{KEY}0"), "Mia");
    hello(&mut next, 13, &format!("{KEY}13"), "Tom");
    assert_eq!(heard(&next.take(), 13), [json!({ "say": "refused", "reason": "full" })], "all are awake");
    assert_eq!((names(&next).as_str(), next.seats.with_key(&format!("{KEY}2"))), ("Mia Eva Ben", None));
}

#[test]
fn a_newcomer_inherits_nothing_with_a_seat() {
    let mut class = class(&["Mia", "Ben"]);
    class.config.seats = 2;
    class.handle_command(
        0,
        Command::Ask { text: "Which one stays?".to_owned(), answers: vec!["blue".to_owned()], story: None },
    );
    class.handle_text(0, 1, r#"{"say":"vote","question":1,"answer":0}"#);
    class.handle_command(0, Command::Mute(1));
    class.handle_command(0, Command::Attackers(BTreeSet::from([1])));
    class.handle_command(0, Command::Slow(End::Seat(0), End::Seat(1), 500));
    class.handle_command(0, Command::Cut(End::Seat(0), End::Seat(1)));
    class.handle_command(0, Command::Partition(BTreeSet::from([End::Seat(1)])));
    class.handle_disconnected(1);
    hello(&mut class, 2, &format!("{KEY}2"), "Eva");
    class.handle_text(0, 2, r#"{"say":"ready"}"#);
    assert_eq!((class.seats().all[1].name.as_str(), class.votes().counts()), ("Eva", vec![0]));
    assert!(class.settings().attackers.is_empty() && class.links.slow.is_empty());
    assert!(class.links().all().all(|(_, _, cable)| cable.is_some()));
    cable_between_phones(&class);
}

fn cable_between_phones(class: &Class) -> u32 {
    let is_between = |ends: &[End; 2]| ends.iter().all(|end| matches!(end, End::Seat(_)));
    *class.links.cables.iter().find(|(_, ends)| is_between(ends)).expect("the phones are linked").0
}

#[test]
fn a_long_list_of_people_comes_in_batches() {
    // As released versions saved them.
    let seat = |number: u32| {
        let name = format!("{}{number:03}", "🦊".repeat(13));
        json!({ "name": name, "key": format!("{KEY}{number}"), "is_muted": false, "lock": format!("{number:064x}") })
    };
    let saved = serde_json::from_value((0..499).map(seat).collect()).expect("seats");
    let mut class = Class::new(Config { seats: 500, nodes: 2, ..Config::default() }, saved);
    hello(&mut class, 0, KEY, "Mia");
    let said = heard(&class.take(), 0);
    assert!(said.iter().all(|one| one.to_string().len() < frames::MAX_FRAME_BYTES));
    assert_eq!(said.iter().filter_map(|one| one["people"].as_array()).map(Vec::len).sum::<usize>(), 499);
}

#[test]
fn a_phone_that_sends_frames_is_awake() {
    let mut class = class(&["Mia", "Ben"]);
    let frame = frames::join(cable_between_phones(&class), b"a block");
    class.take();
    (1..15).for_each(|second| class.handle_frame(1_000 * second, 0, &frame));
    assert_eq!(heard(&class.take(), 0), vec![json!({ "say": "here" }); 2], "its page must not give up either");
    class.tick(SILENT_MS);
    assert_eq!(class.seats().all.iter().map(Seat::is_awake).collect::<Vec<_>>(), [true, false]);
}

#[test]
fn a_flood_ends_a_slow_cable_and_no_seat() {
    let mut class = class(&["Mia", "Ben"]);
    let cable = cable_between_phones(&class);
    class.handle_command(0, Command::Slow(End::Seat(0), End::Seat(1), 500));
    class.take();
    let frame = frames::join(cable, &vec![0; frames::MAX_PIECE_BYTES]);
    (0..127).for_each(|_| class.handle_frame(0, 0, &frame));
    assert_eq!(class.take(), []);
    (0..127).for_each(|_| class.handle_frame(0, 0, &frame));
    let todo = class.take();
    assert_eq!(heard(&todo, 1), [json!({ "say": "close", "cable": cable })]);
    assert!(todo.contains(&Output::ReportOverload) && class.links.delayed.is_empty());
    class.tick(1_000);
    assert_eq!(cable_between_phones(&class), cable + 1);
}

#[test]
fn a_healed_cable_keeps_the_order() {
    let mut class = class(&["Mia", "Ben"]);
    let cable = cable_between_phones(&class);
    class.handle_command(0, Command::Slow(End::Seat(0), End::Seat(1), 500));
    class.take();
    class.handle_frame(0, 0, &frames::join(cable, b"first"));
    class.handle_command(0, Command::HealAll);
    class.handle_frame(1, 0, &frames::join(cable, b"second"));
    class.tick(500);
    let sent = |bytes| Output::Send { to: 1, frame: frames::join(cable, bytes) };
    let frames: Vec<Output> = class.take().into_iter().filter(|one| matches!(one, Output::Send { .. })).collect();
    assert_eq!(frames, [sent(b"first"), sent(b"second")]);
}

#[test]
fn only_two_computers_call_by_identity() {
    let mut class = class(&["Phone"]);
    for (caller, name, digit) in [(1, "Mia", "a"), (2, "Ben", "b")] {
        hello(&mut class, caller, &format!("{KEY}{caller}"), name);
        class.handle_text(0, caller, &json!({ "say": "identity", "identity": digit.repeat(64) }).to_string());
        class.handle_text(0, caller, r#"{"say":"ready"}"#);
    }
    let todo = class.take();
    let meetings = |caller| {
        let said = heard(&todo, caller).into_iter().filter(|said| said["say"] == "meet");
        said.map(|said| json!([said["name"], said["identity"]])).collect::<Vec<_>>()
    };
    assert_eq!([0, 1, 2].map(meetings), [vec![], vec![], vec![json!(["Mia", "a".repeat(64)])]]);
}

/// The last place that a phone has heard of.
fn place(todo: &[Output], by: ConnectionId) -> Option<Value> {
    heard(todo, by).into_iter().rfind(|said| said["say"] == "place")
}

fn report(class: &mut Class, caller: ConnectionId, height: u32, tip: u8, refusals: u32) {
    let (height, tip) = (Height::new(height), BlockHash::from_bytes([tip; 32]));
    let state = Phone::State(SeatState { height, tip, refusals, ..SeatState::default() });
    class.handle_text(0, caller, &serde_json::to_string(&state).expect("JSON"));
}

#[test]
fn a_received_block_is_not_a_found_one() {
    let mut class = class(&["Mia", "Ben"]);
    report(&mut class, 0, 7, 1, 0);
    let own = Some((class.seats().all[0].state.height, class.seats().all[0].state.tip));
    assert_eq!(class.seats().all[0].found, own);
    let (tip, from) = (BlockHash::from_bytes([2; 32]), Some(cable_between_phones(&class)));
    let state = Phone::State(SeatState { height: Height::new(8), tip, from, ..SeatState::default() });
    class.handle_text(0, 0, &json!(state).to_string());
    assert_eq!((class.seats().all[0].state.tip, class.seats().all[0].found), (tip, own));
}

#[test]
fn only_neighbours_hear_of_a_new_name() {
    let names: Vec<String> = (0..20).map(|number| format!("phone {number}")).collect();
    let mut class = class(&names.iter().map(String::as_str).collect::<Vec<_>>());
    class.tick(1_000);
    class.take();
    class.tick(2_000);
    assert_eq!(class.take(), [], "nothing has changed");
    class.handle_command(0, Command::Mute(7));
    class.tick(3_000);
    let todo = class.take();
    let told: Vec<Value> = (0..20).filter_map(|caller| place(&todo, caller)).collect();
    assert_eq!(told.len(), class.links.degree(End::Seat(7)) - 1, "one cable leads to a node");
    assert!(told.iter().all(|place| place.to_string().contains("seat 8")));
}

#[test]
fn phones_hear_their_side_and_when_the_sides_agree() {
    let mut class = class(&["Mia", "Ben"]);
    (0..2).for_each(|caller| report(&mut class, caller, 5, 1, 0));
    class.handle_command(0, Command::Partition(BTreeSet::from([End::Node(0), End::Seat(0)])));
    let todo = class.take();
    let mia = place(&todo, 0).expect("at once");
    assert_eq!(mia["split"], json!({ "side": "orange", "since": 5, "is_healed": false, "agreed": null }));
    assert_eq!(mia["neighbours"], json!([{ "name": "node-1", "cable": 1 }, { "name": "Ben", "cable": null }]));
    assert_eq!(place(&todo, 1).expect("at once")["split"]["side"], "blue");

    report(&mut class, 0, 6, 2, 0);
    report(&mut class, 1, 6, 3, 0);
    class.handle_command(0, Command::Heal(End::Node(0), End::Node(1)));
    assert_eq!(class.orange_side(), None);
    class.tick(1_000);
    let split = |class: &mut Class| place(&class.take(), 0).expect("news")["split"].clone();
    assert_eq!(split(&mut class), json!({ "side": "orange", "since": 5, "is_healed": true, "agreed": null }));
    (0..2).for_each(|caller| report(&mut class, caller, 7, 4, 0));
    class.tick(2_000);
    assert_eq!(split(&mut class)["agreed"], 7);
}

#[test]
fn a_silent_phone_is_asked_before_it_sleeps() {
    let mut class = class(&["Mia"]);
    let mut asked = 0;
    for now_ms in (1..=60).map(|second| 1_000 * second) {
        class.tick(now_ms);
        if heard(&class.take(), 0).contains(&json!({ "say": "here" })) {
            asked += 1;
            class.handle_text(now_ms, 0, r#"{"say":"here"}"#);
            class.take();
        }
    }
    assert_eq!((class.seats().all[0].is_awake(), asked), (true, 8));
}

#[test]
fn a_phone_that_returns_hears_that_the_question_is_closed() {
    let mut class = class(&["Mia"]);
    class.handle_command(
        0,
        Command::Ask { text: "Which one stays?".to_owned(), answers: vec!["blue".to_owned()], story: None },
    );
    class.handle_disconnected(0);
    class.handle_command(0, Command::Ask { text: "".to_owned(), answers: vec![], story: None });
    hello(&mut class, 1, &format!("{KEY}0"), "Mia");
    let question = heard(&class.take(), 1).into_iter().find(|said| said["say"] == "question");
    assert_eq!(question.expect("it is told")["answers"], json!([]));
}

#[test]
fn each_fraud_counts_its_own_refusals() {
    let mut class = class(&["Mia", "Ben"]);
    class.handle_command(0, Command::Stranger);
    [(0, 1), (0, 2), (1, 1)].into_iter().for_each(|(caller, refusals)| report(&mut class, caller, 0, 0, refusals));
    assert_eq!(class.refusers(), 2);
    class.handle_command(0, Command::Stranger);
    // Ben has loaded his page again.
    [(0, 3), (1, 0)].into_iter().for_each(|(caller, refusals)| report(&mut class, caller, 0, 0, refusals));
    assert_eq!(class.refusers(), 1);
}
