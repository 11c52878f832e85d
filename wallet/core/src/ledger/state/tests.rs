use tally_primitives::address::Address;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;

use super::{
    ChangeSet, GAP_LIMIT, KnownPolicy, NotedPayment, Row, Rows, SearchWindow, State, export_labels, import_labels,
};
use crate::keys::Keychain;
use crate::label::{Label, LabelError};
use crate::policies::UnixTime;

fn state_after(changes: &[ChangeSet]) -> State {
    let mut state = State::default();
    changes.iter().for_each(|change| {
        state.apply(change);
    });
    state
}

const LOCK: LockHash = LockHash::from_bytes([1; 32]);
const TXID: Txid = Txid::from_bytes([2; 32]);
const COIN: OutPoint = OutPoint { txid: TXID, index: 3 };

#[test]
fn found_facts_merge_in_any_order() {
    let changes = [
        ChangeSet::used(Keychain::Receive, 3),
        ChangeSet::revealed(Keychain::Receive, 7),
        ChangeSet::used(Keychain::Receive, 2),
        ChangeSet::revealed(Keychain::Change, 1),
        ChangeSet::paid(LOCK, UnixTime(9)),
        ChangeSet::paid(LOCK, UnixTime(5)),
    ];
    let forward = state_after(&changes);
    let mut merged = ChangeSet::default();
    changes.into_iter().rev().for_each(|change| merged.merge(change));
    let mut backward = State::default();
    assert!(backward.apply(&merged));
    assert!(!backward.apply(&merged), "nothing new the second time");
    assert_eq!(forward, backward);
    assert_eq!(forward.rows.receive, Row { used: 3, revealed: 7 });
    assert_eq!(forward.rows.change, Row { used: 0, revealed: 1 });
    assert_eq!(forward.paid[&LOCK], UnixTime(5));
}

#[test]
fn the_last_change_of_a_setting_wins() {
    let say = [
        ChangeSet::label_address(LOCK, label("rent")),
        ChangeSet::label_transaction(TXID, label("May")),
        ChangeSet::label_coin(COIN, label("deposit")),
        ChangeSet::freeze(COIN, true),
    ];
    let unsay = [
        ChangeSet::label_address(LOCK, None),
        ChangeSet::label_transaction(TXID, None),
        ChangeSet::label_coin(COIN, None),
        ChangeSet::freeze(COIN, false),
    ];
    for (say, unsay) in say.into_iter().zip(unsay) {
        let mut state = State::default();
        assert!(state.apply(&say) && !state.apply(&say), "{say:?}");
        assert_ne!(state, State::default());
        assert!(state.apply(&unsay) && !state.apply(&unsay), "{unsay:?}");
        assert_eq!(state, State::default());
        // Merged changes have the same effect as single ones.
        for pair in [[say.clone(), unsay.clone()], [unsay, say]] {
            let expected = state_after(&pair);
            let [mut first, second] = pair;
            first.merge(second);
            assert_eq!(state_after(&[first]), expected);
        }
    }
}

#[test]
fn old_and_new_state_files_are_read() {
    let old = r#"{"receive":{"used":3,"revealed":7},"change":{"used":1,"revealed":1}}"#;
    let state: State = serde_json::from_str(old).unwrap();
    let rows = Rows { receive: Row { used: 3, revealed: 7 }, change: Row { used: 1, revealed: 1 } };
    assert_eq!(state, State { rows, ..State::default() });
    assert_eq!(serde_json::to_string(&state).unwrap(), old);
    let transaction = Transaction::coinbase(Height::new(5), b"extra", Vec::new());
    let state = state_after(&[
        ChangeSet::label_address(LOCK, label("Zoë’s rent")),
        ChangeSet::label_transaction(TXID, label("May")),
        ChangeSet::label_coin(COIN, label("deposit")),
        ChangeSet::freeze(COIN, true),
        ChangeSet {
            noted: [(TXID, Some(NotedPayment { time: UnixTime(1), transaction }))].into(),
            ..ChangeSet::default()
        },
        ChangeSet::paid(LOCK, UnixTime(5)),
    ]);
    assert_eq!(serde_json::from_str::<State>(&serde_json::to_string(&state).unwrap()).unwrap(), state);
}

