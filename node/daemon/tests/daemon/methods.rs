//! Each method: the form of its results and errors, and that every name in the table is answered.

use std::collections::{BTreeMap, BTreeSet};
use std::slice::from_ref;

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_core::testing::{self, BlockBuilder, allocations, outputs_of, pay_on, sealed, split};
use tally_primitives::block::{Block, Header};
use tally_primitives::deployment::{Deployment, DeploymentState, RuleChange};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, MerkleRoot, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};
use tally_rpc::chain::{BlockInfo, BlockchainInfo, ChainTip, ChainTipStatus, DeploymentsInfo, HeaderInfo, TxOut};
use tally_rpc::client::ClientError;
use tally_rpc::mempool::MempoolEntry;
use tally_rpc::methods::METHODS;
use tally_rpc::mining::BlockTemplate;
use tally_rpc::transaction::{AcceptVerdict, TransactionInfo};
use tally_testing::node::{Place, TestNode, another, somebody, wait_for};

fn get<T: serde::de::DeserializeOwned>(node: &TestNode, method: &str, params: &[Value]) -> T {
    serde_json::from_value(node.call(method, params)).unwrap()
}

fn hex_of(value: &impl serde::Serialize) -> Value {
    json!(hex::encode(encode::encode(value)))
}

#[test]
fn every_method_in_the_table_exists() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    for method in METHODS.iter().filter(|method| method.name != "stop") {
        let result = node.try_call(method.name, &[]);
        if let Err(ClientError::Rpc(error)) = &result {
            assert_ne!(error.code, -32601, "{}", method.name);
        }
        let help = node.call("help", &[json!(method.name)]);
        assert!(help.as_str().unwrap().contains(method.summary));
    }
    let names: BTreeSet<_> = METHODS.iter().map(|method| method.name).collect();
    let wanted = "getblockchaininfo getbestblockhash getblockcount getblockhash getblock getblockheader getchaintips \
        getdifficulty gettxout gettxoutsetinfo getrawtransaction decoderawtransaction sendrawtransaction \
        testmempoolaccept getmempoolinfo getrawmempool getmempoolentry estimatesmartfee getpeerinfo \
        getconnectioncount addnode disconnectnode setban listbanned getnetworkinfo getmininginfo getnetworkhashps \
        getblocktemplate submitblock generatetoaddress invalidateblock reconsiderblock verifychain validateaddress \
        getstratuminfo uptime stop help getaddressutxos getaddresshistory";
    for name in wanted.split_whitespace() {
        assert!(names.contains(name), "{name} is missing");
    }
    assert_eq!(node.refusal("nosuchmethod", &[]).0, -32601);
}

#[test]
#[ignore = "long"]
fn errors_quote_only_the_start_of_a_parameter() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let long = json!(format!("{}END", "long text ".repeat(1_000)));

    let mut faults = Vec::new();
    let mut check = |method: &str, params: &[Value]| {
        if let Err(ClientError::Rpc(error)) = node.try_call(method, params) {
            let text = json!(error).to_string();
            faults.extend((text.len() > 700 || text.contains("END")).then(|| format!("{method:.30}: {text:.80}")));
        }
    };

    check(long.as_str().unwrap(), &[]);
    for method in METHODS.iter().filter(|method| method.name != "stop") {
        // One of these lets the method come as far as the long parameter.
        let others = [json!(1), json!("127.0.0.1"), json!(node.tip()), json!(somebody()), json!([somebody()])];
        for (index, other) in (0..method.params.len()).flat_map(|index| others.iter().map(move |other| (index, other)))
        {
            for value in [long.clone(), json!([long]), json!({ long.as_str().unwrap(): long })] {
                let mut params = vec![other.clone(); index];
                params.push(value);
                params.extend(method.params[index + 1..].iter().filter(|param| param.required).map(|_| json!("add")));
                check(method.name, &params);
            }
        }
    }
    faults.dedup();
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn new_rules_are_shown_until_they_apply() {
    let place = Place::new(&Params::devnet());
    let node = place.start("node", &[]);
    let first = node.generate(150)[0];
    let info: DeploymentsInfo = get(&node, "getdeploymentinfo", &[]);
    let change = &info.deployments["filter-commitments"];
    assert_eq!((change.status, change.height), (DeploymentState::LockedIn, Some(Height::new(288))));
    assert_eq!((change.rules.as_slice(), change.bit), (&["BLK-07".to_owned()][..], 0));
    assert_eq!((change.statistics.elapsed, change.statistics.count, change.signalling.as_str()), (7, 7, "#######"));
    node.generate(138);
    let info: DeploymentsInfo = get(&node, "getdeploymentinfo", &[]);
    let change = &info.deployments["filter-commitments"];
    assert!(change.active && change.statistics.possible, "{change:?}");
    let template = node.call("getblocktemplate", &[]);
    assert_eq!(template["rules"], json!(["filter-commitments"]));
    // "filters:" in hexadecimal digits.
    assert!(template["default_filter_commitment"].as_str().unwrap().starts_with("66696c746572733a"), "{template}");
    let earlier: DeploymentsInfo = get(&node, "getdeploymentinfo", &[json!(first)]);
    assert_eq!(earlier.deployments["filter-commitments"].status, DeploymentState::Started);
}

