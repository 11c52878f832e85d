//! Links: text that survives every program, and says what is wrong with it.

use tally_primitives::random::Random;
use tally_primitives::units::Amount;
use tally_sim::play::story::MAX_LINK_LENGTH;
use tally_sim::play::{Action, Delay, Play, Settings, Story};

use super::payment;

/// Draws an action that a world of ten nodes and four people could have.
fn random_action(random: &mut Random) -> Action {
    let node = random.index(10);
    let other = random.index(10);
    let percent = u32::try_from(random.between(1, 95)).expect("it fits");
    let most = 1 << random.between(1, 50);
    match random.below(17) {
        0 => Action::Mine { node, blocks: None },
        1 => Action::Pay {
            from: random.index(5),
            to: random.index(5),
            amount: Amount::from_notches(random.between(1, most)).short(),
            node: random.chance(1, 2).then_some(node),
            fee_rate: None,
            confirm_within: None,
        },
        2 => Action::Share { node, share: 10 * percent },
        3 => Action::Speed { factor: f64::from(percent) / 100.0 },
        4 => Action::Cut { a: node, b: other },
        5 => Action::Heal { a: Some(node), b: Some(other) },
        6 => Action::Heal { a: None, b: None },
        7 => Action::Partition {
            side: (0..10).filter(|_| random.chance(1, 2)).chain([10]).take(5).take_while(|node| *node < 10).collect(),
        },
        8 => Action::Kill { node },
        9 => Action::Start { node },
        10 => Action::Attack {
            share: f64::from(percent) / 100.0,
            confirmations: percent % 20,
            steps: random.chance(1, 2),
        },
        11 => Action::GoOn {},
        12 => Action::StopAttack {},
        13 => Action::Selfish { share: f64::from(percent) / 100.0 },
        14 => Action::StopSelfish {},
        15 => Action::Eclipse { node },
        _ => Action::EndEclipse {},
    }
}

fn random_story(actions: usize, random: &mut Random) -> Story {
    let mut at_ms = 0;
    let mut next = |_| {
        at_ms += random.exponential(5_000);
        (at_ms, random_action(random))
    };
    let actions: Vec<(u64, Action)> = (0..actions).map(&mut next).filter(|(_, action)| is_possible(action)).collect();
    Story { settings: Settings::default(), look_at_ms: at_ms, actions, check: None }
}

/// A side without nodes is refused, so no story has it.
fn is_possible(action: &Action) -> bool {
    !matches!(action, Action::Partition { side } if side.is_empty())
}

#[test]
fn stories_survive_as_text() {
    let mut random = Random::new(1);
    for actions in (0..60).chain([150, 300, 1_000]) {
        let story = random_story(actions, &mut random);
        let text = story.to_string();
        assert_eq!(text.parse(), Ok(story), "{text}");
        let is_safe = |sign: char| sign.is_ascii_alphanumeric() || "-._=&:,".contains(sign);
        assert!(text.starts_with("v1&") && text.chars().all(is_safe), "{text}");
    }
}

#[test]
fn three_hundred_actions_fit_into_a_link() {
    let link = random_story(300, &mut Random::new(2)).link().expect("it is short enough");
    assert!(link.len() <= MAX_LINK_LENGTH && link.contains("&packed="), "{link}");
    let refusal = random_story(1_000, &mut Random::new(2)).link().expect_err("it is too long");
    assert!(refusal.to_string().ends_with("more than 2000"), "{refusal}");
}

#[test]
fn few_actions_can_be_read() {
    let actions = vec![
        (12_500, Action::Mine { node: 2, blocks: None }),
        (20_000, payment(0, 4, "12.5", Some(0))),
        (20_001, Action::Partition { side: vec![0, 1, 2, 7] }),
    ];
    let shares = [&[100; 9][..], &[500]].concat();
    let settings = Settings { seed: 7, delay: Delay::Regions, shares, ..Settings::default() };
    let story = Story { settings, actions, look_at_ms: 151_000, check: None };
    assert_eq!(
        story.to_string(),
        "v1&seed=7&nodes=10&spacing=10&halflife=30&delay=regions&payments=12&people=4&shares=100x9,500\
         &do=12.5:mine-3,20:pay-alice-miner-12.5-1,20.001:partition-1..3-8&at=151"
    );
}

