//! A swap: Alice pays on the first network, Bob on the second.

use super::luck::Luck;
use super::{FUNDS, MAX_BLOCKS, ONCE, RULE, TALLY, USUAL_FEES, expect_warning, wealth};
use crate::checkers::Complaint;
use crate::numbers::Numbers;
use crate::world::{WalletId, World};

/// The amounts that Alice and Bob give.
pub(super) const GIVEN: [u64; 2] = [10 * TALLY, 25 * TALLY];
/// A refund may cost this part of its coins, because it has no deadline.
const REFUND_FEE: u64 = 32;
/// A claim may cost this part, in the last block before the partner's lock ends.
const CLAIM_FEE: u64 = 2;

/// The lowest fee rate in blocks once somebody takes coins out of the contracts, in notches a byte.
const FLOORS: [u64; 4] = [0, 20, 1_000, 20_000];
/// Steps that end a swap.
const ENDS: [&str; 5] = ["done", "refunded", "lost", "expired", "cancelled"];
/// Steps that take coins out of a contract.
const TAKING: [&str; 2] = ["claimed", "refunding"];

struct Side {
    wallet: WalletId,
    /// The network on which this side pays.
    pays_on: usize,
    state: String,
    step: String,
    /// This side stops at this block.
    leaves: u32,
    luck: Luck,
    /// A copy of the state file, with the same wallet or a copy of it. Both are used.
    twin: Option<(WalletId, String)>,
}

impl Side {
    fn is_idle(&self, block: u32) -> bool {
        block >= self.leaves || ENDS.contains(&self.step.as_str())
    }

    fn look(&mut self, worlds: &mut [World; 2], is_at_once: bool) {
        let world = &mut worlds[self.pays_on];
        if let Some((wallet, state)) = self.twin.clone() {
            let look = move |world: &mut World| drop(world.run(wallet, &["swap", "next", &state, "--yes"]));
            match is_at_once {
                true => world.meanwhile = Some(Box::new(look)),
                false => look(world),
            }
        }
        let said = self.luck.run(world, self.wallet, &["swap", "next", &self.state, "--yes"]);
        world.meanwhile = None;
        if let Some(step) = said.text("step") {
            step.clone_into(&mut self.step);
        }
    }

    fn check(&self, worlds: &mut [World; 2]) -> Option<Complaint> {
        let given = GIVEN[self.pays_on];
        let [own, partners] = [self.pays_on, 1 - self.pays_on].map(|network| wealth(&mut worlds[network], self.wallet));
        let has_own = own + given / REFUND_FEE + USUAL_FEES >= FUNDS;
        let has_partners = partners >= GIVEN[1 - self.pays_on] / CLAIM_FEE;
        let is_over = ENDS.contains(&self.step.as_str()) && self.step != "lost";
        if own + given + USUAL_FEES < FUNDS {
            return Some(Complaint::new(ONCE, format!("{own} of {FUNDS} notches are left, and {given} were agreed")));
        }
        let name = worlds[self.pays_on].name(self.wallet);
        let what =
            format!("{name} ends with {own} of {FUNDS} notches and {partners} of the partner's, after {:?}", self.step);
        (!is_over || !(has_own || has_partners)).then(|| Complaint::new(RULE, what))
    }
}

