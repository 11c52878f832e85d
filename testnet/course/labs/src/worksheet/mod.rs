//! `testnet worksheet`: questions about small simulated networks, as a page to print. The simulator knows the answers.

mod drawing;
mod moment;
pub mod paper;
pub mod questions;

use std::path::{Path, PathBuf};

use clap::Args as ClapArgs;
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use tally_net::files::{self, Error, Kind};
use tally_net::terminal::{print_line, progress_bar};
use tally_net::web::parse_url;
use tally_present::human::counted;
use tally_testnet_core::languages::Language;

use paper::{Paper, Sheet};
use questions::{Topic, ask};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet worksheet --solutions solutions.html
  testnet worksheet --copies 30 --solutions solutions.html   a different sheet for each student
  testnet worksheet --topic payments --language de --seed 7
  testnet worksheet --url https://example.org/playground.html   with QR codes that open each network

Open the file in a browser and print it. The same seed makes the same sheets.")]
pub struct WorksheetArgs {
    /// File for the questions
    #[arg(value_name = "FILE", default_value = "worksheet.html")]
    pub file: PathBuf,
    /// File for the answers
    #[arg(long, value_name = "FILE")]
    pub solutions: Option<PathBuf>,
    /// Another seed makes other networks, with other answers
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u64).range(..=u64::from(u32::MAX)))]
    pub seed: u64,
    /// Number of different sheets
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=500))]
    pub copies: u32,
    /// Only questions about this topic; may be repeated
    #[arg(long = "topic", value_name = "TOPIC", value_enum)]
    pub topics: Vec<Topic>,
    /// Language of the sheets, such as en or de
    #[arg(long, value_name = "CODE", default_value = "en", value_parser = parse_language)]
    pub language: String,
    /// Address of the playground for your students, for links and QR codes
    #[arg(long, value_name = "URL", value_parser = parse_url)]
    pub url: Option<String>,
}

fn parse_language(text: &str) -> Result<String, String> {
    let known = || Language::all().iter().map(|language| language.code).collect::<Vec<_>>().join(", ");
    Language::find(text).map(|language| language.code.to_owned()).ok_or_else(|| format!("there are {}", known()))
}

pub fn run(args: &WorksheetArgs) -> Result<(), Error> {
    if args.solutions.as_ref() == Some(&args.file) {
        return Err(Error::bad("questions and solutions need two files"));
    }
    // Refuse now, not after the work.
    refuse_other_file(&args.file)?;
    args.solutions.as_deref().map_or(Ok(()), refuse_other_file)?;
    let sheets = make(args)?;
    let paper = Paper { language: language(args), url: args.url.as_deref(), topics: &topics(args) };
    let count = sheets.first().map_or(0, |sheet| sheet.questions.len());
    files::replace(&args.file, &paper.questions(&sheets).into_string())?;
    print_line(&format!(
        "{} with {}: {}",
        counted(sheets.len(), "sheet"),
        counted(count, "question"),
        args.file.display()
    ))?;
    if let Some(path) = &args.solutions {
        files::replace(path, &paper.solutions(&sheets).into_string())?;
        print_line(&format!("solutions: {}", path.display()))?;
    }
    Ok(())
}

fn language(args: &WorksheetArgs) -> &'static Language {
    Language::find(&args.language).unwrap_or(&Language::all()[0])
}

fn topics(args: &WorksheetArgs) -> Vec<Topic> {
    let is_wanted = |topic: &Topic| args.topics.is_empty() || args.topics.contains(topic);
    Topic::ALL.into_iter().filter(is_wanted).collect()
}

pub fn make(args: &WorksheetArgs) -> Result<Vec<Sheet>, Error> {
    let (language, topics) = (language(args), topics(args));
    let bar = progress_bar("sheets", args.copies.into(), false);
    let sheet = |number: u32| {
        let questions = ask(&topics, language, args.seed << u32::BITS | u64::from(number));
        bar.inc(1);
        let questions = questions.ok_or_else(|| Error::bad("no network fits a question; try another --seed"))?;
        Ok(Sheet { name: format!("{}-{number}", args.seed), questions })
    };
    let sheets = (1..=args.copies).into_par_iter().map(sheet).collect();
    bar.finish_and_clear();
    sheets
}

/// A sheet replaces an older one, but no other file.
fn refuse_other_file(path: &Path) -> Result<(), Error> {
    // Devices and pipes contain nothing that could be lost.
    if !path.is_file() {
        return Ok(());
    }
    let content = files::read(path).map_err(Error::file("read", path))?;
    let is_ours = content.is_empty() || String::from_utf8_lossy(&content).contains(paper::MARK);
    let message =
        format!("{} exists and is not a worksheet that `testnet worksheet` made; it stays as it is", path.display());
    if is_ours { Ok(()) } else { Err(Error::new(Kind::Conflict, message).with_hint("name another file")) }
}
