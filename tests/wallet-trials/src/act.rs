//! From a step to the command line. A command may refuse: that is no failure.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::checkers::policies::added_by;
use crate::checkers::sent::sent_by;
use crate::checkers::traps;
use crate::node::nobody;
use crate::step::{Change, Mishap, Pick, Recipient, Step};
use crate::view::list;
use crate::world::{Done, WalletId, World};

/// A change picks one of the last payments; this many are considered.
const RECENT: usize = 6;

/// People below this number are paid for other reasons, or by mined blocks.
const FIRST_SHOP: usize = 150;

/// Each wallet takes time at the end.
const MAX_WALLETS: usize = 6;

/// The owner follows the advice of warnings after one step in this many.
const OBEDIENCE: usize = 3;

pub fn take(world: &mut World, step: &Step) {
    play(world, step);
    if world.log.len().is_multiple_of(OBEDIENCE) {
        world.follow_advice();
    }
}

fn play(world: &mut World, step: &Step) {
    match step {
        Step::Look(who) => drop(command(world, *who, &["balance"])),
        Step::LookAtSnapshot(who) => drop(world.run_at_snapshot(wallet(world, *who), &["balance"])),
        Step::Addresses(who, count) => (0..*count).for_each(|_| drop(command(world, *who, &["address", "--new"]))),
        Step::PolicyKey(who) => drop(command(world, *who, &["policy", "key"])),
        Step::Policy(who, kind) => add_policy(world, *who, *kind),
        Step::ForgetPolicy(who, which) => {
            let wallet = wallet(world, *who);
            if let Some(name) = which.of(&policies_of(world, wallet)) {
                world.run(wallet, &["policy", "forget", &name]);
            }
        }
        Step::Pay { from, policy, to, rate } => pay(world, *from, *policy, to, *rate),
        Step::Change(who, which, how) => change(world, *who, *which, *how),
        Step::PayAndCancel(who, times) => {
            for _ in 0..*times {
                let wallet = wallet(world, *who);
                let sent = world.run(wallet, &["send", &nobody(0).to_string(), "6", "--yes", "--fee-rate", "1"]);
                if let Some(txid) = sent.text("txid") {
                    world.run(wallet, &["cancel", txid, "--yes"]);
                }
            }
        }
        Step::Freeze(who, which) => freeze(world, *who, *which),
        Step::Partial(who, to, amount, rate) => {
            let (to, file) = (address(world, *to), world.path(&format!("{}.partial", world.log.len())));
            let arguments = ["partial", "create", &to, amount, "--fee-rate", &rate.to_string(), "--output", &file];
            command(world, *who, &arguments);
        }
        Step::FinishPartial(which) => finish_partial(world, *which),
        Step::Mine(to, blocks) => {
            let to = address(world, *to);
            world.mine_to(*blocks, &to);
        }
        Step::Reorganise(depth, meanwhile) => {
            world.reorganise(*depth, |world| meanwhile.iter().for_each(|step| take(world, step)));
        }
        Step::Forget => world.forget(),
        Step::FallBehind(blocks, meanwhile) => {
            world.fall_behind(*blocks, |world| meanwhile.iter().for_each(|step| take(world, step)));
        }
        Step::Passphrase(who) => world.change_passphrase(wallet(world, *who)),
        Step::Copy(who) => {
            let wallet = wallet(world, *who);
            if world.wallets().len() < MAX_WALLETS {
                world.copy(wallet, &format!("copy{}", world.wallets().len()));
            }
        }
        Step::Pause(first, second) => {
            let second = second.clone();
            world.meanwhile = Some(Box::new(move |world| take(world, &second)));
            take(world, first);
            // The step may have run no command.
            world.meanwhile = None;
        }
        Step::Abroad(who) => world.go_abroad(wallet(world, *who)),
        Step::Order(who, mishaps) => order(world, *who, mishaps),
        Step::Border(fault, step) => with_mishap(world, Mishap::Border(*fault), |world| take(world, step)),
        Step::Crash(crash, step) => with_mishap(world, Mishap::Crash(*crash), |world| take(world, step)),
    }
}

fn wallet(world: &World, who: Pick) -> WalletId {
    who.of(&world.wallets()).unwrap_or(world.alice())
}

fn command(world: &mut World, who: Pick, arguments: &[&str]) -> Option<Value> {
    let wallet = wallet(world, who);
    world.run(wallet, arguments).result.ok()
}

/// An address that somebody has given out, unless it belongs to a policy that was forgotten since.
fn address(world: &World, to: Recipient) -> String {
    let is_forgotten = |address: &str| {
        let added = world.log.iter().filter(|done| added_by(done).is_some_and(|(_, added)| added == address));
        added.into_iter().any(|added| world.log.iter().any(|done| forgets(done, added)))
    };
    let address = match to {
        Recipient::Nobody => None,
        Recipient::Known(which) => {
            let known = world.log.iter().filter_map(|done| done.said.text("address"));
            which.of(&known.map(str::to_owned).collect::<Vec<_>>())
        }
    };
    address.filter(|address| !is_forgotten(address)).unwrap_or_else(|| nobody(0).to_string())
}

fn forgets(done: &Done, added: &Done) -> bool {
    let is_forget = done.arguments.get(1).is_some_and(|word| word == "forget") && done.said.result.is_ok();
    is_forget && done.wallet == added.wallet && done.arguments.get(2) == added.arguments.get(2)
}

