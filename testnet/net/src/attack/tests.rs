use std::cell::{Cell, RefCell};

use serde_json::{Value, json};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};
use tally_rpc::chain::{ChainTip, ChainTipStatus};
use tally_rpc::client::{Auth, Client, ClientError};
use tally_testnet_core::attack::formula::{probability, terms};
use tally_testnet_core::attack::{AttackState, Chains, Coins, Phase, PrivateBlock, Terms};

use super::nodes::{NamedNode, longest_disconnected};
use super::{AttackReporter, Outcome, Pace, Series, picture};
use crate::files::{Error, Layout};
use crate::terminal::Colours;

fn outcome(terms: Terms, double_spent: bool) -> Outcome {
    let mut now = with_fields(&race(Phase::Publishing, 3, 4), &json!(terms));
    now = with_fields(&now, &json!({ "probability_by_theory": probability(&terms) }));
    let verdict = now.conclude("node-1", double_spent.then_some(3), 1.5, &Params::devnet());

    let txid = |byte| Txid::from_bytes([byte; 32]);
    Outcome {
        verdict,
        terms,
        gave_up: !double_spent,
        shipped: true,
        payment: txid(1),
        conflict: txid(2),
        asked: "node-1".to_owned(),
    }
}

/// Other nodes may still find blocks on the branch that the merchant's node has left.
#[test]
fn the_reorg_depth_counts_disconnected_blocks_only() {
    let tip = |height: u32, branchlen: u32, connectedlen: u32, status| ChainTip {
        height: Height::new(height),
        hash: BlockHash::from_bytes([1; 32]),
        branchlen,
        connectedlen,
        status,
    };
    let active = tip(14, 0, 0, ChainTipStatus::Active);
    let depth = |branch| longest_disconnected(&[active.clone(), branch], Height::new(10));
    assert_eq!(depth(tip(12, 2, 2, ChainTipStatus::ValidFork)), 2);
    assert_eq!(depth(tip(13, 3, 2, ChainTipStatus::ValidHeaders)), 2);
    assert_eq!(depth(tip(13, 3, 2, ChainTipStatus::HeadersOnly)), 2);
    assert_eq!(depth(tip(13, 3, 0, ChainTipStatus::HeadersOnly)), 0, "it was never active");
    assert_eq!(depth(tip(12, 3, 3, ChainTipStatus::ValidFork)), 2, "the fork's block was disconnected too");
    assert_eq!(depth(tip(10, 1, 1, ChainTipStatus::ValidFork)), 0, "it ended before the fork");
    assert_eq!(depth(tip(13, 1, 1, ChainTipStatus::ValidFork)), 0, "it began after the fork");
    let two = [tip(12, 2, 1, ChainTipStatus::ValidHeaders), tip(13, 3, 3, ChainTipStatus::ValidFork)];
    assert_eq!(longest_disconnected(&two, Height::new(10)), 3, "the branch with the most");
}

/// The book says what the default limit costs.
#[test]
fn the_default_limit_hardly_lowers_the_chance() {
    let usual = terms(0.6, 3, None);
    assert_eq!(usual.give_up_at, 10);
    assert!((0.99..1.0).contains(&probability(&usual)), "{}", probability(&usual));
    let (limited, patient) = (terms(0.25, 3, None), terms(0.25, 3, Some(1000)));
    assert!((probability(&patient) - probability(&limited)).abs() < 1e-4);
    assert!((probability(&limited) - 0.0941).abs() < 1e-4, "{}", probability(&limited));
}

#[test]
fn a_series_far_from_the_theory_fails() {
    let usual = terms(0.25, 3, None);
    let series = |successes: usize| Series::of(usual, (0..20).map(|run| outcome(usual, run < successes)).collect());
    let two = series(2);
    assert_eq!((two.runs, two.double_spends, two.pass), (20, 2, true));
    assert_eq!(two.interval, (0, 6));
    assert!(!series(12).pass);
}

