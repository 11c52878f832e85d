//! Shows an attack: a race that is redrawn in place on a terminal, a line for each phase elsewhere, one JSON object for
//! programs.

use std::io::{self, BufRead, IsTerminal, Stdout};
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::Instant;

use tally_primitives::flow::CoinState;
use tally_primitives::hash::Txid;
use tally_primitives::human::ShortId;
use tally_primitives::units::Amount;
use tally_process::lines::{is_capable, say};
use tally_process::signs;
use tally_testnet_core::attack::bill::Bill;
use tally_testnet_core::attack::{AttackState, Coins, Phase};
use tally_testnet_core::languages::Said;
use tally_testnet_core::words::counted;

use crate::files::Error;
use crate::terminal::{Colours, Screen, Size, clock, tell_line, written};

enum Mode {
    Live(Box<Screen<Stdout>>),
    Plain,
    /// One object on standard output at the end, and the phases on standard error.
    Json,
    /// One of many attacks: nothing is shown but its end.
    Silent,
}

pub struct AttackScreen {
    mode: Mode,
    colours: Colours,
    started: Instant,
    /// In a lesson, somebody presses Enter before each phase: a message for each line of input.
    lesson: Option<Receiver<()>>,
    /// How often Enter was pressed since the last question.
    entered: usize,
    prompt: Option<String>,
    race: Option<AttackState>,
}

impl AttackScreen {
    /// `auto` waits for nobody.
    pub fn new(json: bool, auto: bool) -> AttackScreen {
        let terminal = is_capable(&io::stdout());
        let mode = match (json, terminal) {
            (true, _) => Mode::Json,
            (false, true) => Mode::Live(Box::new(Screen::new(io::stdout()))),
            (false, false) => Mode::Plain,
        };
        let is_lesson = !json && !auto && terminal && io::stdin().is_terminal();
        AttackScreen {
            mode,
            colours: Colours::of_stdout(),
            started: Instant::now(),
            lesson: is_lesson.then(listen),
            entered: 0,
            prompt: None,
            race: None,
        }
    }

    pub fn silent() -> AttackScreen {
        AttackScreen { mode: Mode::Silent, ..AttackScreen::new(true, true) }
    }

    pub(super) fn is_silent(&self) -> bool {
        matches!(self.mode, Mode::Silent)
    }

    /// Prints a line that stays.
    pub fn tell(&mut self, text: &str) -> Result<(), Error> {
        let line = format!("{}  {text}", clock(self.started.elapsed()));
        self.hear();
        match &mut self.mode {
            Mode::Live(screen) => {
                written(screen.print(&folded(&line, Size::of_stdout().columns)))?;
                self.draw()
            }
            Mode::Plain => tell_line(&line),
            Mode::Json => {
                say(&line);
                Ok(())
            }
            Mode::Silent => Ok(()),
        }
    }

    pub(super) fn show(&mut self, now: &AttackState) -> Result<(), Error> {
        if now.fork_height.is_none() || self.race.as_ref() == Some(now) {
            return Ok(());
        }
        let is_result = now.verdict.is_some() && self.race.as_ref().is_none_or(|before| before.verdict.is_none());
        self.race = Some(now.clone());
        if is_result {
            self.print_result(now)?;
        }
        self.draw()
    }

    /// The result is printed and not drawn, because a drawing is cut to the height of the terminal.
    fn print_result(&mut self, now: &AttackState) -> Result<(), Error> {
        self.hear();
        match &mut self.mode {
            Mode::Live(screen) => written(screen.print(&picture(now, self.colours, Size::of_stdout().columns))),
            Mode::Plain => tell_line(&picture(now, self.colours, PLAIN_COLUMNS).join("\n")),
            Mode::Json | Mode::Silent => Ok(()),
        }
    }

    /// Asks to press Enter. False outside of a lesson.
    pub(super) fn ask(&mut self, what: &str) -> Result<bool, Error> {
        if self.lesson.is_none() {
            return Ok(false);
        }
        // Enter before the question is not an answer to it.
        self.hear();
        self.entered = 0;
        self.prompt = Some(format!("  Enter: {what}"));
        self.draw()?;
        Ok(true)
    }

