//! The words alone decide the number of each address: in each copy of a wallet, in a restored one, and whatever was done before.

use std::collections::BTreeMap;

use super::Complaint;
use crate::view::list;
use crate::world::World;

const RULE: &str = "the same words give the same addresses";

pub fn check(world: &mut World) -> Vec<Complaint> {
    let mut known = BTreeMap::new();
    let mut complaints = Vec::new();
    for wallet in world.wallets() {
        let shown = match world.run(wallet, &["addresses", "--change"]).result {
            Ok(shown) => shown,
            Err(failure) => return vec![Complaint::new(RULE, format!("{}: {failure:?}", world.name(wallet)))],
        };
        for row in list(&shown) {
            let place = (world.owner(wallet), row["keychain"].to_string(), row["index"].to_string());
            let first = known.entry(place).or_insert_with(|| row["address"].clone());
            if *first != row["address"] {
                let name = world.name(wallet);
                complaints.push(Complaint::new(RULE, format!("{name} has {row}, and another copy {first}")));
            }
        }
    }
    complaints
}
