//! The HTML of the class: what the hall sees while phones join, and the buttons in the lecturer's window.

pub mod question;

use maud::{Markup, html};

pub fn content() -> Markup {
    html! {
        div #view-class .screen hidden {
            h1 tabindex="-1" data-say="class.join" {}
            p.sub data-say="class.part" {}
            div.gathering {
                svg #class-people role="img" data-say-label="class.people" {}
                p #class-check {}
                p #class-problem .bad {}
            }
            div.code {
                svg #class-code role="img" data-say-label="class.code" {}
                p #class-address {}
            }
            div.foot {
                p #class-count role="status" {}
                button #class-notes .quiet type="button" data-say="class.notes" {}
                a.quiet href="#more" data-say="more.title" {}
                button #class-begin .go type="button" {}
            }
        }
        button #latecomers type="button" data-say-label="class.show-code" hidden { svg #small-code aria-hidden="true" {} }
    }
}

/// A button's value is its name in `class.js`. Those with `aria-pressed` last until the next press.
pub fn buttons() -> Markup {
    html! {
        aside #notes-class aria-labelledby="notes-class-name" hidden {
            h2 { span #notes-class-name {} " " small #notes-count {} }
            fieldset {
                legend data-say="class.all" {}
                button type="button" value="lock" aria-pressed="false" data-say="class.lock" {}
                button type="button" value="tap" aria-pressed="false" data-say="class.tap" {}
                button type="button" value="coins" data-say="class.coins" {}
                button type="button" value="code" aria-pressed="false" data-say="class.show-code" {}
            }
            fieldset {
                legend data-say="class.hall" {}
                button type="button" value="split" aria-pressed="false" data-say="class.split" {}
                button type="button" value="arm" aria-pressed="false" data-say="class.arm" {}
            }
            fieldset {
                legend data-say="class.secretly" {}
                button type="button" value="cheat" data-say="class.cheat" {}
                button type="button" value="forge" data-say="class.forge" {}
            }
            p #notes-said role="status" {}
            p #notes-trouble .bad {}
            details {
                summary data-say="class.names" {}
                p.faint data-say="class.mute" {}
                ul #notes-names .names {}
            }
        }
    }
}
