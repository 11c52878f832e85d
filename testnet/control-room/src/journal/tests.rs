use super::*;

#[test]
fn a_payment_gets_one_line_with_names() {
    let mut journal = Journal::default();
    let unnamed = PaymentView { txid: Txid::from_bytes([0xab; 32]), ..PaymentView::default() };
    journal.hear(&[Event::Payment { payment: unnamed.clone() }], 4, 0);
    assert!(journal.take_lines(1).is_empty());

    let payment =
        PaymentView { from: Some("alice".into()), to: Some("bob".into()), amount: "12.5".parse().ok(), ..unnamed };
    let events = [Event::Payment { payment }];
    journal.hear(&events, 4, 2);
    assert_eq!(journal.take_lines(2), ["abababab  alice → bob 12.5"]);

    journal.hear(&events, 4, 3);
    assert!(journal.take_lines(SETTLE_MS).is_empty());
}

#[test]
fn nodes_share_the_line_of_a_reorg() {
    let mut journal = Journal::default();
    let tip = |node, reorg_depth| Event::Tip { node, hash: BlockHash::ZERO, height: Height::new(9), reorg_depth };
    journal.hear(&[tip(1, 2), tip(0, 2), tip(2, 0), tip(4, 2)], 4, 0);
    assert_eq!(journal.take_lines(SETTLE_MS), ["Reorg: node-1, node-2 dropped 2 blocks for the branch at block 9."]);
}
