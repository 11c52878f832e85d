use futures_util::FutureExt;
use tally_class_core::frames::MAX_PIECE_BYTES;

use super::*;

fn frame() -> Relayed {
    Relayed::Frame(frames::join(7, &vec![0; MAX_PIECE_BYTES]))
}

fn take_all(queue: &mut Queue) -> Vec<(u32, Relayed)> {
    std::iter::from_fn(|| queue.next().now_or_never()?).collect()
}

#[test]
fn a_full_share_ends_one_phone_alone() {
    let (line, mut queue) = QueueWriter::new();
    assert!(line.to(2).send(Relayed::Text("hello".into())));
    assert_eq!((0..1_000).take_while(|_| line.to(1).send(frame())).count(), 128);
    assert!(line.to(3).send(Relayed::Came));
    assert_eq!(take_all(&mut queue), [(1, Relayed::Gone), (3, Relayed::Came), (2, Relayed::Text("hello".into()))]);
    assert_eq!(queue.waiting_bytes(), 0, "what was refused does not count");
}

#[test]
fn a_vote_passes_the_blocks_of_others() {
    let (line, mut queue) = QueueWriter::new();
    // More than one share may hold.
    assert!((0..150).all(|phone| line.to(phone).send(frame()) && line.to(phone).send(frame())));
    assert!(line.to(150).send(Relayed::Text("vote".into())));
    let order: Vec<u32> = take_all(&mut queue).into_iter().map(|(phone, _)| phone).collect();
    let turns = (0..2 * MAX_PIECE_BYTES / TURN_BYTES).flat_map(|_| 0..150);
    assert_eq!(order, std::iter::once(150).chain(turns).collect::<Vec<u32>>());
}

#[test]
fn empty_packets_fill_a_share_too() {
    let (line, _queue) = QueueWriter::new();
    let taken = (0..1_000_000).take_while(|_| line.send(Relayed::Frame(Vec::new()))).count();
    assert_eq!(taken, MOST_BYTES / OVERHEAD_BYTES + 1);
}

#[test]
fn each_end_learns_that_the_other_is_gone() {
    let (line, mut queue) = QueueWriter::new();
    assert!(line.send(frame()));
    drop(line);
    assert_eq!([(); 2].map(|()| queue.next().now_or_never()), [Some(Some((0, frame()))), Some(None)]);
    let (line, queue) = QueueWriter::new();
    assert!((0..5).all(|_| line.send(frame())) && line.is_busy());
    drop(queue);
    assert!(!line.send(frame()) && !line.is_busy());
}