#[test]
fn bitcoin_cores_fields_describe_the_named_block() {
    use DeploymentState::{Active, Defined, LockedIn, Started};
    let deployment = Deployment {
        name: RuleChange::FilterCommitments,
        bit: 5,
        start: Height::new(4),
        end: Height::new(24),
        threshold: 3,
        window: 4,
    };
    let place = Place::new(&Params { deployments: vec![deployment], ..Params::clone(&params()) });
    let node = place.start("node", &[]);

    let mut infos = Vec::new();
    for hash in node.generate(12) {
        let all: DeploymentsInfo = get(&node, "getdeploymentinfo", &[json!(hash)]);
        infos.push(all.deployments["filter-commitments"].bip9.clone().unwrap());
    }

    let states = Vec::from_iter(infos.iter().map(|info| (info.status, info.status_next)));
    let expected = [
        vec![(Defined, Defined); 2],
        vec![(Defined, Started)],
        vec![(Started, Started); 3],
        vec![(Started, LockedIn)],
        vec![(LockedIn, LockedIn); 3],
        vec![(LockedIn, Active), (Active, Active)],
    ];
    assert_eq!(states, expected.concat());

    let at = |height: usize| json!(infos[height - 1]);
    let statistics = json!({ "period": 4, "threshold": 3, "elapsed": 2, "count": 2, "possible": true });
    assert_eq!(
        at(5),
        json!({
            "bit": 5, "min_activation_height": 0, "status": "started", "since": 4, "status_next": "started",
            "statistics": statistics, "signalling": "##",
        })
    );
    assert_eq!(at(11)["statistics"], json!({ "period": 4, "elapsed": 4, "count": 4 }));
    assert_eq!(at(12), json!({ "min_activation_height": 0, "status": "active", "since": 12, "status_next": "active" }));
}

#[test]
fn a_miner_need_not_signal() {
    let place = Place::new(&Params::devnet());
    let node = place.start("node", &["--no-signal"]);
    assert_eq!(node.call("getblocktemplate", &[])["version"], json!(0x2000_0000));
}

