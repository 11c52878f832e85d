//! `testnet save`: keeps a whole network as one file, from which `testnet up --from` continues.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args as ClapArgs;
use serde::Serialize;
use tally_control_room::access;
use tally_net::files::{self, Error, Layout};
use tally_net::network::saved::replacement;
use tally_net::network::{Conditions, Settings, saved};
use tally_net::terminal::{Interrupts, print_done};
use tally_process::files::{NewFile, sync_name};
use tally_process::lines::say;
use tally_process::system::replace_file;

use super::restore::lock_if_stopped;
use super::{CommonArgs, requests};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet save lesson.tar.gz                   save the network; if it runs, its nodes stop for a moment
  testnet restore lesson.tar.gz                take it back to that state
  testnet up --from lesson.tar.gz --dir new    continue it in an empty directory, also on another machine

The file contains the secrets of the network's wallets: everybody who has the file can spend their coins. It has no token of the control room.")]
pub struct SaveArgs {
    /// File to write; an earlier saved network is replaced
    pub file: PathBuf,
    #[command(flatten)]
    pub common: CommonArgs,
}

#[derive(Serialize)]
struct Saved<'a> {
    file: &'a Path,
    bytes: u64,
    /// People who brought their own wallets, which are not in the file.
    left_out: Vec<String>,
}

pub fn run(args: &SaveArgs) -> Result<(), Error> {
    let layout = args.common.dir.open()?;
    Settings::of_existing(&layout)?;
    saved::refuse_to_replace(&args.file)?;

    if let Some(_lock) = lock_if_stopped(&layout)? {
        let interrupts = Interrupts::catch()?;
        replacement::finish(&layout)?;
        let conditions = Conditions::of_next_start(&layout, &Settings::of_existing(&layout)?);
        saved::save(&layout, &conditions, &args.file, &|| interrupts.pause(Duration::ZERO))?;
    } else {
        save_running(&layout, &args.file)?;
    }

    let bytes = fs::metadata(&args.file).map_err(Error::file("read", &args.file))?.len();
    let saved = Saved { file: &args.file, bytes, left_out: saved::left_out(&layout)? };
    print_done(args.common.json, &saved, || in_words(&saved))
}

/// Only the `up` that runs the nodes can stop them for a moment. It saves the network in its own directory.
fn save_running(layout: &Layout, file: &Path) -> Result<(), Error> {
    // Before any node stops.
    NewFile::create_among_others(file).map_err(Error::file("write", file))?;

    let restarted = match requests::send(layout, || access::save(layout)) {
        Err(error) if !error.failure().facts.contains_key("saved") => return Err(error),
        restarted => restarted,
    };

    let saved = layout.saved();
    let moved = replace_file(&saved, file).and_then(|()| sync_name(file)).or_else(|_| copy(&saved, file));
    // After a failure too: it would only fill the disk.
    files::remove_if_there(&saved)?;
    moved.map_err(Error::file("write", file))?;

    restarted.map_err(|error| error.after(&format!("the network is saved as {}", file.display())))
}

/// For a file on another drive, where it cannot be moved to.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let mut new = NewFile::create_among_others(to)?;
    io::copy(&mut File::open(from)?, &mut new)?;
    new.finish()
}

fn in_words(saved: &Saved<'_>) -> String {
    if !saved.left_out.is_empty() {
        say(&format!("note: {} brought their own wallets, which are not in the file", saved.left_out.join(", ")));
    }
    let size = saved.bytes.div_ceil(1 << 10);
    format!("saved the network as {} ({size} KiB), with the secrets of its wallets", saved.file.display())
}
