//! A node as a process: how it is started, ended and called, and what the nodes say about themselves. Nothing here decides
//! when: that is the job of the [owner](crate::owner).

mod delay_proxy;
pub mod homes;
pub mod links;
mod observer;
pub mod own_program;
mod plan;
pub mod processes;
mod survey;

use std::process::ExitStatus;

use tally_local::launch::NodeProcess;
use tally_process::system::{End, ending_signal, signal};

use crate::files::{self, Error, Layout, logs};
use crate::network::Addresses;
use own_program::{OwnProgram, make_checkpoint, restore_checkpoint};

pub use delay_proxy::{DelayProxy, delay};
pub use homes::Homes;
pub use links::{NOT_FOLLOWED, client, client_with, patient_client, raw_block};
pub use observer::{Health, Observer};
pub(crate) use plan::{Plan, Ports, Start};
pub use processes::{end_child, end_ours, our_processes, require_ended, require_only_ours};
pub use survey::Survey;

/// Lines of an ended node's log that are shown.
const LOG_LINES: usize = 3;

/// One node, with its process if it has one. Dropping it kills that process.
#[derive(Debug)]
pub(crate) struct Node {
    layout: Layout,
    pub plan: Plan,
    process: Option<NodeProcess>,
    is_told_to_end: bool,
    /// Where the latest process's part of the log begins, in bytes.
    log_start: u64,
    /// The latest one.
    start: Start,
}

/// How a node's process has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ending {
    /// Whether the node stopped properly, as it does when somebody asks it to.
    pub is_clean: bool,
    /// A verb phrase, such as "ended with exit code 1".
    pub how: String,
    pub last_log_lines: Vec<String>,
    /// If another program has taken a port that the node was given: its addresses without that port.
    pub free_addresses: Option<Addresses>,
}

impl Ending {
    /// For a caller that cannot do without the node.
    pub(crate) fn to_error(&self, name: &str) -> Error {
        // A node's error and its hint come last. The lines before them are about its start.
        let first = self.last_log_lines.iter().position(|line| line.starts_with("error: ")).unwrap_or(0);
        Error::NodeFailed {
            name: name.to_owned(),
            how: self.how.clone(),
            log: self.last_log_lines[first..].join(" / "),
        }
    }
}

impl Node {
    /// A node that does not run yet.
    pub fn new(layout: &Layout, plan: Plan) -> Node {
        Node {
            layout: layout.clone(),
            plan,
            process: None,
            is_told_to_end: false,
            log_start: 0,
            start: Start::default(),
        }
    }

    /// Returns the id of the new process.
    pub fn start(&mut self, start: &Start) -> Result<u32, Error> {
        processes::require_unused(&self.layout, &self.plan.name)?;
        self.prepare_chain(start.own_program.as_ref())?;
        self.start = start.clone();
        self.layout.check_node_settings(&self.plan.name, start.own_program.is_some())?;

        let process = self.plan.start(&self.layout, start)?;
        let pid = process.pid();
        self.log_start = process.log_start();
        self.process = Some(process);
        Ok(pid)
    }

    /// No program may find a chain that another program of the user has written.
    fn prepare_chain(&self, own_program: Option<&OwnProgram>) -> Result<(), Error> {
        let Node { layout, plan: Plan { name, .. }, .. } = self;
        let is_same_program = own_program.is_some() && own_program == self.start.own_program.as_ref();
        if !is_same_program {
            restore_checkpoint(layout, name)?;
        }
        if own_program.is_some() && !layout.checkpoint(name).is_dir() {
            make_checkpoint(layout, name)?;
        }
        Ok(())
    }

    /// Where the node listens, as soon as its `node.json` says that it answers.
    pub fn addresses(&self) -> Option<Addresses> {
        self.process.as_ref()?.ready().map(Addresses::from)
    }

    /// A child keeps its process id until [`Node::ending`] has reported its end, so no signal reaches a stranger.
    pub fn end(&mut self, how: End) {
        let Some(pid) = self.process.as_ref().map(NodeProcess::pid) else { return };
        self.is_told_to_end = true;

        // A node that stops properly writes to its old path.
        if how == End::Kill || self.layout.is_gone() {
            signal(pid, End::Kill);
        } else {
            processes::ask_to_stop(&self.layout, &self.plan.name, pid);
        }
    }

    /// Dropping a child kills it, and waits for its end.
    pub fn kill_and_wait(&mut self) {
        self.process = None;
    }

    /// Reports the end of the process, once.
    pub fn ending(&mut self) -> Option<Ending> {
        let name = &self.plan.name;
        let status = self.process.as_mut()?.status().transpose()?.ok();

        self.process = None;
        let is_told_to_end = std::mem::take(&mut self.is_told_to_end);
        if is_told_to_end && !self.layout.is_gone() {
            remove_traces(&self.layout, name);
        }
        Some(Ending {
            is_clean: status.is_some_and(|status| status.success()),
            how: status.map_or_else(|| "ended".to_owned(), describe),
            last_log_lines: files::last_lines(&self.layout.node_log(name), self.log_start, LOG_LINES),
            free_addresses: if is_told_to_end { None } else { self.free_addresses() },
        })
    }

    fn free_addresses(&self) -> Option<Addresses> {
        let given = self.start.addresses?;
        Some(self.plan.without_taken_ports(given)).filter(|free| *free != given)
    }

    pub fn rotate_log(&mut self) {
        if logs::rotate(&self.layout.node_log(&self.plan.name)) {
            self.log_start = 0;
        }
    }
}

/// Removes the files that say that a node runs. A killed node leaves them behind.
pub(crate) fn remove_traces(layout: &Layout, node: &str) {
    // Then they are another node's, which cannot be asked to stop without them.
    if processes::is_in_use(layout, node) {
        return;
    }

    for path in [layout.node_file(node), layout.cookie(node)] {
        // If this fails, the next start overwrites the file.
        let _ = files::remove_if_there(&path);
    }
}

fn describe(status: ExitStatus) -> String {
    match (status.code(), ending_signal(status)) {
        (Some(0), _) => "ended".to_owned(),
        (Some(code), _) => format!("ended with exit code {code}"),
        (None, Some(9)) => "was killed (signal 9)".to_owned(),
        (None, Some(signal)) => format!("was ended by signal {signal}"),
        (None, None) => format!("ended: {status}"),
    }
}
