//! A large network for a long time: the memory of the browser stays within its limit. What it takes is printed, and so is the speed, which depends on the
//! machine.

use std::fs;
use std::time::{Duration, Instant};

use super::page::Page;

const LIMIT: Duration = Duration::from_secs(900);
const MOST_MEGABYTES: u64 = 500;

/// The memory of the page's process with its worker: what only it uses, and its part of what it shares.
fn megabytes() -> u64 {
    let processes = fs::read_dir("/proc").expect("Linux").filter_map(|entry| Some(entry.ok()?.path()));
    let is_page = |path: &std::path::PathBuf| {
        let command = fs::read_to_string(path.join("cmdline")).unwrap_or_default();
        command.contains("--type=renderer") && !command.contains("--extension-process")
    };
    let kilobytes = |path: std::path::PathBuf| {
        let memory = fs::read_to_string(path.join("smaps_rollup")).unwrap_or_default();
        let line = memory.lines().find(|line| line.starts_with("Pss:"))?;
        line.split_whitespace().nth(1)?.parse::<u64>().ok()
    };
    processes.filter(is_page).filter_map(kilobytes).max().expect("a page") / 1_000
}

/// `--test-threads=1` keeps the pages of other tests away, which would only be smaller.
#[test]
fn an_hour_of_a_hundred_nodes_fits_into_memory() {
    let page = Page::start();
    page.open("v1&seed=1&nodes=100&delay=regions");
    let start = Instant::now();
    page.click("#paces button[value='Infinity']");
    page.pause(false);
    let minutes = || {
        let clock: Vec<u64> = page.text("#moment-now").split(':').filter_map(|part| part.parse().ok()).collect();
        match clock[..] {
            [hours, minutes, _] => 60 * hours + minutes,
            [minutes, _] => minutes,
            _ => 0,
        }
    };
    let mut most = 0;
    for wanted in [15, 30, 45, 60] {
        page.sees_within(LIMIT, &format!("{wanted} minutes"), || minutes() >= wanted);
        most = most.max(megabytes());
        println!("{wanted} minutes: {} MB", megabytes());
    }
    println!("{:.0} times real time", 3_600.0 / start.elapsed().as_secs_f64());
    assert!(most < MOST_MEGABYTES, "{most} MB");
    page.browser.no_complaints();
}