#[test]
fn the_chain_is_described() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let hashes = node.generate(3);
    let info: BlockchainInfo = get(&node, "getblockchaininfo", &[]);
    assert_eq!((info.blocks, info.headers, info.bestblockhash), (Height::new(3), Height::new(3), hashes[2]));
    assert_eq!(info.genesishash, params().genesis_hash());
    assert!(!info.initialblockdownload && info.size_on_disk > 0);
    let header: HeaderInfo = get(&node, "getblockheader", &[json!(hashes[1])]);
    assert_eq!((header.height, header.confirmations), (Height::new(2), 2));
    assert_eq!((header.previousblockhash, header.nextblockhash), (Some(hashes[0]), Some(hashes[2])));
    assert_eq!(header.n_tx, 1);
    let raw: String = get(&node, "getblockheader", &[json!(hashes[1]), json!(false)]);
    let bytes: [u8; Header::SIZE] = hex::decode(raw).unwrap().try_into().unwrap();
    assert_eq!(Header::from_bytes(&bytes).hash(), hashes[1]);
    let raw: String = get(&node, "getblock", &[json!(hashes[1]), json!(0)]);
    let block: Block = encode::decode_hex(&raw, 1_000_000).unwrap();
    assert_eq!(block.hash(), hashes[1]);
    let full: BlockInfo = get(&node, "getblock", &[json!(hashes[1]), json!(2)]);
    assert_eq!(full.size, block.encoded_size() as u64);
    assert_eq!(node.call("getblockhash", &[json!(3)]), json!(hashes[2]));
    assert_eq!(node.refusal("getblockhash", &[json!(4)]).0, -8);
    let unknown = json!(BlockHash::from_bytes([1; 32]));
    for method in ["getblock", "getblockheader", "invalidateblock", "reconsiderblock"] {
        assert_eq!(node.refusal(method, from_ref(&unknown)).0, -5, "{method}");
    }
    assert_eq!(node.refusal("getblock", &[json!("zz")]).0, -8);
    assert_eq!(node.refusal("getblock", &[json!(5)]).0, -3);
    assert_eq!(node.refusal("getblock", &[json!(hashes[1]), json!(7)]).0, -8);
    assert_eq!(node.call("verifychain", &[json!(4), json!(0)]), json!(true));
    assert!(node.call("getnetworkhashps", &[]).is_number());
    assert_eq!(node.refusal("getnetworkhashps", &[json!(10), json!(99)]).0, -8);
}

#[test]
fn a_block_can_be_condemned_and_pardoned() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let hashes = node.generate(5);
    node.call("invalidateblock", &[json!(hashes[2])]);
    assert_eq!(node.tip(), hashes[1]);
    assert_eq!(node.call("getchaintips", &[])[1]["status"], json!("invalid"));
    assert_eq!(node.stop(), Some(0));
    let node = place.start("node", &[]);
    assert_eq!(node.tip(), hashes[1], "a verdict by hand holds over a restart");
    node.call("reconsiderblock", &[json!(hashes[2])]);
    assert_eq!(node.tip(), hashes[4]);
    let genesis = json!(params().genesis_hash());
    assert_eq!(node.refusal("invalidateblock", &[genesis]).0, -8);
}

/// The status describes the branch's last block. The depth of a reorganisation is about the blocks that were connected.
#[test]
fn branches_report_their_once_active_blocks() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let left = node.generate(4);
    node.call("invalidateblock", &[json!(left[2])]);
    let tip = node.generate_to(3, &another())[2];
    node.call("reconsiderblock", &[json!(left[2])]);
    let branch = || {
        let tips: Vec<ChainTip> = get(&node, "getchaintips", &[]);
        assert_eq!((tips.len(), tips[0].hash, tips[0].connectedlen), (2, tip, 0));
        (tips[1].status, tips[1].branchlen, tips[1].connectedlen)
    };
    assert_eq!(branch(), (ChainTipStatus::ValidFork, 2, 2));

    let last: Block =
        encode::decode_hex(&get::<String>(&node, "getblock", &[json!(left[3]), json!(0)]), 1_000_000).unwrap();
    let successor = BlockBuilder::on(&params(), &last.header, Height::new(4)).build();
    assert_eq!(node.call("submitblock", &[hex_of(&successor)]), json!("inconclusive"));
    assert_eq!(branch(), (ChainTipStatus::ValidHeaders, 3, 2));
}

#[test]
fn a_list_is_judged_together() {
    let (params, place) = (params(), Place::new(&params()));
    let (node, coins) = (place.start("node", &[]), allocations(&params));
    let parent = pay_on(&params, &coins[0], 1000);
    let (child, rival) = (pay_on(&params, &testing::outputs_of(&parent)[0], 1000), pay_on(&params, &coins[0], 9000));
    let allowed = |list: &[&Transaction]| {
        let list = Vec::from_iter(list.iter().map(|transaction| hex_of(*transaction)));
        Vec::from_iter(
            get::<Vec<AcceptVerdict>>(&node, "testmempoolaccept", &[json!(list)]).iter().map(|it| it.allowed),
        )
    };
    assert_eq!(allowed(&[&parent, &child]), [true, true]);
    assert_eq!(allowed(&[&child, &parent]), [false, true]);
    assert_eq!(allowed(&[&parent, &rival, &parent]), [true, false, false]);
    node.call("sendrawtransaction", &[hex_of(&parent)]);
    // The rival may replace what is in the mempool, but not the parent of an earlier one in the list.
    assert_eq!(allowed(&[&rival, &child]), [true, false]);
    assert_eq!(allowed(&[&child, &rival]), [true, false]);
    assert_eq!(node.call("getrawmempool", &[]), json!([parent.txid()]));
}

