//! Lists within a sentence or the cell of a table.

use tally_primitives::hash::Txid;

/// The first names of a list, and how many more there are: `Anna, Bob and 3 more`.
pub fn few(names: &[String], most: usize) -> String {
    match names.split_at_checked(most) {
        Some((first, rest)) if !rest.is_empty() => format!("{} and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

pub fn list_txids(payments: &[Txid]) -> String {
    payments.iter().map(Txid::to_string).collect::<Vec<_>>().join(" and ")
}
