//! Requests, answers, parameters, and the table of methods.

use serde_json::{Value, json};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::arguments::Arguments;
use crate::error::{
    INVALID_PARAMETER, INVALID_PARAMS, INVALID_REQUEST, METHOD_NOT_FOUND, PARSE_ERROR, RpcError, TYPE_ERROR,
};
use crate::jsonrpc::{Incoming, MAX_VALUES, Params, Request, Response, Version};
use crate::methods::{METHODS, Method, help};

fn single(body: &str) -> Request {
    match Incoming::parse(body.as_bytes(), 10) {
        Ok(Incoming::Single(request)) => request,
        other => panic!("{body}: {other:?}"),
    }
}

fn refused(body: &str, max_batch: usize) -> (i32, Value) {
    let answer = Incoming::parse(body.as_bytes(), max_batch).expect_err("it is refused");
    (answer.outcome.expect_err("an error").code, answer.id)
}

#[test]
fn version_two() {
    let request = single(r#"{"jsonrpc":"2.0","id":"a","method":"getblockhash","params":[5]}"#);
    assert_eq!(request.version, Version::Two);
    let answer = request.answer(Ok(json!("x"))).expect("an answer");
    assert_eq!(json!(answer), json!({ "jsonrpc": "2.0", "result": "x", "id": "a" }));
    let error = RpcError::method_not_found("nope");
    let answer = request.answer::<Value>(Err(error)).expect("an answer");
    let message = "no method \"nope\"; `help` lists them";
    assert_eq!(
        json!(answer),
        json!({ "jsonrpc": "2.0", "error": { "code": METHOD_NOT_FOUND, "message": message }, "id": "a" })
    );
}

#[test]
fn null_results_are_results() {
    let request = single(r#"{"jsonrpc":"2.0","id":1,"method":"submitblock","params":["00"]}"#);
    let answer = json!(request.answer(Ok(Value::Null)));
    assert_eq!(answer, json!({ "jsonrpc": "2.0", "result": null, "id": 1 }));
    let read: Response = serde_json::from_value(answer).expect("an answer");
    assert_eq!(read.outcome, Ok(Value::Null));
}

#[test]
fn version_one_of_miners() {
    for body in [
        r#"{"id":1,"method":"getblockcount"}"#,
        r#"{"jsonrpc":"1.0","id":1,"method":"getblockcount","params":[]}"#,
        r#"{"jsonrpc":"1.1","id":1,"method":"getblockcount","params":null}"#,
        r#"{"jsonrpc":1.0,"id":1,"method":"getblockcount"}"#,
        r#"{"jsonrpc":null,"id":1,"method":"getblockcount"}"#,
        r#"{"version":"1.1","id":1,"method":"getblockcount","params":null}"#,
    ] {
        let request = single(body);
        assert_eq!(request.params, Params::Positional(vec![]));
        let answer = request.answer(Ok(json!(5)));
        assert_eq!(json!(answer), json!({ "result": 5, "error": null, "id": 1 }));
        let error = RpcError::new(-8, "no").with_data(json!({ "rule": "TX-01" }));
        let answer = json!(request.answer::<Value>(Err(error.clone())));
        assert_eq!(answer["result"], Value::Null);
        let read: Response = serde_json::from_value(answer).expect("an answer");
        assert_eq!(read.outcome, Err(error));
    }
    // An old request gets an answer even without an id.
    assert!(single(r#"{"method":"uptime"}"#).answer(Ok(json!(1))).is_some());
}

#[test]
fn null_params_mean_no_arguments() {
    let request = single(r#"{"method":"uptime","params":null,"id":1,"jsonrpc":"2.0"}"#);
    assert_eq!(request, Request::new(1, "uptime", Vec::new()));
}

#[test]
fn refusals_have_the_style_of_the_request() {
    for (body, code) in [(r#"{"id":1}"#, INVALID_REQUEST), (r#"{"id":1,"method""#, PARSE_ERROR)] {
        let answer = json!(Incoming::parse(body.as_bytes(), 10).expect_err("it is refused"));
        assert_eq!((&answer["result"], &answer["error"]["code"]), (&Value::Null, &json!(code)));
        assert!(answer.get("result").is_some() && answer.get("jsonrpc").is_none(), "{answer}");
        let body = body.replacen('{', r#"{"jsonrpc":"2.0","#, 1);
        let answer = json!(Incoming::parse(body.as_bytes(), 10).expect_err("it is refused"));
        assert_eq!((&answer["jsonrpc"], &answer["error"]["code"]), (&json!("2.0"), &json!(code)));
        assert!(answer.get("result").is_none(), "{answer}");
    }
}

#[test]
fn notifications_are_not_answered() {
    let request = single(r#"{"jsonrpc":"2.0","method":"getblockcount"}"#);
    assert_eq!(request.answer(Ok(json!(5))), None);
    let request = single(r#"{"jsonrpc":"2.0","id":null,"method":"getblockcount"}"#);
    assert!(request.answer(Ok(json!(5))).is_some());
}

#[test]
fn malformed_requests_are_refused() {
    assert_eq!(refused("{", 10), (PARSE_ERROR, Value::Null));
    assert_eq!(refused("", 10), (PARSE_ERROR, Value::Null));
    assert_eq!(refused("5", 10), (INVALID_REQUEST, Value::Null));
    assert_eq!(refused(r#"{"id":7,"method":5}"#, 10), (INVALID_REQUEST, json!(7)));
    assert_eq!(refused(r#"{"id":7,"method":"x","params":"y"}"#, 10), (INVALID_REQUEST, json!(7)));
    assert_eq!(refused("[]", 10), (INVALID_REQUEST, Value::Null));
    assert_eq!(refused("[1,2,3]", 2), (INVALID_REQUEST, Value::Null));
    // Nesting is bounded by the JSON reader: no stack overflow.
    assert_eq!(refused(&"[".repeat(100_000), 10).0, PARSE_ERROR);
}

#[test]
fn shapes_that_version_two_forbids_are_refused() {
    for (body, id) in [
        (r#"{"jsonrpc":"2.0","id":{"a":1},"method":"stop"}"#, Value::Null),
        (r#"{"jsonrpc":"2.0","id":[1],"method":"stop"}"#, Value::Null),
        (r#"{"jsonrpc":"2.0","id":true,"method":"stop"}"#, Value::Null),
        (r#"{"jsonrpc":"2.0","id":7,"method":"stop","params":false}"#, json!(7)),
        (r#"{"jsonrpc":"3.0","id":7,"method":"stop"}"#, json!(7)),
        (r#"{"jsonrpc":2.0,"id":7,"method":"stop"}"#, json!(7)),
    ] {
        assert_eq!(refused(body, 10), (INVALID_REQUEST, id), "{body}");
    }

    let Ok(Incoming::Batch(items)) = Incoming::parse(br#"[[1,"stop",[]]]"#, 10) else { panic!("not a batch") };
    assert!(items[0].is_err(), "an array is not a request");
    assert_eq!(single(r#"{"id":[1],"method":"stop"}"#).id, Some(json!([1])), "version 1 allows any id");
}

#[test]
fn batches_hold_good_and_bad() {
    let body = r#"[{"jsonrpc":"2.0","id":1,"method":"uptime"},5]"#;
    let Ok(Incoming::Batch(items)) = Incoming::parse(body.as_bytes(), 2) else {
        panic!("not a batch");
    };
    assert_eq!(items[0].as_ref().expect("a request").method, "uptime");
    let answer = items[1].as_ref().expect_err("no request");
    assert_eq!(answer.outcome.as_ref().expect_err("an error").code, INVALID_REQUEST);
}

#[test]
fn batch_answers_have_their_requests_version() {
    // The first is what `batch_` of python-bitcoinrpc sends. Bitcoin Core answers it without `error` too.
    let body = r#"[{"jsonrpc":"2.0","method":"getblockcount","params":[],"id":1},{"method":"getblockcount","id":2}]"#;
    let Ok(Incoming::Batch(items)) = Incoming::parse(body.as_bytes(), 2) else {
        panic!("not a batch");
    };
    let answers: Vec<Value> = items.iter().map(|item| json!(item.as_ref().unwrap().answer(Ok(json!(5))))).collect();
    assert_eq!(
        answers,
        [json!({ "jsonrpc": "2.0", "result": 5, "id": 1 }), json!({ "result": 5, "error": null, "id": 2 })]
    );
}

#[test]
fn our_own_requests_are_of_version_two() {
    let request = Request::new(3, "getblockhash", vec![json!(5)]);
    let written = json!(request);
    assert_eq!(written, json!({ "jsonrpc": "2.0", "id": 3, "method": "getblockhash", "params": [5] }));
    assert_eq!(Request::from_value(written), Ok(request));
}

/// Parsed, a million small objects would take 700 MB.
#[test]
fn a_body_holds_a_limited_number_of_values() {
    let with = |count: usize| format!("{{\"method\":\"x\",\"params\":[{}0]}}", "0,".repeat(count));
    let rest = with(0).matches([',', ':', '[', '{']).count();
    assert!(Incoming::parse(with(MAX_VALUES - rest).as_bytes(), 10).is_ok());
    let error = Incoming::parse(with(MAX_VALUES - rest + 1).as_bytes(), 10).expect_err("too many").outcome;
    assert_eq!(error.expect_err("a refusal").code, INVALID_REQUEST);
}

fn arguments(method: &str, params: Value) -> Result<Arguments, RpcError> {
    let params = serde_json::from_value(params).expect("parameters");
    Arguments::new(Method::find(method).expect("a method"), params)
}

#[test]
fn parameters_by_position_and_by_name() {
    for params in [json!(["ab", 2]), json!({ "verbosity": 2, "blockhash": "ab" })] {
        let arguments = arguments("getblock", params).expect("good parameters");
        assert_eq!(arguments.required::<String>("blockhash"), Ok("ab".to_owned()));
        assert_eq!(arguments.optional::<u8>("verbosity"), Ok(Some(2)));
    }
    for params in [json!(["ab"]), json!(["ab", null]), json!({ "blockhash": "ab" })] {
        let arguments = arguments("getblock", params).expect("good parameters");
        assert_eq!(arguments.optional::<u8>("verbosity"), Ok(None));
    }
}

#[test]
fn verbose_is_a_second_name_for_verbosity() {
    for (method, id) in [("getblock", "blockhash"), ("getrawtransaction", "txid")] {
        let arguments = arguments(method, json!({ id: "ab", "verbose": true })).expect("good parameters");
        assert_eq!(arguments.optional::<bool>("verbosity"), Ok(Some(true)), "{method}");
    }
}

#[test]
fn args_lists_the_first_parameters_by_position() {
    let params = json!({ "args": ["ab"], "blockhash": "cd" });
    let arguments = arguments("getrawtransaction", params).expect("good parameters");

    assert_eq!(arguments.required::<String>("txid"), Ok("ab".to_owned()));
    assert_eq!(arguments.optional::<u8>("verbosity"), Ok(None));
    assert_eq!(arguments.required::<String>("blockhash"), Ok("cd".to_owned()));
}

#[test]
fn wrong_named_parameters_are_explained() {
    let cases = [
        (json!({ "args": ["a"], "blockhash": "a" }), "parameter \"blockhash\" is given twice"),
        (json!({ "args": ["a", 1], "verbose": true }), "parameter \"verbosity\" is given twice"),
        (json!({ "blockhash": "a", "verbosity": 1, "verbose": true }), "parameter \"verbosity\" is given twice"),
        (json!({ "args": "a" }), "\"args\" must be a list"),
        (json!({ "args": ["a", 1, 2] }), "getblock takes at most 2 parameters, not 3"),
        (json!({ "args": [], "verbose": true }), "parameter \"blockhash\" is missing"),
    ];

    for (params, reason) in cases {
        let expected = RpcError::new(INVALID_PARAMS, format!("{reason}; usage: getblock blockhash [verbosity]"));
        assert_eq!(arguments("getblock", params).expect_err(reason), expected);
    }
}

#[test]
fn wrong_parameters() {
    for params in [json!([]), json!([null]), json!(["a", 1, 2]), json!({}), json!({ "hash": "a" })] {
        let error = arguments("getblock", params).expect_err("wrong parameters");
        assert_eq!(error.code, INVALID_PARAMS);
        assert!(error.message.ends_with("usage: getblock blockhash [verbosity]"), "{error}");
    }
    let arguments = arguments("getblock", json!([5, "x"])).expect("their number is right");
    let error = arguments.required::<String>("blockhash").expect_err("a number");
    assert_eq!(error.code, TYPE_ERROR);
    assert!(arguments.optional::<u8>("verbosity").is_err());
}

/// As Bitcoin Core does: -3 for the wrong type, -8 for a value that makes no sense.
#[test]
fn malformed_values_are_not_type_errors() {
    let code = |method: &str, params: Value| {
        let arguments = arguments(method, params).expect("their number is right");
        let refused = match method {
            "getblock" => arguments.required::<BlockHash>("blockhash").map(drop),
            _ => arguments.required::<Height>("height").map(drop),
        };
        refused.expect_err("not a value of its type").code
    };
    for malformed in [json!("zz"), json!("0".repeat(63)), json!("x".repeat(64)), json!("")] {
        assert_eq!(code("getblock", json!([malformed])), INVALID_PARAMETER, "{malformed}");
    }
    for out_of_range in [json!(-1), json!(1u64 << 32)] {
        assert_eq!(code("getblockhash", json!([out_of_range])), INVALID_PARAMETER, "{out_of_range}");
    }
    for (method, wrong) in [("getblock", json!(5)), ("getblock", json!(["0"])), ("getblockhash", json!("1"))] {
        assert_eq!(code(method, json!([wrong])), TYPE_ERROR, "{method} {wrong}");
    }
}

#[test]
fn the_table_is_complete_and_sound() {
    let of_the_specification = "getblockchaininfo getbestblockhash getblockcount getblockhash getblock getblockheader \
        getchaintips getdifficulty gettxout gettxoutsetinfo getrawtransaction decoderawtransaction \
        sendrawtransaction testmempoolaccept getmempoolinfo getrawmempool getmempoolentry estimatesmartfee \
        getpeerinfo getconnectioncount addnode disconnectnode setban listbanned getnetworkinfo getmininginfo \
        getnetworkhashps getblocktemplate submitblock generatetoaddress invalidateblock reconsiderblock \
        verifychain validateaddress uptime stop help getaddressutxos getaddresshistory";
    for name in of_the_specification.split_whitespace() {
        assert!(Method::find(name).is_some(), "{name}");
    }
    let names: Vec<_> = METHODS.iter().map(|method| method.name).collect();
    let mut unique = names.clone();
    unique.sort_unstable();
    unique.dedup();
    assert_eq!(unique.len(), names.len(), "a name stands twice");
    for method in METHODS {
        let optional_from = method.params.iter().position(|param| !param.required);
        let required_to = method.params.iter().rposition(|param| param.required);
        assert!(
            optional_from.is_none_or(|first| required_to.is_none_or(|last| last < first)),
            "{}: a required parameter after an optional one",
            method.name
        );
    }
}

#[test]
fn help_lists_areas_and_methods() {
    let text = help(None).expect("the list");
    assert!(text.starts_with("== Blockchain ==\ngetbestblockhash\ngetblock blockhash [verbosity]\n"));
    assert!(text.contains("\n\n== Control ==\nhelp [command]\n"));
    let text = help(Some("getblockhash")).expect("a method");
    assert!(text.starts_with("getblockhash height\n\nThe hash"));
    assert_eq!(help(Some("nope")), None);
}
