use std::panic::{RefUnwindSafe, UnwindSafe};

use super::Testnet;

/// A private field can take these traits away, and programs that use `catch_unwind` would no longer compile.
#[test]
fn threads_can_share_a_testnet_across_panics() {
    fn require<T: Send + Sync + UnwindSafe + RefUnwindSafe>() {}
    require::<Testnet>();
}
