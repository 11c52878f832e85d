use std::collections::BTreeSet;

use serde_json::json;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::bill::Bill;
use super::formula::{probability, terms};
use super::lessons::{advice, luck, other_share};
use super::{AttackState, Chains, Coins, Phase, PrivateBlock, Step, Terms};

const FORK: u32 = 10;

fn hash(byte: u8) -> BlockHash {
    BlockHash::from_bytes([byte; 32])
}

fn work(height: u32) -> Work {
    let mut bytes = [0; 32];
    bytes[28..].copy_from_slice(&height.to_be_bytes());
    Work::from_be_bytes(bytes)
}

/// The merchant waits for 2 confirmations.
const TERMS: Terms = Terms { share: 0.6, confirmations: 2, give_up_at: 3 };

/// An attack that has just paid the merchant.
fn paid(terms: Terms) -> AttackState {
    let mut attack = AttackState::new(terms, 0.9, 0);
    attack.race.start_at(Height::new(FORK), hash(10));
    attack.paid(&paying(&["49.9999974", "50"]), &paying(&["99.9999978"]));
    attack
}

/// Both chains with these numbers of blocks above the fork. Every honest block confirms the payment.
fn chains(honest: u8, own: u8) -> Chains {
    let height = |blocks: u8| FORK + u32::from(blocks);
    let block = |number: u8| PrivateBlock {
        hash: hash(100 + number),
        prev: hash(99 + number),
        height: Height::new(height(number)),
    };
    Chains {
        honest: (Height::new(height(honest)), work(height(honest))),
        best_honest_height: Height::new(height(honest)),
        best_honest_work: work(height(honest)),
        confirmations: honest.into(),
        blocks: (1..=own).map(block).collect(),
        work: work(height(own)),
        published: Some(false),
    }
}

/// Shows these chains to the race, and ships and publishes if that is due. Returns the last step.
fn step(attack: &mut AttackState, chains: Chains) -> Step {
    attack.race.see(chains);
    if attack.race.due() == Step::Ship {
        attack.ship();
    }

    let step = attack.race.due();
    if step == Step::Publish {
        attack.publish();
    }
    step
}

/// An attack in this phase, before any block.
fn in_phase(phase: Phase) -> AttackState {
    let mut record = json!(paid(TERMS));
    record["phase"] = json!(phase);
    if phase == Phase::Publishing {
        record["blocks"] = json!(chains(2, 3).blocks);
    }
    serde_json::from_value(record).unwrap()
}

#[test]
fn the_phase_and_chains_decide_what_is_due() {
    let table = [
        ("nothing has happened", Phase::Preparing, Chains::default(), Step::Pay),
        ("no block yet", Phase::Paying, chains(0, 0), Step::Wait),
        ("she leads, but Bob waits", Phase::Mining, chains(1, 3), Step::Wait),
        ("enough confirmations", Phase::Mining, chains(2, 0), Step::Ship),
        ("Bob ships before she publishes", Phase::Mining, chains(2, 3), Step::Ship),
        ("Bob ships before she gives up", Phase::Mining, chains(3, 0), Step::Ship),
        ("far behind, and Bob waits", Phase::Mining, Chains { confirmations: 1, ..chains(3, 0) }, Step::GiveUp),
        ("a tie", Phase::Shipped, chains(2, 2), Step::Wait),
        ("longer, with more work", Phase::Shipped, chains(2, 3), Step::Publish),
        ("only longer", Phase::Shipped, Chains { work: work(12), ..chains(2, 3) }, Step::Wait),
        ("only more work", Phase::Shipped, Chains { work: work(99), ..chains(2, 2) }, Step::Wait),
        ("just within her limit", Phase::Shipped, chains(3, 1), Step::Wait),
        ("at her limit", Phase::Shipped, chains(4, 1), Step::GiveUp),
        ("no node has her branch", Phase::Publishing, chains(2, 3), Step::Wait),
        ("some nodes have it", Phase::Publishing, Chains { published: None, ..chains(2, 3) }, Step::Wait),
        ("all nodes have it", Phase::Publishing, Chains { published: Some(true), ..chains(2, 3) }, Step::Judge),
        ("her node has left it", Phase::Publishing, chains(4, 0), Step::Judge),
        ("in public she does not give up", Phase::Publishing, chains(9, 3), Step::Wait),
        ("it is over", Phase::Done, chains(9, 0), Step::Wait),
    ];
    for (case, phase, chains, expected) in table {
        let mut race = in_phase(phase).race;
        race.see(chains);
        assert_eq!(race.due(), expected, "{case}");
    }
}

