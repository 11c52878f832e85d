//! `testnet logs`: the log of one node, or the logs of all nodes merged in order of time. The network need not run.

use std::io::{self, BufRead, BufReader, Read};
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_net::files::{Error, logs};
use tally_net::terminal::print_line;
use tally_primitives::parsing::printable;

use super::{CommonArgs, nodes, parse_node};

const LOOK_EVERY: Duration = Duration::from_millis(200);
/// A longer line is printed in pieces.
const MAX_LINE_BYTES: usize = 64 << 10;

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet logs                     all nodes, in order of time
  testnet logs node-2 --follow     one node, until Ctrl-C

`testnet up --log debug` makes the nodes log more. With --json, each line is one object.")]
pub struct LogsArgs {
    /// Names or numbers of nodes, e.g. node-2 or 2 [default: all]
    #[arg(value_name = "NODE", value_parser = parse_node)]
    pub nodes: Vec<String>,
    /// Keep printing new lines until Ctrl-C
    #[arg(long, short)]
    pub follow: bool,
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Serialize)]
struct Line {
    node: String,
    /// A line without a time, such as that of a panic, gets the time of the line before it.
    time: String,
    text: String,
}

/// Reads one line ahead, so that logs of any size can be merged.
struct Log {
    node: String,
    path: PathBuf,
    reader: BufReader<logs::Reader>,
    /// The node may be in the middle of writing a line.
    unfinished: Vec<u8>,
    time: String,
    next: Option<String>,
}

pub fn run(args: &LogsArgs) -> Result<(), Error> {
    let layout = args.common.dir.open()?;
    let mut names = nodes::names(&layout)?;
    for node in &args.nodes {
        nodes::require(&names, node)?;
    }
    names.retain(|name| args.nodes.is_empty() || args.nodes.contains(name));

    let width = names.iter().map(String::len).max().unwrap_or(0);
    let mut logs: Vec<Log> = names.iter().map(|name| Log::new(name, layout.node_log(name))).collect();
    loop {
        match take_oldest(&mut logs, args.follow)? {
            Some(line) if args.common.json => print_line(&serde_json::json!(line).to_string())?,
            Some(line) if args.nodes.len() == 1 => print_line(&line.text)?,
            Some(line) => print_line(&format!("{:width$}  {}", line.node, line.text))?,
            None if args.follow => thread::sleep(LOOK_EVERY),
            None => return Ok(()),
        }
    }
}

fn take_oldest(logs: &mut [Log], follows: bool) -> Result<Option<Line>, Error> {
    for log in logs.iter_mut().filter(|log| log.next.is_none()) {
        log.read_ahead(follows).map_err(Error::file("read", &log.path))?;
    }

    // Times are in UTC and have a fixed width, so they sort as text.
    let oldest = logs.iter_mut().filter(|log| log.next.is_some()).min_by(|a, b| a.time.cmp(&b.time));
    Ok(oldest.and_then(|log| Some(Line { node: log.node.clone(), time: log.time.clone(), text: log.next.take()? })))
}

impl Log {
    fn new(node: &str, path: PathBuf) -> Log {
        let reader = BufReader::new(logs::Reader::new(&path));
        Log { node: node.to_owned(), path, reader, unfinished: Vec::new(), time: String::new(), next: None }
    }

    fn read_ahead(&mut self, follows: bool) -> io::Result<()> {
        self.reader.by_ref().take(MAX_LINE_BYTES as u64).read_until(b'\n', &mut self.unfinished)?;

        let is_complete = !follows || self.unfinished.ends_with(b"\n") || self.unfinished.len() >= MAX_LINE_BYTES;
        if is_complete && !self.unfinished.is_empty() {
            let text = printable::lines(String::from_utf8_lossy(&self.unfinished).trim_end());
            let is_time = |word: &&str| word.ends_with('Z') && word.as_bytes().get(10) == Some(&b'T');
            if let Some(time) = text.split(' ').next().filter(is_time) {
                time.clone_into(&mut self.time);
            }
            self.next = Some(text);
            self.unfinished.clear();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
