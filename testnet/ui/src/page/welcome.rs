//! The HTML of the first screen, and of the one behind it, which leads to everything else.

use maud::{Markup, html};
use serde_json::Value;
use tally_testnet_core::languages::Language;

/// The views that explain one thing, with their titles.
const INSIDE: [(&str, &str); 5] = [
    ("#hash", "hash.title"),
    ("#signature", "signature.title"),
    ("#break", "break.title"),
    ("#doors", "tale.link"),
    ("#details", "details.title"),
];

pub fn views() -> Markup {
    html! {
        div #view-start .screen hidden {
            h1 tabindex="-1" { span data-say="welcome.pays" {} " " span data-say="welcome.bank" {} }
            p.sub data-say="welcome.list" {}
            div #welcome-figure {}
            div.foot {
                a.quiet href="#more" data-say="welcome.more" {}
                button #see-attack .quiet type="button" data-say="welcome.attack" disabled {}
                button #see-how .go type="button" data-say="welcome.go" disabled {}
            }
        }
        (more())
    }
}

fn more() -> Markup {
    html! {
        div #view-more .screen hidden {
            h1 data-say="more.title" {}
            ul.ways {
                li #to-lecture { a href="#lecture" data-say="more.lecture" {} p data-say="more.lecture.about" {} }
                li { a #to-class data-say="more.class" {} p #about-class data-say="more.class.start" {} }
                li { a href="#" data-say="more.scene" {} p #more-scenes {} }
                li {
                    a href="#" data-say="more.try" {}
                    p { a href="#" data-say="more.try.about" {} a href="#missions" data-say="mission.title" {} }
                }
                li {
                    a href="#hash" data-say="more.inside" {}
                    p #more-inside { @for (address, title) in INSIDE { a href=(address) data-say=(title) {} } }
                }
            }
            div.foot {
                a #more-back .quiet href="#start" data-say="more.back" {}
                span #more-languages { (languages()) }
            }
        }
    }
}

/// A button for each language. The script hides that of the current one.
pub fn languages() -> Markup {
    html! {
        @for language in Language::all() {
            button.quiet.language type="button" lang=(language.code) { (language.say("language", &Value::Null)) }
        }
    }
}
