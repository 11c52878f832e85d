//! Lecture mode: the choice of a plan, large words for the audience, and the lecturer's window.

use maud::{Markup, html};

/// The plans by their names, most of which are their minutes, and by their languages. English comes first: it helps out
/// where a language has no plan.
const PLANS: [(&str, &str, &str); 7] = [
    ("15", "en", include_str!("plans/15.en.md")),
    ("45", "en", include_str!("plans/45.en.md")),
    ("90", "en", include_str!("plans/90.en.md")),
    ("course", "en", include_str!("plans/course.en.md")),
    ("15", "de", include_str!("plans/15.de.md")),
    ("45", "de", include_str!("plans/45.de.md")),
    ("90", "de", include_str!("plans/90.de.md")),
];

pub fn content() -> Markup {
    html! {
        div #view-lecture hidden {
            div #lecture-words hidden {
                h1 #lecture-said {}
                p #lecture-missing {}
                code #lecture-link {}
            }
            (plans())
        }
        a #lecture-place href="#lecture" data-say-title="lecture.leave" hidden {}
        p #lecture-problem role="alert" {}
        div #blank hidden {}
        (notes())
    }
}

fn plans() -> Markup {
    html! {
        div #lecture-plans {
            div.head {
                h1 data-say="lecture.title" {}
                a href="#" data-say="lecture.stage" {}
            }
            div #plan-names .choice role="group" data-say-label="lecture.choose" {}
            h2 #plan-title {}
            div.choice {
                button #plan-start .primary type="button" data-say="lecture.start" {}
                button #plan-save type="button" data-say="lecture.save" {}
                button #plan-open type="button" data-say="lecture.open" {}
                input #plan-file type="file" accept=".md,.txt,text/plain,text/markdown" hidden;
            }
            p .faint data-say="lecture.keys" {}
            ul #plan-mistakes .bad role="status" {}
            ol #plan-steps {}
            details {
                summary data-say="lecture.edit" {}
                p .faint data-say="lecture.format" {}
                textarea #plan-text rows="24" spellcheck="false" data-say-label="lecture.edit" {}
            }
            @for (name, language, text) in PLANS { pre data-plan=(name) lang=(language) hidden { (text) } }
        }
    }
}

fn notes() -> Markup {
    html! {
        div #view-notes hidden {
            header.planned {
                span #notes-clock {}
                div #notes-steps role="img" {}
                span #notes-plan {}
                button type="button" value="restart" data-say="lecture.restart" {}
            }
            section {
                h1 #notes-title {}
                p #notes-problem role="status" {}
                div #notes-text tabindex="0" {}
                p #notes-voted {}
                ol #notes-votes {}
            }
            (super::class::buttons())
            footer {
                button.planned type="button" value="back" data-say="lecture.back" {}
                button.planned type="button" value="skip" data-say="lecture.skip" {}
                button type="button" value="blank" data-say="lecture.blank" {}
                button.go type="button" value="forward" { span #notes-press {} small #notes-next {} }
            }
        }
    }
}
