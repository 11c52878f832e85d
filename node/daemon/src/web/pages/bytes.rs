//! The bytes of a transaction, as named fields.

use maud::{Markup, html};
use serde::Serialize;
use tally_present::fields;
use tally_primitives::encode;
use tally_primitives::spending::Witness;
use tally_primitives::transaction::Transaction;

use crate::web::parts::count;

/// Number of inputs that are shown, and of outputs.
const SHOWN: usize = 3;

struct Line {
    title: String,
    /// Without any, the line says what is left out.
    fields: Vec<Field>,
}

struct Field {
    name: String,
    /// Its colour.
    class: &'static str,
    hex: String,
}

fn field(class: &'static str, name: impl Into<String>, value: &impl Serialize) -> Field {
    Field { name: name.into(), class, hex: hex::encode(encode::encode(value)) }
}

/// Shows the inputs and outputs from position `first` on.
pub(super) fn markup(transaction: &Transaction, first: usize) -> Markup {
    html! {
        h2 { (count(transaction.encoded_size(), "byte")) " " span { "in hex; numbers and ids run backwards" } }
        dl.bytes {
            @for line in lines(transaction, first) {
                @if line.fields.is_empty() { dt { "…" } dd.faint { (line.title) } } @else {
                    dt { (line.title) }
                    dd { @for field in &line.fields { span class=(field.class) { i { (field.name) } code { (field.hex) } } } }
                }
            }
        }
    }
}

fn lines(transaction: &Transaction, first: usize) -> Vec<Line> {
    let Transaction { version, inputs, outputs, memo } = transaction;
    let line = |title: &str, fields| Line { title: title.to_owned(), fields };
    let length = |length: usize, noun| field("", count(length, noun), &(length as u64));
    let others = |all: usize, noun: &str| {
        let others = all - all.saturating_sub(first).min(SHOWN);
        (others > 0).then(|| line(&count(others, &format!("more {noun}")), Vec::new()))
    };
    let mut lines =
        vec![line("Start", vec![field("", format!("version {version}"), version), length(inputs.len(), "input")])];
    for (index, input) in inputs.iter().enumerate().skip(first).take(SHOWN) {
        let id = field("which", "id of the transaction that made the coin", &input.outpoint.txid);
        let output = field("which", format!("its output {}", input.outpoint.index), &input.outpoint.index);
        lines.extend([line(&format!("Input {index}"), vec![id, output]), line("Witness", of_witness(&input.witness))]);
    }
    lines.extend(others(inputs.len(), "input"));
    lines.push(line("Outputs", vec![length(outputs.len(), "output")]));
    for (index, output) in outputs.iter().enumerate().skip(first).take(SHOWN) {
        let value = field("value", output.value.short(), &output.value);
        lines
            .push(line(&format!("Output {index}"), vec![value, field("lock", "lock: who may spend it", &output.lock)]));
    }
    lines.extend(others(outputs.len(), "output"));
    let text = (!memo.is_empty()).then(|| Field { name: "text or data".to_owned(), class: "", hex: hex::encode(memo) });
    lines.push(line("Memo", [length(memo.len(), "byte")].into_iter().chain(text).collect()));
    lines
}

/// A witness has a policy of any shape, so the encoding itself says where its fields are.
fn of_witness(witness: &Witness) -> Vec<Field> {
    let bytes = encode::encode(witness);
    let mut kind = String::new();
    let named = |field: fields::Field| {
        let number = field.value.parse().unwrap_or(0);
        let name = match field.name.as_str() {
            "signatures.length" => count(number, "signature"),
            "preimages.length" => count(number, "preimage"),
            name if name.starts_with("signatures") => "signature".to_owned(),
            name if name.starts_with("preimages") => "preimage".to_owned(),
            name if name.ends_with("kind") => {
                kind = field.value.split(' ').next_back().unwrap_or_default().to_lowercase();
                format!("policy: {kind}")
            }
            name if name.ends_with("required") => format!("{number} required"),
            name if name.ends_with("length") => format!("of {number}"),
            _ if kind == "key" => "public key".to_owned(),
            _ if field.size > size_of::<u64>() => "hash".to_owned(),
            _ => field.value,
        };
        Field { name, class: "proof", hex: hex::encode(&bytes[field.at..][..field.size]) }
    };
    fields::of::<Witness>(&bytes).0.into_iter().map(named).collect()
}

#[cfg(test)]
mod tests;
