//! Attackers succeed as often as theory says, with real blocks on real nodes.

use serde_json::json;
use tally_sim::play::{Action, Delay, Play, Settings};
use tally_sim::world::news::What;
use tally_testnet_core::attack::formula::revenue;
use tally_testnet_core::attack::{AttackState, Phase};
use tally_testnet_core::languages::LocalizedMessage;

use super::{act, agree, heights, play, small, wait};

/// At a constant difficulty, and with quick lines, the theory is exact.
fn ideal(seed: u32) -> Settings {
    Settings { nodes: 3, half_life_blocks: 0, spacing_seconds: 60, delay: Delay::Constant { ms: 5 }, ..small(seed) }
}

fn attacked(settings: Settings, share_percent: u32, confirmations: u32) -> (Play, AttackState) {
    let mut play = play(settings);
    wait(&mut play, 5);
    act(&mut play, Action::Attack { share: f64::from(share_percent) / 100.0, confirmations, steps: false });
    for _ in 0..1_000 {
        wait(&mut play, 60);
        let attack = play.attack().expect("it has begun").clone();
        if attack.race.phase() == Phase::Done {
            return (play, attack);
        }
    }
    panic!("the attack does not end: {:?}", play.attack());
}

#[test]
fn attacks_succeed_as_often_as_theory_says() {
    const ATTACKS: u32 = 80;
    for (share_percent, confirmations) in [(30, 1), (45, 2)] {
        let (mut won, mut theory) = (0, 0.0);
        for seed in 0..ATTACKS {
            let (play, attack) = attacked(ideal(seed), share_percent, confirmations);
            let verdict =
                attack.race.verdict().unwrap_or_else(|| panic!("seed {seed}: {:?}", attack.narration.story()));
            won += u32::from(verdict.double_spent);
            theory = attack.race.probability_by_theory();
            assert_eq!(play.world().violations(), Vec::<String>::new(), "seed {seed}");
        }
        let expected = f64::from(ATTACKS) * theory;
        let deviation = (expected * (1.0 - theory)).sqrt();
        let off = (f64::from(won) - expected).abs() / deviation;
        assert!(off < 3.0, "{share_percent} % against {confirmations}: {won} of {ATTACKS}, expected {expected:.1}");
    }
}

#[test]
fn a_majority_takes_its_coin_back() {
    let mut settings = small(1);
    settings.payments_a_minute = 60;
    let (mut play, attack) = attacked(settings, 75, 2);
    let verdict = attack.race.verdict().cloned().expect("it has ended");
    assert!(verdict.double_spent, "{:?}", attack.narration.story());
    assert!(verdict.reorg_depth >= 2 && attack.race.confirmations_seen() >= 2, "{attack:?}");
    assert_eq!(usize::try_from(attack.race.attacker_blocks()), Ok(attack.race.blocks().len()));
    assert!(attack.race.attacker_blocks() > attack.race.honest_blocks(), "{attack:?}");
    assert!(play.take_news().iter().any(|news| news.what == What::Attackers));
    super::settle(&mut play);
    assert!(agree(&play), "{:?}", heights(&play));
    let chain = play.world().node(0).expect("it runs").chain();
    assert!(attack.race.blocks().iter().all(|block| chain.is_active(&block.hash)), "her blocks are in the chain");
}

/// Blocks take a tenth of their spacing from node to node, and the difficulty changes quickly.
#[test]
fn the_bill_counts_the_blocks_that_pay_her() {
    for seed in 0..20 {
        let settings =
            Settings { spacing_seconds: 3, half_life_blocks: 10, delay: Delay::Constant { ms: 300 }, ..small(seed) };
        let (mut play, attack) = attacked(settings, if seed % 2 == 0 { 55 } else { 90 }, 2);
        let verdict = attack.race.verdict().cloned().expect("it has ended");
        if !verdict.double_spent {
            let end = json!(attack.narration.story().last());
            let behind = end["values"]["behind"].as_u64().expect("a number");
            assert!(behind >= u64::from(attack.race.terms().give_up_at), "seed {seed}: {:?}", attack.narration.story());
            continue;
        }

        super::settle(&mut play);
        let coins = play.world().hosts()[0].disk().coins_of(&play.people()[0].lock);
        let rewards = coins.iter().filter(|(_, coin)| coin.coinbase && Some(coin.height) > attack.race.fork_height());
        assert_eq!(rewards.count(), verdict.attacker_blocks as usize, "seed {seed}");
        assert!(verdict.attacker_blocks > verdict.honest_blocks, "seed {seed}: {verdict:?}");
    }
}

