//! The HTML of the stage: the main view, with the chain, the network, the people and the buttons.

use maud::{Markup, html};

use super::{course, welcome};

/// Alice's shares of the hash rate that the stage offers, in percent. The details accept any other.
const SHARES: [u8; 8] = [10, 20, 30, 40, 51, 60, 75, 90];

pub fn content() -> Markup {
    html! {
        div #stage {
            (header())
            section #network .network data-say-label="stage.network" {
                canvas #pulses aria-hidden="true" {}
                p #chosen-node .hidden role="status" {}
            }
            div #hash-shares {}
            section.money data-say-label="stage.people" {
                ul #people .people {}
                ul #transfers .transfers {}
                div #card .card hidden {
                    div #scene {}
                    label #attack-choice hidden {
                        span data-say="bar.share" {}
                        select #attack-share { @for share in SHARES { option value=(share) { (share) " %" } } }
                    }
                }
            }
            (ending())
            // What a source of events adds: a panel that covers the people while it is shown, and a row above the bar.
            aside #more-beside .beside {}
            div #more-row .row { (course::chosen_mission()) }
            div #dock {
                (opened())
                div #bar { (pay_form()) (menus()) output #network-answer .answer {} (buttons()) }
            }
            // It is at the top of the screen. But each block takes a press of Tab, so a keyboard reaches them last.
            section #chain .chain data-say-label="stage.chain" {}
        }
    }
}

fn header() -> Markup {
    html! {
        div #headline {
            h1 #sentence aria-live="polite" data-say="sentence.looking" {}
            p #subtitle { span #attack-odds {} " " span #condition {} span #invitation {} }
            p #product {
                b { "Tallystick" }
                a #to-explorer target="_blank" rel="noopener" data-say="stage.explorer" hidden {}
                a #scene-details href="#details" data-say="details.title" {}
            }
        }
    }
}

/// The last screen of an attack. The picture of the double spend is between its two parts.
fn ending() -> Markup {
    html! {
        p #ending-summary hidden {}
        section #ending aria-labelledby="ending-summary" tabindex="-1" hidden {
            div #bill .bill {}
            p data-say="ending.lesson" {}
            p #ending-question data-say="scene.attack.ask" {}
            div #ending-buttons {
                p #ending-problem .bad role="alert" {}
                button #retry-attack type="button" {}
                button #leave-ending .primary type="button" data-say="ending.leave" {}
            }
        }
    }
}

/// The card of a block, a payment or a node.
fn opened() -> Markup {
    html! {
        section #opened .opened aria-labelledby="opened-title" hidden {
            div.heading {
                h2 #opened-title data-say="block.title" {}
                a #block-link target="_blank" rel="noopener" data-say="block.explorer" {}
                span #node-buttons {}
                button #close-block type="button" data-say="page.close" {}
            }
            div #node-answer {}
            dl #block-facts {}
        }
    }
}

fn pay_form() -> Markup {
    html! {
        form #pay .drawer tabindex="-1" data-say-label="bar.pay" hidden {
            fieldset.control {
                label { span data-say="pay.from" {} " " select #pay-from name="from" required {} }
                label { span data-say="pay.to" {} " " select #pay-to name="to" required {} }
                label #pay-address-label hidden { span data-say="pay.address" {} " " input name="address" autocomplete="off" spellcheck="false" size="20"; }
                label { "TALLY " input name="amount" inputmode="decimal" size="5" required; }
                label { span data-say="pay.through" {} " " select #pay-node name="node" {} }
                label #pay-fee-label hidden { span data-say="pay.fee" {} " " select #pay-fee name="fee_rate" disabled {} }
                button.primary type="submit" data-say="bar.pay" {}
                output #pay-answer .answer {}
            }
        }
    }
}

fn menus() -> Markup {
    html! {
        div #scenes-menu .drawer tabindex="-1" role="group" data-say-label="scene.title" hidden {
            button #watch-tour type="button" data-control="pay" data-say="bar.tour" {}
            a #to-missions href="#missions" data-say="mission.title" hidden {}
            span #scene-list role="group" aria-labelledby="scene-list-title" { span #scene-list-title data-say="bar.quizzes" {} }
        }
        div #more-menu .drawer tabindex="-1" role="group" data-say-label="more.title" hidden {
            span #speeds .speeds data-control="speed" role="group" aria-labelledby="speeds-title" {
                span #speeds-title data-say="bar.speed" {}
                button type="button" value="0.25" aria-pressed="false" { "¼×" }
                button type="button" value="1" aria-pressed="true" { "1×" }
            }
            a #to-details href="#details" data-say="details.title" {}
            a #give-lecture href="#lecture" data-say="more.lecture" {}
            a #to-more href="#more" data-say="bar.overview" {}
            (welcome::languages())
        }
    }
}

/// The buttons on the left change the network, and those on the right lead elsewhere.
fn buttons() -> Markup {
    html! {
        nav.actions data-say-label="bar.title" {
            button #do-pay type="button" data-control="pay" aria-controls="pay" aria-expanded="false" data-say="bar.pay" {}
            button #do-crowd type="button" data-control="crowd" data-say="bar.crowd" data-say-title="bar.crowd.about" {}
            button #do-split type="button" data-control="partition" data-say="bar.split" {}
            button #do-heal type="button" data-control="heal" data-say="bar.heal" hidden {}
            button #do-pause type="button" data-control="speed" data-say="bar.pause-miners" {}
            span #more-bar .more {}
            span.gap {}
            button #do-scenes type="button" aria-controls="scenes-menu" aria-expanded="false" data-say="scene.title" {}
            button #do-more type="button" aria-controls="more-menu" aria-expanded="false" data-say="more.title" {}
            button #watch-attack .primary type="button" data-control="attack" data-say="welcome.attack" {}
        }
    }
}
