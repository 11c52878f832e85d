//! What the page can ask, as JSON: an object with one field, such as `{"run": {"until_ms": 1000}}`. Times are in
//! milliseconds of the network's own clock, which starts at 0. Nodes are counted from 0, except in controls, which name
//! them as the control room does.

use serde::Deserialize;
use serde_json::Value;
use tally_primitives::hash::BlockHash;
use tally_sim::play::Settings;

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Question {
    /// A new network, with the usual values of the settings that are missing. The answer has its first events, its time
    /// and all its settings.
    New(Settings),
    /// The network of a link, at its start. While it runs, it does what the link says.
    Open(String),
    /// Does what this link says from now on. Everything until now must be as in the link.
    Follow(String),
    /// Lets time pass. The answer has the new time, and the events since the last call.
    Run {
        until_ms: u64,
        /// Makes no events. Ask for the state afterwards.
        #[serde(default)]
        silent: bool,
    },
    /// The whole state, as an event that replaces everything.
    State {},
    /// Does something in the network, with the JSON of `POST /api/control`.
    Control(Value),
    /// The bytes that a block's hash is made of.
    Block(BlockHash),
    /// The text of a link to this moment.
    Link {},
    /// The hash over everything that has happened, and whether the author of the opened link saw another network.
    Hash {},
    /// What a node knows, and its last messages.
    Inside {
        node: usize,
    },
    Lab(LabQuestion),
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LabQuestion {
    /// As on the command line: `double-spend`, `selfish`, `latency` or `partition`.
    pub name: String,
    /// The lab's setting by its name. Missing: the usual value.
    #[serde(default)]
    pub settings: serde_json::Map<String, Value>,
    /// Part 0 shows the theory. Each further part adds to what was measured.
    #[serde(default)]
    pub part: usize,
}
