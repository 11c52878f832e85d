//! The HTML of a question for the hall, and the row with the button that goes on.

use maud::{Markup, html};

pub fn content() -> Markup {
    html! {
        section #question .screen aria-labelledby="question-asked" aria-describedby="question-story" hidden {
            p #question-story {}
            h1 #question-asked tabindex="-1" {}
            ol #question-answers {}
            div #question-aside {
                p #question-reason {}
                div #question-figure {}
            }
        }
        div #foot .foot hidden {
            button #close-scene .quiet type="button" data-say="scene.end" {}
            button #again .quiet type="button" data-say="scene.again" hidden {}
            div #voters aria-hidden="true" {}
            p #voted {}
            p #awaited role="status" {}
            button #go .go type="button" aria-keyshortcuts="PageDown" hidden {}
        }
    }
}
