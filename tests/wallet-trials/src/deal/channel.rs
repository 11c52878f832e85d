//! A payment channel: Alice pays, Bob earns.

use super::luck::Luck;
use super::{FUNDS, MAX_BLOCKS, RULE, TALLY, USUAL_FEES, wealth};
use crate::checkers::Complaint;
use crate::numbers::Numbers;
use crate::view::notches;
use crate::world::{WalletId, World};

const CAPACITY: u64 = 10 * TALLY;
/// Blocks until Alice can take everything back.
pub(super) const LOCK: u32 = 40;
/// Bob closes at the latest this many blocks after the opening: 14 before the end, as the wallet advises.
const LATEST_CLOSE: u32 = LOCK - 14;
/// Amounts of payments, as they are typed.
const AMOUNTS: [(&str, u64); 3] = [("0.25", TALLY / 4), ("0.5", TALLY / 2), ("1", TALLY)];
/// The lowest fee rate in blocks once the channel ends, in notches a byte.
const FLOORS: [u64; 4] = [0, 5, 50, 300];

const ENDS: [&str; 3] = ["closed", "refunded", "cancelled"];

struct Channel<'a> {
    world: &'a mut World,
    alice: (WalletId, Luck),
    bob: (WalletId, Luck),
    /// The most that Alice may have promised, in notches.
    promised: u64,
    /// The payments that Bob has.
    earned: u64,
    is_accepted: bool,
    /// An old copy of Bob's state file, which he closes first by mistake.
    old: Option<String>,
    /// What he was told to have lost with that.
    lost: u64,
}

/// Opens a channel, pays, and ends it.
pub fn play(world: &mut World, numbers: &mut Numbers) -> Vec<Complaint> {
    let (alice, bob) = (world.alice(), world.bob());
    world.fund(alice, 1);
    open(world, alice, bob);
    let (floor, closes) = (numbers.choose(&FLOORS), 2 + numbers.below(LATEST_CLOSE - 2));
    // At most one of them stops once the payments are over.
    let leaver = numbers.below(4);
    let alice = (alice, Luck::new(numbers));
    let bob = (bob, Luck::new(numbers));
    let mut channel = Channel { world, alice, bob, promised: 0, earned: 0, is_accepted: false, old: None, lost: 0 };
    // Whether each side is finished.
    let mut is_over = [leaver == 0, leaver == 1];
    for block in 0..MAX_BLOCKS {
        let is_ending = block >= closes;
        channel.world.mine_above(if is_ending { floor } else { 0 });
        if !is_ending {
            channel.trade(numbers);
            if channel.earned > 0 && channel.old.is_none() && numbers.once_in(20) {
                let old = channel.world.path("old");
                std::fs::copy(channel.world.path("earn"), &old).expect("a state file can be copied");
                channel.world.script.line("cp earn old".to_owned());
                channel.old = Some(old);
            }
            continue;
        }
        is_over[1] = is_over[1] || channel.earned == 0 || channel.close();
        is_over[0] = is_over[0] || channel.refund();
        if is_over == [true; 2] {
            break;
        }
    }
    if leaver != 0 && leaver != 1 && is_over != [true; 2] {
        return vec![Complaint::new(RULE, "the channel does not end".to_owned())];
    }
    channel.check([leaver != 0, leaver != 1])
}

pub(super) fn open(world: &mut World, alice: WalletId, bob: WalletId) {
    let text = |value: serde_json::Value| value.as_str().unwrap_or_default().to_owned();
    let key = text(world.ok(bob, &["policy", "key"])["key"].take());
    let address = text(world.ok(bob, &["address"])["address"].take());
    let (state, lock) = (world.path("pay"), LOCK.to_string());
    let open = ["channel", "open", &state, &key, &address, "10", "--lock", &lock, "--yes"];
    world.run_into(alice, &open, ("message", "opening"));
}

impl Channel<'_> {
    /// Alice pays, and Bob receives it. The first time he accepts the channel as well.
    fn trade(&mut self, numbers: &mut Numbers) {
        let [pay, earn, opening, payment] = ["pay", "earn", "opening", "payment"].map(|name| self.world.path(name));
        if !self.is_accepted {
            let accept = ["channel", "accept", &earn, &opening, "--confirmations", "1"];
            self.is_accepted = self.bob.1.run(self.world, self.bob.0, &accept).result.is_ok();
            return;
        }
        let (amount, value) = numbers.choose(&AMOUNTS);
        if self.promised + value > CAPACITY / 2 {
            return;
        }
        // If she was killed after the file was written, she has promised it too.
        self.promised += value;
        self.world.script.output = Some("payment".to_owned());
        let said = self.alice.1.run(self.world, self.alice.0, &["channel", "pay", &pay, amount]);
        if let Some(message) = said.text("message") {
            std::fs::write(&payment, message).expect("the directory can be written");
            let received = self.bob.1.run(self.world, self.bob.0, &["channel", "receive", &earn, &payment]);
            self.earned = self.earned.max(received.result.map_or(0, |shown| notches(&shown["paid"])));
        }
    }

    /// Bob closes the channel. Returns whether it is over.
    fn close(&mut self) -> bool {
        if let Some(old) = self.old.take() {
            self.world.run(self.bob.0, &["channel", "close", &old]);
        }
        let earn = self.world.path("earn");
        let said = self.bob.1.run(self.world, self.bob.0, &["channel", "close", &earn]);
        self.lost = said.result.as_ref().map_or(self.lost, |shown| notches(&shown["lost"]));
        said.text("state").is_some_and(|state| ENDS.contains(&state))
    }

    /// Alice takes everything back as soon as she can. Returns whether the channel is over.
    fn refund(&mut self) -> bool {
        let pay = self.world.path("pay");
        let said = self.alice.1.run(self.world, self.alice.0, &["channel", "refund", &pay]);
        said.text("state").is_some_and(|state| ENDS.contains(&state))
    }

    /// What was lost by a side that stayed until the end.
    fn check(&mut self, [is_alice_there, is_bob_there]: [bool; 2]) -> Vec<Complaint> {
        let [alice, bob] = [self.alice.0, self.bob.0].map(|wallet| wealth(self.world, wallet));
        let mut complaints = Vec::new();
        if is_alice_there && alice + self.promised + CAPACITY / 32 + USUAL_FEES < FUNDS {
            complaints.push(format!("Alice has {alice} of {FUNDS} notches, and promised {}", self.promised));
        }
        if is_bob_there && bob < (self.earned - self.lost.min(self.earned)) / 2 {
            complaints.push(format!("Bob has {bob} notches, and was paid {}", self.earned));
        }
        complaints.into_iter().map(|what| Complaint::new(RULE, what)).collect()
    }
}