/// Continues the swap until both sides are finished.
pub fn play(worlds: &mut [World; 2], numbers: &mut Numbers) -> Vec<Complaint> {
    let (alice, bob) = (worlds[0].alice(), worlds[0].bob());
    worlds[0].fund(alice, 1);
    worlds[1].fund(bob, 1);
    let mut complaints = if numbers.once_in(4) { offer_traps(worlds, alice) } else { Vec::new() };
    let states = agree(worlds, [alice, bob]);
    if numbers.once_in(6) {
        complaints.extend(pause_with_unsent_funding(worlds, &states, numbers));
        return complaints;
    }

    let floor = numbers.choose(&FLOORS);
    let twins = [(alice, 0), (bob, 1)].map(|(wallet, pays_on)| {
        let world = &mut worlds[pays_on];
        numbers.once_in(3).then(|| copy(world, wallet, &states[pays_on], numbers.once_in(2)))
    });
    // At most one of them stops.
    let leaver = numbers.below(4) as usize;
    let leaves = numbers.below(20);
    let mut sides = [(alice, 0), (bob, 1)].map(|(wallet, pays_on)| Side {
        wallet,
        pays_on,
        state: states[pays_on].clone(),
        step: String::new(),
        leaves: if leaver == pays_on { leaves } else { u32::MAX },
        luck: Luck::new(numbers),
        twin: twins[pays_on].clone(),
    });
    for block in 0..MAX_BLOCKS {
        for side in &mut sides {
            if !side.is_idle(block) {
                side.look(worlds, numbers.once_in(2));
            }
        }
        if sides.iter().all(|side| side.is_idle(block)) {
            break;
        }
        let is_taking = sides.iter().any(|side| TAKING.contains(&side.step.as_str()));
        for world in &mut *worlds {
            match numbers.once_in(12) {
                true => world.reorganise(1, |_| {}),
                false => world.mine_above(if is_taking { floor } else { 0 }),
            }
        }
    }
    complaints.extend(sides.iter().filter(|side| side.leaves == u32::MAX).filter_map(|side| side.check(worlds)));
    complaints
}

/// Bob's node loses his funding, and he returns only after Alice's refund. She knows the secret, so he must not pay any more.
fn pause_with_unsent_funding(
    [first, second]: &mut [World; 2],
    states: &[String; 2],
    numbers: &mut Numbers,
) -> Option<Complaint> {
    let next = |side: usize| ["swap", "next", &states[side], "--yes"];
    first.ok(first.alice(), &next(0));
    first.mine(2);
    second.crash = numbers.once_in(2).then_some(("payment.written", 1));
    second.run(second.bob(), &next(1));
    second.forget();

    first.mine(150);
    second.mine(1 + numbers.below(150));
    first.ok(first.alice(), &next(0));
    first.mine(1);

    for command in [&["balance"][..], &["retry", "1", "--yes"], &next(1)] {
        second.run(second.bob(), command);
    }
    (!second.waiting().is_empty()).then(|| Complaint::new(RULE, "bob has funded a swap that is over".to_owned()))
}

/// Copies a state file, perhaps with its wallet.
fn copy(world: &mut World, wallet: WalletId, state: &str, with_wallet: bool) -> (WalletId, String) {
    let twin = world.path("twin.swap");
    std::fs::copy(state, &twin).expect("a state file can be copied");
    world.script.line(format!("cp {state} {twin}"));
    (if with_wallet { world.copy(wallet, "twin") } else { wallet }, twin)
}

/// Alice offers and Bob accepts. Returns their state files.
pub fn agree(worlds: &mut [World; 2], [alice, bob]: [WalletId; 2]) -> [String; 2] {
    let states = [worlds[0].path("alice.swap"), worlds[1].path("bob.swap")];
    let others = [worlds[1].path("alice"), worlds[0].path("bob")];
    let terms = ["--give", "10", "--get", "25", "--lock", "30", "--confirmations", "2", "--yes"];
    let offer = [&["swap", "offer", &states[0], "--other-wallet", &others[0]], &terms[..]].concat();
    worlds[0].run_into(alice, &offer, ("message", "offer"));
    let offer = worlds[0].path("offer");
    let accept = ["swap", "accept", &states[1], &offer, "--other-wallet", &others[1], "--confirmations", "2", "--yes"];
    worlds[1].run_into(bob, &accept, ("message", "acceptance"));
    let acceptance = worlds[1].path("acceptance");
    worlds[0].ok(alice, &["swap", "begin", &states[0], &acceptance]);
    states
}

/// Makes offers that hardly anybody wants.
fn offer_traps(worlds: &mut [World; 2], alice: WalletId) -> Vec<Complaint> {
    let other = worlds[1].path("alice");
    let traps = [
        (["--give", "10", "--get", "25", "--lock", "200000"], "are locked until block"),
        (["--give", "0.00000400", "--get", "25", "--lock", "30"], "hardly worth it"),
    ];
    let world = &mut worlds[0];
    let offers = traps.iter().enumerate().filter_map(|(number, (terms, words))| {
        let state = world.path(&format!("trap{number}"));
        let offer = [&["swap", "offer", &state, "--other-wallet", &other, "--yes"], &terms[..]].concat();
        expect_warning(world, alice, &offer, words)
    });
    offers.collect()
}
