//! `testnet mission`: tasks to try on a running network. The control room knows how far each is, so this only asks it
//! and explains.

use std::thread;
use std::time::Duration;

use clap::Args as ClapArgs;
use serde::Serialize;
use serde_json::{Value, json};
use tally_control_room::access;
use tally_net::files::{Error, Kind, Layout};
use tally_net::terminal::{Colours, print_json, print_line};
use tally_process::arguments;
use tally_process::table::Table;
use tally_testnet_core::languages::{Language, LocalizedMessage};
use tally_ui::model::MissionView;
use tally_ui::view_model::missions::{MISSIONS, Mission, find};

use super::{CommonArgs, requests};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet mission                       list all missions
  testnet mission lasting_fork --hint   say what is missing, and how to do it
  testnet mission lasting_fork --wait   return when it is done

Only what happens while `testnet up` runs counts.")]
pub struct MissionArgs {
    /// The mission's name, as in the list
    #[arg(value_parser = parse_mission)]
    pub name: Option<&'static str>,
    /// Say how to do it
    #[arg(long, requires = "name")]
    pub hint: bool,
    /// Wait until it is done
    #[arg(long, requires = "name")]
    pub wait: bool,
    /// Language of the texts, e.g. de [default: that of the terminal; English for --json]
    #[arg(long, value_name = "CODE", value_parser = parse_language)]
    pub language: Option<&'static str>,
    #[command(flatten)]
    pub common: CommonArgs,
}

fn parse_mission(text: &str) -> Result<&'static str, String> {
    let mission = find(&text.replace('-', "_")).map(|mission| mission.name);
    mission.ok_or_else(|| "there is no such mission; `testnet mission` lists them".to_owned())
}

fn parse_language(text: &str) -> Result<&'static str, String> {
    let known = || Language::all().iter().map(|language| language.code).collect::<Vec<_>>().join(", ");
    Language::find(text).map(|language| language.code).ok_or_else(|| format!("the languages are {}", known()))
}

/// In the order in which they decide about the language of messages.
const LOCALES: [&str; 3] = ["LC_ALL", "LC_MESSAGES", "LANG"];

impl MissionArgs {
    fn language(&self) -> &'static Language {
        let english = &Language::all()[0];
        if let Some(code) = self.language {
            return Language::find(code).unwrap_or(english);
        }
        let locale = LOCALES.into_iter().find_map(arguments::variable).filter(|_| !self.common.json);
        locale.and_then(|locale| Language::find(locale.to_str()?)).unwrap_or(english)
    }
}

/// How long to wait before the next question to the control room.
const PAUSE: Duration = Duration::from_millis(200);

pub fn run(args: &MissionArgs) -> Result<(), Error> {
    let layout = args.common.dir.open()?;
    let language = args.language();
    let Some(mission) = args.name.and_then(find) else {
        return list(&layout, language, args.common.json);
    };
    if args.wait && mission.is_simulated {
        return Err(Error::new(Kind::Conflict, language.say("mission.simulated", &Value::Null)));
    }
    let mut report = Report::new(mission, &progress(&layout)?, language);
    if !args.common.json {
        print_line(&Colours::of_stdout().strong(&report.task))?;
        if args.hint {
            print_line(&report.hint)?;
            let program = tally_process::tally::typed("testnet");
            commands(mission.name).iter().try_for_each(|command| print_line(&format!("  {program} {command}")))?;
        }
    }
    while args.wait && !report.done {
        thread::sleep(PAUSE);
        report = Report::new(mission, &progress(&layout)?, language);
    }
    if args.common.json { print_json(&report) } else { print_line(&report.text) }
}

fn progress(layout: &Layout) -> Result<Vec<MissionView>, Error> {
    requests::wait_for_up(layout);
    Ok(access::look(layout)?.missions)
}

#[derive(Debug, Serialize)]
struct Report {
    name: &'static str,
    done: bool,
    task: String,
    hint: String,
    /// Whether only the playground has what it needs.
    simulated: bool,
    /// What happened or, until it is done, what is missing.
    text: String,
    text_said: LocalizedMessage,
}

impl Report {
    fn new(mission: &Mission, progress: &[MissionView], language: &Language) -> Report {
        let view = progress.iter().find(|view| view.name == mission.name).filter(|_| !mission.is_simulated);
        let text_said = match view {
            Some(view) => view.text_said.clone(),
            None if mission.is_simulated => LocalizedMessage::plain("mission.simulated"),
            None => LocalizedMessage::plain("mission.unknown"),
        };
        Report {
            name: mission.name,
            done: view.is_some_and(|view| view.done_ms.is_some()),
            task: language.say(&mission.text("task"), &Value::Null),
            hint: language.say(&mission.text("hint"), &Value::Null),
            simulated: mission.is_simulated,
            text: text_said.in_language(language),
            text_said,
        }
    }
}

fn list(layout: &Layout, language: &Language, as_json: bool) -> Result<(), Error> {
    let progress = progress(layout)?;
    let reports: Vec<Report> = MISSIONS.iter().map(|mission| Report::new(mission, &progress, language)).collect();
    if as_json {
        return print_json(&reports);
    }
    let row = |report: &Report| {
        let sign = if report.done { "✓" } else { " " };
        [format!(" {sign}"), report.name.to_owned(), report.task.clone()]
    };
    let colours = Colours::of_stdout();
    for (line, report) in Table::new(reports.iter().map(row)).lines().iter().zip(&reports) {
        print_line(&if report.simulated { colours.faint(line) } else { line.clone() })?;
    }
    let done = reports.iter().filter(|report| report.done).count();
    print_line(&language.say("mission.count", &json!({ "done": done, "all": reports.len() })))?;
    print_line(&language.say("mission.terminal", &Value::Null))
}

/// Commands with which a mission can be done. Those with an attacker of their own have none.
fn commands(name: &str) -> &'static [&'static str] {
    match name {
        "pay" | "three_blocks" => &["pay 2.5"],
        "standstill" => &["speed 0", "pay 2.5", "speed 1"],
        "one_block" => &["speed 0", "pay 1", "pay 2", "pay 3", "speed 1"],
        "empty_block" => &["mine node-1"],
        "detour" => &["cut node-1 node-2", "heal"],
        "late_node" => &["kill node-2", "start node-2"],
        "lone_node" => &["partition node-2", "heal"],
        "fork" | "lasting_fork" | "heal" => &["partition node-1 node-2", "heal"],
        "one_history" => &["partition node-1 node-2", "pay 2.5", "heal"],
        "lost_and_found" => &["limit node-1 20k", "limit node-2 20k", "partition node-1 node-2", "pay 2.5", "heal"],
        "majority" => &["limit node-1 1M"],
        "lucky_miner" => &["limit node-1 50k"],
        "bob_loses" | "double_spend" => &["attack --share 0.7 --confirmations 3"],
        "failed_attack" => &["attack --share 0.1 --confirmations 3"],
        _ => &[],
    }
}

#[cfg(test)]
mod tests;