    pub(super) fn is_answered(&mut self) -> Result<bool, Error> {
        self.hear();
        let answered = self.lesson.is_none() || self.entered > 0;
        if answered {
            self.prompt = None;
            self.draw()?;
        }
        Ok(answered)
    }

    /// Counts how often Enter was pressed. The terminal has moved the cursor down as often. If the input is closed, the
    /// attack goes on without a lesson.
    fn hear(&mut self) {
        let Some(lesson) = &self.lesson else {
            return;
        };
        let before = self.entered;
        let is_over = loop {
            match lesson.try_recv() {
                Ok(()) => self.entered += 1,
                Err(error) => break error == TryRecvError::Disconnected,
            }
        };
        if is_over {
            self.lesson = None;
        }
        if let Mode::Live(screen) = &mut self.mode {
            screen.cursor_went_down(self.entered - before);
        }
    }

    fn draw(&mut self) -> Result<(), Error> {
        self.hear();
        let Mode::Live(screen) = &mut self.mode else {
            return Ok(());
        };
        let size = Size::of_stdout();
        let running = self.race.as_ref().filter(|now| now.verdict.is_none());
        let mut lines = running.map(|now| picture(now, self.colours, size.columns)).unwrap_or_default();
        if let Some(prompt) = &self.prompt {
            lines.extend([String::new(), self.colours.strong(prompt)]);
        }
        written(screen.draw(&lines, size))
    }
}

/// Breaks a line between words into pieces that fit. The later pieces are indented.
fn folded(line: &str, columns: usize) -> Vec<String> {
    let indent = " ".repeat(6);
    let mut pieces = vec![String::new()];
    for word in line.split(' ') {
        let last = pieces.len() - 1;
        let is_new = pieces[last].trim().is_empty();
        if !is_new && pieces[last].chars().count() + 1 + word.chars().count() > columns {
            pieces.push(format!("{indent}{word}"));
            continue;
        }
        let gap = if pieces[last].is_empty() { "" } else { " " };
        pieces[last].push_str(gap);
        pieces[last].push_str(word);
    }
    pieces
}

fn listen() -> Receiver<()> {
    let (sender, receiver) = channel();
    // A thread that reads cannot be woken, so this one ends with the program.
    std::thread::spawn(move || {
        for line in io::stdin().lock().lines() {
            if line.is_err() || sender.send(()).is_err() {
                return;
            }
        }
    });
    receiver
}

const PLAIN_COLUMNS: usize = 80;

/// Room for the text to the right of a branch.
const CAPTION_COLUMNS: usize = 36;

/// The least room for a branch: its label, and two stretches of folded blocks.
const LEAST_BRANCH_COLUMNS: usize = 16;

/// The race after an empty line, in the signs that the terminal has.
fn picture(now: &AttackState, colours: Colours, columns: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    lines.extend(draw_race(now, colours, columns).iter().map(|line| signs::shown(line).into_owned()));
    lines
}

/// Both chains, the coin that is spent twice, and what the merchant and the attacker have. At the end also the bill.
pub(super) fn draw_race(now: &AttackState, colours: Colours, columns: usize) -> Vec<String> {
    let has_won = now.verdict.as_ref().map(|verdict| verdict.double_spent);

    let mut lines = draw_chains(now, has_won, colours, columns);
    lines.extend(now.coins.iter().flat_map(|coins| draw_coins(now, coins, has_won)));
    lines.push(format!("  Bob, the merchant     {}", merchant(now)));
    lines.push(format!("  Alice, the attacker   {}", attacker(now)));
    if has_won == Some(true) {
        lines.push(format!("{:24}and her coin back; her blocks pay * ×{}", "", now.attacker_blocks));
    }

    let legend = legend_of(&lines);
    lines.extend([String::new(), colours.faint(&legend)]);

    if let Some(verdict) = &now.verdict {
        lines.extend(verdict.bill.iter().flat_map(draw_bill));
        lines.extend([String::new(), LESSON.to_owned()]);
    }
    lines
}

/// How a branch is drawn.
struct BranchStyle {
    /// The sign of a block.
    sign: &'static str,
    /// Follows the number of blocks.
    fate: &'static str,
}

