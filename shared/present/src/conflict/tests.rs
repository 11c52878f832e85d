use super::Outcome::{Cancelled, DoubleSpent, Replaced};
use super::*;
use crate::flow::tests::paying;

#[test]
fn the_recipients_decide_the_outcome() {
    let round = &[(1, "10"), (2, "89.9999")][..];
    let odd = &[(1, "10.0001"), (2, "89.9998")][..];
    let all = &[(1, "99.9999")][..];
    let to_self = &[(0, "60"), (2, "39.9999")][..];
    for (loser, winner, was_confirmed, expected) in [
        (round, &[(2, "89.9991"), (1, "10")][..], false, Replaced),
        (round, &[(1, "10"), (2, "89.9991")], true, Replaced),
        (round, &[(1, "10"), (3, "89.9991")], false, DoubleSpent),
        (round, &[(3, "99.9991")], false, Cancelled),
        (round, &[(1, "9.9"), (2, "89.9999")], false, DoubleSpent),
        (round, &[(2, "99.9991")], false, Cancelled),
        (round, &[(0, "99.9991")], true, DoubleSpent),
        (round, &[(3, "10"), (2, "89.9991")], false, DoubleSpent),
        (odd, &[(1, "10.0001"), (2, "89.9991")], false, Replaced),
        (odd, &[(1, "9.5001"), (2, "90.4991")], false, DoubleSpent),
        (all, &[(1, "99.9991")], false, Replaced),
        (all, &[(1, "0.0001")], false, DoubleSpent),
        (to_self, &[(0, "60"), (2, "39.9991")], true, Replaced),
        (to_self, &[(1, "60"), (2, "39.9999")], true, DoubleSpent),
        (to_self, &[(1, "10"), (2, "89.9999")], true, DoubleSpent),
        (&[(0, "99.9999")], &[(1, "99.9991")], true, DoubleSpent),
    ] {
        let conflict = Conflict { loser: &paying(loser), winner: &paying(winner), was_confirmed };
        assert_eq!(conflict.outcome(), expected, "{loser:?} against {winner:?}");
    }
}

#[test]
fn the_losers_change_is_not_a_stranger() {
    let loser = paying(&[(1, "50"), (2, "49.9999")]);
    let winner = paying(&[(0, "50"), (2, "49.9999")]);
    let roles = Conflict { loser: &loser, winner: &winner, was_confirmed: true }.roles_of_winner();
    assert_eq!(roles, [Role::Change, Role::GuessedChange]);
}
