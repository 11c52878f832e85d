//! The generated pages of the book: the command lines from the programs' `--help`, the kinds of errors, and the table of
//! RPC methods. [`WRITE`] is the command that writes them again.

use std::collections::BTreeMap;
use std::{env, fs, mem};

use tally_docs::programs::{COMMANDS, help_texts};
use tally_docs::workspace;
use tally_rpc::methods::{Group, METHODS};

const WRITE: &str = "WRITE_REFERENCE=1 cargo test -p tally-docs --test style reference";

/// An option that this many commands have is explained once.
const SHARED_BY: usize = 3;

/// The programs that have kinds of errors, each with the file that declares them.
const KINDS: [(&str, &str); 2] =
    [("testnet", "testnet/core/src/refusal/kind.rs"), ("wallet", "wallet/cli/src/kinds.rs")];

#[test]
fn generated_pages_are_current() {
    let page = |program| command_line_page(program) + &kinds_section(program).unwrap_or_default();
    let command_lines = COMMANDS.map(|program| (format!("docs/src/cli-{program}.md"), page(program)));
    let mut stale = Vec::new();
    for (path, text) in command_lines.into_iter().chain([("docs/src/rpc-methods.md".to_owned(), rpc_page())]) {
        let file = workspace::root().join(&path);
        if env::var_os("WRITE_REFERENCE").is_some() {
            fs::write(file, text).expect("the page can be written");
        } else if fs::read_to_string(file).ok() != Some(text) {
            stale.push(path);
        }
    }
    assert!(stale.is_empty(), "{} must be generated again:\n{WRITE}", stale.join(", "));
}

/// Each kind is a comment and a line with its name. Its exit code follows there, or in a later `match`.
fn kinds_section(program: &str) -> Option<String> {
    let (_, path) = KINDS.iter().find(|(name, _)| *name == program)?;
    let source = fs::read_to_string(workspace::root().join(path)).expect("the file of the kinds exists");
    let (_, declaration) = source.split_once("pub enum Kind {").expect("it declares the kinds");

    let mut section = format!(
        "\n## Kinds of errors\n\nThis table is generated from `{path}`. With `--json`, the \
         [last line of standard error](wallet-programs.md#errors) names the kind.\n\n\
         | kind | exit code | meaning |\n|---|---|---|\n"
    );
    let mut meaning = String::new();
    for line in declaration.lines().map(str::trim).take_while(|line| *line != "}") {
        if let Some(comment) = line.strip_prefix("///") {
            meaning += comment;
        } else if let Some(kind) = line.strip_suffix(',') {
            let (name, code) = kind.split_once(" => ").unwrap_or_else(|| (kind, exit_code_in(&source, kind)));
            section += &format!("| `{}` | {code} |{} |\n", snake_case(name), mem::take(&mut meaning));
        }
    }
    Some(section)
}

fn exit_code_in<'a>(source: &'a str, kind: &str) -> &'a str {
    let arm = source.lines().find(|line| line.contains(&format!("Kind::{kind} ")) && line.contains(" => "));
    arm.and_then(|arm| arm.trim_end_matches(',').rsplit(' ').next()).expect("each kind has an exit code")
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

fn rpc_page() -> String {
    let mut page = String::from(
        "# RPC methods\n\n\
         This page is generated from `shared/rpc/src/methods.rs`, as is the answer of `tally node rpc help METHOD`.\n\n\
         Parameters in brackets are optional. *Rights* is what a [user or token](authentication.md) needs to call the \
         method: `wallet` and `mining` include `read`, and `all` includes everything. [RPC](rpc.md) has the conventions, \
         events, limits and errors.\n",
    );
    for methods in METHODS.chunk_by(|one, next| one.area == next.area) {
        page += &format!("\n## {}\n\n| method | rights | description |\n|---|---|---|\n", methods[0].area.title());
        for method in methods {
            let rights = match method.group {
                Group::Read => "read",
                Group::Wallet => "wallet",
                Group::Mining => "mining",
                Group::Operator => "all",
            };
            page += &format!("| `{}` | {rights} | {} |\n", method.usage(), prose(method.summary));
        }
    }
    page
}