#[test]
fn small_answers_are_as_in_bitcoin_core() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    assert_eq!(node.refusal("setban", &[json!("192.0.2.9"), json!("add"), json!(3_600), json!(true)]).0, -8);
    let genesis = node.call("getblock", &[node.call("getbestblockhash", &[]), json!(2)]);
    assert_eq!(genesis["tx"][0]["hex"], hex_of(&params().genesis().transactions[0]));
    assert!(node.call("getblockchaininfo", &[])["size_on_disk"].as_u64() < Some(5_000_000));
}

#[test]
fn transactions_are_judged_and_shown() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let params = params();
    let coins = allocations(&params);
    let payment = pay_on(&params, &coins[0], 1000);
    let verdicts: Vec<AcceptVerdict> = get(&node, "testmempoolaccept", &[json!([hex_of(&payment)])]);
    assert!(verdicts[0].allowed, "{verdicts:?}");
    assert_eq!(verdicts[0].fees.unwrap().base, Amount::from_notches(1000));
    assert_eq!(node.call("getrawmempool", &[]), json!([]), "testing takes nothing in");
    let shown: TransactionInfo = get(&node, "decoderawtransaction", &[hex_of(&payment)]);
    assert_eq!((shown.txid, shown.hash), (payment.txid(), payment.wtxid()));

    // Each kind of refusal has its code.
    let mut unsigned = payment.clone();
    unsigned.inputs[0].witness.signatures.clear();
    let (code, message) = node.refusal("sendrawtransaction", &[hex_of(&unsigned)]);
    assert_eq!(code, -26);
    assert!(message.starts_with("IN-06"), "{message}");
    let missing = pay_on(&params, &testing::outputs_of(&payment)[0], 1000);
    assert_eq!(node.refusal("sendrawtransaction", &[hex_of(&missing)]).0, -25);
    assert_eq!(node.refusal("sendrawtransaction", &[json!("00")]).0, -22);
    assert_eq!(node.refusal("sendrawtransaction", &[json!("xyz")]).0, -22);
    let cheap = pay_on(&params, &coins[0], 1);
    assert_eq!(node.refusal("sendrawtransaction", &[hex_of(&cheap)]).0, -26);
    let generous = pay_on(&params, &coins[0], 1_000_000_000);
    assert_eq!(node.refusal("sendrawtransaction", &[hex_of(&generous)]).0, -25);
    node.call("sendrawtransaction", &[hex_of(&generous), json!(0)]);

    let entry = node.call("getmempoolentry", &[json!(generous.txid())]);
    assert_eq!(entry["fees"]["base"], json!(1_000_000_000));
    assert_eq!(node.refusal("getmempoolentry", &[json!(payment.txid())]).0, -5);
    let verbose = node.call("getrawmempool", &[json!(true)]);
    assert_eq!(verbose[generous.txid().to_string()], entry);
    let pool = node.call("getmempoolinfo", &[]);
    assert_eq!((&pool["size"], &pool["total_fee"]), (&json!(1), &json!(1_000_000_000)));
    assert_eq!(node.call("getrawtransaction", &[json!(generous.txid())]), hex_of(&generous));
    assert_eq!(node.refusal("getrawtransaction", &[json!(payment.txid())]).0, -5);

    // `gettxout` also counts a coin as spent if a transaction in the mempool spends it.
    let coin = [json!(coins[0].0.txid), json!(coins[0].0.index)];
    assert_eq!(node.call("gettxout", &coin), Value::Null);
    let without = [&coin[..], &[json!(false)]].concat();
    let there: TxOut = get(&node, "gettxout", &without);
    assert_eq!((there.value, there.lock), (coins[0].1.value, coins[0].1.lock));
    let estimate = node.call("estimatesmartfee", &[json!(3)]);
    assert!(estimate.get("feerate").is_some() || !estimate["errors"].as_array().unwrap().is_empty(), "{estimate}");
    assert_eq!(node.client.estimate_fee(1008).unwrap().blocks, 48, "the target that was used");
    assert_eq!(node.refusal("estimatesmartfee", &[json!(0)]).0, -8);
}

