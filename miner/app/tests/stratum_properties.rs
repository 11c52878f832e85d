//! No line of a server makes the client panic or use much memory.

use proptest::collection::vec;
use proptest::prelude::{Just, ProptestConfig, Strategy, any, prop_oneof, proptest};
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tally_kernels::{Found, Work};
use tally_miner::stratum::client::{Client, Login, Output};
use tally_testing::rounds;

/// Parameters that make sense, and others that do not.
fn parameter() -> impl Strategy<Value = Value> {
    prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        any::<i64>().prop_map(Value::from),
        any::<u64>().prop_map(Value::from),
        any::<f64>().prop_map(Value::from),
        ".{0,12}".prop_map(Value::from),
        "[0-9a-f]{8}".prop_map(Value::from),
        "[0-9a-f]{64}".prop_map(Value::from),
        vec("[0-9a-f]{64}", 0..4).prop_map(Value::from),
        Just(json!({"version-rolling": true, "version-rolling.mask": "1fffe000"})),
        Just(json!([[], "aabb", 4])),
    ]
}

fn method() -> impl Strategy<Value = &'static str> {
    prop_oneof![
        Just("mining.notify"),
        Just("mining.set_difficulty"),
        Just("mining.set_extranonce"),
        Just("mining.set_version_mask"),
        Just("client.reconnect"),
        Just("client.show_message"),
        Just("client.get_version"),
        Just("mining.dance"),
    ]
}

/// A valid job, with any names and numbers.
fn right_job() -> impl Strategy<Value = Value> {
    (any::<[u32; 3]>(), vec("[0-9a-f]{64}", 0..33), "[0-9a-f]{64}", "([0-9a-f]{2}){0,80}", any::<bool>(), 0..3_u8)
        .prop_map(|([version, bits, time], branch, prev_block, coinbase, clean, job)| {
            json!({"id": null, "method": "mining.notify", "params": [
                format!("j{job}"), prev_block, coinbase, "00", branch, format!("{version:08x}"), format!("{bits:08x}"),
                format!("{time:08x}"), clean,
            ]})
        })
}

fn line() -> impl Strategy<Value = Vec<u8>> {
    let calls = (method(), vec(parameter(), 0..10), parameter())
        .prop_map(|(method, params, id)| json!({"id": id, "method": method, "params": params}));
    let answers = (0..20_u64, parameter(), parameter())
        .prop_map(|(id, result, error)| json!({"id": id, "result": result, "error": error}));
    let welcome = prop_oneof![
        Just(json!({"id": 2, "result": [[], "aabb", 4], "error": null})),
        Just(json!({"id": 3, "result": true, "error": null})),
    ];
    prop_oneof![
        1 => vec(any::<u8>(), 0..200),
        4 => calls.prop_map(|value| value.to_string().into_bytes()),
        3 => answers.prop_map(|value| value.to_string().into_bytes()),
        3 => welcome.prop_map(|value| value.to_string().into_bytes()),
        3 => right_job().prop_map(|value| value.to_string().into_bytes()),
    ]
}

/// Takes all outputs, and returns the jobs among them.
fn drain(client: &mut Client) -> Vec<(u64, Arc<dyn Work>)> {
    let mut works = Vec::new();
    while let Some(output) = client.poll_output() {
        match output {
            Output::Line(line) => {
                assert!(!line.contains('\n'), "{line:?}");
                serde_json::from_str::<Value>(&line).expect("JSON");
            }
            Output::Work(offer) => works.push((offer.job.id, offer.job.work)),
            Output::Notice(text) => assert!(!text.chars().any(char::is_control), "{text:?}"),
            Output::Ready | Output::Answered(_) | Output::Over(_) => {}
        }
    }
    works
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, cases: rounds(64), ..ProptestConfig::default() })]

    #[test]
    fn no_line_makes_a_client_panic(lines in vec(line(), 0..60), extra_nonce: u64, is_plain: bool) {
        let (host, user, password) = ("pool".to_owned(), "me".to_owned(), "x".to_owned());
        let mut client = Client::new(Login { host, user, password, is_plain, has_others: is_plain }, 0, Duration::ZERO);
        for (second, line) in (0..).zip(lines) {
            let now = Duration::from_secs(second);
            client.handle_line(&line, now);
            for (job_id, work) in drain(&mut client) {
                for extra_nonce in [0, extra_nonce] {
                    if let Some(header_bytes) = work.header(extra_nonce) {
                        let found = Found { job_id, extra_nonce, header_bytes, hash: [0; 32] };
                        client.submit(&found, now);
                    }
                }
            }
            drain(&mut client);
            client.handle_timeout(now);
            assert!(client.unanswered() <= 256);
        }
    }
}
