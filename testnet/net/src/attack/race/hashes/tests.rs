use super::HashCounts;

#[test]
fn the_honest_hashes_give_the_length_of_a_race() {
    let start = HashCounts { attacker: 0, honest: vec![5_000, 0] };
    let share = |attacker, honest| HashCounts { attacker, honest }.attackers_share_since(&start, 10_000.0);

    assert_eq!(share(10_000, vec![20_000, 15_000]), Some(0.25));
    assert_eq!(share(90_000, vec![10_000, 5_000]), None, "one second is too short");
    assert_eq!(share(90_000, vec![4_000, 50_000]), None, "a node has restarted");
}
