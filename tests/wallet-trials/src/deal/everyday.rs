//! One side of a swap or channel has paid or was paid, and from then on runs only everyday commands: in each block at
//! least one that meets deadlines. Other commands are killed, or run at the same time. That side loses nothing but fees.

use std::fs;

use serde_json::Value;
use tally_testing::port::ClosedPort;
use tally_wallet_library::files::failpoint;

use super::swap::{GIVEN, agree};
use super::{FUNDS, TALLY, USUAL_FEES, channel, wealth};
use crate::checkers::Complaint;
use crate::numbers::Numbers;
use crate::view::{list, notches};
use crate::world::{WalletId, World};

const RULE: &str = "a wallet in use misses no deadline";

/// Commands that ask a node. Some fail for other reasons, such as an empty wallet.
const EVERYDAY: [&[&str]; 10] = [
    &["balance"],
    &["history"],
    &["coins"],
    &["address"],
    &["addresses"],
    &["receive", "--new"],
    &["policy", "list"],
    &["policy", "coins"],
    &["retry", "1", "--yes"],
    &["coins", "merge", "--yes"],
];

/// Commands that send nothing unasked.
const EXCEPTIONS: [&[&str]; 3] = [&["orders"], &["coins", "merge", "--dry-run"], &["xpub"]];

/// Both time locks of a swap have ended after this many blocks on each network.
const SWAP_BLOCKS: u32 = 85;

/// Alice pays on the first network, and Bob on the second.
const ALICE: usize = 0;
const BOB: usize = 1;

/// Runs the owner's commands of one block.
fn use_wallet(world: &mut World, wallet: WalletId, numbers: &mut Numbers) {
    if numbers.once_in(4) {
        world.run(wallet, numbers.choose(&EXCEPTIONS));
    }
    if numbers.once_in(4) {
        world.crash = Some((numbers.choose(&failpoint::NAMES), 1));
        world.run(wallet, numbers.choose(&EVERYDAY));
    }

    if numbers.once_in(3) {
        world.run_at_once(wallet, [numbers.choose(&EVERYDAY), numbers.choose(&EVERYDAY)]);
    } else {
        world.run(wallet, numbers.choose(&EVERYDAY));
    }
}

/// Finds a block. Sometimes the node loses its mempool before, but never twice in a row: no wallet could meet a deadline
/// if every block lacked its transaction.
fn mine(world: &mut World, numbers: &mut Numbers) {
    if !world.waiting().is_empty() && world.node.height().is_multiple_of(2) && numbers.once_in(2) {
        world.forget();
    }
    world.mine(1);
}

/// Bob earns in a channel, and never closes it. Alice takes everything back as soon as she can.
pub fn play_channel(world: &mut World, numbers: &mut Numbers) -> Vec<Complaint> {
    let alice = world.alice();
    let bob = world.bob();
    let [pay, earn, opening, payment] = ["pay", "earn", "opening", "payment"].map(|name| world.path(name));

    world.fund(alice, 1);
    channel::open(world, alice, bob);
    world.mine(1);
    world.ok(bob, &["channel", "accept", &earn, &opening, "--confirmations", "1"]);

    // Bob ends with both of his files, or with an old copy of one.
    let outdated = numbers.choose(&[None, Some("earn"), Some("bob")]).map(|name| world.path(name));
    let old = outdated.as_ref().map(|path| fs::read(path).expect("the file can be read"));
    for _ in 0..3 {
        world.run_into(alice, &["channel", "pay", &pay, "1"], ("message", "payment"));
        world.ok(bob, &["channel", "receive", &earn, &payment]);
    }
    if let Some((path, old)) = outdated.zip(old) {
        world.script.line(format!("# {path} goes back to before the payments."));
        fs::write(path, old).expect("the directory can be written");
    }

    for _ in 0..=channel::LOCK {
        use_wallet(world, bob, numbers);
        mine(world, numbers);
        world.run(alice, &["channel", "refund", &pay]);
    }
    world.mine(1);

    let earned = wealth(world, bob);
    let what = format!("Bob has {earned} notches, and was paid 3 TALLY");
    Vec::from_iter((earned + USUAL_FEES < 3 * TALLY).then(|| Complaint::new(RULE, what)))
}