#[test]
fn an_outcome_is_one_flat_object() {
    let value = serde_json::to_value(outcome(terms(0.6, 3, None), true)).expect("JSON");
    for name in ["double_spent", "reorg_depth", "seconds", "probability_by_theory", "share", "confirmations", "gave_up"]
    {
        assert!(value.get(name).is_some(), "{name}: {value}");
    }
    assert_eq!(value["confirmations"], json!(3));
}

#[test]
fn the_record_is_only_written_after_changes() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    let reported = RefCell::new(Vec::new());
    // The room misses the first report.
    let room = |state: Option<&AttackState>| {
        reported.borrow_mut().push(state.map(|state| state.race.phase()));
        if reported.borrow().len() == 1 { Err(Error::Interrupted) } else { Ok(Pace { speed: 0.5, steps: 1 }) }
    };
    let mut record = AttackReporter::new(&layout, terms(0.6, 3, None), &room);
    record.sync().expect("written");
    let read = || std::fs::read_to_string(layout.attack()).expect("there");
    let value: serde_json::Value = serde_json::from_str(&read()).expect("JSON");
    assert_eq!(
        (&value["phase"], &value["payment"], &value["verdict"]),
        (&json!("preparing"), &json!(null), &json!(null))
    );
    std::fs::remove_file(layout.attack()).expect("removed");
    record.sync().expect("nothing to do");
    assert!(!layout.attack().exists(), "nothing had changed");
    record.now = with_fields(&record.now, &json!({ "phase": Phase::Mining }));
    record.sync().expect("written");
    assert!(read().contains("\"mining\""));
    record.sync().expect("nothing to do");
    assert_eq!(*reported.borrow(), [Some(Phase::Preparing), Some(Phase::Preparing), Some(Phase::Mining), None]);
    assert_eq!(record.pace, Pace { speed: 0.5, steps: 1 });
}

fn drawn(now: &AttackState, columns: usize) -> Vec<String> {
    picture::draw_race(&now.race, Colours::default(), columns)
}

/// A copy of an attack, with other values for some fields of its record.
fn with_fields(now: &AttackState, fields: &Value) -> AttackState {
    let mut record = json!(now);
    for (key, value) in fields.as_object().expect("an object") {
        record[key] = value.clone();
    }

    let mut copy: AttackState = serde_json::from_value(record).expect("a state");
    see_confirmations(&mut copy, now.race.chains().confirmations);
    copy
}

fn see_confirmations(now: &mut AttackState, confirmations: u32) {
    now.race.see(Chains { confirmations, blocks: now.race.blocks().to_vec(), ..Chains::default() });
}

/// A race that both sides have begun, for a payment with two confirmations.
fn race(phase: Phase, honest_blocks: u32, attacker_blocks: u32) -> AttackState {
    let hash = BlockHash::from_bytes([1; 32]);
    let mut now = AttackState::new(terms(0.6, 3, None), 0.99, 0);
    now.race.start_at(Height::new(12), hash);
    now.race.note_payment(Txid::from_bytes([1; 32]));
    now.race.see(Chains {
        confirmations: 2,
        blocks: vec![PrivateBlock { hash, prev: hash, height: Height::new(13) }; attacker_blocks as usize],
        ..Chains::default()
    });
    with_fields(&now, &json!({ "phase": phase, "honest_blocks": honest_blocks, "confirmations_seen": 3 }))
}

#[test]
fn both_chains_begin_at_the_fork() {
    assert_eq!(
        drawn(&race(Phase::Mining, 2, 5), 80),
        [
            "  #12 ┬─pay──■─■         honest: 2 blocks",
            "      └─back─□─□─□─□─□   attacker: 5 blocks, in private",
            "      hash rate: honest 40 % ████  attacker 60 % ██████",
            "",
            "  Bob, the merchant     sees 2 of 3 confirmations; keeps the goods",
            "  Alice, the attacker   3 blocks ahead",
            "",
            "  ■ block   □ private block",
        ]
    );
    let behind = drawn(&race(Phase::Shipped, 5, 3), 80);
    assert_eq!(behind[5], "  Alice, the attacker   2 blocks behind (gives up 10 behind); has the goods");
}