/// A name or an example, and its description.
type Row = (String, String);

/// A paragraph or a heading of a help text, with the rows below it.
#[derive(PartialEq)]
struct Section {
    text: String,
    rows: Vec<Row>,
}

impl Section {
    fn has_arguments(&self) -> bool {
        self.rows.first().is_some_and(|(name, _)| name.starts_with(['-', '<', '[']))
    }
}

/// One command's unwrapped `--help`.
struct Help {
    command: String,
    about: String,
    usage: Vec<String>,
    /// The groups of its subcommands.
    groups: Vec<Section>,
    sections: Vec<Section>,
}

impl Help {
    fn read(command: String, text: &str) -> Help {
        let [about, usage, rest] = text.splitn(3, "\n\n").collect::<Vec<_>>()[..] else { panic!("{text}") };
        let usage = usage.trim_start_matches("Usage:").lines().map(|form| form.trim().to_owned()).collect();
        let mut groups: Vec<Section> = Vec::new();
        for line in rest.lines().filter(|line| !line.is_empty()) {
            match groups.last_mut().filter(|_| line.starts_with(' ')) {
                None => groups.push(Section { text: line.to_owned(), rows: Vec::new() }),
                // A possible value of the option above.
                Some(section) if line.starts_with("   ") => {
                    let (_, text) = section.rows.last_mut().expect("an option");
                    text.extend(["\n", line.trim()]);
                }
                Some(section) => {
                    let (name, text) = line.trim().split_once("  ").unwrap_or((line.trim(), ""));
                    section.rows.push((name.to_owned(), text.trim().to_owned()));
                }
            }
        }
        let mut sections = groups.split_off(groups.iter().position(Section::has_arguments).expect("--help is listed"));
        for section in &mut sections {
            section.rows.retain(|(name, _)| name != "-h, --help" && name != "-V, --version");
        }
        sections.retain(|section| !section.rows.is_empty() || !section.text.ends_with(':'));
        Help { command, about: about.to_owned(), usage, groups, sections }
    }
}

fn command_line_page(program: &str) -> String {
    let read = |(words, text): (Vec<String>, String)| {
        Help::read(format!("tally {program} {}", words.join(" ")).trim_end().to_owned(), &text)
    };
    let mut helps: Vec<Help> = help_texts(program).into_iter().map(read).collect();
    let root = helps.remove(0);
    let mut page = format!("# tally {program}\n\nThis page is generated from `tally {program} --help`.\n");
    page += &describe(&root, &[], "##");
    for help in &mut helps {
        let before = help.sections.len();
        help.sections.retain(|section| !root.sections.contains(section));
        if help.sections.is_empty() && before > 1 {
            help.about += &format!(". It has the options of `tally {program}`");
        }
    }
    let shared = shared_options(&helps);
    if !shared.is_empty() {
        page += &format!("\n## Shared options\n\nEach command below names those that it has.\n{}", table(&shared));
    }
    for (index, help) in helps.iter().enumerate() {
        let level = "#".repeat(help.command.split(' ').count() - 1);
        page += &format!("\n{level} {}\n", help.command);
        // Long notes that several commands share stand at the first one.
        let has_same_notes = |other: &&Help| help.sections.iter().any(|it| is_note(it) && other.sections.contains(it));
        match helps[..index].iter().find(has_same_notes).filter(|other| notes(other) == notes(help)) {
            Some(other) => {
                let text = describe(help, &shared, "").replace(&notes(help), "");
                page += &format!("{text}\nSee also [`{}`](#{}).\n", other.command, other.command.replace(' ', "-"));
            }
            None => page += &describe(help, &shared, ""),
        }
    }
    page
}

