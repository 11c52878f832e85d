use std::collections::BTreeMap;

use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;

use crate::node::peers::map::{PeerMap, Timed};
use crate::node::peers::peer::PeerId;

struct Timer(Option<Timestamp>);

impl Timed for Timer {
    fn due(&self) -> Option<Timestamp> {
        self.0
    }
}

#[test]
fn cached_due_times_match_a_full_scan() {
    let mut random = Random::new(1);
    let mut map = PeerMap::default();
    let mut model = BTreeMap::new();

    for _ in 0..5_000 {
        let id = PeerId(random.below(6));
        let due = (random.below(3) > 0).then(|| Timestamp::from_millis(random.below(10)));
        match random.below(8) {
            0 | 1 => {
                map.insert(id, Timer(due));
                model.insert(id, due);
            }
            2 => assert_eq!(map.remove(id).map(|timer| timer.0), model.remove(&id)),
            3 => {
                map.values_mut().for_each(|timer| timer.0 = due);
                model.values_mut().for_each(|timer| *timer = due);
            }
            4 | 5 => {
                if let Some(timer) = map.get_mut(id) {
                    timer.0 = due;
                    model.insert(id, due);
                }
            }
            _ => {
                let now = Timestamp::from_millis(5);
                let fired = model.iter().filter(|(_, due)| due.is_some_and(|due| due <= now));
                assert_eq!(map.due_by(now), fired.map(|(id, _)| *id).collect::<Vec<_>>());
                assert_eq!(map.next_due(), model.values().copied().flatten().min());
            }
        }
    }
}
