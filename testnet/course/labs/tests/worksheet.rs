//! A worksheet's answers are what students see in the playground.

use std::sync::LazyLock;

use clap::Parser;
use tally_labs::worksheet::paper::{Paper, Sheet};
use tally_labs::worksheet::questions::{Question, Topic};
use tally_labs::worksheet::{WorksheetArgs, make};
use tally_net::web::parse_url;
use tally_primitives::units::Amount;
use tally_sim::play::{Action, Play, Story};
use tally_testnet_core::languages::Language;

const URL: &str = "https://example.org/playground.html";
/// The places of questions on a sheet with all topics.
const TIP: usize = 1;
const DROPPED: usize = 3;
const CONFIRMATIONS: usize = 4;
const SPENDER: usize = 6;
const HIDDEN: usize = 9;
const UNDONE: usize = 10;

#[derive(Parser)]
struct Command {
    #[command(flatten)]
    args: WorksheetArgs,
}

fn sheets(arguments: &[&str]) -> Vec<Sheet> {
    make(&Command::parse_from([&["worksheet"], arguments].concat()).args).expect("sheets")
}

/// Three different sheets.
static SHEETS: LazyLock<Vec<Sheet>> = LazyLock::new(|| sheets(&["--copies", "3", "--seed", "5"]));

/// What students see who open the link of a question, and let it run for some seconds.
fn opened(question: &Question, seconds: u64) -> Play {
    let story: Story = question.story.short().parse().expect("a good link");
    let mut play = Play::open(&story).expect("a world");
    play.run_until(story.look_at_ms);
    assert!(!play.differs_from(&story));
    play.run_until(story.look_at_ms + 1_000 * seconds);
    assert_eq!(play.refused(), None);
    play
}

/// The height that the picture says of a block.
fn height(question: &Question, letter: &str) -> u32 {
    let picture = question.figure.clone().into_string();
    let (_, after) = picture.split_once(&format!(">{letter}</text>")).expect("the block");
    let (_, caption) = after.split_once('>').expect("its caption");
    caption.split(' ').next().and_then(|height| height.parse().ok()).expect("a height")
}

fn number_after(text: &str, before: &str) -> usize {
    let (_, after) = text.rsplit_once(before).expect(before);
    after.split(|sign: char| !sign.is_ascii_digit()).next().and_then(|number| number.parse().ok()).expect("a number")
}

fn tally(amount: u64) -> Amount {
    Amount::from_tally(amount).expect("it fits")
}

#[test]
fn the_tip_is_the_last_block_of_the_node() {
    for Sheet { questions, .. } in SHEETS.iter() {
        let question = &questions[TIP];
        let node = number_after(&question.text, "tip of node ") - 1;
        assert_eq!(opened(question, 0).world().height(node), height(question, &question.answer), "{}", question.text);
    }
}

#[test]
fn the_shorter_branch_is_dropped() {
    for Sheet { questions, .. } in SHEETS.iter() {
        let question = &questions[DROPPED];
        let letters = question.answer.chars().filter(char::is_ascii_uppercase).count();
        let branches = opened(question, 8).branches();
        assert_eq!(branches.len(), 2, "{branches:?}");
        assert_eq!((branches[1].length as usize, branches[1].nodes.len()), (letters, 0));
    }
}

#[test]
fn a_payment_has_as_many_confirmations_as_blocks() {
    for Sheet { questions, .. } in SHEETS.iter() {
        let question = &questions[CONFIRMATIONS];
        let (play, confirmations) = (opened(question, 0), question.answer.parse::<u32>().expect("a number"));
        let picture = question.figure.clone().into_string();
        // The circle of the payment follows the caption of its block.
        let (before, _) = picture.split_once("<circle").expect("a payment");
        let caption = before.rsplit('>').nth(1).expect("a caption");
        let height: u32 = caption.split(' ').next().and_then(|height| height.parse().ok()).expect("a height");
        assert_eq!(play.world().height(0) - height + 1, confirmations);
    }
}

/// What a person has in the end, with all nodes connected.
fn balance(play: &Play, name: &str) -> Amount {
    let person = play.people().iter().position(|person| person.name.eq_ignore_ascii_case(name)).expect("a person");
    play.balance(person).expect("the node runs")
}