/// Of options with the same name, only the most common one can be shared.
fn shared_options(helps: &[Help]) -> Vec<Row> {
    let mut counts: BTreeMap<&Row, usize> = BTreeMap::new();
    for row in helps.iter().flat_map(|help| &help.sections).flat_map(|section| &section.rows) {
        *counts.entry(row).or_default() += usize::from(row.0.starts_with('-'));
    }
    let mut common: Vec<(&Row, usize)> = counts.into_iter().filter(|(_, count)| *count >= SHARED_BY).collect();
    common.sort_by_key(|(_, count)| *count);
    let by_name: BTreeMap<&str, &Row> = common.into_iter().map(|(row, _)| (long_name(row), row)).collect();
    by_name.into_values().cloned().collect()
}

fn long_name((name, _): &Row) -> &str {
    name.split(' ').find(|word| word.starts_with("--")).unwrap_or(name)
}

/// With a `level`, each table of options gets a heading. Without one, they are joined.
fn describe(help: &Help, shared: &[Row], level: &str) -> String {
    let end = if help.about.ends_with('?') { "" } else { "." };
    let mut text = format!("\n{}{end}\n\n```text\n{}\n```\n", prose(&help.about), help.usage.join("\n"));
    if !help.groups.is_empty() {
        text.push('\n');
    }
    for group in &help.groups {
        let names = group.rows.iter().map(|(name, _)| name).filter(|name| *name != "help");
        let links: Vec<String> =
            names.map(|name| format!("[{name}](#{}-{name})", help.command.replace(' ', "-"))).collect();
        if !links.is_empty() {
            text += &format!("- {} {}\n", group.text, links.join(", "));
        }
    }
    let arguments = help.sections.iter().filter(|section| section.has_arguments());
    if !level.is_empty() {
        text += &notes(help);
        text.extend(arguments.map(|it| format!("\n{level} {}\n{}", it.text.trim_end_matches(':'), table(&it.rows))));
        return text;
    }
    let (named, own): (Vec<Row>, Vec<Row>) =
        arguments.flat_map(|section| section.rows.clone()).partition(|row| shared.contains(row));
    if !own.is_empty() {
        text += &table(&own);
    }
    if !named.is_empty() {
        let names: Vec<String> = named.iter().map(|row| format!("`{}`", long_name(row))).collect();
        text += &format!("\n[Shared options](#shared-options): {}.\n", names.join(", "));
    }
    text + &notes(help)
}

fn is_note(section: &Section) -> bool {
    !section.has_arguments()
}

fn notes(help: &Help) -> String {
    let mut text = String::new();
    for section in help.sections.iter().filter(|section| is_note(section)) {
        if !section.text.starts_with("Example") {
            text += &format!("\n{}\n", prose(&section.text));
        }
        let line =
            |(name, text): &Row| if text.is_empty() { format!("{name}\n") } else { format!("{name}  # {text}\n") };
        let is_term = |(name, text): &Row| !name.contains("tally ") && !text.is_empty();
        if section.rows.first().is_some_and(is_term) {
            text += &table(&section.rows).replacen("argument", "text", 1);
        } else if !section.rows.is_empty() {
            text += &format!("\n```sh\n{}```\n", section.rows.iter().map(line).collect::<String>());
        }
    }
    text
}

fn table(rows: &[Row]) -> String {
    let line =
        |(name, text): &Row| format!("| `{}` | {} |\n", name.replace('|', "\\|"), prose(text).replace('|', "\\|"));
    format!("\n| argument | description |\n|---|---|\n{}", rows.iter().map(line).collect::<String>())
}

/// Plain text as Markdown. Options become code, where the book does not turn their hyphens into a dash.
fn prose(text: &str) -> String {
    let word = |word: &str| match word.find("--") {
        Some(start) => {
            let (before, rest) = word.split_at(start);
            let option = rest.trim_end_matches([',', '.', ';', ':', ')', ']']);
            format!("{before}`{option}`{}", &rest[option.len()..])
        }
        None => word.replace('<', "&lt;").replace('*', "\\*").replace('~', "\\~").replace('\n', "<br>"),
    };
    let part = |(index, part): (usize, &str)| match index % 2 {
        0 => part.split(' ').map(word).collect::<Vec<_>>().join(" "),
        _ => part.to_owned(),
    };
    text.split('`').enumerate().map(part).collect::<Vec<_>>().join("`")
}
