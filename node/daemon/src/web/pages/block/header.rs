//! A block's header as bytes, and its proof of work.

use maud::{Markup, html};
use serde::Serialize;
use tally_present::date;
use tally_present::human::ShortId;
use tally_primitives::block::Header;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Target;
use tally_primitives::units::Height;

use crate::web::parts::grouped;

/// A try of a miner: the header with one nonce.
#[derive(Debug, Serialize)]
pub(super) struct Attempt {
    nonce: u32,
    hash: BlockHash,
    meets_target: bool,
}

/// The block's own nonce, between its two neighbours.
pub(super) fn attempts(header: &Header, target: &Target) -> [Attempt; 3] {
    [header.nonce.wrapping_sub(1), header.nonce, header.nonce.wrapping_add(1)].map(|nonce| {
        let hash = Header { nonce, ..*header }.hash();
        Attempt { nonce, hash, meets_target: target.is_met_by(&hash) }
    })
}

/// The six fields, in the order in which they are hashed.
pub(super) fn fields(header: &Header, height: Height) -> Markup {
    let previous = html! {
        @if let Some(below) = height.checked_sub_blocks(1) {
            "previous: " a href={ "/block/" (header.prev_block) } { "block " (below) } ", " (ShortId::WIDE.of(header.prev_block))
        } @else {
            "previous: none"
        }
    };

    html! {
        div.bytes.header {
            (field("", &html! { "version" }, &header.version))
            (field("which", &previous, &header.prev_block))
            (field("root", &html! { "Merkle root " (ShortId::START.of(header.merkle_root)) }, &header.merkle_root))
            (field("", &html! { "time " (date::utc(header.time)) }, &header.time))
            (field("", &html! { "target, in short form" }, &header.bits.to_bits()))
            (field("proof", &html! { "nonce " (header.nonce) }, &header.nonce))
        }
    }
}

fn field(class: &str, name: &Markup, value: &impl Serialize) -> Markup {
    html! { span class=(class) { i { (name) } code { (hex::encode(encode::encode(value))) } } }
}

/// The target above the three hashes, so that their digits can be compared.
pub(super) fn proof(attempts: &[Attempt; 3], target: &Target) -> Markup {
    let [before, own, after] = attempts;

    html! {
        div.panel.attempts {
            p { b { "target" } (digits(&target.to_string())) span { (odds(target)) } }
            (neighbour(before))
            p.own.good[own.meets_target].bad[!own.meets_target] {
                b { "hash with nonce " (own.nonce) }
                (digits(&own.hash.to_string()))
                span { @if own.meets_target { "✓ low enough: the block’s hash" } @else { "✗ too high" } }
            }
            (neighbour(after))
        }
    }
}

fn neighbour(attempt: &Attempt) -> Markup {
    html! {
        p.faint {
            b { "hash with nonce " (attempt.nonce) }
            (digits(&attempt.hash.to_string()))
            span { @if attempt.meets_target { "✓ low enough too: the target is easy" } @else { "✗ too high" } }
        }
    }
}

fn odds(target: &Target) -> String {
    let tries = target.work().to_f64();
    match format!("{tries:.0}").parse() {
        Ok(1) => "most tries are that low".to_owned(),
        Ok(tries) => format!("one try in {} is that low", grouped(tries)),
        Err(_) => format!("one try in {tries:.1e} is that low"),
    }
}

/// Marks the leading zeros.
fn digits(hex: &str) -> Markup {
    let rest = hex.trim_start_matches('0');
    html! { code { mark { (hex[..hex.len() - rest.len()]) } (rest) } }
}