fn policies_of(world: &World, wallet: WalletId) -> Vec<String> {
    let added = world.log.iter().filter(|done| done.wallet == wallet).filter_map(added_by);
    added.map(|(name, _)| name.to_owned()).collect()
}

fn add_policy(world: &mut World, who: Pick, kind: Pick) {
    let wallet = wallet(world, who);
    let key = |is_own: bool| {
        let keys = world.log.iter().filter(|done| (world.owner(done.wallet) == world.owner(wallet)) == is_own);
        keys.filter_map(|done| done.said.text("key")).next_back().map(str::to_owned)
    };
    let mut texts = vec!["me".to_owned(), "me and after(height 2)".to_owned(), "me and older(1 blocks)".to_owned()];
    texts.extend(key(true).map(|key| format!("own={key} and after(height 3)")));
    texts.extend(key(false).map(|key| format!("me or (heir={key} and older(3 blocks))")));
    texts.extend(traps::TEXTS.map(str::to_owned));
    let name = format!("box{}", world.log.len());
    if let Some(text) = kind.of(&texts) {
        world.run(wallet, &["policy", "add", &name, &text, "--yes"]);
    }
}

fn pay(world: &mut World, from: Pick, policy: Option<Pick>, to: &[(Recipient, &str)], rate: u32) {
    let wallet = wallet(world, from);
    let mut arguments = vec!["send".to_owned()];
    for (to, amount) in to {
        arguments.extend([address(world, *to), (*amount).to_owned()]);
    }
    if let Some(name) = policy.and_then(|which| which.of(&policies_of(world, wallet))) {
        arguments.extend(["--from".to_owned(), name]);
    }
    arguments.extend(["--yes".to_owned(), "--fee-rate".to_owned(), rate.to_string()]);
    world.run(wallet, &arguments.iter().map(String::as_str).collect::<Vec<_>>());
}

/// Each order pays somebody who gets nothing else. Every second one has no purpose, and is repeated only until it has a result.
fn order(world: &mut World, who: Pick, mishaps: &[Mishap]) {
    let (wallet, number) = (wallet(world, who), world.orders.len());
    let Ok(person) = u8::try_from(number + FIRST_SHOP) else { return };
    world.orders.push(person);
    let (to, purpose) = (nobody(person).to_string(), format!("order {number}"));
    let arguments = ["send", &to, "2", "--yes", "--fee-rate", "2", "--purpose", &purpose];
    let has_purpose = number.is_multiple_of(2);
    for mishap in mishaps {
        let mut is_reported = false;
        with_mishap(world, *mishap, |world| {
            let said = world.run(wallet, &arguments[..if has_purpose { 8 } else { 6 }]);
            is_reported = said.result.is_ok() && said.text("answer").is_none();
        });
        if is_reported && !has_purpose {
            return;
        }
    }
}

/// Something happens to the next command. The work may run none.
fn with_mishap(world: &mut World, mishap: Mishap, work: impl FnOnce(&mut World)) {
    match mishap {
        Mishap::Nothing => {}
        Mishap::Crash(crash) => world.crash = Some(crash),
        Mishap::Border(fault) => world.fault = Some(fault),
    }
    work(world);
    (world.crash, world.fault) = (None, None);
}

fn change(world: &mut World, who: Pick, which: Pick, how: Change) {
    let sent: Vec<String> = world.log.iter().filter_map(sent_by).map(|txid| txid.to_string()).collect();
    let Some(txid) = which.of(&sent[sent.len().saturating_sub(RECENT)..]) else {
        return;
    };
    let arguments: &[&str] = match how {
        Change::Bump => &["bump", &txid, "--yes"],
        Change::Shorten => &["bump", &txid, "--from-payment", "--yes"],
        Change::Cancel => &["cancel", &txid, "--yes"],
        Change::SpeedUp => &["speed-up", &txid, "--fee-rate", "20", "--yes"],
    };
    command(world, who, arguments);
}

fn freeze(world: &mut World, who: Pick, which: Option<Pick>) {
    let wallet = wallet(world, who);
    let coins = world.run(wallet, &["coins"]).result.unwrap_or_default();
    let name = |coin: &Value| format!("{}:{}", coin["txid"].as_str().unwrap_or_default(), coin["index"]);
    match which {
        Some(which) => {
            if let Some(coin) = which.of(list(&coins)) {
                world.run(wallet, &["coins", "freeze", &name(&coin)]);
            }
        }
        None => {
            let frozen: BTreeSet<String> =
                list(&coins).iter().filter(|coin| coin["frozen"] == true).map(name).collect();
            if !frozen.is_empty() {
                let arguments = ["coins", "unfreeze"].into_iter().chain(frozen.iter().map(String::as_str));
                world.run(wallet, &arguments.collect::<Vec<_>>());
            }
        }
    }
}

/// The wallet that has created a partially signed payment signs and sends it.
fn finish_partial(world: &mut World, which: Pick) {
    let made = world.log.iter().filter(|done| done.arguments.get(1).is_some_and(|word| word == "create"));
    let made: Vec<(WalletId, String)> =
        made.filter_map(|done| Some((done.wallet, done.said.text("file")?.to_owned()))).collect();
    if let Some((wallet, file)) = which.of(&made) {
        world.run(wallet, &["partial", "sign", &file, "--yes", "--output", &file]);
        world.run(wallet, &["partial", "broadcast", &file]);
    }
}
