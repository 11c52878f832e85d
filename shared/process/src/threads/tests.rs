use std::sync::mpsc::channel;

use super::*;

#[test]
fn only_a_refusal_names_the_limit() {
    assert!(explain(io::ErrorKind::WouldBlock.into()).to_string().contains("ulimit -u"));
    assert_eq!(explain(io::ErrorKind::NotFound.into()).kind(), io::ErrorKind::NotFound);
}

#[test]
fn work_survives_a_refused_thread() {
    let work = at_most_once(|| 7);
    drop(work.clone());
    assert_eq!([work(), work()], [Some(7), None]);
}

#[test]
fn work_runs_beside_the_caller() {
    let (sender, receiver) = channel();
    thread::scope(|scope| {
        let task = beside(scope, move || receiver.recv().unwrap());
        sender.send(7).unwrap();
        assert_eq!(task.join().unwrap(), 7);
    });
}

#[test]
fn counting_stops_at_the_wanted_number() {
    assert_eq!(count_available(3), 3);
}
