//! Transactions and blocks in hex. The node judges a pasted one rule by rule, and neither keeps nor relays it.

use serde_json::json;
use tally_consensus::RuleId;
use tally_present::fate::Found;
use tally_present::human::counted;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::transaction::Transaction;
use tally_process::signs;
use tally_rpc::rules::{Known, Outcome, Refusal, RuleReport, Step};

use super::blocks::summary;
use super::source::Source;
use super::{Result, ShowError, Shown, short};

/// For `--raw`: the bytes of a transaction or a block that the node has.
pub fn bytes_of(source: &Source, found: &Found) -> Result<Shown> {
    let hex: String = match found {
        Found::Block(hash) => source.node.call("getblock", vec![json!(hash), json!(0)])?,
        Found::Transaction(txid) => hex::encode(encode::encode(&source.node.transaction_fate(txid, None)?.transaction)),
        Found::Coin(_) | Found::Address(_) => return Err(needs_bytes()),
    };
    Ok(Shown { json: json!({ "hex": hex }), lines: vec![hex] })
}

pub fn needs_bytes() -> ShowError {
    ShowError::Usage("--raw needs a height or an id, as in `tally show 5 --raw`".to_owned())
}

pub fn check(source: &Source, hex: &str) -> Result<Shown> {
    let bytes = encode::from_hex(hex).map_err(|error| ShowError::Usage(error.to_string()))?;

    match (encode::decode(&bytes, MAX_BLOCK_SIZE), encode::decode(&bytes, MAX_BLOCK_SIZE)) {
        (Ok(transaction), _) => check_transaction(source, &transaction, hex),
        (_, Ok(block)) => check_block(source, &block, hex),
        (Err(as_transaction), Err(as_block)) => Err(ShowError::Usage(format!(
            "these {} bytes are neither a transaction ({as_transaction}) nor a block ({as_block})",
            bytes.len()
        ))),
    }
}

fn check_transaction(source: &Source, transaction: &Transaction, hex: &str) -> Result<Shown> {
    let report: RuleReport = source.node.call("checktransaction", vec![json!(hex)])?;
    let standing = match (report.known, report.height) {
        (Known::No, _) => "not sent".to_owned(),
        _ if is_valid(&report) == Some(false) => "a changed copy of a known transaction".to_owned(),
        (Known::InChain, Some(height)) => format!("already in block {height}"),
        _ => "already in the mempool".to_owned(),
    };

    let mut shown = draw(format!("{}, {standing}", summary(transaction, &source.owners)), &report);
    shown.json["txid"] = json!(transaction.txid());
    Ok(shown)
}

fn check_block(source: &Source, block: &Block, hex: &str) -> Result<Shown> {
    let report: RuleReport = source.node.call("checkblock", vec![json!(hex)])?;
    let name = report.height.map_or_else(|| "A block".to_owned(), |height| format!("Block {height}"));
    let standing = match report.known {
        Known::InChain if is_valid(&report) == Some(false) => "with the header of a block in the active chain",
        Known::InChain => "already in the active chain",
        Known::OffChain => "known, but not in the active chain",
        Known::Invalid => "marked invalid",
        Known::No | Known::InMempool => "not sent",
    };

    let mut shown = draw(format!("{name}, {}, {standing}", counted(block.transactions.len(), "transaction")), &report);
    shown.json["hash"] = json!(block.hash());
    Ok(shown)
}

/// Whether it obeys all consensus rules; `None` if the node cannot tell.
fn is_valid(report: &RuleReport) -> Option<bool> {
    let mut outcomes = report.steps.iter().map(|step| &step.outcome);
    if outcomes.clone().any(|outcome| matches!(outcome, Outcome::Broken(refusal) if refusal.cause.rule.is_some())) {
        return Some(false);
    }
    outcomes.all(|outcome| !matches!(outcome, Outcome::Unchecked { .. })).then_some(true)
}

fn draw(headline: String, report: &RuleReport) -> Shown {
    let mut json = json!(report);
    json["headline"] = json!(headline);
    json["valid"] = json!(is_valid(report));

    let mut lines = vec![headline];
    for (index, step) in report.steps.iter().enumerate() {
        match &step.outcome {
            Outcome::Passed => lines.extend(rows_of(step, "✓", &step.subject)),
            Outcome::Unchecked { reason } => lines.extend(rows_of(step, "?", &format!("not checked: {reason}"))),
            Outcome::Broken(refusal) => {
                let code = refusal.cause.rule.as_deref();
                lines.push(row("✗", code.unwrap_or("relay policy"), &explain(refusal)));
                if let Some(rule) = code.and_then(RuleId::from_code) {
                    lines.push(row(" ", "", &format!("{}, {}", rule.function(), rule.file())));
                    json["steps"][index]["function"] = json!(rule.function());
                    json["steps"][index]["file"] = json!(rule.file());
                }
            }
        }
    }
    Shown { lines, json }
}

/// One row for each family of rules, such as `TX-01 to TX-04`. The first has the text.
fn rows_of(step: &Step, sign: &str, mut text: &str) -> Vec<String> {
    if step.rules.is_empty() {
        return vec![row(sign, "relay policy", text)];
    }

    let families = step.rules.chunk_by(|one, next| one.split('-').next() == next.split('-').next());
    let labels = families.map(|family| match family {
        [first, _, .., last] => format!("{first} to {last}"),
        few => few.join(", "),
    });
    labels.map(|label| row(sign, &label, std::mem::take(&mut text))).collect()
}

fn row(sign: &str, label: &str, text: &str) -> String {
    format!("  {} {label:<16} {text}", signs::shown(sign)).trim_end().to_owned()
}

/// The reason with short ids, and without the rule's ID, which has its own column.
fn explain(Refusal { reason, cause }: &Refusal) -> String {
    let mut text = match (&cause.rule, &cause.relay_rule) {
        (Some(rule), _) => reason.replacen(&format!("{rule}: "), "", 1),
        (None, Some(rule)) if cause.spent_by.is_some() => format!("{rule}: a double spend, and {reason}"),
        (None, Some(rule)) => format!("{rule}: {reason}"),
        (None, None) => reason.clone(),
    };
    for txid in cause.spent_by.into_iter().chain(cause.coin.map(|coin| coin.txid)) {
        text = text.replace(&txid.to_string(), &short(&txid));
    }
    text
}
