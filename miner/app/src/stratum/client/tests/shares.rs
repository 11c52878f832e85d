//! Jobs, and the shares that still count.

use serde_json::json;
use tally_kernels::Found;

use super::Talk;
use crate::source::Purpose;
use crate::stratum::client::Fate;

#[test]
fn answers_find_their_share_by_the_id() {
    let mut talk = Talk::working();
    let found = talk.found();
    assert_eq!((talk.submit(&found), talk.submit(&found)), (Fate::Sent, Fate::Sent));
    let [first, second] = &talk.sent[talk.sent.len() - 2..] else { panic!("two") };
    assert_eq!(first["params"], json!(["me", "j1", "00000064", "6553f100", "00000000", "00000000"]));
    let (first, second) = (first["id"].clone(), second["id"].clone());
    assert_eq!(talk.client.unanswered(), 2);
    talk.hear(&json!({"id": second, "result": null, "error": [22, "Duplicate share", null]}));
    talk.hear(&json!({"id": first, "result": true, "error": null}));
    talk.hear(&json!({"id": first, "result": true, "error": null}));
    talk.hear(&json!({"id": 9999, "result": true, "error": null}));
    let refusals: Vec<Option<&str>> = talk.answered.iter().map(|it| it.refusal.as_deref()).collect();
    assert_eq!(refusals, [Some("Duplicate share (22)"), None], "an answer counts once");
    let share = Purpose::Share { job: "j1".to_owned(), difficulty: 1e-12, clean: true };
    assert_eq!((&talk.answered[0].purpose, talk.answered[0].is_block), (&share, false));
    assert_eq!(talk.client.unanswered(), 0);
}

#[test]
fn anything_but_true_is_a_refusal() {
    let mut talk = Talk::working();
    for result in [json!(false), json!(null), json!("OK")] {
        talk.submit(&talk.found());
        talk.answer("mining.submit", &result);
        assert!(talk.answered.last().unwrap().refusal.is_some(), "{result}");
    }
}

#[test]
fn the_reason_beside_the_error_is_reported() {
    let mut talk = Talk::working();
    talk.submit(&talk.found());
    let id = talk.last("mining.submit")["id"].clone();
    talk.hear(&json!({"id": id, "result": false, "error": null, "reject-reason": "Above target"}));
    assert_eq!(talk.answered[0].refusal.as_deref(), Some("Above target"));
}

#[test]
fn ckpool_reports_stale_shares_without_a_code() {
    let mut talk = Talk::working();
    for (reason, is_stale) in [("Stale", true), ("Invalid JobID", true), ("Duplicate", false), ("Above target", false)]
    {
        talk.submit(&talk.found());
        let id = talk.last("mining.submit")["id"].clone();
        talk.hear(&json!({"id": id, "result": false, "error": null, "reject-reason": reason}));
        assert_eq!(talk.answered.last().unwrap().is_stale, is_stale, "{reason}");
    }
}

#[test]
fn shares_of_cleaned_jobs_are_stale() {
    let mut talk = Talk::working();
    talk.notify("j2", "09", false);
    let (first, second) = (talk.found_of(0, 0), talk.found_of(1, 0));
    assert_eq!((talk.submit(&first), talk.submit(&second)), (Fate::Sent, Fate::Sent), "both still count");
    assert_eq!(talk.last("mining.submit")["params"][1], "j2");
    talk.notify("j3", "0a", true);
    assert_eq!((talk.submit(&first), talk.submit(&second)), (Fate::Stale, Fate::Stale));
    assert_eq!(talk.submit(&talk.found()), Fate::Sent);
    let unknown = Found { job_id: 7, ..talk.found() };
    assert_eq!(talk.submit(&unknown), Fate::Stale);
}

#[test]
fn a_block_of_a_cleaned_job_counts() {
    let mut talk = Talk::working();
    // Meets the target of difficulty 1, which is the job's block's.
    let block = Found { hash: [0; 32], ..talk.found() };
    let share = talk.found();
    talk.notify("j2", "09", true);
    assert_eq!((talk.submit(&block), talk.submit(&share)), (Fate::Sent, Fate::Stale));
    talk.answer("mining.submit", &json!(true));
    assert!(talk.answered[0].is_block);
    talk.notify("j3", "0a", true);
    assert_eq!(talk.submit(&block), Fate::Stale, "the tip has moved");
}

#[test]
fn old_jobs_are_forgotten() {
    let mut talk = Talk::working();
    for job in 0..20 {
        talk.notify(&format!("n{job}"), "09", false);
    }
    let found = talk.found_of(0, 0);
    assert_eq!(talk.submit(&found), Fate::Stale);
    let found = talk.found_of(19, 0);
    assert_eq!(talk.submit(&found), Fate::Sent);
}