/// More transactions than the node describes in one answer.
#[test]
#[ignore = "long"]
fn a_large_mempool_is_described_completely() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let params = params();
    let mut sent = BTreeSet::new();
    for coin in &allocations(&params)[..9] {
        let parent = split(&params, coin, 60, 10_000);
        let children = outputs_of(&parent).iter().map(|coin| pay_on(&params, coin, 1000)).collect();
        for payment in [vec![parent], children].concat() {
            node.call("sendrawtransaction", &[hex_of(&payment)]);
            sent.insert(payment.txid());
        }
    }
    let entries: BTreeMap<Txid, MempoolEntry> = get(&node, "getrawmempool", &[json!(true)]);
    assert!(entries.into_keys().eq(sent));
}

#[test]
fn parts_about_addresses_count_what_waits() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let params = params();
    for coin in &allocations(&params)[..3] {
        node.call("sendrawtransaction", &[hex_of(&split(&params, coin, 5, 10_000))]);
    }
    let lock = testing::lock_of(&testing::rich_key());
    let rich = tally_primitives::address::Address::new(params.address_prefix.clone(), lock);
    for (method, rows) in [("getaddressutxos", "utxos"), ("getaddresshistory", "transactions")] {
        let (mut found, mut after) = (Vec::new(), json!(null));
        while found.is_empty() || !after.is_null() {
            let part = node.call(method, &[json!({ "addresses": [rich], "limit": 2, "after": after })]);
            let entries = part[rows].as_array().unwrap();
            assert!((1..=2).contains(&entries.len()), "{part}");
            found.extend(entries.iter().map(Value::to_string));
            after = part["next"].clone();
        }
        let whole = node.call(method, &[json!({ "addresses": [rich] })]);
        let mut all: Vec<String> = whole[rows].as_array().unwrap().iter().map(Value::to_string).collect();
        found.sort();
        all.sort();
        assert_eq!(found, all, "{method}");
    }
}

#[test]
fn a_summary_agrees_with_the_coins() {
    let params = params();
    let place = Place::new(&params);
    let node = place.start("node", &[]);
    let rich =
        tally_primitives::address::Address::new(params.address_prefix.clone(), testing::lock_of(&testing::rich_key()));
    let query = [json!({ "addresses": [rich, somebody()] })];
    node.call("sendrawtransaction", &[hex_of(&split(&params, &allocations(&params)[0], 25, 10_000))]);

    let summary = node.call("getaddresssummary", &query);
    let all = node.call("getaddressutxos", &query);
    let unspent = all["utxos"].as_array().unwrap().iter().filter(|coin| coin["spent_by"].is_null());
    let value = |coin: &Value| coin["value"].as_u64().unwrap();
    assert_eq!(summary["coin_count"], unspent.clone().count());
    assert_eq!(summary["balance"], unspent.clone().map(value).sum::<u64>());
    assert_eq!(summary["used"], json!([rich]));

    let unconfirmed = unspent.filter(|coin| coin["height"].is_null());
    assert_eq!(summary["unconfirmed"], unconfirmed.clone().map(value).sum::<u64>());
    assert_eq!(summary["newest"], json!(Vec::from_iter(unconfirmed.take(20))));
}

#[test]
fn addresses_are_judged() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let ours = somebody();
    assert_eq!(node.call("validateaddress", &[json!(ours)])["isvalid"], json!(true));
    let foreign = tally_primitives::address::Address::new(Params::mainnet().address_prefix, ours.lock);
    let verdict = node.call("validateaddress", &[json!(foreign)]);
    assert_eq!(verdict["isvalid"], json!(false));
    assert!(verdict["error"].is_string());
    assert_eq!(node.refusal("getaddressutxos", &[json!({"addresses": [foreign]})]).0, -5);
    assert_eq!(node.refusal("getaddresshistory", &[json!({"addresses": []})]).0, -8);
    assert_eq!(node.refusal("getaddresshistory", &[json!({"addresses": vec![ours.to_string(); 1001]})]).0, -8);
    let nothing = node.call("getaddresshistory", &[json!({"addresses": [ours]})]);
    assert_eq!((&nothing["height"], &nothing["transactions"]), (&json!(0), &json!([])));
}

