//! The page: HTML, scripts and styles.
//!
//! The HTML contains neither data nor words. An element names its text, such as `data-say="bar.pay"`, and `words.js`
//! writes it in the reader's language. The scripts fill in the data from events, and insert text only with
//! `textContent`, so no text can become HTML. They are modules. `page.js` accepts events from any source: who owns the
//! network adds a script that connects the two.

mod course;
mod welcome;

use maud::{Markup, html};
use serde_json::Value;
use tally_testnet_core::languages::{FILES, Language};

use self::course::class::{self, question};
use self::course::demos::{first, tales};
use self::course::{lecture, missions};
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

    // Blocks, and a block's content; the buttons.
    "stage/chain.js" "stage/opened.js" "stage/bar.js"
    // Nodes: where they are, hundreds of them, a chosen one, cutting links.
    "stage/network.js" "stage/places.js" "stage/dots.js" "stage/chosen.js" "stage/knife.js"
    // What moves between nodes, and when it arrives; people in the network, and their money.
    "stage/pulses.js" "stage/arrivals.js" "stage/people.js" "stage/story.js"
    // Coins, an attacker, and the coin that it spends twice.
    "stage/coins.js" "stage/attacker.js" "stage/doublespend.js"

    // Facts and news, the tree of blocks, nodes, links, figures.
    "details/head.js" "details/tree.js" "details/nodes.js" "details/links.js" "details/meters.js"
    // Payments, the attack, forms.
    "details/payments.js" "details/race.js" "details/controls.js"

    // Elements and text; a person's circle; what the browser remembers; how to say a sentence, and a node's reasons.
    "common/dom.js" "common/face.js" "common/memory.js" "common/words.js" "common/refusals.js"
    // The bytes of a block, and their hash.
    "common/rawblock.js" "common/sha256.js"

    // Tasks for people who try things out.
    "course/missions.js"
    // Guided scenes, those that need a simulated network, and what a scene can use.
    "course/scenes/scenes.js" "course/scenes/lessons.js" "course/scenes/play.js"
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
        (question::content())
        (stage())
        (welcome::views())
        (details())
        (first::views())
        (tales::views())
        (missions::content())
        (class::content())
        (lecture::content())
    }
}

fn stage() -> Markup {
    html! {
        div #stage {
            h1 #sentence aria-live="polite" data-say="sentence.looking" {}
            section #network .network data-say-label="stage.network" {
                canvas #pulses aria-hidden="true" {}
                p #chosen-node .hidden role="status" {}
            }
            div #hash-shares {}
            section.money data-say-label="stage.people" {
                ul #people .people {}
                ul #transfers .transfers {}
                div.card {
                    div #scene {}
                    form #pay hidden {
                        h2 data-say="bar.pay" {}
                        fieldset.control {
                            label { span data-say="pay.from" {} " " select #pay-from name="from" required {} }
                            label { span data-say="pay.to" {} " " select #pay-to name="to" required {} }
                            label #pay-address-label hidden { span data-say="pay.address" {} " " input name="address" autocomplete="off" spellcheck="false" size="20"; }
                            label { "TALLY " input name="amount" inputmode="decimal" value="2.5" size="5" required; }
                            label { span data-say="pay.through" {} " " select #pay-node name="node" {} }
                            button.primary type="submit" data-say="bar.pay" {}
                        }
                        output #pay-answer .answer {}
                    }
                }
            }
            // What a source of events adds: a panel that covers the people while it is shown, and a row above the bar.
            aside #more-beside .beside {}
            section #opened .opened aria-labelledby="opened-title" hidden {
                h2 #opened-title data-say="block.title" {}
                dl #block-facts {}
                p {
                    a #block-link target="_blank" rel="noopener" data-say="block.explorer" {}
                    button #close-block type="button" data-say="page.close" {}
                }
            }
            div #more-row .row { (missions::chosen()) }
            (bar())
            // It is at the top of the screen. But each block takes a press of Tab, so a keyboard reaches them last.
            section #chain .chain data-say-label="stage.chain" {}
        }
    }
}

fn bar() -> Markup {
    html! {
        div #live hidden {
            p #condition {}
            button #watch-tour type="button" data-control="pay" data-say="bar.tour" {}
            button #watch-attack .primary type="button" data-control="attack" data-say="welcome.attack" {}
        }
        nav.actions data-say-label="bar.title" {
            button #do-pay type="button" data-control="pay" data-say="bar.pay" {}
            button #do-split type="button" data-control="partition" data-say="bar.split" {}
            button #do-heal type="button" data-control="heal" data-say="bar.heal" hidden {}
            button #do-attack type="button" data-control="attack" data-say="bar.attack" {}
            button #do-scenes type="button" data-say="scene.title" {}
            span #more-bar .more {}
            output #network-answer .answer {}
            span #speeds .speeds data-control="speed" role="group" data-say-label="bar.speed" {
                span data-say="bar.miners" {}
                button type="button" value="0" aria-pressed="false" data-say="bar.pause" {}
                button type="button" value="0.25" aria-pressed="false" { "¼×" }
                button type="button" value="1" aria-pressed="true" { "1×" }
            }
            a #to-missions href="#missions" data-say="mission.title" hidden {}
            a #to-details href="#details" data-say="details.title" {}
            a #to-more href="#more" data-say="more.title" {}
        }
    }
}