#[test]
fn a_difficulty_applies_from_the_next_job() {
    let mut talk = Talk::working();
    talk.difficulty(16.0);
    assert_eq!(talk.work.len(), 1);
    talk.submit(&talk.found());
    talk.answer("mining.submit", &json!(true));
    assert!(matches!(talk.answered[0].purpose, Purpose::Share { difficulty: 1e-12, .. }));
    talk.notify("j2", "09", false);
    assert!(matches!(talk.work[1].purpose, Purpose::Share { difficulty: 16.0, .. }));
    assert!(talk.work[1].job.work.target() < talk.work[0].job.work.target());
}

#[test]
fn a_new_extra_nonce_ends_earlier_jobs() {
    let mut talk = Talk::working();
    talk.call("mining.set_extranonce", &json!(["cc", 2]));
    let before = talk.found();
    assert_eq!(talk.submit(&before), Fate::Sent, "until there is another job");
    talk.notify("j2", "09", false);
    assert_eq!(talk.submit(&before), Fate::Stale);
    talk.submit(&talk.found());
    assert_eq!(talk.last("mining.submit")["params"][2], "0065", "two bytes, the last of them the job's number");
    talk.call("mining.set_extranonce", &json!(["cc", 2]));
    let same = talk.found();
    talk.notify("j3", "09", false);
    assert_eq!(talk.submit(&same), Fate::Sent, "the same again changes nothing");
}

#[test]
fn versions_are_rolled_within_the_mask() {
    let mut talk = Talk::working();
    assert_eq!(talk.work[0].job.work.version_mask(), 0x00ff_e000);
    let rolled = talk.found_of(0, 0x00a0_0000);
    assert_eq!(talk.submit(&rolled), Fate::Sent);
    assert_eq!(talk.last("mining.submit")["params"][5], "00a00000");
    talk.call("mining.set_version_mask", &json!(["0000e000"]));
    assert_eq!(talk.submit(&rolled), Fate::Stale, "the server would not find this header again");
    let (before, after) = (&talk.work[0].job, &talk.work[1].job);
    assert_eq!(after.work.version_mask(), 0xe000, "at once");
    assert_ne!(before.work.header(0), after.work.header(0), "and not the same shares again");
    talk.call("mining.set_version_mask", &json!(["0000e000"]));
    talk.call("mining.set_version_mask", &json!(["e000e000"]));
    assert_eq!(talk.work.len(), 2, "nothing new, and the bits that are not ours are left alone");
}

#[test]
fn few_shares_may_wait_for_an_answer() {
    let mut talk = Talk::working();
    let found = talk.found();
    let fates: Vec<Fate> = (0..300).map(|_| talk.submit(&found)).collect();
    assert_eq!(fates.iter().filter(|fate| **fate == Fate::Sent).count(), 256);
    assert!(fates[256..].iter().all(|fate| *fate == Fate::Dropped));
    talk.answer("mining.submit", &json!(true));
    assert_eq!(talk.submit(&found), Fate::Sent, "an answer makes room");
}

#[test]
fn without_version_rolling_shares_have_five_fields() {
    for answer in [json!({"version-rolling": false}), json!(null), json!(false)] {
        let mut talk = Talk::new(false);
        talk.answer("mining.configure", &answer);
        talk.answer("mining.subscribe", &json!([[], "aabb", 4]));
        talk.answer("mining.authorize", &json!(true));
        talk.notify("j1", "09", true);
        talk.call("mining.set_version_mask", &json!(["0000e000"]));
        assert_eq!(talk.work[0].job.work.version_mask(), 0, "{answer}");
        talk.submit(&talk.found());
        assert_eq!(talk.last("mining.submit")["params"].as_array().unwrap().len(), 5);
    }
    let mut unknown = Talk::new(false);
    unknown.refuse("mining.configure", &json!([20, "Unknown method", null]));
    unknown.answer("mining.subscribe", &json!([[], "aabb", 4]));
    unknown.answer("mining.authorize", &json!(true));
    unknown.refuse("mining.extranonce.subscribe", &json!([20, "Unknown method", null]));
    unknown.notify("j1", "09", true);
    assert_eq!((unknown.work.len(), unknown.ending), (1, None));
}

#[test]
fn a_late_answer_to_configure_still_counts() {
    let mut talk = Talk::new(false);
    talk.answer("mining.subscribe", &json!([[], "aabb", 4]));
    talk.answer("mining.authorize", &json!(true));
    talk.notify("j1", "09", true);
    talk.answer("mining.configure", &json!({"version-rolling": true, "version-rolling.mask": "1fffe000"}));
    let masks: Vec<u32> = talk.work.iter().map(|offer| offer.job.work.version_mask()).collect();
    assert_eq!(masks, [0, 0x1fff_e000]);
}
