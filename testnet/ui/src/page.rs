//! The page: HTML, scripts and styles.
//!
//! The HTML contains neither data nor words. An element names its text, such as `data-say="bar.pay"`, and `words.js`
//! writes it in the reader's language. The scripts fill in the data from events, and insert text only with
//! `textContent`, so no text can become HTML. They are modules. `page.js` accepts events from any source: who owns the
//! network adds a script that connects the two.

mod class;
mod first;
mod lecture;
mod missions;
mod question;
mod tales;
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

const SCRIPTS: &[(&str, &str)] = &files![
    // Receives events and redraws what they change; switches between the views; the first screen.
    "page.js" "views.js" "welcome.js"
    // What the page knows; what the audience must have time to read; from the state to what is shown.
    "state.js" "moments.js" "show.js"
    // Competing branches; what happens, and where each payment is, in words.
    "histories.js" "sentence.js" "money.js"
    // The stage: blocks and nodes; where the nodes are, hundreds of them, a chosen one, cutting links, the attacker.
    "chain.js" "network.js" "places.js" "dots.js" "chosen.js" "knife.js" "attacker.js"
    // Coins, and the one that an attacker spends twice.
    "coins.js" "doublespend.js"
    // What moves between nodes, and when it arrives; people in the network, and their money.
    "pulses.js" "arrivals.js" "people.js" "story.js"
    // Guided scenes, those that need a simulated network, two figures; buttons, a block's content.
    "card.js" "play.js" "scenes.js" "lessons.js" "spread.js" "signals.js" "bar.js" "opened.js"
    // A question for the hall, its votes and its pictures; the button that goes on.
    "question.js" "votes.js" "sketch.js" "foot.js"
    // The first steps: a hash, a signature, a chain that breaks; their questions, a node's reasons, the bytes of a
    // block, SHA-256.
    "hashing.js" "signing.js" "breaking.js" "guess.js" "refusals.js" "rawblock.js" "sha256.js"
    // How nodes at home call each other, and how a block overtakes others.
    "tales.js"
    // Tasks for people who try things out; the phones of a class.
    "missions.js" "class.js"
    // A lecture: its plan, the choice of one, the lecturer's window and this page's end of the line to it, the keys.
    "lecture.js" "plan.js" "plans.js" "notes.js" "desk.js" "clicker.js"
    // The details: facts and news, the tree of blocks, nodes, links, figures, payments, the attack, forms.
    "head.js" "branches.js" "tree.js" "nodes.js" "links.js" "meters.js" "payments.js" "race.js" "controls.js"
    // Helpers for elements and text; a person's circle; what the browser remembers; how to say a sentence.
    "dom.js" "face.js" "memory.js" "words.js"
];

/// The styles, after those of all pages.
pub const STYLES: &str = concat!(
    include_str!("page/details.css"),
    include_str!("page/stage.css"),
    include_str!("page/question.css"),
    include_str!("page/welcome.css"),
    include_str!("page/first.css"),
    include_str!("page/tales.css"),
    include_str!("page/missions.css"),
    include_str!("page/class.css"),
    include_str!("page/lecture.css")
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