const PUBLIC: BranchStyle = BranchStyle { sign: "■", fate: "" };
const PRIVATE: BranchStyle = BranchStyle { sign: "□", fate: ", in private" };
const PUBLISHED: BranchStyle = BranchStyle { sign: "■", fate: ", published" };
const DROPPED: BranchStyle = BranchStyle { sign: "✗", fate: ", dropped" };

/// Both chains, one above the other, from the last block that both contain.
fn draw_chains(now: &AttackState, has_won: Option<bool>, colours: Colours, columns: usize) -> Vec<String> {
    let (honest, hers) = match has_won {
        Some(true) => (DROPPED, PUBLISHED),
        Some(false) => (PUBLIC, DROPPED),
        None if now.phase == Phase::Publishing => (PUBLIC, PUBLISHED),
        None => (PUBLIC, PRIVATE),
    };

    let root = format!("  #{} ", now.fork_height.unwrap_or_default());
    let indent = " ".repeat(root.len());
    let room = columns.saturating_sub(root.len() + 1 + CAPTION_COLUMNS).max(LEAST_BRANCH_COLUMNS);
    let fold = Fold::new(now.honest_blocks, now.attacker_blocks, room);

    let public = format!("─pay─{}", fold.draw(now.honest_blocks, honest.sign));
    let private = format!("─back{}", fold.draw(now.attacker_blocks, hers.sign));
    let width = public.chars().count().max(private.chars().count());
    let with_caption = |branch: &str, who: &str, blocks: u32, fate: &str| {
        format!("{branch:<width$}   {who}: {}{fate}", counted(blocks, "block"))
    };

    let share = |part: f64| format!("{:.0} % {}", 100.0 * part, signs::bar(part, 10));
    let shares = format!("hash rate: honest {}  attacker {}", share(1.0 - now.terms.share), share(now.terms.share));
    vec![
        format!("{root}┬{}", with_caption(&public, "honest", now.honest_blocks, honest.fate)),
        colours.bad(&format!("{indent}└{}", with_caption(&private, "attacker", now.attacker_blocks, hers.fate))),
        format!("{indent}{}", shares.trim_end()),
        String::new(),
    ]
}

/// Each sign, and its meaning.
const LEGEND: [(char, &str); 7] = [
    ('■', "block"),
    ('□', "private block"),
    ('●', "unspent coin"),
    ('○', "spent coin"),
    ('◌', "unconfirmed"),
    ('✗', "dropped"),
    ('*', "block reward"),
];

/// Explains the signs that these lines have.
fn legend_of(lines: &[String]) -> String {
    let used = LEGEND.iter().filter(|(sign, _)| lines.iter().any(|line| line.contains(*sign)));
    let entries: Vec<String> = used.map(|(sign, meaning)| format!("{sign} {meaning}")).collect();
    format!("  {}", entries.join("   "))
}

/// The bill after an empty line.
fn draw_bill(bill: &Bill) -> Vec<String> {
    let miners = Said::plain("bill.miners").to_string();
    let items = [("Alice", &bill.alice), ("Bob", &bill.bob), (miners.as_str(), &bill.honest_miners)];
    let width = items.iter().map(|(_, item)| with_sign(item.net).len()).max().unwrap_or(0);

    let mut lines = vec![String::new(), Said::plain("bill.title").to_string()];
    lines.extend(items.map(|(who, item)| format!("  {who:<13}  {:>width$}   {}", with_sign(item.net), item.reason)));
    lines.extend(bill.remarks.iter().map(Said::to_string));
    lines
}

/// Notches as TALLY, such as `+50`, `-12.5` or `0`.
fn with_sign(notches: i64) -> String {
    let tally = Amount::from_notches(notches.unsigned_abs()).short();
    match notches {
        0 => tally,
        1.. => format!("+{tally}"),
        _ => format!("-{tally}"),
    }
}

const LESSON: &str = "Work can undo a payment, but never forge one: that needs the owner's key.";