#[test]
fn a_lecturer_steps_through_an_attack() {
    let mut play = play(small(2));
    wait(&mut play, 5);
    act(&mut play, Action::Attack { share: 0.9, confirmations: 1, steps: true });
    let mut phases = Vec::new();
    for _ in 0..3 {
        for _ in 0..1_000 {
            if play.attack().is_some_and(|attack| attack.pacing.waits_for.is_some()) {
                break;
            }
            wait(&mut play, 5);
        }
        phases.extend(play.attack().and_then(|attack| attack.pacing.waits_for));
        assert!(play.take_news().iter().any(|news| news.what == What::Attackers), "a stage hears of it");
        let height = play.world().height(0);
        wait(&mut play, 500);
        assert!(play.world().height(0) <= height + 1, "miners pause, and only a block on its way arrives");
        act(&mut play, Action::GoOn {});
    }
    assert_eq!(phases, [Phase::Paying, Phase::Shipped, Phase::Publishing]);
    wait(&mut play, 60);
    let verdict = play.attack().and_then(|attack| attack.race.verdict().cloned()).expect("it is over");
    assert!(verdict.double_spent, "{:?}", play.attack());
}

#[test]
fn one_attacker_at_a_time() {
    let mut play = play(small(3));
    act(&mut play, Action::Selfish { share: 0.3 });
    let refusal = play.act(Action::Eclipse { node: 0 }).expect_err("a pool is at work");
    assert_eq!(refusal.to_string(), "selfish pool is already under way");
    act(&mut play, Action::StopSelfish {});
    act(&mut play, Action::Attack { share: 0.3, confirmations: 3, steps: false });
    act(&mut play, Action::StopAttack {});
    assert_eq!(play.attack().map(|attack| attack.race.phase()), Some(Phase::Done));
    let payment = json!(play.attack())["payment_said"].clone();
    let payment: LocalizedMessage = serde_json::from_value(payment).expect("a sentence");
    assert_eq!(payment.to_string(), "Bob's payment is in the mempool, without a confirmation.");
    act(&mut play, Action::Eclipse { node: 0 });
}

#[test]
fn a_selfish_pool_earns_what_theory_says() {
    let mut play = play(Settings { nodes: 8, half_life_blocks: 0, ..small(4) });
    act(&mut play, Action::Selfish { share: 0.4 });
    wait(&mut play, 20_000);
    let pool = play.selfish().expect("it works").clone();
    let earned = pool.revenue().expect("there are blocks");
    let gamma = pool.gamma.expect("there were ties");
    assert!(pool.shown.own_blocks + pool.shown.others_blocks > 1_000, "{pool:?}");
    assert!((earned - revenue(0.4, gamma)).abs() < 0.04, "{earned} instead of {}: {pool:?}", revenue(0.4, gamma));
    assert!(earned > 0.43, "it pays: {pool:?}");
    act(&mut play, Action::StopSelfish {});
    super::settle(&mut play);
    assert!(agree(&play), "{:?}", heights(&play));
    assert_eq!(play.world().violations(), Vec::<String>::new());
}

#[test]
fn an_eclipsed_node_sees_another_chain() {
    let mut play = play(small(5));
    wait(&mut play, 30);
    act(&mut play, Action::Eclipse { node: 3 });
    wait(&mut play, 600);
    let eclipse = play.eclipse().expect("it has begun").clone();
    let node = play.world().node(3).expect("it runs");
    assert_eq!(node.sync_progress().peers, eclipse.peers.len(), "all peers are the attacker's");
    let shown = &eclipse.shown;
    assert!(shown.confirmations >= 3 && shown.honest_blocks > shown.victim_blocks, "{eclipse:?}");
    assert!(!agree(&play));
    act(&mut play, Action::EndEclipse {});
    super::settle(&mut play);
    assert!(agree(&play), "{:?}", heights(&play));
    let after = play.eclipse().expect("it is shown");
    assert_eq!((after.shown.confirmations, after.is_over), (0, true), "the payment is gone: {after:?}");
    assert!(after.confirmations_seen >= 3);
    assert_eq!(play.world().violations(), Vec::<String>::new());
}
