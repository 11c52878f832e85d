use Coins::{Back, None as Nothing, Paid, Taken};
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::keys::PublicKey;
use tally_primitives::spending::{Preimage, SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::{
    ACCEPTANCE, Acceptance, Chain, OFFER, Offer, Proposal, Role, SwapState, SwapStep, SwapWait, blocks_needed,
    claim_step, next_step,
};
use crate::contracts::ContractView;
use crate::contracts::Setback;
use crate::files::armour;
use crate::payments::partial::PartialInput;

const SECRET: Preimage = Preimage::from_bytes([5; 32]);
/// Refund heights: the first payment's is the later one.
const FIRST: u32 = 100;
const SECOND: u32 = 50;

fn state(role: Role) -> SwapState {
    let proposal = |id: u8, refund_height| Proposal {
        genesis: BlockHash::from_bytes([id; 32]),
        amount: Amount::from_notches(1000 * u64::from(id)),
        refund_height: Height::new(refund_height),
        key: PublicKey::from_bytes([id; 32]),
    };
    let offer = Offer { hash: SECRET.hash(), first: proposal(1, FIRST), second: proposal(2, SECOND) };
    let key = PublicKey::from_bytes([9; 32]);
    SwapState {
        role,
        give_wallet: "a".into(),
        get_wallet: "b".into(),
        confirmations: 2,
        secret: (role == Role::Initiator).then_some(SECRET),
        acceptance: Some(Acceptance { offer: offer.clone(), first_key: key, second_key: key }),
        offer,
        funding: None,
        claim: None,
        refund: None,
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Coins {
    None,
    /// Paid into the block of this height.
    Paid(u32),
    /// Taken with the secret, this deep in the chain.
    Taken(u32),
    /// Taken back, this deep in the chain.
    Back(u32),
}

fn chain(tip: u32, coins: Coins, amount: u64) -> Chain {
    let spending = |preimages| Transaction {
        version: CURRENT_VERSION,
        inputs: vec![Input {
            outpoint: OutPoint { txid: Txid::ZERO, index: 0 },
            witness: Witness { policy: SpendingPolicy::Opaque(LockHash::ZERO), signatures: Vec::new(), preimages },
        }],
        outputs: Vec::new(),
        memo: Vec::new(),
    };
    let coin = |height| PartialInput {
        outpoint: OutPoint { txid: Txid::ZERO, index: 0 },
        spent: Output { value: Amount::from_notches(amount), lock: LockHash::ZERO },
        height: Some(Height::new(height)),
        policy: SpendingPolicy::Opaque(LockHash::ZERO),
    };
    let mut view = ContractView { tip: Height::new(tip), ..ContractView::default() };
    match coins {
        Nothing => {}
        Paid(height) => view.unspent = vec![coin(height)],
        Taken(depth) => view.spent_by = vec![(spending(vec![SECRET]), depth)],
        Back(depth) => view.spent_by = vec![(spending(Vec::new()), depth)],
    }
    if let Taken(0) | Back(0) = coins {
        view.contested = vec![(coin(1), Txid::ZERO)];
    }
    Chain { view, spacing_seconds: 0, half_life_seconds: None, margin: 6 }
}

#[test]
fn every_situation_has_its_step() {
    use Role::{Initiator, Responder};
    // The first network's tip and payment, the second's, and what to do.
    let table = [
        (Initiator, (10, Nothing), (10, Nothing), SwapStep::Fund),
        (Initiator, (90, Nothing), (10, Nothing), SwapStep::Expired),
        (Initiator, (10, Nothing), (45, Nothing), SwapStep::Expired),
        (Initiator, (11, Paid(11)), (10, Nothing), SwapStep::Wait(SwapWait::PartnersPayment)),
        // Not deep enough, then deep enough.
        (Initiator, (12, Paid(11)), (12, Paid(12)), SwapStep::Wait(SwapWait::PartnersPayment)),
        (Initiator, (12, Paid(11)), (13, Paid(12)), SwapStep::Claim(SECRET)),
        // Too late to show the secret: the partner could take both.
        (Initiator, (12, Paid(11)), (42, Paid(12)), SwapStep::Claim(SECRET)),
        (Initiator, (12, Paid(11)), (44, Paid(12)), SwapStep::Wait(SwapWait::RefundHeight)),
        (Initiator, (99, Paid(11)), (60, Paid(12)), SwapStep::Refund),
        (Initiator, (98, Paid(11)), (60, Back(0)), SwapStep::Wait(SwapWait::RefundHeight)),
        (Initiator, (98, Paid(11)), (60, Back(3)), SwapStep::Wait(SwapWait::RefundHeight)),
        (Initiator, (99, Paid(11)), (60, Back(3)), SwapStep::Refund),
        (Initiator, (99, Back(0)), (60, Back(3)), SwapStep::Wait(SwapWait::Confirmation)),
        (Initiator, (100, Back(1)), (60, Back(3)), SwapStep::Refunded),
        (Initiator, (13, Paid(11)), (13, Taken(0)), SwapStep::Wait(SwapWait::Confirmation)),
        (Initiator, (13, Paid(11)), (14, Taken(1)), SwapStep::Done),
        // It has the partner's coins, so it does not take its own back, though it could.
        (Initiator, (120, Paid(11)), (14, Taken(1)), SwapStep::Done),
        (Responder, (10, Nothing), (10, Nothing), SwapStep::Wait(SwapWait::PartnersPayment)),
        (Responder, (11, Paid(11)), (10, Nothing), SwapStep::Wait(SwapWait::PartnersPayment)),
        (Responder, (12, Paid(11)), (10, Nothing), SwapStep::Fund),
        // The first time lock would end too soon after the second.
        (Responder, (60, Paid(11)), (10, Nothing), SwapStep::Expired),
        (Responder, (12, Paid(11)), (13, Paid(12)), SwapStep::Wait(SwapWait::PartnersClaim)),
        (Responder, (12, Paid(11)), (13, Taken(0)), SwapStep::Claim(SECRET)),
        (Responder, (99, Paid(11)), (13, Taken(9)), SwapStep::Claim(SECRET)),
        (Responder, (12, Taken(0)), (13, Taken(1)), SwapStep::Wait(SwapWait::Confirmation)),
        (Responder, (12, Taken(1)), (13, Taken(1)), SwapStep::Done),
        // An unconfirmed refund can still be outbid.
        (Responder, (99, Back(0)), (13, Taken(9)), SwapStep::Claim(SECRET)),
        (Responder, (100, Back(1)), (13, Taken(9)), SwapStep::Lost),
        // Nobody has taken it back: the node is behind.
        (Responder, (10, Nothing), (13, Taken(9)), SwapStep::Wait(SwapWait::PartnersPayment)),
        (Responder, (12, Paid(11)), (48, Paid(12)), SwapStep::Wait(SwapWait::PartnersClaim)),
        (Responder, (12, Paid(11)), (49, Paid(12)), SwapStep::Refund),
        (Responder, (12, Paid(11)), (50, Back(1)), SwapStep::Refunded),
    ];
    for (number, (role, first, second, expected)) in table.into_iter().enumerate() {
        let (first, second) = (chain(first.0, first.1, 1000), chain(second.0, second.1, 2000));
        let (give, get) = match role {
            Role::Initiator => (first, second),
            Role::Responder => (second, first),
        };
        assert_eq!(next_step(&state(role), &give, &get), expected, "row {number}");
    }
}

#[test]
fn a_sent_payment_is_awaited_after_its_deadline() {
    for (role, give, get) in [
        (Role::Initiator, chain(90, Nothing, 0), chain(10, Nothing, 0)),
        (Role::Responder, chain(10, Nothing, 0), chain(60, Paid(11), 1000)),
    ] {
        let mut state = state(role);
        assert_eq!(next_step(&state, &give, &get), SwapStep::Expired);
        state.funding = Some(Transaction::coinbase(Height::GENESIS, &[], Vec::new()));
        assert_eq!(next_step(&state, &give, &get), SwapStep::Wait(SwapWait::OwnPayment));
    }
}

#[test]
fn too_small_a_payment_does_not_count() {
    let step = next_step(&state(Role::Initiator), &chain(12, Paid(11), 1000), &chain(20, Paid(12), 1999));
    assert_eq!(step, SwapStep::Wait(SwapWait::PartnersPayment));
}

#[test]
fn small_coins_of_others_change_nothing() {
    let dust = chain(12, Paid(11), 999).view.unspent[0].clone();
    // Not this side's payment.
    let mut give = chain(12, Nothing, 0);
    give.view.unspent = vec![dust.clone()];
    assert_eq!(next_step(&state(Role::Initiator), &give, &chain(12, Nothing, 0)), SwapStep::Fund);
    // These are not the partner's payment, however many there are.
    let mut get = chain(13, Nothing, 0);
    get.view.unspent = vec![dust.clone(); 3];
    let step = next_step(&state(Role::Initiator), &chain(12, Paid(11), 1000), &get);
    assert_eq!(step, SwapStep::Wait(SwapWait::PartnersPayment));
    assert_eq!(get.view.payment(Amount::from_notches(2000)), None);
    // Only the partner's payment is taken among them.
    let payment = chain(13, Paid(12), 2000).view.unspent[0].clone();
    get.view.unspent = vec![dust.clone(), payment.clone(), dust];
    assert_eq!(next_step(&state(Role::Initiator), &chain(12, Paid(11), 1000), &get), SwapStep::Claim(SECRET));
    assert_eq!(get.view.payment(Amount::from_notches(2000)), Some(&payment));
}

/// An initiator that has sent its payment: the contract holds this much.
fn funded(notches: u64) -> SwapState {
    let output = Output { value: Amount::from_notches(notches), lock: LockHash::ZERO };
    SwapState { funding: Some(Transaction::coinbase(Height::GENESIS, &[], vec![output])), ..state(Role::Initiator) }
}

#[test]
fn a_payment_below_the_agreement_is_refunded() {
    let state = funded(999);
    let step = |tip, coins| next_step(&state, &chain(tip, coins, 999), &chain(12, Nothing, 0));
    assert_eq!(step(12, Paid(11)), SwapStep::Wait(SwapWait::Underpaid));
    assert_eq!(step(99, Paid(11)), SwapStep::Refund);
    assert_eq!(step(99, Back(0)), SwapStep::Wait(SwapWait::Confirmation));
    assert_eq!(step(100, Back(1)), SwapStep::Refunded);
    // Whatever the partner pays against it can be taken.
    assert_eq!(next_step(&state, &chain(12, Paid(11), 999), &chain(13, Paid(12), 2000)), SwapStep::Claim(SECRET));
}

#[test]
fn later_payments_to_the_contract_are_refunded() {
    let mut give = chain(100, Back(1), 0);
    give.view.unspent = chain(100, Paid(98), 5000).view.unspent;
    assert_eq!(next_step(&funded(1000), &give, &chain(60, Nothing, 0)), SwapStep::Refund);
    // Except coins that are not worth their fee.
    give.view.unspent = chain(100, Paid(98), 299).view.unspent;
    assert_eq!(next_step(&funded(1000), &give, &chain(60, Nothing, 0)), SwapStep::Refunded);
}

#[test]
fn a_claim_needs_only_the_other_chain() {
    let mut initiator = funded(1000);
    let step = |state: &SwapState, tip, coins| claim_step(state, &chain(tip, coins, 2000));
    assert_eq!(step(&initiator, 12, Paid(12)), None, "not deep enough");
    assert_eq!(step(&initiator, 13, Paid(12)), Some(SwapStep::Claim(SECRET)));
    assert_eq!(step(&initiator, 44, Paid(12)), None, "too late to show the secret");
    assert_eq!(step(&initiator, 13, Taken(0)), Some(SwapStep::Wait(SwapWait::Confirmation)));
    assert_eq!(step(&initiator, 14, Taken(1)), None);
    initiator.claim = Some(Transaction::coinbase(Height::GENESIS, &[], Vec::new()));
    assert_eq!(step(&initiator, 49, Back(0)), Some(SwapStep::Claim(SECRET)));
    // Nothing was paid yet.
    assert_eq!(step(&state(Role::Initiator), 13, Paid(12)), None);
    // The responder learns the secret on this side's chain.
    let mut responder = state(Role::Responder);
    assert_eq!(claim_step(&responder, &chain(13, Paid(11), 1000)), None);
    responder.secret = Some(SECRET);
    assert_eq!(claim_step(&responder, &chain(13, Paid(11), 1000)), Some(SwapStep::Claim(SECRET)));
}

#[test]
fn an_empty_payment_is_never_found() {
    let mut state = state(Role::Responder);
    state.offer.first.amount = Amount::ZERO;
    assert!(state.offer.check_amounts().is_err());
    assert_eq!(
        next_step(&state, &chain(10, Nothing, 0), &chain(10, Nothing, 0)),
        SwapStep::Wait(SwapWait::PartnersPayment)
    );
}

#[test]
fn a_smaller_coin_taken_is_not_the_payment() {
    let mut get = chain(14, Taken(1), 0);
    get.view.unspent = chain(14, Paid(12), 2000).view.unspent;
    assert_eq!(next_step(&state(Role::Initiator), &chain(13, Paid(11), 1000), &get), SwapStep::Claim(SECRET));
}

#[test]
fn a_revealed_secret_is_used_even_late() {
    let mut state = state(Role::Initiator);
    let (give, get) = (chain(12, Paid(11), 1000), chain(47, Paid(12), 2000));
    assert_eq!(next_step(&state, &give, &get), SwapStep::Wait(SwapWait::RefundHeight));
    state.claim = Some(Transaction::coinbase(Height::GENESIS, &[], Vec::new()));
    assert_eq!(next_step(&state, &give, &get), SwapStep::Claim(SECRET));
    // The partner's refund has replaced the claim in the mempools.
    assert_eq!(next_step(&state, &give, &chain(49, Back(0), 2000)), SwapStep::Claim(SECRET));
}

#[test]
fn a_secret_beside_a_refund_is_no_claim() {
    // The partner's refund spends a coin of the partner's own as well, under the same hash.
    let with_decoy = |mut refunded: Chain| {
        let mut decoy = chain(0, Taken(0), 0).view.spent_by[0].0.inputs[0].clone();
        decoy.witness.policy = SpendingPolicy::Preimage(SECRET.hash());
        refunded.view.spent_by[0].0.inputs.push(decoy);
        refunded
    };
    let mut initiator = state(Role::Initiator);
    initiator.claim = Some(Transaction::coinbase(Height::GENESIS, &[], Vec::new()));
    let get = with_decoy(chain(49, Back(0), 2000));
    assert_eq!(next_step(&initiator, &chain(12, Paid(11), 1000), &get), SwapStep::Claim(SECRET));
    let get = with_decoy(chain(99, Back(0), 1000));
    assert_eq!(next_step(&state(Role::Responder), &chain(13, Taken(9), 2000), &get), SwapStep::Claim(SECRET));
}

/// A chain of a block a minute like mainnet's, and one of a block every ten seconds like testnet's.
fn paced_chains() -> [Chain; 2] {
    [(60, 7200, 30), (10, 600, 180)].map(|(spacing_seconds, half_life, margin)| Chain {
        spacing_seconds,
        half_life_seconds: Some(half_life),
        margin,
        ..chain(0, Nothing, 0)
    })
}

#[test]
fn time_is_compared_across_networks() {
    let [main, test] = paced_chains();
    // 60 blocks of 10 s are 10 blocks of 60 s; both half-lives together are 130 of these.
    assert_eq!(blocks_needed(60, &main, &test), 10 + 130 + 60);
    assert_eq!(blocks_needed(10, &test, &main), 60 + 780 + 360);
    // Blocks on demand have no pace.
    assert_eq!(blocks_needed(10, &chain(0, Nothing, 0), &main), 10 + 12);
    // If the difficulty is constant, nothing slows a chain down.
    let constant = Chain { half_life_seconds: None, ..main };
    assert_eq!(blocks_needed(100, &constant, &constant), 300 + 60);
}

/// The average times of blocks if the hash rate is `factor` times its former value.
fn block_times(chain: &Chain, factor: f64) -> impl Iterator<Item = f64> {
    let spacing = f64::from(chain.spacing_seconds);
    let half_life = f64::from(chain.half_life_seconds.unwrap());
    (0u32..).scan(0.0, move |time, blocks| {
        let lead = f64::from(blocks) * spacing - *time;
        *time += spacing * (lead / half_life).exp2() / factor;
        Some(*time)
    })
}

/// Otherwise the initiator could take the first payment back and then claim the second.
#[test]
fn the_first_lock_always_outlives_the_second() {
    let [main, test] = &paced_chains();
    for (first, second) in [(main, main), (main, test), (test, main)] {
        for second_left in [2 * second.margin, 720, 10_000] {
            let end = block_times(second, 0.5).nth(second_left as usize - 1).unwrap();
            let found = block_times(first, 2.0).take_while(|time| *time <= end).count();
            let left = blocks_needed(second_left, first, second) as usize - found;
            assert!(left >= 2 * first.margin as usize, "{left} blocks are left after {second_left}");
        }
    }
}

#[test]
fn messages_and_state_are_read_back() {
    let state = state(Role::Responder);
    assert_eq!(armour::read::<Offer>(OFFER, &armour::write(OFFER, &state.offer)).as_ref(), Ok(&state.offer));
    let acceptance = state.acceptance.clone().unwrap();
    assert_eq!(armour::read::<Acceptance>(ACCEPTANCE, &armour::write(ACCEPTANCE, &acceptance)), Ok(acceptance));
    let mut state = state;
    state.funding = Some(Transaction::coinbase(Height::new(3), b"x", Vec::new()));
    let text = serde_json::to_string(&state).unwrap();
    assert_eq!(serde_json::from_str::<SwapState>(&text).unwrap(), state);
    // The two contracts mirror each other, and differ.
    let [give, get] = state.policies().unwrap();
    assert_ne!(give.hash(), get.hash());
    assert!(give.check_limits().is_ok() && get.check_limits().is_ok());
}

/// Generates the README's table from [`next_step`].
#[test]
fn the_readme_shows_every_situation() {
    let situations = [
        ("nothing", "nothing", (10, Nothing), (10, Nothing)),
        ("Alice's payment", "nothing", (12, Paid(11)), (12, Nothing)),
        ("Alice's payment", "Bob's payment", (13, Paid(11)), (13, Paid(12))),
        ("Alice's payment", "Alice takes it", (13, Paid(11)), (14, Taken(0))),
        ("Bob takes it", "Alice has taken it", (13, Taken(0)), (14, Taken(1))),
        ("Bob has taken it", "Alice has taken it", (14, Taken(1)), (15, Taken(2))),
        ("Alice's payment", "nothing, and it is too late", (60, Paid(11)), (50, Nothing)),
        ("Alice's payment, and her lock is over", "nothing", (99, Paid(11)), (90, Nothing)),
        ("Alice's payment", "Bob's payment, and his lock is over", (60, Paid(11)), (49, Paid(12))),
        ("Alice has it back", "Bob has it back", (100, Back(1)), (90, Back(20))),
        ("Alice has it back", "Alice has taken it", (100, Back(1)), (90, Taken(50))),
    ];
    let says = |step| match step {
        SwapStep::Fund => "pays",
        SwapStep::Claim(_) => "takes the partner's coins",
        SwapStep::Refund => "takes its own coins back",
        SwapStep::Wait(SwapWait::PartnersPayment) => "waits for the partner's payment",
        SwapStep::Wait(SwapWait::PartnersClaim) => "waits for the partner to take the coins",
        SwapStep::Wait(SwapWait::RefundHeight) => "waits for the end of its lock",
        SwapStep::Wait(SwapWait::Confirmation) => "waits for a block",
        SwapStep::Done => "done",
        SwapStep::Refunded => "over: the coins are back",
        SwapStep::Expired => "over: nothing was paid",
        SwapStep::Lost => "**has lost**",
        SwapStep::Wait(_) | SwapStep::Cancelled => panic!("no chain alone leads to {step:?}"),
    };
    let mut table =
        "| on the first network | on the second | Alice's wallet | Bob's wallet |\n|---|---|---|---|\n".to_owned();
    for (first_text, second_text, first, second) in situations {
        let [first, second] = [chain(first.0, first.1, 1000), chain(second.0, second.1, 2000)];
        let alice = says(next_step(&state(Role::Initiator), &first, &second));
        let bob = says(next_step(&state(Role::Responder), &second, &first));
        table += &format!("| {first_text} | {second_text} | {alice} | {bob} |\n");
    }
    assert_in_readme(&table);
}

pub(crate) fn assert_in_readme(table: &str) {
    let readme = include_str!("../README.md");
    assert!(readme.contains(table), "wallet/library/src/contracts/README.md should have this table:\n{table}");
}

#[test]
fn what_became_of_a_payment_decides_while_it_is_missing() {
    for (setback, expected) in [
        (Setback::Cancelled, SwapStep::Cancelled),
        (Setback::Cancelling(Txid::ZERO), SwapStep::Wait(SwapWait::Cancellation(Txid::ZERO))),
        (Setback::Lost, SwapStep::Wait(SwapWait::LostPayment)),
    ] {
        let step = |mut give: Chain| {
            give.view.setback = Some(setback);
            next_step(&funded(1000), &give, &chain(12, Nothing, 0))
        };
        assert_eq!(step(chain(12, Nothing, 0)), expected);
        assert_eq!(step(chain(12, Paid(11), 1000)), SwapStep::Wait(SwapWait::PartnersPayment));
    }
}