fn with_coins(now: AttackState) -> AttackState {
    let [spent, price] = [100, 50].map(|tally| Amount::from_tally(tally).unwrap());
    let coins = Coins { inputs: 1, spent, price, change: Some(price), back: vec![price; 2] };
    with_fields(&now, &json!({ "coins": coins }))
}

/// The end of a race of 3 blocks against 2 honest ones.
fn ended(replaced: Option<u32>) -> Vec<String> {
    let mut now = with_coins(race(Phase::Publishing, 2, 3));
    see_confirmations(&mut now, 2 - replaced.unwrap_or(0));
    let verdict = now.conclude("node-1", replaced, 1.0, &Params::devnet());
    picture::draw_report(&now.race, &verdict, 80)
}

fn last_screen_of_win(honest_blocks: u32) -> Vec<String> {
    let mut now = with_coins(race(Phase::Publishing, honest_blocks, honest_blocks + 1));
    let verdict = now.conclude("node-1", Some(honest_blocks), 1.0, &Params::devnet());
    picture::draw_last_screen(&now, &verdict, Colours::default(), 80)
}

#[test]
fn the_last_screen_ends_with_the_verdict() {
    let expected = "  #12 ┬─pay──✗─✗─✗     honest: 3 blocks, dropped (40 % of the hash rate)
      └─back─■─■─■─■   attacker: 4 blocks, published (60 %)

  ┌──○ 100, one coin of Alice, spent twice
  ├╌►✗ 50 to Bob, ✗ 50 change           0101010101…010101
  └─►● 50 ● 50 back to Alice            0000000000…000000
  ■ block   ● unspent coin   ○ spent coin   ✗ dropped or lost

Compared with mining openly and paying Bob:
  Alice           +50   took back her payment
  Bob             -50   shipped the goods for nothing
  honest miners  -150   lost 3 block rewards
Alice had 1.5 times the hardware of all others, and risked 4 block rewards.
Every node follows the chain with the most work, no matter who mined it.
Work can undo a payment, but never forge one: that needs the owner's key.

DOUBLE SPEND: Bob has shipped the goods, and Alice has her coin back.
Against a majority, no number of confirmations is safe. Try --share 30%.";
    assert_eq!(last_screen_of_win(3).join("\n"), expected);
}

#[test]
fn the_end_shows_who_has_the_coin() {
    let won = ended(Some(2)).join("\n");
    for part in [
        "honest: 2 blocks, dropped",
        "─pay──✗─✗ ",
        "attacker: 3 blocks, published",
        "┌──○ 100, one coin of Alice, spent twice",
        "├╌►✗ 50 to Bob, ✗ 50 change",
        "└─►● 50 ● 50 back to Alice",
        "has shipped the goods, and the payment is gone",
        "* ×3",
        "■ block   ● unspent coin   ○ spent coin   ✗ dropped or lost   * block reward",
        "Every node follows the chain with the most work",
        "never forge one",
    ] {
        assert!(won.contains(part), "{part}:\n{won}");
    }

    let failed = ended(None).join("\n");
    for part in ["─back─✗─✗─✗ ", "├─►● 50 to Bob", "└╌►✗ 50 ✗ 50 back to Alice", "never forge one"]
    {
        assert!(failed.contains(part), "{part}:\n{failed}");
    }
}

#[test]
fn the_end_shows_the_bill() {
    let bill = |replaced| {
        let lines = ended(replaced).into_iter().skip_while(|line| !line.starts_with("Compared"));
        lines.take_while(|line| !line.starts_with("Every node")).collect::<Vec<_>>()
    };
    assert_eq!(
        bill(Some(2)),
        [
            "Compared with mining openly and paying Bob:",
            "  Alice           +50   took back her payment",
            "  Bob             -50   shipped the goods for nothing",
            "  honest miners  -100   lost 2 block rewards",
            "Alice had 1.5 times the hardware of all others, and risked 3 block rewards.",
        ]
    );
    assert_eq!(
        bill(None),
        [
            "Compared with mining openly and paying Bob:",
            "  Alice          -150   lost 3 block rewards",
            "  Bob               0   keeps the payment",
            "  honest miners     0   keep their rewards",
        ]
    );
}