#[test]
fn an_address_with_a_link_is_a_link() {
    let expected: Story = "v1&seed=9&do=3:mine-1&at=5".parse().expect("a good link");
    assert_eq!((expected.settings.seed, expected.look_at_ms), (9, 5_000));
    for text in [
        "#v1&seed=9&do=3:mine-1&at=5",
        "file:///home/eve/playground.html#v1&seed=9&do=3:mine-1&at=5",
        " v1%26seed=9&do=3%3Amine-1&at=5\n",
        "file:///home/zo%C3%AB/100%/%FF.html#v1&seed=9&do=3:mine-1&at=5",
    ] {
        assert_eq!(text.parse(), Ok(expected.clone()), "{text}");
    }
}

#[test]
fn short_links_are_the_same_story() {
    let mut random = Random::new(5);
    let settings = Settings { seed: 712, nodes: 5, payments_a_minute: 0, ..Settings::default() };
    let story = Story { settings, check: Some(0x0a9f), ..random_story(2, &mut random) };
    let short = story.short();
    assert!(short.starts_with("0a9f#v1&seed=712&nodes=5&payments=0&do="), "{short}");
    assert_eq!(short.parse(), Ok(story));
}

#[test]
fn a_check_value_shows_another_world() {
    let story: Story = "v1&seed=3&nodes=4&do=5:mine-2,50:mine-1&at=30".parse().expect("a good link");
    let mut play = Play::replay(&story).expect("a world");
    let link = play.checked_story().to_string();
    let (check, _) = link.split_once("#v1&").expect("a check value");
    assert!(play.log_hash().to_string().starts_with(check), "{link}");
    let mut differs = |text: &str| {
        let link = text.parse().expect("a good link");
        play.differs_from(&link)
    };
    assert!(!differs(&link));
    // As in an address, where some programs escape the second sign.
    assert!(!differs(&format!("https://example.org/play.html#{}", link.replace('#', "%23"))));
    let other = link.replace(check, if check == "0000" { "0001" } else { "0000" });
    assert!(differs(&other), "another version saw another world");
    assert!(!differs(other.split_once('#').expect("a check value").1), "without a check value, nobody knows");
    play.run_until(31_000);
    assert!(!play.differs_from(&other.parse().expect("a good link")), "this is another moment");
}

#[test]
fn a_wrong_link_names_its_fault() {
    let wrong = [
        ("", "a link begins with its version"),
        ("hello", "a link begins with its version"),
        ("v2&seed=1", "version \"v2\""),
        ("v1&seed", "name=value"),
        ("v1&seed=x", "a whole number is needed"),
        ("v1&seed=%FF", "a whole number is needed"),
        ("v1&seed=1%2", "a whole number is needed"),
        ("v1&do=5:pay-alice-zo%C3%AB-1", "zoë"),
        ("v1&seed=1&seed=2", "comes twice"),
        ("v1&colour=red", "unknown"),
        ("v1&nodes=501", "nodes must be from 1 to 500, not 501"),
        ("v1&nodes=3&shares=1,2", "2 shares of the hash rate for 3 nodes"),
        ("v1&shares=1x4000000000", "more hash rates"),
        ("v1&shares=1,1x18446744073709551615", "more hash rates"),
        ("v1&do=5:dance", "not an action"),
        ("v1&do=mine-1", "not an action"),
        ("v1&do=5:mine-0", "not an action"),
        ("v1&do=5:heal-1", "not an action"),
        ("v1&do=5:attack-60-2-fast", "not an action"),
        ("v1&do=5:pay-alice-zoe-1", "no such person"),
        ("v1&do=5:pay-alice-bob-1,5", "not an action"),
        ("v1&do=9:mine-1,5:mine-1&at=10", "order of time"),
        ("v1&do=5:partition-9..2", "numbered from 1"),
        ("v1&at=99999999999", "first week"),
        ("v1&packed=~", "packed"),
        ("v1&packed=AAAAAAAA", "packed"),
        ("v1&packed=__________", "packed"),
    ];
    for (text, reason) in wrong {
        let refusal = text.parse::<Story>().expect_err(text);
        assert!(refusal.to_string().contains(reason), "{text}: {refusal}");
    }
}

#[test]
fn random_text_never_panics() {
    let mut random = Random::new(3);
    let story = random_story(40, &mut random).to_string();
    for _ in 0..2_000 {
        let mut bytes = story.clone().into_bytes();
        for _ in 0..random.between(1, 4) {
            let place = random.index(bytes.len());
            bytes[place] = b' ' + u8::try_from(random.below(95)).expect("it fits");
        }
        let text = String::from_utf8(bytes).expect("ASCII");
        // Some changes lead to another good story.
        if let Ok(story) = text.parse::<Story>() {
            assert_eq!(story.to_string().parse(), Ok(story), "{text}");
        }
    }
}