#[test]
fn she_publishes_after_the_goods_are_shipped() {
    let mut attack = paid(TERMS);
    assert_eq!(step(&mut attack, chains(1, 3)), Step::Wait);
    assert!(!attack.race.has_shipped(), "two blocks ahead, but the merchant waits");
    assert_eq!(step(&mut attack, chains(2, 3)), Step::Publish);
    assert!(attack.race.has_shipped());
    assert_eq!(step(&mut attack, Chains { published: None, ..chains(2, 4) }), Step::Wait, "some nodes have her chain");
    assert_eq!(step(&mut attack, Chains { published: Some(true), ..chains(5, 4) }), Step::Judge);
    attack.conclude("node-1", Some(2), 1.0, &Params::devnet());
    let verdict = attack.race.verdict().expect("it is over");
    assert_eq!((verdict.double_spent, verdict.honest_blocks, verdict.attacker_blocks), (true, 2, 4));
    assert_eq!(json!(attack)["payment_height"], FORK + 1);
    assert_eq!(
        (attack.race.phase(), attack.narration.story().len()),
        (Phase::Done, 5),
        "a line for each phase after the first"
    );
}

#[test]
fn she_needs_more_blocks_and_more_work() {
    let mut attack = paid(TERMS);
    assert_eq!(step(&mut attack, Chains { work: work(99), ..chains(2, 2) }), Step::Wait, "her blocks were harder");
    assert_eq!(step(&mut attack, Chains { work: work(12), ..chains(2, 3) }), Step::Wait, "her blocks were easier");

    let mut with_unrelayed_block = chains(2, 3);
    with_unrelayed_block.add_honest_tip(Height::new(13), work(13));
    assert_eq!(step(&mut attack, with_unrelayed_block), Step::Wait);
    assert_eq!(step(&mut attack, chains(3, 4)), Step::Publish);
}

/// The expected numbers follow from the closed form of Grunspan and Pérez-Marco.
#[test]
fn bob_learns_how_long_to_wait() {
    for (percent, needed) in [(10, 6), (20, 13), (30, 32), (45, 539), (49, 13_533)] {
        let expected = format!("Against {percent} %, Bob needs {needed} confirmations to keep his risk below 0.1 %.");
        assert_eq!(advice(f64::from(percent) / 100.0).to_string(), expected);
    }
    assert_eq!(advice(0.499).to_string(), "So close to one half, even 100000 confirmations are not safe.");
    assert_eq!(advice(0.5).to_string(), "Against one half, no number of confirmations is safe.");
    assert_eq!(advice(0.51).to_string(), "Against a majority, no number of confirmations is safe.");
}

#[test]
fn a_share_close_to_the_plan_is_not_mentioned() {
    assert_eq!(other_share(0.6, 0.59), None);
    assert!(other_share(0.9, 0.657).unwrap().to_string().starts_with("Alice computed 66 % of all hashes, not 90 %."));
}

#[test]
fn only_an_unlikely_result_is_called_luck() {
    let said = |share, has_won| luck(probability(&terms(share, 3, None)), has_won).map(|said| said.to_string());
    assert_eq!(said(0.6, false).unwrap(), "Alice was unlucky: this happens once in 110 attacks.");
    assert_eq!(said(0.25, true).unwrap(), "Alice was lucky: this happens once in 11 attacks.");
    assert_eq!(said(0.99, false).unwrap(), "Alice was unlucky: this happens less than once in a million attacks.");
    assert_eq!([said(0.6, true), said(0.25, false), said(0.45, true)], [None, None, None]);
}

