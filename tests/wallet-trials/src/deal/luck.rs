//! Trouble with single commands.

use tally_testing::port::ClosedPort;
use tally_wallet_library::files::failpoint;

use crate::numbers::Numbers;
use crate::program::Said;
use crate::world::{WalletId, World};

/// One command in this many has trouble, and never two in a row: the next one must be enough.
const TROUBLE: u32 = 6;

/// The trouble of one person.
#[derive(Debug)]
pub struct Luck {
    numbers: Numbers,
    had_trouble: bool,
}

impl Luck {
    pub fn new(numbers: &mut Numbers) -> Luck {
        Luck { numbers: Numbers::of(numbers.draw()), had_trouble: false }
    }

    /// Runs a command that may be killed, or find no node.
    pub fn run(&mut self, world: &mut World, wallet: WalletId, arguments: &[&str]) -> Said {
        self.had_trouble = !self.had_trouble && self.numbers.once_in(TROUBLE);
        if !self.had_trouble {
            return world.run(wallet, arguments);
        }
        if self.numbers.once_in(3) {
            let closed = ClosedPort::hold();
            return world.run(wallet, &[arguments, &["--rpc", &closed.url()]].concat());
        }
        world.crash = Some((self.numbers.choose(&failpoint::NAMES), 1 + self.numbers.below(3)));
        world.run(wallet, arguments)
    }
}
