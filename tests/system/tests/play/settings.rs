//! Settings outside of their limits are refused, each with its name.

use tally_sim::play::{Delay, Play, Settings};

#[test]
fn limits_are_refused_with_reasons() {
    let usual = Settings::default;
    let wrong = [
        (Settings { nodes: 0, ..usual() }, "nodes must be from 1 to 500, not 0"),
        (Settings { nodes: 501, ..usual() }, "nodes must be from 1 to 500, not 501"),
        (Settings { spacing_seconds: 0, ..usual() }, "spacing must be from 1 to 3600, not 0"),
        (Settings { half_life_blocks: 3, ..usual() }, "halflife must be from 4 to 200, not 3"),
        (Settings { delay: Delay::Constant { ms: 20_000 }, ..usual() }, "delay must be from 0 to 10000, not 20000"),
        (Settings { payments_a_minute: 601, ..usual() }, "payments must be from 0 to 600, not 601"),
        (Settings { people: 1, ..usual() }, "people must be from 2 to 8, not 1"),
        (Settings { shares: vec![1, 2], ..usual() }, "there are 2 shares of the hash rate for 10 nodes"),
        (Settings { shares: vec![20_000; 10], ..usual() }, "shares must be from 0 to 10000, not 20000"),
    ];
    for (settings, reason) in wrong {
        let refusal = Play::new(settings).map(|_| ()).expect_err(reason);
        assert_eq!(refusal.to_string(), reason);
    }
}

#[test]
fn the_extremes_are_worlds() {
    let usual = Settings::default;
    let extremes = [
        Settings { nodes: 1, people: 2, ..usual() },
        Settings { nodes: 2, spacing_seconds: 1, half_life_blocks: 4, payments_a_minute: 600, ..usual() },
        Settings { spacing_seconds: 3_600, half_life_blocks: 200, payments_a_minute: 0, ..usual() },
        Settings { half_life_blocks: 0, delay: Delay::Constant { ms: 10_000 }, ..usual() },
        Settings { shares: vec![0; 10], people: 8, ..usual() },
        Settings { nodes: 40, delay: Delay::Regions, seed: u32::MAX, ..usual() },
    ];
    for settings in extremes {
        let text = format!("{settings:?}");
        let spacing = u64::from(settings.spacing_seconds);
        let mut play = Play::new(settings).expect(&text);
        play.run_until(3 * spacing * 1_000);
        assert_eq!(play.world().violations(), Vec::<String>::new(), "{text}");
        assert!(play.summary().events > 0, "{text}");
    }
}