#[test]
fn she_gives_up_far_behind() {
    let mut attack = paid(TERMS);
    assert_eq!(step(&mut attack, chains(3, 1)), Step::Wait);
    assert_eq!(step(&mut attack, chains(4, 1)), Step::GiveUp);
    attack.conclude("node-1", None, 1.0, &Params::devnet());
    let end = attack.narration.story().last().expect("a line").to_string();
    assert!(end.starts_with("NO DOUBLE SPEND: Alice is 3 blocks behind and gives up. On node-1"), "{end}");
    let told = serde_json::to_value(&attack).expect("JSON");
    assert_eq!(told["story"][3], end, "programs read English lines");
    assert_eq!(told["story_said"][3]["values"]["behind"], 3, "and pages get the values");
}

#[test]
fn she_gives_up_behind_any_honest_node() {
    let mut partition = chains(2, 3);
    partition.add_honest_tip(Height::new(16), work(16));
    assert_eq!(step(&mut paid(TERMS), partition), Step::GiveUp);
}

#[test]
fn late_blocks_may_beat_a_published_chain() {
    let mut attack = paid(TERMS);
    assert_eq!(step(&mut attack, chains(2, 3)), Step::Publish);
    assert_eq!(step(&mut attack, chains(3, 3)), Step::Wait, "it goes on in public");
    assert_eq!(step(&mut attack, Chains { blocks: chains(4, 0).blocks, ..chains(4, 3) }), Step::Judge);
    assert_eq!((attack.race.honest_blocks(), attack.race.attacker_blocks()), (4, 3), "her node has left her chain");
}

/// The phase that is due, unless the lecturer has allowed it.
fn question(attack: &AttackState) -> Option<Phase> {
    attack.race.due().phase().filter(|next| !attack.pacing.allows(*next))
}

#[test]
fn each_phase_waits_for_the_lecturer_once() {
    let mut attack = paid(TERMS);
    attack.pacing.allow(Phase::Paying);
    attack.race.see(chains(2, 3));
    assert_eq!(question(&attack), Some(Phase::Shipped));
    attack.race.see(chains(2, 3));
    assert_eq!(question(&attack), Some(Phase::Shipped));

    attack.pacing.allow(Phase::Shipped);
    assert_eq!(question(&attack), None);
    attack.ship();
    assert_eq!(question(&attack), Some(Phase::Publishing));

    attack.pacing.allow(Phase::Publishing);
    assert_eq!(question(&attack), None);
    assert_eq!(step(&mut attack, chains(3, 3)), Step::Wait, "the others have overtaken her");
    assert_eq!(step(&mut attack, chains(3, 4)), Step::Publish);
}

#[test]
fn the_race_begins_with_the_payment_in_a_block() {
    let mut attack = paid(TERMS);
    attack.race.see(Chains { confirmations: 0, ..chains(1, 0) });
    assert!(!attack.race.has_begun());
    attack.race.start_at(Height::new(FORK + 1), hash(50));
    assert!(attack.race.has_begun() && attack.race.honest_blocks() == 0);
}

/// The bill of an attack that ends with the chains as they are, if the reward of 50 TALLY halves this often.
fn bill_of(mut attack: AttackState, replaced: Option<u32>, halving_interval: u32) -> Bill {
    let params = Params { subsidy: Amount::from_tally(50).unwrap(), halving_interval, ..Params::devnet() };
    attack.conclude("node-1", replaced, 1.0, &params).bill
}

/// The gains of Alice, Bob and the honest miners, in TALLY.
fn gains(bill: &Bill) -> [f64; 3] {
    [&bill.alice, &bill.bob, &bill.honest_miners].map(|item| item.net as f64 / 1e8)
}

fn remarks(bill: &Bill) -> Vec<String> {
    bill.remarks.iter().map(ToString::to_string).collect()
}

/// Alice has published 4 blocks against 3.
fn published(share: f64) -> AttackState {
    let mut attack = paid(Terms { share, ..TERMS });
    assert_eq!(step(&mut attack, chains(3, 4)), Step::Publish);
    attack
}

#[test]
fn a_success_gains_only_the_payment() {
    let bill = bill_of(published(0.6), Some(3), 0);
    assert_eq!(gains(&bill), [50.0, -50.0, -150.0]);
    assert_eq!(remarks(&bill), ["Alice had 1.5 times the hardware of all others, and risked 4 block rewards."]);
}

