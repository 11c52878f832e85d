//! The colours of miners, as classes of the common stylesheet.

use std::collections::BTreeMap;

use maud::{Markup, html};
use tally_present::miner_name::MinerName;

const HUES: usize = 10;

/// The colours on one page. `node-3` has the third, here and in the control room. Other miners get the colours that no
/// node on the page has, from the last one down. So no two of up to ten miners look alike.
#[derive(Debug)]
pub(super) struct Palette<'a>(BTreeMap<&'a MinerName, usize>);

impl<'a> Palette<'a> {
    pub(super) fn of(miners: impl IntoIterator<Item = &'a MinerName>) -> Palette<'a> {
        let miners: BTreeMap<_, _> = miners.into_iter().map(|name| (name, hue_of_node(name))).collect();

        let is_free = |hue: &usize| !miners.values().any(|taken| *taken == Some(*hue));
        let mut free = (0..HUES).rev().filter(is_free).cycle();
        let hues = miners.iter().map(|(name, hue)| (*name, hue.or_else(|| free.next()).unwrap_or(HUES - 1)));
        Palette(hues.collect())
    }

    pub(super) fn class(&self, miner: Option<&MinerName>) -> String {
        miner.and_then(|name| self.0.get(name)).map_or_else(|| "m-unknown".to_owned(), |hue| format!("m{hue}"))
    }

    /// The name after a dot of its colour.
    pub(super) fn miner(&self, name: &MinerName) -> Markup {
        html! { span.miner { i class={ "dot " (self.class(Some(name))) } {} bdi { (name) } } }
    }
}

fn hue_of_node(name: &MinerName) -> Option<usize> {
    let number: usize = name.as_str().strip_prefix("node-")?.parse().ok()?;
    Some(number.checked_sub(1)? % HUES)
}

#[cfg(test)]
mod tests;
