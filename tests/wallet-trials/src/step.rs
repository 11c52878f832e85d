//! The steps of a trial. A step names nothing by its id, but picks from what exists when it runs. So it still makes sense when others are left out.

use tally_wallet_library::files::failpoint;

use crate::border::Fault;
use crate::numbers::Numbers;
use crate::program::Crash;

/// Picks one of any number of things.
#[derive(Clone, Copy, Debug)]
pub struct Pick(u32);

impl Pick {
    fn random(numbers: &mut Numbers) -> Pick {
        Pick(numbers.below(u32::MAX))
    }

    pub fn of<T: Clone>(self, all: &[T]) -> Option<T> {
        all.get(self.0 as usize % all.len().max(1)).cloned()
    }
}

#[derive(Clone, Copy, Debug)]
pub enum Recipient {
    /// Somebody without a wallet.
    Nobody,
    /// An address of a wallet or a policy.
    Known(Pick),
}

impl Recipient {
    pub fn random(numbers: &mut Numbers) -> Recipient {
        if numbers.once_in(3) { Recipient::Nobody } else { Recipient::Known(Pick::random(numbers)) }
    }
}

/// A change of an unconfirmed payment.
#[derive(Clone, Copy, Debug)]
pub enum Change {
    /// `bump`
    Bump,
    /// `bump --from-payment`
    Shorten,
    /// `cancel`
    Cancel,
    /// `speed-up`
    SpeedUp,
}

