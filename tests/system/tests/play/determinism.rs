//! A world is a function of its settings and of what the user did.

use tally_primitives::random::Random;
use tally_sim::play::{Action, Delay, Play, Settings, Story};

use super::{act, payment, play, small, wait};

/// An eventful minute and a half.
fn eventful() -> Story {
    let actions = vec![
        (3_000, Action::Mine { node: 2, blocks: None }),
        (3_000, payment(0, 1, "5", None)),
        (9_500, Action::Partition { side: vec![0, 1, 2] }),
        (20_000, Action::Share { node: 4, share: 500 }),
        (21_001, Action::Kill { node: 5 }),
        (40_000, Action::Heal { a: None, b: None }),
        (41_000, Action::Start { node: 5 }),
        (50_000, Action::Selfish { share: 0.4 }),
        (80_000, Action::StopSelfish {}),
        (80_000, Action::Speed { factor: 2.5 }),
    ];
    Story { settings: Settings { payments_a_minute: 60, ..small(7) }, actions, look_at_ms: 90_000, check: None }
}

#[test]
fn any_steps_give_the_same_world() {
    let story = eventful();
    let expected = Play::replay(&story).expect("it is possible").log_hash();
    for seed in 0..3 {
        let mut random = Random::new(seed);
        let mut play = play(story.settings.clone());
        for (at_ms, action) in
            story.actions.iter().cloned().chain([(story.look_at_ms, Action::Heal { a: None, b: None })])
        {
            while play.now_ms() < at_ms {
                // Questions change nothing either.
                play.log_hash();
                play.take_news();
                let _ = play.balance(0);
                play.run_until(at_ms.min(play.now_ms() + random.between(1, 7_000)));
            }
            if at_ms < story.look_at_ms {
                act(&mut play, action);
            }
        }
        assert_eq!(play.log_hash(), expected, "steps of seed {seed}");
        assert_eq!(play.story(), story);
        assert_eq!(play.world().violations(), Vec::<String>::new());
    }
}

#[test]
fn a_link_repeats_its_world() {
    let mut first = Play::replay(&eventful()).expect("it is possible");
    let link = first.story().link().expect("it is short");
    let story: Story = link.parse().expect("a good link");
    let mut again = Play::replay(&story).expect("it is possible");
    assert_eq!(again.log_hash(), first.log_hash());
    assert_eq!(again.summary(), first.summary());
}

#[test]
fn the_seed_and_every_setting_matter() {
    let usual = small(1);
    let others = [
        small(2),
        Settings { nodes: 7, ..usual.clone() },
        Settings { spacing_seconds: 11, ..usual.clone() },
        Settings { half_life_blocks: 40, ..usual.clone() },
        Settings { delay: Delay::Regions, ..usual.clone() },
        Settings { payments_a_minute: 30, ..usual.clone() },
        Settings { people: 3, ..usual.clone() },
        Settings { shares: vec![1, 2, 3, 4, 5, 6], ..usual.clone() },
    ];
    let hash = |settings: &Settings| {
        let mut play = play(settings.clone());
        wait(&mut play, 60);
        play.log_hash()
    };
    let expected = hash(&usual);
    for settings in others {
        assert_ne!(hash(&settings), expected, "{settings:?}");
    }
}

#[test]
fn a_refused_action_changes_nothing() {
    let mut asked = play(small(3));
    let mut quiet = play(small(3));
    wait(&mut asked, 20);
    wait(&mut quiet, 20);
    let refused = [
        Action::Mine { node: 6, blocks: None },
        payment(0, 1, "100000", None),
        payment(0, 1, "0.00000001", None),
        payment(0, 9, "1", None),
        payment(0, 1, "1", Some(77)),
        Action::Pay { from: 0, to: 1, amount: "1".into(), node: None, fee_rate: None, confirm_within: Some(1) },
        Action::Share { node: 0, share: 10_001 },
        Action::Speed { factor: 10.01 },
        Action::Cut { a: 0, b: 2 },
        Action::Partition { side: (0..6).collect() },
        Action::Start { node: 0 },
        Action::Attack { share: 0.0, confirmations: 1, steps: false },
        Action::Attack { share: 0.5, confirmations: 21, steps: false },
        Action::GoOn {},
        Action::StopAttack {},
        Action::StopSelfish {},
        Action::EndEclipse {},
        Action::Eclipse { node: 6 },
        Action::Heal { a: Some(0), b: None },
        Action::Mine { node: 0, blocks: Some(2) },
        Action::Lock { locked: true },
    ];
    for action in refused {
        let text = format!("{action:?}");
        let refusal = asked.act(action).expect_err(&text);
        assert!(refusal.to_string().len() > 10, "{text}: {refusal}");
    }
    wait(&mut asked, 20);
    wait(&mut quiet, 20);
    assert_eq!(asked.log_hash(), quiet.log_hash());
    assert_eq!(asked.story(), quiet.story());
}

#[test]
fn who_acts_in_a_replay_writes_another_ending() {
    let story = eventful();
    let mut play = Play::open(&story).expect("good settings");
    play.run_until(10_000);
    assert_eq!(play.story().actions, story.actions[..3]);
    act(&mut play, Action::Heal { a: None, b: None });
    play.run_until(90_000);
    assert_eq!(play.story().actions.len(), 4);
    assert!(play.refused().is_none());
}

#[test]
fn an_impossible_story_is_refused() {
    let mut story = eventful();
    story.actions.insert(0, (1_000, Action::Start { node: 0 }));
    let refusal = Play::replay(&story).map(|_| ()).expect_err("node-1 runs");
    assert_eq!(refusal.to_string(), "node-1 is already running");
}