#[test]
fn every_picture_fits_80_columns() {
    let running = |honest, hers| drawn(&with_coins(race(Phase::Mining, honest, hers)), 80);
    for line in [
        running(500, 0),
        running(500, 510),
        ended(Some(2)),
        ended(None),
        last_screen_of_win(6),
        last_screen_of_win(300),
    ]
    .concat()
    {
        assert!(line.chars().count() <= 80, "{line}");
    }
    assert!(running(500, 0)[0].starts_with("  #12 ┬─pay──+486──■"));
}

#[test]
fn the_longer_chain_is_drawn_longer() {
    let chains = |honest, hers, columns| {
        let lines = drawn(&race(Phase::Mining, honest, hers), columns);
        [0, 1].map(|row| lines[row].chars().skip(7).take_while(|sign| *sign != ' ').collect::<String>())
    };
    assert_eq!(chains(9, 22, 61), ["─pay───+8───■", "─back──+18──□─□─□─□"]);

    for honest in 0..60 {
        for hers in 0..60 {
            let [upper, lower] = chains(honest, hers, 80).map(|chain| chain.chars().count());
            assert_eq!(upper.cmp(&lower), honest.cmp(&hers), "{honest} against {hers}");
        }
    }
}

#[test]
fn the_state_survives_json() {
    let mut now = AttackState::new(terms(0.6, 3, None), 0.5, 7);
    now.end_early(json!("the disk is full"));
    assert_eq!(serde_json::from_value::<AttackState>(json!(now)).expect("a state"), now);
}

#[test]
fn a_copy_has_the_chain_but_no_secrets() {
    let dir = tempfile::tempdir().unwrap();
    let from = dir.path().join("honest");
    let to = dir.path().join("attacker");
    let chain = ["genesis", "index/keyspaces/1/tables/0", "blocks/blocks-00000.dat"];
    let others = ["node.key", ".cookie", "mempool.dat"];
    for name in chain.iter().chain(&others) {
        std::fs::create_dir_all(from.join(name).parent().unwrap()).unwrap();
        std::fs::write(from.join(name), name).unwrap();
    }

    crate::files::copy::copy_chain(&from, &to).unwrap();
    assert_eq!(chain.map(|name| std::fs::read_to_string(to.join(name)).unwrap()), chain);
    assert_eq!(others.map(|name| to.join(name).exists()), [false; 3]);
}

#[test]
fn bob_never_sees_four_of_three() {
    let mut now = race(Phase::Mining, 4, 1);
    see_confirmations(&mut now, 4);

    let lines = drawn(&now, 80);
    assert_eq!(lines[4], "  Bob, the merchant     sees 4 confirmations; is ready to ship");
}

#[test]
fn only_a_timed_out_read_is_repeated() {
    // The calls never use this client.
    let node = NamedNode::new("node-1", Client::new("unused.invalid", Auth::None));
    let timeout = || ClientError::Timeout { url: String::new(), limit: "global".to_owned() };
    let refusal = || ClientError::Unreachable { url: String::new(), reason: "connection refused".to_owned() };
    let attempts = |error: fn() -> ClientError, failures: u32| {
        let count = Cell::new(0);
        let answer = node.read(|_| if count.replace(count.get() + 1) < failures { Err(error()) } else { Ok(()) });
        answer.map(|()| count.get()).map_err(|_| count.get())
    };

    assert_eq!(attempts(timeout, 1), Ok(2));
    assert_eq!(attempts(timeout, 100), Err(2));
    assert_eq!(attempts(refusal, 1), Err(1));
}