fn details() -> Markup {
    html! {
        div #view-details hidden {
            div.head {
                h1 data-say="details.title" {}
                a href="#" data-say="page.back" {}
                dl.facts {
                    div { dt data-say="details.network" {} dd #name { "–" } }
                    div { dt data-say="details.height" {} dd #height { "–" } }
                    div { dt data-say="details.running" {} dd #running { "–" } }
                    div { dt data-say="details.waiting" {} dd #waiting { "–" } }
                    div { dt data-say="details.room" {} dd #connection role="status" data-say="details.connecting" {} }
                }
                div.looks {
                    label { span data-say="looks.colours" {} " " select #theme {
                        option value="system" data-say="looks.system" {}
                        option value="light" data-say="looks.light" {}
                        option value="dark" data-say="looks.dark" {}
                    } }
                    label { span data-say="looks.language" {} " " select #language {
                        @for language in Language::all() {
                            option value=(language.code) lang=(language.code) { (language.say("language", &Value::Null)) }
                        }
                    } }
                }
            }
            div.room {
                (tree())
                div.side {
                    section.panel aria-labelledby="clock-title" {
                        h2 #clock-title data-say="clock.title" {}
                        p #since .big data-say="clock.none" {}
                        div #clock {}
                        p #intervals .faint {}
                    }
                    section.panel aria-labelledby="shares-title" {
                        h2 #shares-title data-say="shares.title" {}
                        p.faint data-say="shares.about" {}
                        p #no-shares data-say="shares.none" {}
                        ul #shares .shares {}
                    }
                }
                (payments())
                (links())
                (news())
                (attack())
                (nodes())
            }
        }
    }
}

fn tree() -> Markup {
    html! {
        section.panel.wide aria-labelledby="tree-title" {
            div.title { h2 #tree-title data-say="tree.title" {} ul #legend .legend data-say-label="tree.signs" {} }
            div #tree .tree tabindex="0" role="group" data-say-label="tree.keys" {}
            p #agreement {}
            p #block .faint aria-live="polite" data-say="tree.click" {}
        }
    }
}

fn attack() -> Markup {
    html! {
        section.panel.wide aria-labelledby="attack-title" data-control="attack" {
            h2 #attack-title data-say="race.title" {}
            form #attack {
                fieldset.control {
                    legend.hidden data-say="race.form" {}
                    label { span data-say="race.share" {} " " input name="share" type="number" min="1" max="99" step="1" value="60" required; }
                    label { span data-say="race.confirmations" {} " " input name="confirmations" type="number" min="1" max="20" value="3" required; }
                    label { input name="steps" type="checkbox"; " " span data-say="race.steps" {} }
                    button.primary type="submit" data-say="race.start" {}
                    button #stop-attack type="button" data-say="race.stop" {}
                }
                output #attack-answer .answer {}
            }
            p #no-race .faint data-say="race.none" {}
            div #race hidden {
                ol #phases .phases data-say-label="race.phases" {}
                p #verdict .verdict role="status" hidden {}
                p #odds {}
                p #fork-point .faint {}
                div.lanes {
                    strong data-say="race.honest" {} div #honest-lane .lane {}
                    strong data-say="race.secret" {} div #attacker-lane .lane {}
                }
                dl {
                    dt data-say="race.merchant" {} dd #merchant {}
                    dt data-say="race.attacker" {} dd #attacker {}
                }
                ol #story .story data-say-label="race.story" {}
            }
        }
    }
}

fn payments() -> Markup {
    html! {
        section.panel aria-labelledby="payments-title" {
            h2 #payments-title data-say="payments.title" {}
            p #no-payments .faint data-say="payments.none" {}
            ul #payments .payments {}
            div #way aria-live="polite" {}
        }
    }
}

fn nodes() -> Markup {
    html! {
        section.panel.wide aria-labelledby="nodes-title" {
            div.title {
                h2 #nodes-title data-say="nodes.title" {}
                label #first-node hidden { span data-say="nodes.from" {} " " input name="first" type="number" min="1" value="1" disabled; }
            }
            div.table {
                table.nodes {
                    thead { tr {
                        th scope="col" data-say="nodes.node" {}
                        th scope="col" data-say="nodes.state" {}
                        th scope="col" data-say="nodes.height" {}
                        th scope="col" data-say="nodes.tip" {}
                        th scope="col" data-say="nodes.waiting" {}
                        th scope="col" data-say="nodes.peers" {}
                        th scope="col" data-say="nodes.rate" {}
                        th scope="col" data-say="nodes.controls" {}
                    } }
                    tbody #nodes {}
                }
            }
        }
    }
}

fn links() -> Markup {
    html! {
        section.panel aria-labelledby="links-title" {
            h2 #links-title data-say="links.title" {}
            form #partition data-control="partition" {
                fieldset.control {
                    legend data-say="links.separate" {}
                    // Checkboxes, or for a crowd a field for numbers.
                    div #sides .sides {}
                    button type="submit" data-say="links.partition" {}
                    button #heal-all type="button" data-say="links.heal" {}
                }
                output #partition-answer .answer {}
            }
            details {
                summary #links-shown data-say="links.single" {}
                fieldset.control { legend.hidden data-say="links.title" {} ul #links .links {} }
            }
            output #links-answer .answer {}
        }
    }
}

fn news() -> Markup {
    html! {
        section.panel aria-labelledby="news-title" {
            h2 #news-title data-say="news.title" {}
            p #latest .hidden role="status" {}
            ul #news .news {}
        }
    }
}

#[cfg(test)]
mod tests;
