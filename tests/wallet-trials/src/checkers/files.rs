//! Files beside the wallet that no command has written stay unchanged.

use super::Complaint;
use crate::world::World;

const RULE: &str = "files of others survive";

pub fn check(world: &World) -> Vec<Complaint> {
    let lost = world
        .notes()
        .iter()
        .filter(|(name, text)| std::fs::read_to_string(world.path(name)).ok().as_ref() != Some(text));
    lost.map(|(name, _)| Complaint::new(RULE, format!("{name} is not what it was"))).collect()
}
