use super::{Link, home, links};

/// Links from a node to the farthest one. `None` if a node cannot be reached.
fn eccentricity(count: usize, start: usize, links: &[Link]) -> Option<usize> {
    let mut distance = vec![None; count];
    distance[start] = Some(0);
    for step in 0..count {
        for link in links {
            for (a, b) in [(link.from, link.to), (link.to, link.from)] {
                if distance[a] == Some(step) && distance[b].is_none() {
                    distance[b] = Some(step + 1);
                }
            }
        }
    }
    distance.into_iter().collect::<Option<Vec<_>>>()?.into_iter().max()
}

fn degrees(count: usize) -> Vec<usize> {
    (0..count).map(|node| links(count).iter().filter(|link| link.from == node || link.to == node).count()).collect()
}

#[test]
fn all_nodes_are_connected() {
    for count in 1..=30 {
        let links = links(count);
        for start in 0..count {
            let farthest = eccentricity(count, start, &links).expect("connected");
            assert!(farthest <= 8, "{count} nodes: {farthest} steps from {start}");
        }
    }
}

#[test]
fn without_one_link_all_are_still_connected() {
    for count in 3..=30 {
        let all = links(count);
        for broken in &all {
            let left: Vec<Link> = all.iter().copied().filter(|link| link != broken).collect();
            assert!(eccentricity(count, 0, &left).is_some(), "{count} nodes without {broken:?}");
        }
    }
}

#[test]
fn some_nodes_are_not_linked() {
    for count in 4..=30 {
        let links = links(count);
        assert!(links.len() < count * (count - 1) / 2, "{count} nodes");
        assert!(links.iter().all(|link| link.from > link.to && link.from < count));
        assert!(links.windows(2).all(|pair| pair[0] < pair[1]));
    }
}

#[test]
fn four_nodes_have_five_links() {
    let pairs: Vec<_> = links(4).into_iter().map(|link| (link.from, link.to)).collect();
    assert_eq!(pairs, [(1, 0), (2, 0), (2, 1), (3, 0), (3, 2)]);
    assert_eq!(degrees(4), [3, 2, 3, 2]);
    assert_eq!(degrees(1), [0]);
    assert_eq!(degrees(2), [1, 1]);
    assert_eq!(degrees(3), [2, 2, 2]);
}

#[test]
fn a_split_separates_alice_from_bob() {
    for nodes in 2..=30 {
        let (alice, bob) = (home(0, nodes), home(1, nodes));
        assert!(alice < nodes / 2 && (nodes / 2..nodes).contains(&bob), "{nodes}: {alice} and {bob}");
    }
    assert_eq!([0, 1, 2].map(|person| home(person, 1)), [0, 0, 0]);
    assert_eq!([0, 1, 2, 3].map(|person| home(person, 4)), [0, 2, 1, 3]);
}
