//! The HTML of the stage: the main view, with the chain, the network, the people and the buttons.

use maud::{Markup, html};

use super::course;

/// Alice's shares of the hash rate that the stage offers, in percent. The details accept any other.
const SHARES: [u8; 8] = [10, 20, 30, 40, 51, 60, 75, 90];

pub fn content() -> Markup {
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
                            label #pay-fee-label hidden { span data-say="pay.fee" {} " " select #pay-fee name="fee_rate" disabled {} }
                            button.primary type="submit" data-say="bar.pay" {}
                        }
                        output #pay-answer .answer {}
                    }
                }
            }
            (ending())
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
            div #more-row .row { (course::chosen_mission()) }
            (bar())
            // It is at the top of the screen. But each block takes a press of Tab, so a keyboard reaches them last.
            section #chain .chain data-say-label="stage.chain" {}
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
                button #retry-attack type="button" {}
                button #leave-ending .primary type="button" data-say="ending.leave" {}
            }
        }
    }
}

fn attack() -> Markup {
    html! {
        span #attack-choice data-control="attack" {
            label data-say-title="race.share" {
                span data-say="bar.share" {}
                select #attack-share { @for share in SHARES { option value=(share) { (share) " %" } } }
            }
            button #watch-attack .primary type="button" data-say="welcome.attack" {}
        }
    }
}

fn bar() -> Markup {
    html! {
        div #live hidden {
            p #condition {}
            button #watch-tour type="button" data-control="pay" data-say="bar.tour" {}
            (attack())
        }
        nav.actions data-say-label="bar.title" {
            button #do-pay type="button" data-control="pay" data-say="bar.pay" {}
            button #do-crowd type="button" data-control="crowd" aria-pressed="false" data-say="bar.crowd" {}
            button #do-split type="button" data-control="partition" data-say="bar.split" {}
            button #do-heal type="button" data-control="heal" data-say="bar.heal" hidden {}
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
