//! Restarts a node, perhaps with another program.
//!
//! After a program of the user, the node returns to its checkpoint ([`crate::nodes::own_program`]). The blocks since
//! then are exported before, and submitted afterwards. So the next program judges them by all of its rules, and the
//! valid ones stay even if no other node has them.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::iter;
use std::time::{Duration, Instant};

use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::units::Height;
use tally_process::files::{NewFile, Readers};
use tally_testnet_core::answer::Answer;

use super::Testnet;
use super::progress::{LastAnswers, Wait};
use crate::files::{Error, remove_if_there};
use crate::nodes::own_program::OwnProgram;
use crate::nodes::{client, raw_block};

/// How long nodes may make no progress before a control returns without their verdicts.
const VERDICT_LIMIT: Duration = Duration::from_secs(15);

/// How often nodes that have disconnected each other are linked again during that wait.
const MEND_EVERY: Duration = Duration::from_secs(1);

/// The answers of `submitblock` for a block that breaks no rule.
const NOT_REFUSED: [&str; 3] = ["inconclusive", "duplicate", "duplicate-inconclusive"];

impl Testnet {
    /// Restarts a node with the program that [`OwnProgram::offer`] left for it, or else with the usual one.
    pub fn restart(&self, name: &str) -> Result<Answer, Error> {
        let (index, _) = self.node(name)?;
        self.layout.check()?;
        let own_program = self.layout.offered_program(name).exists();
        self.layout.check_node_settings(name, own_program)?;
        self.keep_date_of_nodes()?;

        let own = own_program.then(|| self.accept_program(index, name)).transpose()?;
        if !own_program && self.supervisor().own_program(index).is_none() {
            return self.restart_unchanged(index, name);
        }

        self.export_blocks(name, &mut || self.is_stopping());
        let started = self.switch_program(index, name, own);
        let failure = match started {
            Err(error) if own_program && !self.is_stopping() => {
                self.switch_program(index, name, None)?;
                Some(error.to_string())
            }
            started => started.map(|_| self.supervisor().take_program_failure(index))?,
        };

        let dropped = self.import_blocks(name)?;
        self.wait_for_verdicts();
        if let Some(failure) = failure {
            let hint = format!(
                "{name} runs the usual program again; name a build of tally or node, or a script that ends with `exec` of one"
            );
            return Err(Error::other(format!("your program does not start: {failure}")).with_hint(&hint));
        }

        let pid = self.node(name)?.1.pid.unwrap_or_default();
        Ok(Answer::Switched { node: name.to_owned(), pid, own_program, dropped })
    }

    fn restart_unchanged(&self, index: usize, name: &str) -> Result<Answer, Error> {
        let ended = self.supervisor().restart(index, Instant::now());
        let started = self.wait_until_ready(index, name, ended)?;

        // Otherwise `tally show` would say for a moment that the node does not answer.
        self.survey();
        Ok(started)
    }

    fn switch_program(&self, index: usize, name: &str, own: Option<OwnProgram>) -> Result<Answer, Error> {
        let ended = self.supervisor().switch_program(index, own);
        self.wait_until_ready(index, name, ended)
    }

    fn accept_program(&self, index: usize, name: &str) -> Result<OwnProgram, Error> {
        if let Some(earlier) = self.supervisor().own_program(index) {
            return OwnProgram::accept(&self.layout, name, earlier.since);
        }

        // Only a running node can name its tip.
        if !self.supervisor().is_ready(index) {
            self.restart_unchanged(index, name)?;
        }
        let tip = self.client(&self.node(name)?.1)?.best_block_hash().map_err(|error| Error::node(name, error))?;
        OwnProgram::accept(&self.layout, name, tip)
    }

    /// Saves the blocks since a node's checkpoint, if it has one. A broken program must not prevent the way back, so a
    /// failure is only a warning.
    pub(super) fn export_blocks(&self, name: &str, hurry: &mut dyn FnMut() -> bool) {
        if let Err(error) = self.write_blocks(name, hurry) {
            tracing::warn!("{name} will have to fetch its last blocks from its peers: {error}");
        }
    }

    fn write_blocks(&self, name: &str, hurry: &mut dyn FnMut() -> bool) -> Result<(), Error> {
        let (index, node) = self.node(name)?;
        let since = self.supervisor().own_program(index).map(|own| own.since);
        let Some(since) = since else { return Ok(()) };
        let Some(client) = client(&self.layout, &node) else { return Ok(()) };
        let failed = |error| Error::node(name, error);

        // A reorg may have replaced the checkpoint's tip.
        let mut fork = client.header(&since).map_err(failed)?;
        while let Some(parent) = fork.previousblockhash.filter(|_| fork.confirmations < 1) {
            fork = client.header(&parent).map_err(failed)?;
        }

        let path = self.layout.exported_blocks(name);
        let mut file = NewFile::create(&path, Readers::Owner).map_err(Error::file("write", &path))?;
        let heights = fork.height.next().get()..=client.block_count().map_err(failed)?.get();
        for height in heights.take_while(|_| !hurry()) {
            let hash = client.block_hash(Height::new(height)).map_err(failed)?;
            writeln!(file, "{}", raw_block(&client, &hash).map_err(failed)?).map_err(Error::file("write", &path))?;
        }
        file.finish().map_err(Error::file("write", &path))
    }

    /// Submits the exported blocks, if there are any. Returns how many the node drops: the first invalid one, and all
    /// above it.
    pub(super) fn import_blocks(&self, name: &str) -> Result<usize, Error> {
        let path = self.layout.exported_blocks(name);
        let Ok(file) = File::open(&path) else { return Ok(0) };
        let client = self.client(&self.node(name)?.1)?;
        let ahead = self.supervisor().clock_ahead_seconds();
        client.set_clock_ahead(ahead).map_err(|error| Error::node(name, error))?;

        let is_refused = |block: &str| match client.submit_block(block) {
            Ok(verdict) => Ok(verdict.is_some_and(|verdict| !NOT_REFUSED.contains(&verdict.as_str()))),
            // The node cannot even decode it.
            Err(error) if error.as_rpc().is_some() => Ok(true),
            Err(error) => Err(Error::node(name, error)),
        };
        let mut dropped = 0;
        for block in blocks_in(file) {
            if dropped > 0 || is_refused(&block)? {
                dropped += 1;
            }
        }

        remove_if_there(&path)?;
        Ok(dropped)
    }

    /// Waits until each node has accepted or refused the chains of the others.
    pub(super) fn wait_for_verdicts(&self) {
        let mut answers = LastAnswers::new(self.survey().health);
        let mut wait = Wait::start_at(answers.progress(), VERDICT_LIMIT);
        while !self.is_stopping() && !wait.has_stalled(Instant::now(), || answers.progress()) {
            let all_verdicts = || {
                let survey = self.survey();
                answers.update(&survey.health);
                survey.has_all_verdicts().then_some(())
            };
            if self.wait(MEND_EVERY, all_verdicts).is_some() {
                return;
            }

            let links = self.supervisor().links();
            for link in links {
                // A node that does not answer is asked again in the next round.
                let _ = self.mend(link);
            }
        }
    }
}

/// The lines of a file of exported blocks. A damaged file may lack its line breaks.
fn blocks_in(file: File) -> impl Iterator<Item = String> {
    /// Somebody's own program may allow larger blocks.
    const MAX_LINE_BYTES: u64 = 16 * MAX_BLOCK_SIZE as u64;

    let mut reader = BufReader::new(file);
    iter::from_fn(move || reader.by_ref().take(MAX_LINE_BYTES).lines().next()?.ok())
}