#[test]
fn submitted_blocks_get_a_verdict() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let params = params();
    let payment = pay_on(&params, &allocations(&params)[0], 1000);
    node.call("sendrawtransaction", &[hex_of(&payment)]);
    let template: BlockTemplate = get(&node, "getblocktemplate", &[]);
    assert_eq!(template.height, Height::new(1));
    assert_eq!(template.transactions.len(), 1);
    assert_eq!(template.transactions[0].hash, payment.wtxid());
    assert_eq!(template.coinbasevalue, params.subsidy.checked_add(Amount::from_notches(1000)).unwrap());
    assert_eq!(node.refusal("getblocktemplate", &[json!({"mode": "nonsense"})]).0, -8);

    let genesis = params.genesis();
    let honest = || BlockBuilder::on(&params, &genesis.header, Height::GENESIS).time(template.curtime);
    let submit = |block: &Block| node.call("submitblock", &[hex_of(block)]);
    // The reason from BIP 22, followed by the rule's ID.
    let rule =
        |block: &Block| submit(block).as_str().unwrap_or_default().splitn(3, ':').take(2).collect::<Vec<_>>().join(":");
    let mut wrong_root = honest().build();
    wrong_root.header.merkle_root = MerkleRoot::from_bytes([9; 32]);
    wrong_root.header.mine().expect("the target is easy");
    assert_eq!(rule(&wrong_root), "bad-txnmrklroot: BLK-02");
    let mut too_early = honest().build();
    too_early.header.time = genesis.header.time;
    assert_eq!(rule(&sealed(too_early)), "time-too-old: HDR-05");
    let greedy = honest().claim(Amount::from_notches(params.subsidy.to_notches() + 1)).build();
    assert_eq!(rule(&greedy), "bad-cb-amount: BLK-06");
    assert_eq!(submit(&greedy), json!("duplicate-invalid"));
    let mut orphan = honest().build();
    orphan.header.prev_block = BlockHash::from_bytes([7; 32]);
    assert_eq!(rule(&sealed(orphan)), "bad-prevblk: HDR-04");
    let mut no_work = honest().build();
    let target = no_work.header.bits.to_target().expect("a target");
    no_work.header.find_nonce(|hash| !target.is_met_by(hash)).expect("some hash misses the target");
    assert_eq!(rule(&no_work), "high-hash: HDR-01");
    assert_eq!(node.refusal("submitblock", &[json!("00")]).0, -22);

    // The valid block at the same height is still accepted.
    let good = honest().with(payment).build();
    assert_eq!(submit(&good), Value::Null);
    assert_eq!(submit(&good), json!("duplicate"));
    assert_eq!(submit(&honest().extra(5).build()), json!("inconclusive"));
    assert_eq!(node.tip(), good.hash());
    let info = node.call("getmininginfo", &[]);
    assert_eq!((&info["blocks"], &info["pooledtx"]), (&json!(1), &json!(0)));
    assert_eq!(node.refusal("generatetoaddress", &[json!(10_001), json!(somebody())]).0, -8);
    assert_eq!(node.refusal("generatetoaddress", &[json!(1), json!("nobody")]).0, -5);
}