/// One coin with two arrows.
fn draw_coins(now: &AttackState, coins: &Coins, has_won: Option<bool>) -> [String; 4] {
    let (payment, conflict) = match has_won {
        Some(true) => (CoinState::Lost, CoinState::Unspent),
        Some(false) => (CoinState::Unspent, CoinState::Lost),
        None if now.chains.confirmations > 0 => (CoinState::Unspent, CoinState::Waiting),
        None => (CoinState::Waiting, CoinState::Waiting),
    };
    let coin = |state, value: &Amount| format!("{} {}", signs::coin(state, false), value.short());
    let change = coins.change.map(|change| format!(", {} change", coin(payment, &change))).unwrap_or_default();
    let back: Vec<String> = coins.back.iter().map(|value| coin(conflict, value)).collect();
    let arrow = |corner: char, state, outputs: String, txid: Option<Txid>| {
        let line = if state == CoinState::Lost { '╌' } else { '─' };
        format!("  {corner}{line}►{outputs:<34} {}", ShortId::WIDE.of(txid.unwrap_or_default()))
    };
    let inputs = if coins.inputs == 1 { "one coin".to_owned() } else { counted(coins.inputs, "coin") };
    [
        format!("  ┌──{}, {inputs} of Alice, spent twice", coin(CoinState::Spent, &coins.spent)),
        arrow('├', payment, format!("{} to Bob{change}", coin(payment, &coins.price)), now.payment),
        arrow('└', conflict, format!("{} back to Alice", back.join(" ")), now.conflict),
        String::new(),
    ]
}

/// The width of a branch's label, `─back`, and the least width for folded blocks, `─+123`.
const LABEL_COLUMNS: usize = 5;

/// Folds both branches at the same heights, so that the longer one is drawn longer.
struct Fold {
    /// The heights that both branches have.
    common: Stretch,
    /// The heights that only the longer branch has.
    lead: Stretch,
}

struct Stretch {
    blocks: usize,
    columns: usize,
}

impl Fold {
    fn new(one: u32, other: u32, columns: usize) -> Fold {
        let common = one.min(other) as usize;
        let lead = one.abs_diff(other) as usize;

        let columns = columns - LABEL_COLUMNS;
        let least = |blocks: usize| (2 * blocks).min(LABEL_COLUMNS);
        let share = (columns * common / (common + lead).max(1)).clamp(least(common), columns - least(lead));

        Fold {
            common: Stretch { blocks: common, columns: share },
            lead: Stretch { blocks: lead, columns: columns - share },
        }
    }

    /// Such as `─+7─■─■`.
    fn draw(&self, blocks: u32, sign: &str) -> String {
        let lead = if blocks as usize > self.common.blocks { self.lead.draw(sign) } else { String::new() };
        format!("{}{lead}", self.common.draw(sign))
    }
}

impl Stretch {
    fn draw(&self, sign: &str) -> String {
        let block = format!("─{sign}");
        if 2 * self.blocks <= self.columns {
            return block.repeat(self.blocks);
        }

        let shown = self.columns.saturating_sub(2 + self.blocks.to_string().len()) / 2;
        format!("─+{}{}", self.blocks - shown, block.repeat(shown))
    }
}

fn merchant(now: &AttackState) -> String {
    let seen = format!("sees {} of {} confirmations", now.chains.confirmations, now.terms.confirmations);
    match (now.has_shipped(), now.chains.confirmations) {
        (true, 0) => "has shipped the goods, and the payment is gone".to_owned(),
        (true, seen) => format!("has shipped the goods, and sees {}", counted(seen, "confirmation")),
        (false, _) => format!("{seen}; keeps the goods"),
    }
}

fn attacker(now: &AttackState) -> String {
    let (own, others) = (now.attacker_blocks, now.honest_blocks);
    let lead = match own.cmp(&others) {
        std::cmp::Ordering::Greater => format!("{} ahead", counted(own - others, "block")),
        std::cmp::Ordering::Equal => "level".to_owned(),
        std::cmp::Ordering::Less => {
            format!("{} behind (gives up {} behind)", counted(others - own, "block"), now.terms.give_up_at)
        }
    };
    let goods = if now.has_shipped() { "; has the goods" } else { "" };
    format!("{lead}{goods}")
}

#[cfg(test)]
mod tests;
