//! The HTML of what the playground adds to the stage. As there, an element names its text. `playground.js` moves some
//! of it to its places there.

use maud::{Markup, html};
use serde_json::Value;
use tally_testnet_core::languages::Language;

/// The speeds of the network's time, as multiples of real time. The last one means as fast as it goes, and `time.js`
/// writes how fast that is.
const PACES: [(&str, &str); 5] = [("0.25", "¼×"), ("1", "1×"), ("10", "10×"), ("60", "60×"), ("Infinity", "")];

/// What one sees of a node, with the texts of the tabs.
const TABS: [(&str, &str); 4] = [
    ("messages", "inside.messages"),
    ("chain", "inside.chain"),
    ("mempool", "inside.mempool"),
    ("peers", "inside.peers"),
];

pub fn content() -> Markup {
    html! {
        // If the scripts can start, they remove this. An old browser does not even report an error.
        p #starting .panel role="status" {
            @for language in Language::all() { span lang=(language.code) { (language.say("playground.needs", &Value::Null)) } br; }
        }
        section #trouble .panel role="alert" hidden {
            p #trouble-text {}
            p #trouble-hint .faint {}
            div.choice {
                button #trouble-back .primary type="button" data-say="trouble.go-on" {}
                button #trouble-new type="button" data-say="world.title" {}
            }
        }
        (time())
        (buttons())
        (inside())
        (world())
        (sharing())
        (labs())
    }
}

fn time() -> Markup {
    html! {
        section #time .time data-say-label="time.title" hidden {
            button #run type="button" aria-keyshortcuts="Space" data-say="bar.pause" {}
            output #moment-now .moment { "0:00" }
            div.past {
                svg #marks aria-hidden="true" preserveAspectRatio="none" {}
                input #moment type="range" min="0" max="1000" step="1000" value="0" data-say-label="time.moment" aria-describedby="past-note";
                small #past-note data-say="time.past" hidden {}
            }
            span #moment-end .moment {}
            span #paces .speeds role="group" data-say-label="time.speed" {
                @for (pace, text) in PACES { button type="button" value=(pace) aria-pressed="false" { (text) } }
            }
        }
    }
}

/// For the list of all views, and for the bar of the stage.
fn buttons() -> Markup {
    html! {
        a #to-labs href="#lab=double-spend" data-say="lab.title" hidden {}
        span #own-buttons .more hidden {
            button #do-world type="button" data-say="world.new" {}
            button #do-share type="button" data-say="share.link" {}
            span #endings .more {}
            button #fork .turn type="button" data-say="time.fork" data-say-title="time.fork-hint" hidden {}
            button #to-end .turn type="button" data-say="time.to-end" hidden {}
        }
    }
}

fn inside() -> Markup {
    html! {
        section #inside .inside aria-labelledby="inside-title" hidden {
            div.title {
                h2 #inside-title data-say="nodes.node" {}
                select #inside-node data-say-label="nodes.node" {}
                button #inside-close type="button" data-say-label="page.close" { "×" }
            }
            div #inside-tabs .tabs role="tablist" data-say-label="inside.title" {
                @for (name, text) in TABS {
                    button type="button" role="tab" id=(format!("tab-{name}")) value=(name) aria-controls="inside-list" data-say=(text) {}
                }
            }
            div #inside-list .entries role="tabpanel" tabindex="0" {}
        }
    }
}

/// The form for a new network.
fn world() -> Markup {
    html! {
        dialog #world aria-labelledby="world-title" {
            form #world-form {
                h2 #world-title data-say="world.title" {}
                div #presets .choice role="group" data-say-label="world.examples" {}
                label { span data-say="world.nodes" {} " " input name="nodes" type="number" min="1" max="500" required; }
                label { span data-say="world.spacing" {} " " input name="spacing" type="number" min="1" max="3600" required; }
                label { span data-say="world.place" {} " "
                    select name="place" {
                        option value="constant" data-say="world.constant" {}
                        option value="regions" data-say="world.regions" {}
                    }
                }
                label #delay-label { span data-say="world.delay" {} " " input name="delay" type="number" min="0" max="10000" required; }
                label { span data-say="world.payments" {} " " input name="payments" type="number" min="0" max="600" required; }
                label { span data-say="world.rates" {} " "
                    select name="rates" {
                        option value="equal" data-say="world.equal" {}
                        option value="big" data-say="world.big" {}
                        option value="pools" data-say="world.pools" {}
                        option value="own" data-say="world.own" {}
                    }
                }
                label #shares-label hidden { span data-say="world.shares" {} " "
                    input name="shares" autocomplete="off" spellcheck="false" placeholder="5, 3, 1, 1";
                }
                label { span data-say="world.seed" {} " " input name="seed" type="number" min="0" max="4294967295" required; }
                p .faint data-say="world.same" {}
                output #world-answer .answer {}
                div.choice {
                    button.primary type="submit" data-say="nodes.start" {}
                    button #world-close type="button" data-say="world.cancel" {}
                }
            }
        }
    }
}

fn sharing() -> Markup {
    html! {
        dialog #sharing aria-labelledby="sharing-title" {
            h2 #sharing-title data-say="share.title" {}
            p data-say="share.about" {}
            label { span data-say="share.link" {} " " textarea #link-text rows="4" readonly spellcheck="false" {} }
            div.choice {
                button #link-copy .primary type="button" data-say="share.copy" {}
                output #link-answer .answer {}
            }
            p #link-local .faint data-say="share.local" hidden {}
            p .faint { span data-say="share.hash" {} " " code #world-hash {} }
            form #open-form {
                label { span data-say="share.open" {} " " input name="link" autocomplete="off" spellcheck="false" required; }
                button type="submit" data-say="share.go" {}
            }
            output #open-answer .answer {}
            button #sharing-close type="button" data-say="page.close" {}
        }
    }
}

fn labs() -> Markup {
    html! {
        div #view-labs hidden {
            div.head {
                nav #lab-names data-say-label="lab.title" {}
                a #from-labs href="#" data-say="lab.back" {}
            }
            h1 #lab-question {}
            label #lab-setting { span #lab-label {} input #lab-value type="range"; output #lab-shown {} }
            div #lab-plot .plot {}
            p #lab-state .faint role="status" {}
            p #lab-lesson {}
        }
    }
}

#[cfg(test)]
mod tests;
