//! The race and its bill as lines of text.

use tally_present::drawing;
use tally_present::flow::CoinState;
use tally_present::human::ShortId;
use tally_present::human::counted;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_testnet_core::attack::bill::Bill;
use tally_testnet_core::attack::{AttackState, Coins, Phase, RaceState, Verdict};
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::words::percent;

use crate::terminal::Colours;

/// Both chains, the coin that is spent twice, and what the merchant and the attacker have.
pub(super) fn draw_race(race: &RaceState, colours: Colours, columns: usize) -> Vec<String> {
    let has_won = race.verdict().map(|verdict| verdict.double_spent);

    let mut lines = draw_chains(race, &branches(race, has_won), colours, columns);
    let share = |part: f64| format!("{} % {}", percent(part), drawing::bar(part, 10));
    let hers = race.terms().share;
    let shares = format!("hash rate: honest {}  attacker {}", share(1.0 - hers), share(hers));
    lines.extend([format!("{}{}", " ".repeat(root(race).len()), shares.trim_end()), String::new()]);

    if let Some(coins) = race.coins() {
        lines.extend(draw_coins(race, coins, has_won));
        lines.push(String::new());
    }
    lines.push(format!("  Bob, the merchant     {}", merchant(race)));
    lines.push(format!("  Alice, the attacker   {}", attacker(race)));
    if has_won == Some(true) {
        lines.push(format!("{:24}and her coin back; her blocks pay * ×{}", "", race.attacker_blocks()));
    }

    lines.extend([String::new(), legend_of(&lines, colours)]);
    lines
}

/// The end of an attack for a pipe, which has got the verdict as a line of the story.
pub(super) fn draw_report(race: &RaceState, verdict: &Verdict, columns: usize) -> Vec<String> {
    let mut lines = draw_race(race, Colours::default(), columns);
    lines.push(String::new());
    lines.extend(draw_bill(&verdict.bill));
    lines.extend(draw_lessons(race, verdict));
    lines
}

/// The end of an attack for a terminal. It fits 24 rows.
pub(super) fn draw_last_screen(now: &AttackState, verdict: &Verdict, colours: Colours, columns: usize) -> Vec<String> {
    let race = &now.race;
    let has_won = Some(verdict.double_spent);
    let with_shares = |unit: &str| {
        let [mut honest, mut hers] = branches(race, has_won);
        honest.caption += &format!(" ({} %{unit})", percent(1.0 - race.terms().share));
        hers.caption += &format!(" ({} %)", percent(race.terms().share));
        [honest, hers]
    };

    // A long race needs the room for its blocks.
    let mut both = with_shares(" of the hash rate");
    if room_for_blocks(race, &both, columns) < race.honest_blocks().max(race.attacker_blocks()) as usize {
        both = with_shares("");
    }

    let mut lines = draw_chains(race, &both, colours, columns);
    lines.push(String::new());
    lines.extend(race.coins().into_iter().flat_map(|coins| draw_coins(race, coins, has_won)));
    lines.extend([legend_of(&lines, colours), String::new()]);
    lines.extend(draw_bill(&verdict.bill));

    let last_line = now.narration.story().last().map(LocalizedMessage::to_string);
    let result = if verdict.double_spent { Some(SUCCESS.to_owned()) } else { last_line };
    lines.extend(result.map(|line| colours.strong(&line)));
    lines.extend(draw_lessons(race, verdict));
    lines
}

const SUCCESS: &str = "DOUBLE SPEND: Bob has shipped the goods, and Alice has her coin back.";

