//! The events in the life of a node that the user learns of.

use std::time::Duration;

use serde_json::json;
use tally_process::tally::typed;
use tally_testnet_core::languages::LocalizedMessage;

use crate::nodes::Ending;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// The node answers.
    Ready { pid: u32, has_run_before: bool },
    /// The node ended without being asked to, or did not start. It is started again after a pause.
    Crashed { ending: Ending, pause: Duration },
    /// A control killed the node. It stays down.
    Killed,
    /// The node ended because somebody else asked it to. It stays down.
    Stopped,
    /// Somebody else started the node in the meantime. It is looked after from now on.
    Adopted { pid: u32 },
}

impl Notice {
    /// The sentence about the node with this name. After a crash, the last lines of its log follow.
    pub fn said(&self, name: &str) -> LocalizedMessage {
        let stays_down = || json!({ "name": name, "command": format!("`{} start {name}`", typed("testnet")) });
        match self {
            Notice::Ready { pid, has_run_before: false } => {
                LocalizedMessage::new("notice.runs", json!({ "name": name, "pid": pid }))
            }
            Notice::Ready { pid, .. } => {
                LocalizedMessage::new("notice.runs-again", json!({ "name": name, "pid": pid }))
            }
            Notice::Crashed { ending: Ending { how, last_log_lines, .. }, pause } => {
                let log: String = last_log_lines.iter().map(|line| format!("\n      its log: {line}")).collect();
                let pause = format!("{} s", pause.as_secs_f64());
                LocalizedMessage::new("notice.crashed", json!({ "name": name, "how": how, "pause": pause, "log": log }))
            }
            Notice::Killed => LocalizedMessage::new("notice.killed", stays_down()),
            Notice::Stopped => LocalizedMessage::new("notice.stopped", stays_down()),
            Notice::Adopted { pid } => LocalizedMessage::new("notice.adopted", json!({ "name": name, "pid": pid })),
        }
    }
}
