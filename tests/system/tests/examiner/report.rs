//! The result of an examination as JUnit's XML.

use tally_examiner::exam::Mistake;
use tally_examiner::report::{Answer, Result, to_junit};
use tally_examiner::stages::{Question, RuleId};

static QUESTION: Question = Question { name: "refuses <it>", rule: Some(RuleId::Hdr01), mines: false, ask: |_| Ok(()) };

#[test]
fn junit_escapes_markup_and_replaces_control_characters() {
    let mistake = Mistake {
        sent: "a header".to_owned(),
        came: "\"a\" & \u{1b}b".to_owned(),
        expected: "</failure>".to_owned(),
        output: Vec::new(),
    };
    let results = [Result::Right, Result::NotAsked("it \0ended".to_owned()), Result::Wrong(mistake)];
    let answers = results.map(|result| Answer { stage: 1, question: &QUESTION, result });

    let expected = r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuite name="tallystick" tests="3" failures="1" skipped="1">
  <testcase classname="handshake" name="HDR-01 refuses &lt;it&gt;"></testcase>
  <testcase classname="handshake" name="HDR-01 refuses &lt;it&gt;"><skipped message="it �ended"></skipped></testcase>
  <testcase classname="handshake" name="HDR-01 refuses &lt;it&gt;"><failure message="came: &quot;a&quot; &amp; �b; expected: &lt;/failure&gt;">  WRONG      HDR-01: refuses &lt;it&gt;
             sent     a header
             came     &quot;a&quot; &amp; �b
             expected &lt;/failure&gt;
             read     rules.md#hdr-01</failure></testcase>
</testsuite>
"#;
    assert_eq!(to_junit(&answers), expected);
}
