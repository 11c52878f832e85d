//! Searches, lists and stale branches, and requests that must be refused.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_core::testing::{self, BlockBuilder, allocations, key, lock_of};
use tally_present::human::ShortId;
use tally_primitives::block::Block;
use tally_primitives::units::Height;
use tally_testing::node::{Place, somebody, wait_for};

use super::{FEE, address, data, find, get, html, pay, pay_with_fee, request, send, start};

#[test]
fn a_memo_cannot_be_a_script() {
    let place = Place::new(&params());
    let node = start(&place);
    let hostile = b"<script>alert('x')</script><img src=x onerror=alert(1)>";
    let script = send(&node, &pay(0, lock_of(&key(5)), hostile));
    let bytes = send(&node, &pay(1, lock_of(&key(5)), &[0xff, 0x00, 0x1b]));
    for mined in [false, true] {
        if mined {
            node.generate(1);
        }
        let page = html(&node, &format!("/tx/{script}"));
        assert!(page.contains("&lt;script&gt;alert('x')&lt;/script&gt;"), "{page}");
        let (_, body) = page.split_once("<body>").unwrap();
        assert!(!body.contains("<script") && !body.contains("<img"), "{page}");
        assert!(html(&node, &format!("/tx/{bytes}")).contains("ff001b"));
    }
    let shown = data(&node, &format!("/tx/{script}"));
    assert_eq!(shown["memo"]["text"], json!(std::str::from_utf8(hostile).unwrap()));
    assert_eq!(data(&node, &format!("/tx/{bytes}"))["memo"]["text"], Value::Null);
    // The search text is repeated in the answer.
    let answer = get(&node, "/search?q=%3Cscript%3Ealert(1)%3C/script%3E");
    assert_eq!(answer.status, 404);
    assert!(answer.body.contains("&lt;script&gt;") && !answer.body.contains("<script"), "{}", answer.body);
    let answer = get(&node, "/%3Cscript%3E/<script>");
    assert!(!answer.body.contains("<script"), "{}", answer.body);
}

#[test]
fn a_search_leads_to_its_page() {
    let place = Place::new(&params());
    let node = start(&place);
    let hash = node.generate(1)[0];
    let txid = params().genesis().transactions[0].txid();
    let cases = [
        ("1".to_owned(), "block", "/block/1".to_owned()),
        (hash.to_string(), "block", format!("/block/{hash}")),
        (txid.to_string(), "transaction", format!("/tx/{txid}")),
        (somebody().to_string(), "address", format!("/address/{}", somebody())),
        (format!("+{hash}++"), "block", format!("/block/{hash}")),
        ("%231".to_owned(), "block", "/block/1".to_owned()),
        ("Block+1".to_owned(), "block", "/block/1".to_owned()),
        ("genesis".to_owned(), "block", "/block/0".to_owned()),
        ("tip".to_owned(), "block", format!("/block/{hash}")),
        ("mempool".to_owned(), "mempool", "/mempool".to_owned()),
        (format!("tx+%220x{txid}%22"), "transaction", format!("/tx/{txid}")),
        (
            node.call("getblock", &[json!(hash), json!(0)]).as_str().unwrap().to_owned(),
            "block",
            format!("/block/{hash}"),
        ),
        (format!("tallystick:{}%3Famount=2", somebody()), "address", format!("/address/{}", somebody())),
    ];
    for (asked, kind, path) in cases {
        let answer = get(&node, &format!("/search?q={asked}"));
        assert_eq!((answer.status, answer.header("location")), (303, Some(path.as_str())));
        assert_eq!(data(&node, &format!("/search?q={asked}")), json!({ "kind": kind, "path": path }));
    }
}

#[test]
fn short_ids_lead_where_whole_ones_do() {
    let place = Place::new(&params());
    let node = start(&place);
    let hash = node.generate(2)[0].to_string();
    let waiting = send(&node, &pay(0, lock_of(&key(5)), b"")).to_string();
    let confirmed = params().genesis().transactions[0].txid().to_string();
    for (id, path) in [(&hash, "block"), (&waiting, "tx"), (&confirmed, "tx")] {
        for asked in [id[..16].to_owned(), format!("{}...{}", &id[..8], &id[58..])] {
            let found = get(&node, &format!("/search?q={asked}"));
            assert_eq!(found.header("location"), Some(format!("/{path}/{id}").as_str()), "{asked}: {}", found.body);
        }
    }
}

#[test]
fn a_shortened_address_is_found() {
    let place = Place::new(&params());
    let node = start(&place);
    let [confirmed, waiting, unused] = [5, 6, 7].map(|number| address(lock_of(&key(number))));
    send(&node, &pay(0, confirmed.lock, b""));
    node.generate(1);
    send(&node, &pay(1, waiting.lock, b""));

    for address in [confirmed, waiting, somebody()] {
        let short = ShortId::ADDRESS.of(&address);
        for text in [short.replace('…', "...").to_uppercase(), short] {
            assert_eq!(node.call("search", &[json!(text)]), json!([{ "kind": "address", "id": address }]), "{text}");
        }
    }

    let (_, message) = node.refusal("search", &[json!(ShortId::ADDRESS.of(unused))]);
    assert!(message.starts_with("Nothing found"), "{message}");
}