/// Immediate blocks have real work on networks with a schedule too, within the number of hashes granted.
#[test]
fn blocks_at_once_are_real_work() {
    let limit = "0x1f7fffff".parse().unwrap();
    let params = Params { name: "scheduled".to_owned(), limit, ..Params::testnet() };
    let place = Place::new(&params);
    let node = place.start("node", &["--mine-name", "by hand"]);
    let address = tally_primitives::address::Address::new(params.address_prefix, somebody().lock);
    assert_eq!(node.call("generatetoaddress", &[json!(1), json!(address), json!(0)]), json!([]));
    let hashes = node.call("generatetoaddress", &[json!(2), json!(address), json!(u64::MAX)]);
    assert_eq!(hashes[1], json!(node.tip()));
    let block = node.client.block(&node.tip()).unwrap();
    assert_eq!((block.header.height.get(), block.header.n_tx), (2, 1));
    assert_eq!(block.miner.unwrap().as_str(), "by hand");
    // With the same parent and in the same second, the new block still differs from the one that was declared invalid.
    node.call("invalidateblock", &[hashes[1].clone()]);
    let again = node.call("generatetoaddress", &[json!(1), json!(address)]);
    assert_ne!(again[0], hashes[1]);
    assert_eq!((&again[0], node.height().get()), (&json!(node.tip()), 2));
}

#[test]
fn maxtries_limits_the_whole_call() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);

    // Half of all hashes fail here, so the tries last for about 40 blocks.
    let hashes: Vec<BlockHash> = get(&node, "generatetoaddress", &[json!(400), json!(somebody()), json!(40)]);

    let failed: u32 = hashes.iter().map(|hash| node.client.header(hash).unwrap().nonce).sum();
    assert!(failed < 40, "{failed} hashes have failed");
    assert!((1..400).contains(&hashes.len()), "{} blocks", hashes.len());
}

#[test]
fn a_block_has_exactly_the_chosen_transactions() {
    let (place, params) = (Place::new(&params()), params());
    let node = place.start("node", &[]);
    let address = json!(somebody());
    let coins = allocations(&params);
    let payments: Vec<_> = coins[..3].iter().map(|coin| pay_on(&params, coin, 500)).collect();
    for payment in &payments[..2] {
        node.call("sendrawtransaction", &[hex_of(payment)]);
    }
    let chosen = json!([payments[1].txid(), hex_of(&payments[2])]);
    let block = node.call("generateblock", &[address.clone(), chosen, json!(false)]);
    assert_eq!(node.height(), Height::GENESIS);
    assert_eq!(node.call("submitblock", &[block["hex"].clone()]), Value::Null);
    assert_eq!(json!(node.tip()), block["hash"]);
    let tip = node.call("getblock", &[json!(node.tip())]);
    assert_eq!(tip["tx"].as_array().unwrap()[1..], [json!(payments[1].txid()), json!(payments[2].txid())]);
    assert_eq!(node.call("getrawmempool", &[]), json!([payments[0].txid()]));

    // A coin can be spent only once, and a txid must wait for a block.
    let refusal = |transaction: Value| node.refusal("generateblock", &[address.clone(), json!([transaction])]).0;
    assert_eq!(refusal(hex_of(&payments[2])), -25);
    assert_eq!(refusal(json!(payments[1].txid())), -5);
    let empty = node.call("generateblock", &[address.clone(), json!([])]);
    assert_eq!(json!(node.tip()), empty["hash"]);
}

#[test]
fn parallel_calls_each_add_their_block() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let mine = || {
        for _ in 0..4 {
            node.call("generateblock", &[json!(somebody()), json!([])]);
            node.call("generatetoaddress", &[json!(1), json!(somebody())]);
        }
    };

    std::thread::scope(|scope| {
        for _ in 0..6 {
            scope.spawn(mine);
        }
    });
    assert_eq!(node.height(), Height::new(48));
}

#[test]
fn the_date_moves_ahead_and_never_back() {
    const WEEK: u32 = 7 * 86_400;
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let time = |hash: &BlockHash| node.client.header(hash).unwrap().time;
    let before = time(&node.generate(1)[0]);
    assert_eq!(node.client.set_clock_ahead(WEEK).unwrap(), u64::from(WEEK));
    assert_eq!(node.client.set_clock_ahead(1).unwrap(), u64::from(WEEK));
    assert!(time(&node.generate(1)[0]) >= before + WEEK);
    assert_eq!(node.refusal("setclockahead", &[json!(u32::MAX)]).0, -8);
    let public = Place::new(&Params::testnet()).start("node", &[]).refusal("setclockahead", &[json!(1)]);
    assert_eq!(public.0, -1);
}

