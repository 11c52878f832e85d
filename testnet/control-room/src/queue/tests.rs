use futures_util::FutureExt;
use tally_testnet_core::controls::Action;

use super::{MAX_USUAL, Priority, Queue, Turn, WORKING};

fn take_all_turns(queue: &Queue) -> Vec<Turn> {
    (0..WORKING).map(|_| queue.turn(Priority::Usual).now_or_never().unwrap().unwrap()).collect()
}

#[test]
fn controls_wait_until_the_queue_is_full() {
    let queue = Queue::new();
    let mut working = take_all_turns(&queue);

    let mut waiting = Vec::from_iter((working.len()..MAX_USUAL).map(|_| Box::pin(queue.turn(Priority::Usual))));
    assert!(waiting.iter_mut().all(|turn| turn.now_or_never().is_none()));
    assert!(matches!(queue.turn(Priority::Usual).now_or_never(), Some(None)), "one more is refused");

    let heal = Priority::of(&Action::Heal { a: None, b: None });
    assert!(matches!(queue.turn(heal).now_or_never(), Some(Some(_))));

    working.pop();
    assert!((&mut waiting[1]).now_or_never().is_none());
    assert!(matches!((&mut waiting[0]).now_or_never(), Some(Some(_))), "the first one is next");
}

#[test]
fn an_exclusive_control_works_alone() {
    let queue = Queue::new();
    let earlier = queue.turn(Priority::Usual).now_or_never().unwrap();

    let mut exclusive = Box::pin(queue.turn(Priority::Exclusive));
    assert!((&mut exclusive).now_or_never().is_none());
    drop(earlier);

    let turn = exclusive.now_or_never().unwrap();
    assert!(turn.is_some());
    assert!(queue.turn(Priority::Usual).now_or_never().is_none());
    assert!(queue.turn(Priority::Urgent).now_or_never().is_none());
}
