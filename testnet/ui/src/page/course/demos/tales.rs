//! The HTML of the tales: pictures that explain, step by step, how nodes at home call each other, and how a block
//! overtakes others.

use maud::{Markup, html};

const TALES: [(&str, &str); 2] = [("doors", "doors.title"), ("overtake", "overtake.title")];

pub fn views() -> Markup {
    html! {
        @for (view, title) in TALES {
            div id={ "view-" (view) } .first.tale hidden {
                header.head {
                    h1 tabindex="-1" data-say=(title) {}
                    nav.steps data-say-label="scene.title" {
                        @for (name, text) in TALES {
                            a href={ "#" (name) } aria-current=[(name == view).then_some("page")] data-say=(text) {}
                        }
                        a href="#" data-say="hash.stage" {}
                    }
                }
            }
        }
    }
}