/// The limit is set while it mines; the chain shows who mined.
#[test]
fn the_miners_limit_changes_at_run_time() {
    let place = Place::new(&params());
    let address = somebody().to_string();
    let node = place.start("node", &["--mine", &address, "--mine-limit", "0", "--mine-name", "node-7"]);
    let hashes = || node.client.mining_info().unwrap().miner.unwrap().hashes;
    assert_eq!(hashes(), 0);
    let miner = node.client.set_mining_limit(Some(300.0)).unwrap();
    assert_eq!((miner.limit, miner.name.unwrap().as_str()), (Some(300.0), "node-7"));
    wait_for("it mines", || (node.height().get() >= 3).then_some(()));
    assert_eq!(node.client.block(&node.tip()).unwrap().miner.unwrap().as_str(), "node-7");
    assert_eq!(node.client.set_mining_limit(Some(0.0)).unwrap().limit, Some(0.0));
    // A batch that had already begun may still be counted, however late; after that, new work does not wake the miner.
    wait_for("it rests", || {
        let before = hashes();
        node.generate(3);
        (hashes() == before).then_some(())
    });
    for refused in [json!(-1), json!("fast"), json!([1])] {
        assert!(node.try_call("setmininglimit", &[refused]).is_err());
    }
    assert_eq!(node.client.mining_info().unwrap().miner.unwrap().limit, Some(0.0), "a refused limit changes nothing");
    assert_eq!(node.call("setmininglimit", &[json!("0.3kH/s")])["limit"], 300.0);
    assert_eq!(node.client.set_mining_limit(None).unwrap().limit, None);
    let height = node.height();
    wait_for("it mines again", || (node.height() > height).then_some(()));
    assert_eq!(node.stop(), Some(0));
    let idle = place.start("idle", &[]);
    assert_eq!(idle.refusal("setmininglimit", &[json!(1)]).0, -1);
}

#[test]
fn the_block_cap_is_set_reported_and_removed() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let cap = || node.client.mempool_queue().unwrap().blockcap;
    assert_eq!(node.call("getmempoolqueue", &[]), json!({ "size": 0, "blockcap": null, "blocks": [] }));

    node.client.set_block_cap(Some(2_500)).unwrap();
    for refused in [json!(0), json!(-1), json!(1_000_000), json!("small")] {
        assert!(node.try_call("setblockcap", &[refused]).is_err());
    }
    assert_eq!(cap(), Some(2_500));

    node.client.set_block_cap(None).unwrap();
    assert_eq!(cap(), None);
}

/// Whatever the parameters, a method answers, and the node keeps running.
#[test]
#[ignore = "long"]
fn odd_parameters_harm_nobody() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    node.generate(2);
    let odd = [
        Value::Null,
        json!(-1),
        json!(0),
        json!(u64::MAX),
        json!(1e300),
        json!(true),
        json!(""),
        json!("f".repeat(64)),
        json!("\u{0}\u{fffd}"),
        json!([]),
        json!([[["00"]]]),
        json!({"addresses": [null]}),
        json!({"longpollid": "x", "mode": "template"}),
        json!({"a": {"b": {"c": []}}}),
    ];
    let known = [json!(node.tip()), json!(somebody()), json!("127.0.0.1:1"), json!("remove")];
    for method in METHODS.iter().filter(|method| method.name != "stop") {
        for value in odd.iter().chain(&known) {
            for count in 1..=method.params.len() {
                // Either kind of answer will do, but there must be one.
                match node.try_call(method.name, &vec![value.clone(); count]) {
                    Ok(_) | Err(ClientError::Rpc(_)) => {}
                    Err(error) => panic!("{} with {count} times {value}: {error}\n{}", method.name, node.log()),
                }
            }
        }
    }
    assert!(node.height().get() >= 1);
    assert!(!node.log().contains("panicked"), "{}", node.log());
    assert_eq!(node.stop(), Some(0));
}

#[test]
fn estimates_accept_more_than_in_bitcoin_core() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    node.generate(10);

    for blocks in [0, -1, -7] {
        assert_eq!(node.call("getnetworkhashps", &[json!(blocks), json!(-7)]), node.call("getnetworkhashps", &[]));
    }
    assert_eq!(node.call("estimatesmartfee", &[json!(2), json!("any")]), node.call("estimatesmartfee", &[json!(2)]));
}
