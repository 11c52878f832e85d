//! The labs of the page: each question measures a little more, and gets everything that was measured so far beside the
//! theory.

use serde_json::{Value, json};
use tally_labs::lab::Plot;
use tally_labs::simulated::live::{LiveLab, MAX_PARTS, Question};
use tally_testnet_core::refusal::Refusal;

use crate::question::LabQuestion;

/// Everybody sees the same figures.
const SEED: u64 = 1;

/// The lab that was asked for last.
#[derive(Clone, Debug, Default)]
pub struct Bench {
    lab: Option<LiveLab>,
}

impl Bench {
    pub(crate) fn measure(&mut self, asked: &LabQuestion) -> Result<Value, Refusal> {
        let question = Question::named(&asked.name).ok_or_else(|| {
            let known = Question::ALL.map(|question| question.about().lab).join(", ");
            Refusal::new("refusal.lab", json!({ "name": format!("{:?}", asked.name), "known": known }))
        })?;
        let setting = question.setting();
        let value = asked.settings.get(setting.name).and_then(Value::as_f64).unwrap_or(setting.usual);
        let fresh = LiveLab::new(question, value, SEED);
        let goes_on =
            |lab: &LiveLab| asked.part > 0 && lab.question == question && lab.value.total_cmp(&fresh.value).is_eq();
        let lab = self.lab.take().filter(goes_on).unwrap_or(fresh);
        let lab = self.lab.insert(lab);
        if asked.part > 0 && lab.parts() < MAX_PARTS {
            lab.measure();
        }
        Ok(answer(lab))
    }
}

fn answer(lab: &LiveLab) -> Value {
    let (about, setting) = (lab.question.about(), lab.question.setting());
    let mut series = lab.theory();
    series.push(lab.measured());
    json!({
        "part": lab.parts(),
        "parts": MAX_PARTS + 1,
        "setting": {
            "name": setting.name,
            "label": setting.label,
            "least": setting.least,
            "most": setting.most,
            "step": setting.step,
            "value": lab.value,
        },
        "plot": Plot { title: about.title, x: about.x, y: about.y, series },
    })
}
