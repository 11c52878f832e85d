//! One purpose, one payment, whatever broke on the way. And what belongs to one network is not missed on another.

use super::{Complaint, End};
use crate::ledger::address_of;
use crate::node::nobody;
use crate::world::World;

const RULE: &str = "a purpose is paid once";

pub fn check(world: &World, End { ledger, .. }: &End) -> Vec<Complaint> {
    let payments = |person: u8| {
        let address = nobody(person).to_string();
        ledger.coins.values().filter(|output| address_of(output) == address).count()
    };
    let complain = |person: &u8| {
        let count = payments(*person);
        (count > 1).then(|| Complaint::new(RULE, format!("{} was paid {count} times", nobody(*person))))
    };
    let confusion = world.confusion.iter().map(|notice| Complaint::new("networks are told apart", notice.clone()));
    world.orders.iter().filter_map(complain).chain(confusion).collect()
}
