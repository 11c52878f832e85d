//! The options of Rust's test harness, for test programs with a `main` of their own. `cargo test` passes the same options
//! to every test program, and nextest uses them to list the tests and to run each one.

use clap::Args;

#[derive(Debug, Args)]
#[command(args_override_self = true)]
pub struct HarnessOptions {
    /// Run only the tests with one of these texts in their name
    filter: Vec<String>,
    /// Only list the tests
    #[arg(long)]
    list: bool,
    #[arg(long, hide = true)]
    skip: Vec<String>,
    #[arg(long, hide = true)]
    exact: bool,
    #[arg(long, hide = true)]
    ignored: bool,
    #[arg(long, hide = true)]
    bench: bool,

    // The others have no effect here.
    #[arg(long, hide = true)]
    include_ignored: bool,
    #[arg(long, hide = true)]
    test: bool,
    #[arg(long, alias = "nocapture", hide = true)]
    no_capture: bool,
    #[arg(long, hide = true)]
    show_output: bool,
    #[arg(long, short, hide = true)]
    quiet: bool,
    #[arg(long, hide = true)]
    color: Option<String>,
    #[arg(long, hide = true)]
    format: Option<String>,
    #[arg(long, hide = true)]
    logfile: Option<String>,
    #[arg(long, hide = true)]
    test_threads: Option<u32>,
    #[arg(long, hide = true)]
    fail_fast: bool,
    #[arg(short = 'Z', hide = true)]
    unstable: Vec<String>,
    #[arg(long, hide = true)]
    report_time: bool,
    #[arg(long, hide = true)]
    ensure_time: bool,
    #[arg(long, hide = true)]
    shuffle: bool,
    #[arg(long, hide = true)]
    shuffle_seed: Option<u64>,
    #[arg(long, hide = true)]
    exclude_should_panic: bool,
    #[arg(long, hide = true)]
    force_run_in_process: bool,
}

impl HarnessOptions {
    /// Which of these tests must run. With `--list` it prints their names instead, and returns none.
    pub fn choose<'a>(&self, names: &[&'a str]) -> Vec<&'a str> {
        let chosen = names.iter().copied().filter(|name| self.selects(name));
        if !self.list {
            return chosen.collect();
        }

        for name in chosen {
            println!("{name}: test");
        }
        Vec::new()
    }

    fn selects(&self, name: &str) -> bool {
        let matches = |text: &String| if self.exact { name == text } else { name.contains(text) };
        let is_named = self.filter.is_empty() || self.filter.iter().any(matches);
        let asks_for_others = self.ignored || self.bench && !self.test;
        is_named && !asks_for_others && !self.skip.iter().any(matches)
    }
}
