//! The HTML of the missions: their list, and a line on the stage for the chosen one.

use maud::{Markup, html};

use crate::view_model::missions::MISSIONS;

/// The view with all missions. The texts come from the files of the languages.
pub fn content() -> Markup {
    html! {
        div #view-missions hidden {
            div.head {
                h1 data-say="mission.title" {}
                p #missions-done .faint {}
                a href="#" data-say="mission.back" {}
            }
            p data-say="mission.intro" {}
            ol #all-missions .missions {
                @for mission in &MISSIONS {
                    li data-mission=(mission.name) data-simulated[mission.is_simulated] {
                        button type="button" aria-pressed="false" data-say=(mission.text("task")) {}
                        p.state {}
                        details { summary data-say="mission.hint" {} p data-say=(mission.text("hint")) {} }
                    }
                }
            }
        }
    }
}

/// The chosen mission, in the row above the bar.
pub fn chosen() -> Markup {
    html! {
        section #mission .mission aria-labelledby="mission-task" tabindex="-1" hidden {
            strong #mission-task {}
            span #mission-state {}
            // Screen readers announce only the result, because the state changes with many blocks.
            p #mission-result role="status" {}
            button #mission-hint type="button" aria-expanded="false" data-say="mission.hint" {}
            button #mission-next .primary type="button" data-say="mission.next" {}
            a href="#missions" data-say="mission.all" {}
            button #mission-close type="button" data-say-label="mission.stop" { "×" }
        }
    }
}