#[test]
fn a_failed_search_keeps_its_text() {
    let place = Place::new(&params());
    let node = start(&place);

    for (asked, status, kept) in [("%22%3Cb%3E%22", 404, "&quot;&lt;b&gt;&quot;"), ("5+6", 400, "5 6")] {
        let answer = get(&node, &format!("/search?q={asked}"));
        assert_eq!(answer.status, status, "{asked}");
        assert!(answer.body.contains(&format!("name=\"q\" value=\"{kept}\"")), "{}", answer.body);
    }
}

#[test]
fn a_replaced_payment_leads_to_the_other() {
    let place = Place::new(&params());
    let node = start(&place);
    let first = send(&node, &pay(0, lock_of(&key(5)), b""));
    let second = send(&node, &pay_with_fee(0, lock_of(&key(6)), b"", 4 * FEE));
    let path = format!("/tx/{first}");
    for is_confirmed in [false, true] {
        if is_confirmed {
            node.generate(1);
        }
        let shown = data(&node, &path);
        assert_eq!((&shown["place"]["status"], &shown["place"]["by"]), (&json!("replaced"), &json!(second)));
        assert!(html(&node, &path).contains(&format!("href=\"/tx/{second}\"")));
    }
}

#[test]
fn branches_are_told_apart() {
    let place = Place::new(&params());
    let node = start(&place);
    let params = params();
    let genesis = params.genesis();
    let on = |parent: &Block, height: u32| BlockBuilder::on(&params, &parent.header, Height::new(height));
    let payment = pay(0, lock_of(&key(5)), b"");
    let lost = on(&genesis, 0).extra(1).with(payment.clone()).build();
    let rival = on(&genesis, 0).extra(2).build();
    let winner = on(&rival, 1).extra(2).build();
    for block in [&lost, &rival, &winner] {
        node.call("submitblock", &[json!(hex::encode(block.to_bytes()))]);
    }
    wait_for("the longer branch wins", || (node.tip() == winner.hash()).then_some(()));
    let forks = data(&node, "/forks");
    assert_eq!(forks["known"], json!(2));
    assert_eq!(forks["branches"][0]["status"], json!("active"));
    let stale = find(&forks["branches"], "hash", &json!(lost.hash()));
    assert_eq!((&stale["status"], &stale["branchlen"]), (&json!("valid-fork"), &json!(1)));
    assert_eq!((&stale["fork"]["height"], &stale["blocks"]), (&json!(0), &json!([lost.hash()])));
    assert!(html(&node, "/forks").contains("the other branch: dropped"));
    let page = html(&node, &format!("/block/{}", lost.hash()));
    assert!(page.contains("Dropped in a reorg. Not in the active chain"), "{page}");
    // The payment is back in the mempool, and its page in the stale block says so.
    let txid = payment.txid();
    assert!(page.contains(&format!("/tx/{txid}?block={}", lost.hash())));
    let there = data(&node, &format!("/tx/{txid}?block={}", lost.hash()));
    assert_eq!((&there["place"]["status"], &there["outputs"][0]["fate"]), (&json!("stale"), &json!("unspent")));
    assert_eq!(there["inputs"][0]["witness"]["valid"], json!(true));
    assert_eq!(there["status"], json!({ "status": "waiting" }));
    assert_eq!(data(&node, &format!("/tx/{txid}"))["place"]["status"], json!("waiting"));

    // Somebody continues to mine on the branch: it was still the active chain.
    let successor = on(&lost, 1).extra(3).build();
    node.call("submitblock", &[json!(hex::encode(successor.to_bytes()))]);
    let forks = data(&node, "/forks");
    let stale = find(&forks["branches"], "hash", &json!(successor.hash()));
    assert_eq!((&stale["status"], &stale["connectedlen"]), (&json!("valid-headers"), &json!(1)));
    let page = html(&node, "/forks");
    assert!(page.contains("stays on the one that it had first") && !page.contains("more work"), "{page}");
    assert_eq!(forks["forks"]["newest"][0]["once_active"], 1);

    // Both chains have two blocks, so the reason is the same for the lower block.
    for path in [format!("/block/{}", successor.hash()), format!("/block/{}", lost.hash())] {
        let page = html(&node, &path);
        assert!(page.contains("got the other one first") && !page.contains("more work"), "{path}: {page}");
    }

    node.call("invalidateblock", &[json!(winner.hash())]);
    assert!(html(&node, &format!("/block/{}", winner.hash())).contains("marked as invalid manually"));
}