/// Both sides pay, and then `user` runs no command of the swap. The partner comes back in a random block, or tries to take
/// both payments.
pub fn play_swap(worlds: &mut [World; 2], user: usize, numbers: &mut Numbers) -> Vec<Complaint> {
    let wallets = [worlds[ALICE].alice(), worlds[BOB].bob()];
    let partner = 1 - user;

    for side in [ALICE, BOB] {
        worlds[side].fund(wallets[side], 1);
    }
    let states = agree(worlds, wallets);
    let next = |side: usize| ["swap", "next", &states[side], "--yes"];
    for side in [ALICE, BOB] {
        worlds[side].ok(wallets[side], &next(side));
        worlds[side].mine(2);
    }

    if user == ALICE && numbers.once_in(2) {
        // Her claim may be only in the state file, or a node may have lost it.
        worlds[ALICE].crash = numbers.once_in(2).then(|| (numbers.choose(&failpoint::NAMES), 1));
        worlds[ALICE].run(wallets[ALICE], &next(ALICE));
    } else if numbers.once_in(3) {
        worlds[user].script.line(format!("rm {}", states[user]));
        fs::remove_file(&states[user]).expect("the state file exists");
    }

    let returns_at = numbers.below(SWAP_BLOCKS);
    let is_thief = partner == ALICE && numbers.once_in(2);
    for block in 0..SWAP_BLOCKS {
        let network = numbers.choose(&[ALICE, BOB]);
        use_wallet(&mut worlds[network], wallets[user], numbers);
        worlds.iter_mut().for_each(|world| mine(world, numbers));

        if block >= returns_at {
            let said = worlds[partner].run(wallets[partner], &next(partner));
            match said.text("step") {
                Some("refunded") if is_thief => claim_anyway(&mut worlds[ALICE], &states[ALICE]),
                Some("done") if has_nothing_open(&mut worlds[partner], wallets[partner]) => break,
                _ => {}
            }
        }
    }
    worlds.iter_mut().for_each(|world| world.mine(1));

    // Coins that are still in a contract do not count.
    let own = confirmed(&mut worlds[user], wallets[user]);
    let partners = confirmed(&mut worlds[partner], wallets[user]);
    let is_whole = own + USUAL_FEES >= FUNDS || partners + USUAL_FEES >= GIVEN[partner];
    let what =
        format!("{} has {own} of {FUNDS} notches, and {partners} of the partner's", worlds[user].name(wallets[user]));
    Vec::from_iter((!is_whole).then(|| Complaint::new(RULE, what)))
}

/// Alice has her coins back, and claims Bob's too. Her wallet does that only if its state file has a claim, and if it
/// cannot see her refund.
fn claim_anyway(world: &mut World, state_file: &str) {
    let text = fs::read_to_string(state_file).expect("the state file can be read");
    let mut state: Value = serde_json::from_str(&text).expect("a state file is JSON");
    state["claim"] = state["funding"].clone();

    let forged = world.path("forged.swap");
    fs::write(&forged, state.to_string()).expect("the directory can be written");
    world.script.line("# forged.swap is alice.swap with any transaction as its claim.".to_owned());

    let closed = ClosedPort::hold();
    world.run(world.alice(), &["swap", "next", &forged, "--rpc", &closed.url()]);
}

/// Whether a block has taken the coins out of this wallet's contract.
fn has_nothing_open(world: &mut World, wallet: WalletId) -> bool {
    world.waiting().is_empty() && list(&world.ok(wallet, &["policy", "coins"])).is_empty()
}

fn confirmed(world: &mut World, wallet: WalletId) -> u64 {
    notches(&world.ok(wallet, &["balance"])["confirmed"])
}