#[test]
fn the_double_spender_pays_only_once_in_the_end() {
    for Sheet { questions, .. } in SHEETS.iter() {
        let question = &questions[SPENDER];
        let mut play = opened(question, 0);
        play.act(Action::Heal { a: None, b: None }).expect("a network");
        play.run_until(play.now_ms() + 300_000);
        for payer in ["alice", "carol"] {
            let payments = play.story().actions;
            let paid = payments.iter().filter_map(|(_, action)| match action {
                Action::Pay { from, amount, .. } if play.people()[*from].name == payer => amount.parse::<Amount>().ok(),
                _ => None,
            });
            let all = Amount::checked_sum(paid).expect("it fits");
            let has_paid_all = balance(&play, payer) < tally(1_000).checked_sub(all).expect("enough");
            assert_eq!(has_paid_all, !question.answer.eq_ignore_ascii_case(payer), "{payer}: {}", question.answer);
        }
    }
}

#[test]
fn bob_gets_nothing_from_the_attacker() {
    for Sheet { questions, .. } in SHEETS.iter() {
        let question = &questions[HIDDEN];
        assert_eq!(balance(&opened(question, 0), "bob"), tally(1_050));
        assert_eq!(balance(&opened(question, 8), "bob"), tally(1_000));
    }
}

#[test]
fn an_undone_payment_brings_no_money() {
    for Sheet { questions, .. } in SHEETS.iter() {
        let question = &questions[UNDONE];
        // Payments 2 and 3 spend the same coin, for Bob and for Carol.
        let play = opened(question, 8);
        let bob_is_paid = balance(&play, "bob") > tally(1_000);
        assert_eq!(question.answer, if bob_is_paid { "3" } else { "2" });
    }
}

#[test]
fn each_sheet_has_other_networks() {
    let links = |sheet: &Sheet| sheet.questions.iter().map(|question| question.story.short()).collect::<Vec<_>>();
    let [one, other, _] = &SHEETS[..] else { panic!("three sheets") };
    assert!(links(one).iter().zip(links(other)).all(|(one, other)| *one != other));
    assert_eq!(links(one), links(&sheets(&["--seed", "5"])[0]), "the same seed makes the same sheet");
    assert!(one.questions.iter().all(|question| question.story.short().len() < 160), "somebody must type it");
}

fn paper(language: &str, url: Option<&str>, sheets: &[Sheet]) -> [String; 2] {
    let language = Language::find(language).expect("a language");
    let paper = Paper { language, url, topics: &Topic::ALL };
    [paper.questions(sheets), paper.solutions(sheets)].map(maud::PreEscaped::into_string)
}

#[test]
fn pages_need_nothing_from_elsewhere() {
    for language in Language::all() {
        let sheets = sheets(&["--language", language.code]);
        for page in paper(language.code, Some(URL), &sheets).into_iter().chain(paper(language.code, None, &sheets)) {
            for word in ["src=", "url(", "@import", "<link", "<script", "<iframe", "sheet."] {
                assert!(!page.contains(word), "{word} in {}", language.code);
            }
            assert!(page.matches("href=").count() == page.matches(&format!("href=\"{URL}#")).count());
            assert!(page.contains(&format!("<html lang=\"{}\">", language.code)));
        }
    }
}

/// Reads the first QR code of a page as a camera does.
fn scan(page: &str) -> String {
    const PIXELS: usize = 4;
    let (_, svg) = page.split_once(r#"<svg class="qr" viewBox="0 0 "#).expect("a QR code");
    let size: usize = svg.split(' ').next().and_then(|size| size.parse().ok()).expect("a size");
    let mut dark = vec![false; size * size];
    let (_, path) = svg.split_once("d=\"").expect("a path");
    for module in path.split('"').next().expect("its end").split('M').skip(1) {
        let (x, rest) = module.split_once(' ').expect("two numbers");
        let y = rest.split('h').next().expect("a number");
        dark[y.parse::<usize>().expect("y") * size + x.parse::<usize>().expect("x")] = true;
    }
    let brightness = |x: usize, y: usize| if dark[y / PIXELS * size + x / PIXELS] { 0 } else { 255 };
    let mut image = rqrr::PreparedImage::prepare_from_greyscale(size * PIXELS, size * PIXELS, brightness);
    let codes = image.detect_grids();
    codes.first().expect("a code").decode().expect("readable").1
}

#[test]
fn a_qr_code_is_the_address_of_its_network() {
    let [page, _] = paper("en", Some(URL), &SHEETS);
    let address = scan(&page);
    assert!(address.starts_with(&format!("{URL}#")), "{address}");
    assert_eq!(address.parse(), Ok(SHEETS[0].questions[0].story.clone()));
}

#[test]
fn the_playground_has_a_web_address() {
    assert_eq!(parse_url("https://example.org/a.html#v1&seed=1"), Ok("https://example.org/a.html".to_owned()));
    for wrong in ["", "https://", "playground.html", "javascript:alert(1)", "https://a b", "https://exämple.org"] {
        assert!(parse_url(wrong).is_err(), "{wrong}");
    }
}