#[test]
fn long_lists_come_in_pages() {
    let place = Place::new(&params());
    let node = start(&place);
    node.generate(60);
    let path = format!("/address/{}", somebody());
    let (mut seen, mut next, mut pages) = (BTreeSet::new(), Some(path.clone()), 0);
    while let Some(page) = next {
        let shown = data(&node, &page);
        assert_eq!((&shown["balance"], &shown["coin_count"]), (&json!(60 * 5_000_000_000u64), &json!(60)));
        let rows = shown["history"].as_array().unwrap();
        assert!(!rows.is_empty() && rows.len() <= 25);
        for row in rows {
            assert!(seen.insert(row["height"].as_u64().unwrap()), "{row} twice");
        }
        pages += 1;
        next = shown["next"].as_str().map(|next| format!("{path}?before={next}"));
        assert_eq!(html(&node, &page).contains(">Older<"), next.is_some());
    }
    assert_eq!((seen, pages), ((1..=60).collect(), 3));
    // The coinbases of the last blocks are not mature.
    assert_eq!(data(&node, &path)["immature"], json!(u64::from(testing::MATURITY - 1) * 5_000_000_000));
    let coins: BTreeSet<_> = (1..=3)
        .flat_map(|page| data(&node, &format!("{path}?page={page}"))["coins"].as_array().unwrap().clone())
        .map(|coin| coin["outpoint"]["txid"].as_str().unwrap().to_owned())
        .collect();
    assert_eq!(coins.len(), 60);
    let many = testing::split(&params(), &allocations(&params())[0], 55, FEE);
    let txid = send(&node, &many);
    let outputs: Vec<_> = (1..=3)
        .map(|page| data(&node, &format!("/tx/{txid}?page={page}"))["outputs"].as_array().unwrap().len())
        .collect();
    assert_eq!(outputs, [20, 20, 15]);
    let older = data(&node, "/?before=10");
    assert_eq!((&older["blocks"][0]["height"], older["blocks"].as_array().unwrap().len()), (&json!(9), 10));
}

#[test]
fn missing_things_get_an_error_page() {
    let place = Place::new(&params());
    let node = start(&place);
    node.generate(1);
    let zeros = "0".repeat(64);
    let cases = [
        (404, "/nowhere".to_owned()),
        (404, "/block".to_owned()),
        (404, "/block/2".to_owned()),
        (404, format!("/block/{zeros}")),
        (400, "/block/zz".to_owned()),
        (404, "/block/1?page=2".to_owned()),
        (404, format!("/tx/{zeros}")),
        (400, "/tx/zz".to_owned()),
        (400, format!("/tx/{zeros}?block=zz")),
        (404, format!("/tx/{zeros}?block={zeros}")),
        (400, "/address/tally1nonsense".to_owned()),
        (400, format!("/address/{}?before=x", somebody())),
        (404, format!("/address/{}?page=0", somebody())),
        (400, "/?before=x".to_owned()),
        (400, "/?page=x".to_owned()),
        (400, "/search?q=".to_owned()),
        (404, "/search?q=2".to_owned()),
        (404, format!("/search?q={zeros}")),
        (404, "/search?q=nothing".to_owned()),
    ];
    for (status, path) in cases {
        let answer = get(&node, &path);
        assert_eq!(answer.status, status, "{path}: {}", answer.body);
        assert!(answer.body.contains("<h1>") && answer.body.contains("action=\"/search\""), "{path}");
        let answer = request(&node, "GET", &path, &["Host: localhost", "Accept: application/json"]);
        assert_eq!((answer.status, &answer.json()["status"]), (status, &json!(status)), "{path}");
        assert!(!answer.json()["error"].as_str().unwrap().is_empty());
    }
    for method in ["POST", "PUT", "DELETE"] {
        for path in ["/", "/metrics"] {
            let answer = request(&node, method, path, &["Host: localhost"]);
            assert_eq!((answer.status, answer.header("allow")), (405, Some("GET,HEAD")), "{method} {path}");
        }
    }
    assert_eq!(request(&node, "HEAD", "/", &["Host: localhost"]).status, 200);
    assert!(!node.log().contains("panicked"), "{}", node.log());
}

#[test]
fn requests_with_a_foreign_host_are_refused() {
    let place = Place::new(&params());
    let node = place.start("node", &["--web-listen", "127.0.0.1:0", "--rpc-allow-host", "explorer.example"]);
    for path in ["/", "/mempool", "/metrics", "/health", "/style.css"] {
        for line in ["Host: 127.0.0.1:1", "Host: [::1]", "Host: explorer.example:80"] {
            assert_eq!(request(&node, "GET", path, &[line]).status, 200, "{path} {line}");
        }
        for lines in [&["Host: evil.example"][..], &[]] {
            let answer = request(&node, "GET", path, lines);
            assert!(matches!(answer.status, 400 | 403), "{path} {lines:?}: {}", answer.status);
        }
    }

    for (path, status) in [("/", 403), ("/metrics", 403), ("/health", 403), ("/style.css", 200), ("/live.js", 200)] {
        let answer = request(&node, "GET", path, &["Host: localhost", "Origin: https://unknown.example"]);
        assert_eq!(answer.status, status, "{path}");
    }
}
