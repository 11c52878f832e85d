//! The HTML of the details: the view with tables, figures and forms.

use maud::{Markup, html};
use serde_json::Value;
use tally_testnet_core::languages::Language;

pub fn content() -> Markup {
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
            div.model {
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