#[test]
fn stored_labels_with_direction_marks_still_open() {
    let label: Label = serde_json::from_str("\"to \u{202e}ecila\"").unwrap();
    assert_eq!(label.as_str(), "to \u{fffd}ecila");
}

#[test]
fn labels_are_one_line_without_control_characters() {
    assert_eq!("  rent ".parse::<Label>().unwrap().as_str(), "rent");
    assert_eq!("é".repeat(200).parse::<Label>().unwrap().as_str().chars().count(), 200);
    let wrong = [
        ("", LabelError::Empty),
        (" \n", LabelError::Empty),
        ("a\nb", LabelError::ControlCharacter),
        ("\u{1b}[2J", LabelError::ControlCharacter),
        ("to \u{202e}ecila", LabelError::ControlCharacter),
        (&"x".repeat(201), LabelError::TooLong { count: 201 }),
        ("a\u{2028}b", LabelError::ControlCharacter),
    ];
    for (text, error) in wrong {
        assert_eq!(text.parse::<Label>(), Err(error), "{text:?}");
    }
}

#[test]
fn labels_of_other_programs_are_made_to_fit() {
    assert_eq!(Label::fitted(" two\nlines\u{202e} ").unwrap().as_str(), "two lines");
    assert_eq!(Label::fitted(&"x".repeat(255)).unwrap().as_str().len(), 200);
    assert_eq!(Label::fitted("\n"), None);
}

#[test]
fn next_and_new_addresses_differ() {
    let row = Row { used: 3, revealed: 7 };
    assert_eq!((row.next_unused(), row.next_new()), (3, 7));
    assert_eq!(row.horizon(), 7 + GAP_LIMIT);
    // After a restore, a paid address can be far ahead of the addresses that were shown.
    let row = Row { used: 9, revealed: 2 };
    assert_eq!((row.next_unused(), row.next_new()), (9, 9));
}

#[test]
fn a_sync_looks_further_for_receiving_addresses() {
    let rows = Rows { receive: Row { used: 3, revealed: 7 }, change: Row { used: 2, revealed: 0 } };
    let horizons = |window: SearchWindow| Keychain::ALL.map(|keychain| window.horizon(keychain));

    assert_eq!(horizons(SearchWindow::usual(rows)), [1007, 22]);
    assert_eq!(horizons(SearchWindow::at_least(rows, 50)), [1007, 52]);
    assert_eq!(horizons(SearchWindow::at_least(rows, 2000)), [2007, 2002]);
}

#[test]
fn a_policy_is_remembered_until_it_is_forgotten() {
    let policy = tally_primitives::spending::SpendingPolicy::Older(5);
    let known = KnownPolicy {
        name: "savings".to_owned(),
        policy: policy.clone(),
        names: Default::default(),
        own: Default::default(),
    };
    let mut state = State::default();
    assert!(state.apply(&ChangeSet::policy(policy.hash(), Some(known.clone()))));
    assert!(
        state.apply(&ChangeSet { policy_keys: 3, ..ChangeSet::default() })
            && !state.apply(&ChangeSet { policy_keys: 2, ..ChangeSet::default() })
    );
    let text = serde_json::to_string(&state).unwrap();
    assert_eq!(serde_json::from_str::<State>(&text).unwrap(), state);
    assert_eq!((state.policies.get(&policy.hash()), state.policy_keys), (Some(&known), 3));
    let mut changes = ChangeSet::policy(policy.hash(), Some(known));
    changes.merge(ChangeSet::policy(policy.hash(), None));
    assert!(state.apply(&changes) && state.policies.is_empty());
}

#[test]
fn me_is_set_once() {
    let mut state = State::default();
    let mut changes = ChangeSet { me: Some(4), ..ChangeSet::default() };
    changes.merge(ChangeSet { me: Some(5), ..ChangeSet::default() });
    assert!(state.apply(&changes) && !state.apply(&ChangeSet { me: Some(6), ..ChangeSet::default() }));
    assert_eq!(state.me, Some(4));
    let text = serde_json::to_string(&state).unwrap();
    assert_eq!(serde_json::from_str::<State>(&text).unwrap(), state);
    assert_eq!(State::of_new_wallet().me, Some(0));
}

const FROZEN: OutPoint = OutPoint { txid: TXID, index: 4 };

fn label(text: &str) -> Option<Label> {
    Some(text.parse().unwrap())
}

