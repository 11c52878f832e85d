//! The page: HTML, scripts and styles.
//!
//! The HTML contains neither data nor words. An element names its text, such as `data-say="bar.pay"`, and `words.js`
//! writes it in the reader's language. The scripts fill in the data from events, and insert text only with
//! `textContent`, so no text can become HTML. They are modules. `page.js` accepts events from any source: the owner of
//! the network adds a script that connects the two.
//!
//! Read `page/page.js` first. Each folder beside it has its scripts with their HTML, styles and tests:
//!
//! | folder | content | read first |
//! |---|---|---|
//! | `state` | what the page knows, and what it computes from that | `state.js`, then `show.js` |
//! | `stage` | the main view: the chain, the network and the people | `chain.js` |
//! | `details` | the view with tables, figures and forms | `tree.js` |
//! | `common` | helpers for elements, languages and hashes | `dom.js` |
//! | `course` | the missions, and the four folders below | `missions.js` |
//! | `course/scenes` | guided stories on the stage | `scenes.js` |
//! | `course/demos` | views that explain one idea each, such as a hash | `hashing.js` |
//! | `course/class` | the audience: its phones, questions and votes | `class.js` |
//! | `course/lecture` | lecture mode, its plans, and the lecturer's window | `lecture.js` |
//!
//! Enter a new script in `SCRIPTS` below. Its file name must be unique, because [a browser gets no
//! folders](crate::scripts).

mod course;
mod details;
mod stage;
mod welcome;

use maud::{Markup, html};
use serde_json::Value;
use tally_testnet_core::languages::{FILES, Language};

use crate::scripts::Script;

/// Pairs each path below `page` with the file's text.
macro_rules! files {
    ($($path:literal)+) => {
        [$(($path, include_str!(concat!("page/", $path)))),+]
    };
}

/// The one list of the page's scripts. Everything that serves or packs them follows it.
const SCRIPTS: &[(&str, &str)] = &files![
    // Receives events and redraws what they change; switches between the views; the first screen.
    "page.js" "views.js" "welcome.js"

    // What the page knows; what the audience must have time to read; from the state to what is shown.
    "state/state.js" "state/moments.js" "state/show.js"
    // Competing branches, and the whole tree; what happens, and where each payment is, in words.
    "state/histories.js" "state/branches.js" "state/sentence.js" "state/money.js"
    // Who waits for which block in a rush hour; the two histories of a double spend.
    "state/rush.js" "state/lanes.js"
    // Which node's explorer has a block or a payment.
    "state/explorers.js"

    // Blocks, the queue of a rush hour, and a block's content; the text above them, and the buttons.
    "stage/chain.js" "stage/queue.js" "stage/opened.js" "stage/headline.js" "stage/bar.js"
    // The choice of a fee, and "Pay more".
    "stage/fees.js"
    // Nodes: where they are, hundreds of them, a chosen one, cutting links.
    "stage/network.js" "stage/places.js" "stage/dots.js" "stage/chosen.js" "stage/knife.js"
    // What moves between nodes, and when it arrives; people in the network, and their money.
    "stage/pulses.js" "stage/arrivals.js" "stage/people.js" "stage/story.js"
    // Where people stand beside their node.
    "stage/spots.js"
    // Coins, an attacker, the coin that it spends twice, what that costs, and the last screen.
    "stage/coins.js" "stage/attacker.js" "stage/doublespend.js" "stage/bill.js" "stage/ending.js"

    // Facts and news, the tree of blocks, nodes, links, figures.
    "details/head.js" "details/tree.js" "details/nodes.js" "details/links.js" "details/meters.js"
    // Payments, the attack, forms.
    "details/payments.js" "details/race.js" "details/controls.js"

    // Elements and text; a person's circle; what the browser remembers; how to say a sentence, and a node's reasons.
    "common/dom.js" "common/face.js" "common/memory.js" "common/words.js" "common/refusals.js"
    // One action for a double click; the numbers that people type.
    "common/press.js" "common/numbers.js"
    // The bytes of a block, and their hash.
    "common/rawblock.js" "common/sha256.js"

    // Tasks for people who try things out.
    "course/missions.js"
    // Guided scenes, those that need a simulated network, and what a scene can use.
    "course/scenes/scenes.js" "course/scenes/lessons.js" "course/scenes/play.js"
    // The scenes of the 51 % attack.
    "course/scenes/attack.js"
    // The card that tells a scene, and the button that goes on.
    "course/scenes/card.js" "course/scenes/foot.js"
    // The pictures beside a question, and two figures.
    "course/scenes/sketch.js" "course/scenes/spread.js" "course/scenes/signals.js"
    // The first steps: a hash, a signature, a chain that breaks, and their questions.
    "course/demos/hashing.js" "course/demos/signing.js" "course/demos/breaking.js" "course/demos/guess.js"
    // How nodes at home call each other, and how a block overtakes others.
    "course/demos/tales.js"
    // The phones of a class; a question for the hall, and its votes.
    "course/class/class.js" "course/class/question.js" "course/class/votes.js"
    // A lecture, its plan, and the choice of one.
    "course/lecture/lecture.js" "course/lecture/plan.js" "course/lecture/plans.js"
    // The lecturer's window, this page's end of the line to it, and the keys.
    "course/lecture/notes.js" "course/lecture/desk.js" "course/lecture/clicker.js"
];

/// The styles, after those of all pages.
pub const STYLES: &str = concat!(
    include_str!("page/details/details.css"),
    include_str!("page/stage/stage.css"),
    include_str!("page/stage/ending.css"),
    include_str!("page/course/class/question.css"),
    include_str!("page/welcome.css"),
    include_str!("page/course/demos/first.css"),
    include_str!("page/course/demos/tales.css"),
    include_str!("page/course/missions.css"),
    include_str!("page/course/class/class.css"),
    include_str!("page/course/lecture/lecture.css")
);

/// All modules of the page, with the words of each language.
pub fn scripts() -> Vec<Script> {
    let own = SCRIPTS.iter().map(|(path, text)| Script::new(path, text));
    let languages = FILES.iter().map(|(code, text)| Script::new(&format!("{code}.js"), text));
    own.chain(languages).collect()
}

pub fn content() -> Markup {
    html! {
        noscript { @for language in Language::all() { p.bad lang=(language.code) { (language.say("page.script", &Value::Null)) } } }
        p #watching .panel data-say="page.watching" hidden {}
        (course::question())
        (stage::content())
        (welcome::views())
        (details::content())
        (course::views())
    }
}

#[cfg(test)]
mod tests;
