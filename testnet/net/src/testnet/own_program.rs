//! Restarts a node, perhaps with another program.
//!
//! After a program of the user, the node returns to its checkpoint ([`crate::nodes::own_program`]). The blocks since
//! then are exported before, and submitted afterwards. So the next program judges them by all of its rules, and the
//! valid ones stay even if no other node has them.

use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::iter;

use tally_primitives::block::MAX_BLOCK_SIZE;
use tally_primitives::units::Height;
use tally_process::files::{NewFile, Readers};
use tally_testnet_core::answer::Answer;

use super::NodeControl;
use crate::files::{Error, Kind, remove_if_there};
use crate::nodes::own_program::OwnProgram;
use crate::nodes::{NOT_FOLLOWED, client, raw_block};

impl NodeControl<'_> {
    /// Restarts the node with the program that [`OwnProgram::offer`] left for it, or else with the usual one.
    pub fn restart(&self) -> Result<Answer, Error> {
        let NodeControl { net, name, .. } = self;
        net.layout.check()?;
        let own_program = net.layout.offered_program(name).exists();
        net.layout.check_node_settings(name, own_program)?;
        net.keep_date_of_nodes()?;

        let own = own_program.then(|| self.accept_program()).transpose()?;
        if !own_program && self.desired().own_program.is_none() {
            return self.replace_process();
        }

        self.export_blocks(&|| net.is_stopping());
        let failure = match self.switch_program(own) {
            // The program hangs, or crashes again and again.
            Err(error) if own_program && self.desired().should_run && !net.is_stopping() => {
                self.switch_program(None)?;
                Some(error)
            }
            Err(error) => return Err(error),
            Ok(_) if own_program && self.desired().own_program.is_none() => {
                net.status().observed.nodes[self.index].failure.as_ref().map(|failure| failure.to_error("it"))
            }
            Ok(_) => None,
        };

        let dropped = self.import_blocks()?;
        net.relay().wait_for_verdicts();
        if let Some(failure) = failure {
            let hint = format!(
                "{name} runs the usual program again; name a build of tally or node, or a script that ends with `exec` of one"
            );
            return Err(
                Error::new(Kind::ProgramFailed, format!("your program does not start: {failure}")).with_hint(&hint)
            );
        }

        let pid = self.state().pid.unwrap_or_default();
        Ok(Answer::Switched { node: name.clone(), pid, own_program, dropped })
    }

    fn switch_program(&self, own: Option<OwnProgram>) -> Result<Answer, Error> {
        let index = self.index;
        self.net.owner.change(move |desired| desired.nodes[index].own_program = own);
        self.replace_process()
    }

    fn accept_program(&self) -> Result<OwnProgram, Error> {
        let NodeControl { net, name, .. } = self;
        if let Some(earlier) = self.desired().own_program {
            return OwnProgram::accept(&net.layout, name, earlier.since);
        }

        // Only a running node can name its tip.
        if !net.status().observed.is_ready(self.index) {
            self.replace_process()?;
        }
        let tip = self.client()?.best_block_hash().map_err(|error| Error::node(name, error))?;
        OwnProgram::accept(&net.layout, name, tip)
    }

    /// Saves the blocks since the node's checkpoint, if it has one. A broken program must not prevent the way back, so a
    /// failure is only a warning.
    pub(super) fn export_blocks(&self, hurry: &dyn Fn() -> bool) {
        if let Err(error) = self.write_blocks(hurry) {
            tracing::warn!("{} will have to fetch its last blocks from its peers: {error}", self.name);
        }
    }

    fn write_blocks(&self, hurry: &dyn Fn() -> bool) -> Result<(), Error> {
        let NodeControl { net, name, .. } = self;
        let Some(OwnProgram { since, .. }) = self.desired().own_program else { return Ok(()) };
        let Some(client) = client(&net.layout, &self.state()) else { return Ok(()) };
        let failed = |error| Error::node(name, error);

        // A reorg may have replaced the checkpoint's tip.
        let mut fork = client.header(&since).map_err(failed)?;
        while let Some(parent) = fork.previousblockhash.filter(|_| fork.confirmations < 1) {
            fork = client.header(&parent).map_err(failed)?;
        }

        let path = net.layout.exported_blocks(name);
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
    pub(super) fn import_blocks(&self) -> Result<usize, Error> {
        let NodeControl { net, name, .. } = self;
        let path = net.layout.exported_blocks(name);
        let Ok(file) = File::open(&path) else { return Ok(0) };
        let client = self.client()?;

        let is_refused = |block: &str| match client.submit_block(block) {
            Ok(verdict) => Ok(verdict.is_some_and(|verdict| !NOT_FOLLOWED.contains(&verdict.as_str()))),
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
}

/// The lines of a file of exported blocks. A damaged file may lack its line breaks.
fn blocks_in(file: File) -> impl Iterator<Item = String> {
    /// Somebody's own program may allow larger blocks.
    const MAX_LINE_BYTES: u64 = 16 * MAX_BLOCK_SIZE as u64;

    let mut reader = BufReader::new(file);
    iter::from_fn(move || reader.by_ref().take(MAX_LINE_BYTES).lines().next()?.ok())
}