#[derive(Clone, Debug)]
pub enum Step {
    /// A wallet shows its balance.
    Look(Pick),
    /// The same with a node that began with a snapshot.
    LookAtSnapshot(Pick),
    /// A wallet shows this many new addresses.
    Addresses(Pick, u32),
    /// A wallet shows a key for a policy.
    PolicyKey(Pick),
    /// A wallet adds a policy of one of these kinds, all of which it can spend alone.
    Policy(Pick, Pick),
    /// A wallet forgets a policy, unless it refuses.
    ForgetPolicy(Pick, Pick),
    /// A wallet pays, perhaps from a policy.
    Pay {
        from: Pick,
        policy: Option<Pick>,
        /// Recipients and amounts as they are typed.
        to: Vec<(Recipient, &'static str)>,
        /// In notches a byte.
        rate: u32,
    },
    /// A wallet changes a payment that was reported as sent, perhaps by another copy of the wallet.
    Change(Pick, Pick, Change),
    /// A wallet pays and cancels that, this many times.
    PayAndCancel(Pick, u32),
    /// A wallet freezes a coin, or releases all.
    Freeze(Pick, Option<Pick>),
    /// A wallet creates a partially signed payment.
    Partial(Pick, Recipient, &'static str, u32),
    /// A wallet signs such a payment and sends it.
    FinishPartial(Pick),
    /// New blocks.
    Mine(Recipient, u32),
    /// The last blocks are replaced. The steps happen on the new branch only.
    Reorganise(u32, Vec<Step>),
    /// The node is restarted without its mempool.
    Forget,
    /// The node does not know the last blocks while the steps happen.
    FallBehind(u32, Vec<Step>),
    /// A wallet gets a passphrase for a while.
    Passphrase(Pick),
    /// A wallet file is copied, and both copies are used.
    Copy(Pick),
    /// The first step's command has decided what to pay, and pauses until the second step is done.
    Pause(Box<Step>, Box<Step>),
    /// Runs the step, and kills its next command.
    Crash(Crash, Box<Step>),
    /// Runs the step, and breaks the connection of its next command.
    Border(Fault, Box<Step>),
    /// A wallet is used on another network whose addresses begin alike.
    Abroad(Pick),
    /// A program pays for a purpose. Whatever happens to its commands, it repeats them.
    Order(Pick, Vec<Mishap>),
}

/// What happens to one of several commands that do the same.
#[derive(Clone, Copy, Debug)]
pub enum Mishap {
    Nothing,
    Crash(Crash),
    Border(Fault),
}

impl Mishap {
    fn random(numbers: &mut Numbers) -> Mishap {
        match numbers.below(5) {
            0 => Mishap::Nothing,
            1 => Mishap::Crash(crash_in_way_out(numbers)),
            _ => Mishap::Border(Fault::random(numbers)),
        }
    }
}

/// A command that pays writes its file twice, but passes each other point only once.
fn crash_in_way_out(numbers: &mut Numbers) -> Crash {
    let point = numbers.choose(&failpoint::NAMES);
    (point, if point.starts_with("file.") { 1 + numbers.below(2) } else { 1 })
}

/// Amounts as they are typed, most of them small, so that many payments are possible.
const AMOUNTS: [&str; 8] = ["0.4", "1", "3", "6", "10", "25", "49.9", "max"];
const SMALL: usize = 4;

impl Step {
    /// A random step, with the frequencies of a busy day.
    pub fn random(numbers: &mut Numbers) -> Step {
        let who = Pick::random(numbers);
        let other = Pick::random(numbers);
        match numbers.below(100) {
            0..6 => Step::Look(who),
            6 => Step::LookAtSnapshot(who),
            // A long pause: everything that is confirmed gets final.
            7 => Step::Mine(Recipient::Nobody, 105),
            8..16 => Step::Addresses(who, 1),
            16..18 => Step::Addresses(who, 15 + numbers.below(10)),
            18..20 => Step::PolicyKey(who),
            20..25 => Step::Policy(who, other),
            25..26 => Step::ForgetPolicy(who, other),
            26..50 => Step::pay(numbers),
            50..62 => Step::change(numbers),
            62..63 => Step::PayAndCancel(who, 15 + numbers.below(10)),
            63..66 => Step::Freeze(who, numbers.once_in(3).then_some(other)),
            66..69 => Step::Partial(who, Recipient::random(numbers), numbers.choose(&AMOUNTS), 1 + numbers.below(9)),
            69..72 => Step::FinishPartial(who),
            72..87 => Step::Mine(Recipient::random(numbers), 1 + numbers.below(2)),
            87..92 => Step::reorganise(numbers),
            92..94 => Step::Forget,
            94..95 => Step::FallBehind(1 + numbers.below(3), vec![Step::Look(who), Step::pay(numbers)]),
            95 if numbers.once_in(4) => Step::Passphrase(who),
            95 => Step::Copy(who),
            96 => Step::Pause(Box::new(Step::pay(numbers)), Box::new(Step::pay(numbers))),
            97 => Step::order(numbers),
            _ => {
                let point = numbers.choose(&failpoint::NAMES);
                Step::Crash((point, 1 + numbers.below(2)), Box::new(Step::pay(numbers)))
            }
        }
    }

    /// Leaves out what needs policies. Returns whether anything is left.
    pub fn leave_out_policies(&mut self) -> bool {
        match self {
            Step::PolicyKey(_) | Step::Policy(..) | Step::ForgetPolicy(..) => return false,
            Step::Pay { policy, .. } => *policy = None,
            Step::Reorganise(_, steps) | Step::FallBehind(_, steps) => steps.retain_mut(Step::leave_out_policies),
            Step::Pause(first, second) => return first.leave_out_policies() && second.leave_out_policies(),
            Step::Crash(_, step) | Step::Border(_, step) => return step.leave_out_policies(),
            _ => {}
        }
        true
    }

    /// A random step of somebody whose connections break.
    pub fn at_border(numbers: &mut Numbers) -> Step {
        match numbers.below(4) {
            0 => Step::order(numbers),
            1 if numbers.once_in(4) => Step::Abroad(Pick::random(numbers)),
            1 => Step::Border(Fault::random(numbers), Box::new(Step::pay(numbers))),
            2 if numbers.once_in(4) => Step::Crash(crash_in_way_out(numbers), Box::new(Step::change(numbers))),
            2 => Step::Border(Fault::random(numbers), Box::new(Step::change(numbers))),
            _ => Step::random(numbers),
        }
    }

    fn order(numbers: &mut Numbers) -> Step {
        let tries = 1 + numbers.below(3);
        Step::Order(Pick::random(numbers), (0..tries).map(|_| Mishap::random(numbers)).collect())
    }

    pub fn pay(numbers: &mut Numbers) -> Step {
        Step::pay_one_of(numbers, &AMOUNTS)
    }

    pub fn pay_little(numbers: &mut Numbers) -> Step {
        Step::pay_one_of(numbers, &AMOUNTS[..SMALL])
    }

    fn pay_one_of(numbers: &mut Numbers, amounts: &[&'static str]) -> Step {
        let count = if numbers.once_in(5) { 2 } else { 1 };
        let to = (0..count).map(|_| (Recipient::random(numbers), numbers.choose(amounts))).collect();
        let policy = numbers.once_in(4).then(|| Pick::random(numbers));
        Step::Pay { from: Pick::random(numbers), policy, to, rate: 1 + numbers.below(9) }
    }

    pub fn change(numbers: &mut Numbers) -> Step {
        let how = numbers.choose(&[
            Change::Bump,
            Change::Bump,
            Change::Shorten,
            Change::Cancel,
            Change::Cancel,
            Change::SpeedUp,
        ]);
        Step::Change(Pick::random(numbers), Pick::random(numbers), how)
    }

    /// A reorganisation, often with a double spend of a payment on the old branch.
    pub fn reorganise(numbers: &mut Numbers) -> Step {
        let meanwhile = match numbers.below(4) {
            0 => vec![Step::change(numbers)],
            1 => vec![Step::Forget, Step::pay(numbers)],
            2 => vec![Step::change(numbers), Step::pay(numbers)],
            _ => Vec::new(),
        };
        Step::Reorganise(1 + numbers.below(3), meanwhile)
    }
}