#[test]
fn the_bill_follows_the_halvings() {
    // Block 11 pays 25 TALLY, and blocks 12 to 14 pay 12.5.
    let bill = bill_of(published(0.6), Some(3), 6);
    assert_eq!(gains(&bill), [50.0, -50.0, -50.0]);
    assert_eq!(bill.risked.short(), "62.5");
}

#[test]
fn one_half_is_not_a_majority() {
    let bill = bill_of(published(0.5), Some(3), 0);
    assert_eq!(remarks(&bill), ["Alice had 50 % of the hardware, and risked 4 block rewards."]);
}

#[test]
fn giving_up_costs_her_rewards() {
    let mut attack = paid(TERMS);
    assert_eq!(step(&mut attack, chains(5, 2)), Step::GiveUp);

    let bill = bill_of(attack, None, 0);
    assert_eq!(gains(&bill), [-100.0, 0.0, 0.0]);
    assert_eq!(bill.alice.reason.to_string(), "lost 2 block rewards");
    assert_eq!(bill.bob.reason.to_string(), "keeps the payment");
    assert!(bill.remarks.is_empty());
}

#[test]
fn she_may_give_up_before_bob_ships() {
    let mut attack = paid(Terms { confirmations: 6, ..TERMS });
    assert_eq!(step(&mut attack, chains(3, 0)), Step::GiveUp);

    let bill = bill_of(attack, None, 0);
    assert_eq!(gains(&bill), [0.0; 3]);
    assert_eq!(bill.alice.reason.to_string(), "found no block, so she lost no reward");
    assert_eq!(bill.bob.reason.to_string(), "keeps the payment, and has yet to ship");
}

fn paying(values: &[&str]) -> Transaction {
    let output = |value: &&str| Output { value: value.parse().unwrap(), lock: LockHash::from_bytes([1; 32]) };
    Transaction::coinbase(Height::GENESIS, b"", values.iter().map(output).collect())
}

#[test]
fn the_coins_are_shown_without_their_fees() {
    let coins = Coins::of(&paying(&["47.4999948", "50"]), &paying(&["50", "47.4999948"]));
    let values = [coins.spent, coins.price, coins.change.unwrap(), coins.back[0], coins.back[1]];
    assert_eq!(values.map(Amount::short), ["97.5", "50", "47.5", "50", "47.5"]);
    assert_eq!(Coins::of(&paying(&["50"]), &paying(&["50"])).change, None);
}

/// The keys of `attack.json`, which pages and programs read.
const KEYS: &str = "allowed attacker_blocks blocks coins confirmations confirmations_seen conflict fork_hash \
    fork_height give_up_at honest_blocks is_paused measured_share node payment payment_height payment_said phase \
    probability_by_theory share started_ms story story_said verdict waits_for waits_for_enter";

#[test]
fn the_record_has_exactly_these_keys() {
    let record = json!(AttackState::default());
    let keys: BTreeSet<&str> = record.as_object().unwrap().keys().map(String::as_str).collect();
    assert_eq!(keys, KEYS.split(' ').collect());
}

#[test]
fn a_record_is_read_without_loss() {
    let mut attack = published(0.6);
    attack.conclude("node-1", Some(3), 1.5, &Params::devnet());

    let mut record = json!(attack);
    record["started_ms"] = json!(7);
    record["node"] = json!({ "name": "attacker", "rpc": "" });
    record["measured_share"] = json!(0.5);
    record["payment_said"] = json!({ "key": "story.payment-gone" });
    record["is_paused"] = json!(true);
    record["waits_for"] = json!("shipped");
    record["waits_for_enter"] = json!("done");

    let read: AttackState = serde_json::from_str(&record.to_string()).unwrap();
    assert_eq!(json!(read), record);
}

#[test]
fn an_old_record_keeps_its_english_story() {
    assert_eq!(serde_json::from_str::<AttackState>("{}").unwrap(), AttackState::default());

    let read: AttackState = serde_json::from_str(r#"{ "phase": "mining", "story": ["Alice mines."] }"#).unwrap();
    let record = json!(read);
    assert_eq!(record["phase"], "mining");
    assert_eq!(record["story"], json!(["Alice mines."]));
}
