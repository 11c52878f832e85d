use std::time::Instant;

use super::{Confirmed, Height, Progress, Txid, WaitArgs, WaitError, poll};
use crate::Notices;

fn confirmed(confirmations: u32) -> Confirmed {
    Confirmed { txid: Txid::default(), height: Height::new(8), confirmations, miner: "node-3".parse().ok() }
}

fn wait_for_two(timeout: Option<u32>, mut looks: Vec<Result<Progress, WaitError>>) -> Result<Confirmed, WaitError> {
    poll(Instant::now(), Txid::default(), WaitArgs { wait: Some(2), timeout }, None, &Notices::default(), |_, _| {
        looks.remove(0)
    })
}

#[test]
fn wait_outlasts_a_reorg_and_a_restart() {
    let looks = vec![
        Ok(Progress::Confirmed(confirmed(1))),
        Err(WaitError::Lost("blocked".into())),
        Err(WaitError::Unknown("no node".into())),
        Ok(Progress::Confirmed(confirmed(2))),
    ];
    let sentence = wait_for_two(None, looks).unwrap().to_string();
    assert_eq!(sentence, "Confirmed in block 8, mined by node-3, 2 confirmations.");
}

#[test]
fn loss_and_timeout_end_the_wait() {
    let lost = || WaitError::Lost("blocked".into());
    assert_eq!(wait_for_two(None, vec![Err(lost()), Err(lost())]), Err(lost()));

    let error = wait_for_two(Some(0), vec![Ok(Progress::Confirmed(confirmed(1)))]).unwrap_err();
    assert_eq!(error.to_string(), "it has 1 of 2 confirmations after 0 s");
}