/// How rare the result is, and how long Bob should wait.
fn draw_lessons(race: &RaceState, verdict: &Verdict) -> impl Iterator<Item = String> {
    let suggestion = if race.terms().share >= 0.5 { " Try --share 30%." } else { "" };
    let advice = verdict.advice.iter().map(move |advice| format!("{advice}{suggestion}"));
    verdict.luck.iter().map(LocalizedMessage::to_string).chain(advice)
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

struct Branch {
    blocks: usize,
    sign: &'static str,
    caption: String,
}

/// The honest branch, and the attacker's.
fn branches(race: &RaceState, has_won: Option<bool>) -> [Branch; 2] {
    let (honest, hers) = match has_won {
        Some(true) => (DROPPED, PUBLISHED),
        Some(false) => (PUBLIC, DROPPED),
        None if race.phase() == Phase::Publishing => (PUBLIC, PUBLISHED),
        None => (PUBLIC, PRIVATE),
    };

    let branch = |who: &str, blocks: u32, style: BranchStyle| Branch {
        blocks: blocks as usize,
        sign: style.sign,
        caption: format!("{who}: {}{}", counted(blocks, "block"), style.fate),
    };
    [branch("honest", race.honest_blocks(), honest), branch("attacker", race.attacker_blocks(), hers)]
}

/// The last block that both chains contain.
fn root(race: &RaceState) -> String {
    format!("  #{} ", race.fork_height().unwrap_or_default())
}

/// The width of `└─back`, and of the gap before the caption.
const LABEL_COLUMNS: usize = 9;

/// How many blocks fit between the label and the caption. Each takes two columns.
fn room_for_blocks(race: &RaceState, [honest, hers]: &[Branch; 2], columns: usize) -> usize {
    let text = root(race).len() + LABEL_COLUMNS + honest.caption.len().max(hers.caption.len());
    (columns.saturating_sub(text) / 2).max(drawing::FOLD_BLOCKS + 2)
}

/// Both chains, one above the other.
fn draw_chains(race: &RaceState, both: &[Branch; 2], colours: Colours, columns: usize) -> Vec<String> {
    let [honest, hers] = both;
    let longest = honest.blocks.max(hers.blocks);
    let room = room_for_blocks(race, both, columns).min(longest);

    let draw = |branch: &Branch| {
        format!("{}   {}", drawing::branch(branch.sign, branch.blocks, longest, room), branch.caption)
    };

    let root = root(race);
    let indent = " ".repeat(root.len());
    vec![format!("{root}┬─pay─{}", draw(honest)), colours.bad(&format!("{indent}└─back{}", draw(hers)))]
}

/// Each sign, and its meaning.
const LEGEND: [(char, &str); 7] = [
    ('■', "block"),
    ('□', "private block"),
    ('●', "unspent coin"),
    ('○', "spent coin"),
    ('◌', "unconfirmed"),
    ('✗', "dropped or lost"),
    ('*', "block reward"),
];

/// Explains the signs that these lines have.
fn legend_of(lines: &[String], colours: Colours) -> String {
    let used = LEGEND.iter().filter(|(sign, _)| lines.iter().any(|line| line.contains(*sign)));
    let entries: Vec<String> = used.map(|(sign, meaning)| format!("{sign} {meaning}")).collect();
    colours.faint(&format!("  {}", entries.join("   ")))
}

/// The bill, what work can and cannot do, and an empty line.
fn draw_bill(bill: &Bill) -> Vec<String> {
    let miners = LocalizedMessage::plain("bill.miners").to_string();
    let items = [("Alice", &bill.alice), ("Bob", &bill.bob), (miners.as_str(), &bill.honest_miners)];
    let width = items.iter().map(|(_, item)| with_sign(item.net).len()).max().unwrap_or(0);

    let mut lines = vec![LocalizedMessage::plain("bill.title").to_string()];
    lines.extend(items.map(|(who, item)| format!("  {who:<13}  {:>width$}   {}", with_sign(item.net), item.reason)));
    lines.extend(bill.remarks.iter().map(LocalizedMessage::to_string));
    lines.extend([RULE.to_owned(), LESSON.to_owned(), String::new()]);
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

const RULE: &str = "Every node follows the chain with the most work, no matter who mined it.";

const LESSON: &str = "Work can undo a payment, but never forge one: that needs the owner's key.";

/// One coin with two arrows.
fn draw_coins(race: &RaceState, coins: &Coins, has_won: Option<bool>) -> [String; 3] {
    let (payment, conflict) = match has_won {
        Some(true) => (CoinState::Lost, CoinState::Unspent),
        Some(false) => (CoinState::Unspent, CoinState::Lost),
        None if race.chains().confirmations > 0 => (CoinState::Unspent, CoinState::Waiting),
        None => (CoinState::Waiting, CoinState::Waiting),
    };
    let coin = |state, value: &Amount| format!("{} {}", drawing::coin(state, false), value.short());
    let change = coins.change.map(|change| format!(", {} change", coin(payment, &change))).unwrap_or_default();
    let back: Vec<String> = coins.back.iter().map(|value| coin(conflict, value)).collect();
    let arrow = |corner: char, state, outputs: String, txid: Option<Txid>| {
        let line = if state == CoinState::Lost { '╌' } else { '─' };
        format!("  {corner}{line}►{outputs:<34} {}", ShortId::WIDE.of(txid.unwrap_or_default()))
    };
    let inputs = if coins.inputs == 1 { "one coin".to_owned() } else { counted(coins.inputs, "coin") };
    [
        format!("  ┌──{}, {inputs} of Alice, spent twice", coin(CoinState::Spent, &coins.spent)),
        arrow('├', payment, format!("{} to Bob{change}", coin(payment, &coins.price)), race.payment()),
        arrow('└', conflict, format!("{} back to Alice", back.join(" ")), race.conflict()),
    ]
}

fn merchant(race: &RaceState) -> String {
    let wanted = race.terms().confirmations;
    match (race.has_shipped(), race.chains().confirmations) {
        (true, 0) => "has shipped the goods, and the payment is gone".to_owned(),
        (true, seen) => format!("has shipped the goods, and sees {}", counted(seen, "confirmation")),
        (false, seen) if seen >= wanted => format!("sees {}; is ready to ship", counted(seen, "confirmation")),
        (false, seen) => format!("sees {seen} of {wanted} confirmations; keeps the goods"),
    }
}

fn attacker(race: &RaceState) -> String {
    let own = race.attacker_blocks();
    let others = race.honest_blocks();
    let lead = match own.cmp(&others) {
        std::cmp::Ordering::Greater => format!("{} ahead", counted(own - others, "block")),
        std::cmp::Ordering::Equal => "level".to_owned(),
        std::cmp::Ordering::Less => {
            format!("{} behind (gives up {} behind)", counted(others - own, "block"), race.terms().give_up_at)
        }
    };
    let goods = if race.has_shipped() { "; has the goods" } else { "" };
    format!("{lead}{goods}")
}
