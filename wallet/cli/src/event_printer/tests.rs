use tally_primitives::hash::Txid;
use tally_wallet_library::events::{Obstacle, PaymentEvent, WalletEvent};

use super::print_events;
use crate::Notices;

fn printed(events: impl IntoIterator<Item = WalletEvent>) -> Vec<String> {
    let notices = Notices::default();
    let sink = print_events(&notices, "wallet --wallet bob");
    notices.collect(|| events.into_iter().for_each(|event| sink.emit(event))).1
}

#[test]
fn advice_names_the_wallet_except_for_contracts() {
    let unsent = |obstacle| PaymentEvent::Unsent { txid: Txid::ZERO, obstacle }.into();
    let lines = printed([
        PaymentEvent::Incoming { line: "warning: look at `wallet history`".to_owned() }.into(),
        unsent(Obstacle::Refused { can_sign: true }),
        unsent(Obstacle::Contract { command: "swap next STATE".to_owned() }),
    ]);

    assert_eq!(lines[0], "warning: look at `wallet --wallet bob history`");
    assert!(lines[1].contains("`wallet --wallet bob cancel "), "{lines:?}");
    assert!(lines[2].contains("`wallet swap next STATE`"), "{lines:?}");
}

#[test]
fn inner_notices_do_not_reach_an_outer_collection() {
    let notices = Notices::default();
    let (inner, outer) = notices.collect(|| {
        notices.note("before");
        let ((), inner) = notices.clone().collect(|| notices.warning("within"));
        notices.note("after");
        inner
    });

    assert_eq!(inner, ["warning: within"]);
    assert_eq!(outer, ["note: before", "note: after"]);
}