#[test]
fn an_export_brings_everything_back() {
    let params = Params::devnet();
    let mut state = State::default();
    for change in [
        ChangeSet::label_transaction(TXID, label("Zoë’s \"rent\"")),
        ChangeSet::label_address(LOCK, label("the shop")),
        ChangeSet::label_coin(COIN, label("deposit")),
        ChangeSet::freeze(COIN, true),
        ChangeSet::freeze(FROZEN, true),
    ] {
        state.apply(&change);
    }
    let text = export_labels(&state, &params.address_prefix);
    let lines: Vec<&str> = text.lines().collect();
    let address = Address::new(params.address_prefix.clone(), LOCK);
    assert_eq!(lines[0], format!(r#"{{"type":"tx","ref":"{TXID}","label":"Zoë’s \"rent\""}}"#));
    assert_eq!(lines[1], format!(r#"{{"type":"addr","ref":"{address}","label":"the shop"}}"#));
    assert_eq!(lines[2], format!(r#"{{"type":"output","ref":"{TXID}:3","label":"deposit","spendable":false}}"#));
    assert_eq!(lines[3], format!(r#"{{"type":"output","ref":"{TXID}:4","spendable":false}}"#));
    let found = import_labels(&text, &params, usize::MAX);
    let mut other = State::default();
    other.apply(&found.changes);
    assert_eq!(other, state);
    assert_eq!((found.labels, found.coins, found.changed_labels, found.skipped.len()), (3, 2, 0, 0));
}

#[test]
fn lines_of_a_wrong_file_are_only_counted() {
    let table = "1,2\n".repeat(1_000);
    let wrong = import_labels(&table, &Params::devnet(), 3);
    assert!(wrong.is_foreign());
    assert_eq!(wrong.skipped.len(), 3);

    let with_record = import_labels(&(table + r#"{"type":"xpub","ref":"x"}"#), &Params::devnet(), 3);
    assert!(!with_record.is_foreign());
    assert_eq!(with_record.skipped_count, 1_001);
    assert_eq!(with_record.skipped.len(), 4);
}

#[test]
fn lines_without_use_are_skipped_with_a_reason() {
    let long = "x".repeat(255);
    let text = format!(
        r#"{{ "type": "tx", "ref": "{TXID}", "label": "{long}", "origin": "wpkh([d34db33f/84'/0'/0'])", "height": 5 }}
{{ "type": "addr", "ref": "bc1q34aq5drpuwy3wgl9lhup9892qp6svr8ldzyy7c", "label": "Address" }}

{{ "type": "xpub", "ref": "xpub661M", "label": "Extended Public Key" }}
not JSON
{{ "type": "output", "ref": "{TXID}:3", "spendable": true }}
{{ "type": "tx", "ref": "{TXID}", "label": "" }}"#
    );
    let found = import_labels(&text, &Params::devnet(), usize::MAX);
    let skipped: Vec<usize> = found.skipped.iter().map(|(line, _)| *line).collect();
    assert_eq!(skipped, [2, 4, 5, 7]);
    assert_eq!((found.labels, found.changed_labels, found.coins), (1, 1, 1));
    let mut state = State::default();
    state.apply(&ChangeSet::freeze(COIN, true));
    state.apply(&found.changes);
    assert!(state.frozen.is_empty());
    assert_eq!(state.transaction_labels[&TXID].as_str().len(), 200);
}

#[test]
fn a_missing_label_keeps_the_old_one() {
    let mut state = State::default();
    state.apply(&ChangeSet::label_coin(COIN, label("deposit")));
    let line = format!(r#"{{"type":"output","ref":"{TXID}:3","spendable":false}}"#);
    state.apply(&import_labels(&line, &Params::devnet(), usize::MAX).changes);
    assert_eq!(state.coin_labels[&COIN].as_str(), "deposit");
    assert!(state.frozen.contains(&COIN));
}

#[test]
fn spendable_may_be_a_text() {
    let import = |value: &str| {
        import_labels(
            &format!(r#"{{"type":"output","ref":"{COIN}","spendable":"{value}"}}"#),
            &Params::devnet(),
            usize::MAX,
        )
    };
    assert_eq!(import("false").changes, ChangeSet::freeze(COIN, true));
    assert_eq!(import("True").changes, ChangeSet::freeze(COIN, false));
    assert_eq!(import("later").skipped, [(1, "its field spendable is neither true nor false")]);
}
