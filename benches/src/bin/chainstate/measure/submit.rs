//! Measures payments by RPC, in batches on one connection and with a connection for each call. There is one client, which waits for each answer.

use std::time::Instant;

use serde_json::{Value, json};

use super::Bench;
use crate::Failure;
use crate::chains::signed::PAYMENTS;
use crate::http::{self, Connection};
use crate::process::Node;
use crate::report::{Sample, Target};

const BATCH: usize = 100;

/// How the payments are sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Way {
    /// [`BATCH`] calls in each request, and all requests on one connection.
    Batches,
    /// A connection for each call.
    Single,
}

pub fn measure(bench: &mut Bench<'_>) -> Result<(), Failure> {
    let payments = bench.chain.list(PAYMENTS)?;
    for (way, name, at_least) in [
        (Way::Batches, "sendrawtransaction, batches of 100", 6_000.0),
        (Way::Single, "sendrawtransaction, a connection a call", 3_200.0),
    ] {
        let mut samples = Vec::new();
        for _ in 0..bench.rounds {
            let directory = bench.copy()?;
            let node = bench.program(Some(2)).run(&directory, &[])?;
            let before = node.usage().cpu_s;
            let seconds = send(&node, &payments, way)?;
            let mut usage = node.usage();
            usage.cpu_s -= before;
            samples.push(Sample { value: payments.len() as f64 / seconds, usage, disk_mb: 0.0 });
            drop(node);
            bench.drop_directory(&directory)?;
        }
        bench.report.add(name, "tx/s", Target::AtLeast(at_least), &samples);
    }
    Ok(())
}

/// Sends all payments, and returns the seconds that this took. Fails if the node refuses one.
fn send(node: &Node, payments: &[Vec<u8>], way: Way) -> Result<f64, Failure> {
    let call = |(id, payment): (usize, &Vec<u8>)| http::call(id, "sendrawtransaction", &[json!(hex::encode(payment))]);
    let calls: Vec<Value> = payments.iter().enumerate().map(call).collect();
    let requests: Vec<Vec<u8>> = match way {
        Way::Batches => calls.chunks(BATCH).map(|calls| http::request(node, &json!(calls), false)).collect(),
        Way::Single => calls.iter().map(|call| http::request(node, call, true)).collect(),
    };
    let mut answers = Vec::with_capacity(requests.len());
    let started = Instant::now();
    let mut connection = Connection::open(node)?;
    for (number, request) in requests.iter().enumerate() {
        if way == Way::Single && number > 0 {
            connection = Connection::open(node)?;
        }
        answers.push(connection.post(request)?);
    }
    let seconds = started.elapsed().as_secs_f64();
    if let Some(refusal) = answers.iter().find_map(|answer| http::refusal(answer)) {
        return Err(format!("a payment is refused: {refusal}").into());
    }
    let waiting = node.call("getmempoolinfo", Vec::new())?["size"].clone();
    if waiting != json!(payments.len()) {
        return Err(format!("{waiting} of {} payments wait", payments.len()).into());
    }
    Ok(seconds)
}
