//! The HTML of the first steps: a hash alone, a signature, and a chain that breaks. They come before the whole network.

use maud::{Markup, html};

pub fn views() -> Markup {
    html! {
        (hash())
        (signature())
        (breaking())
    }
}

/// The title, with a view's own buttons, and the ways to the other steps.
fn head(view: &str, title: &str, buttons: &Markup) -> Markup {
    let steps = [("hash", "hash.title"), ("signature", "signature.title"), ("break", "break.title")];
    html! {
        header.head {
            h1 tabindex="-1" data-say=(title) {}
            (buttons)
            nav.steps data-say-label="hash.steps" {
                @for (name, text) in steps {
                    a href={ "#" (name) } aria-current=[(name == view).then_some("page")] data-say=(text) {}
                }
                a href="#" data-say="hash.stage" {}
            }
        }
    }
}

fn hash() -> Markup {
    html! {
        div #view-hash .first hidden {
            (head("hash", "hash.title", &html! {}))
            form #hashed .line {
                label.wide { span data-say="hash.text" {} input #hash-text autocomplete="off" spellcheck="false"; }
                label { span data-say="hash.number" {} input #hash-number inputmode="numeric" autocomplete="off" size="9"; }
                button #next-number data-say="hash.next" {}
            }
            p #hash-value .hidden {}
            div #hash-digits .digits aria-hidden="true" {}
            p #hash-changes .say role="status" {}
            div.columns {
                section {
                    h2 data-say="hash.zeros" {}
                    p #best-hash .say {}
                    button #find-zeros .primary type="button" {}
                    div #hash-guess .guess {}
                }
                table.searches {
                    thead { tr {
                        th scope="col" data-say="hash.column.zeros" {}
                        th scope="col" data-say="hash.column.tries" {}
                        th scope="col" data-say="hash.column.theory" {}
                    } }
                    tbody #searches {}
                }
            }
            p.onward { span data-say="hash.onward" {} " " a href="#break" data-say="break.title" {} }
        }
    }
}

fn signature() -> Markup {
    html! {
        div #view-signature .first hidden {
            (head("signature", "signature.title", &html! {}))
            p data-say="signature.what" {}
            p #signature-lacks .panel hidden {}
            form #signed .cheque {
                div.line {
                    p.payer { span data-say="signature.from" {} strong #signed-from {} }
                    label { span data-say="signature.to" {} select #signed-to {} }
                    label { span data-say="signature.amount" {} input #signed-amount inputmode="decimal" autocomplete="off" size="8" value="5"; }
                }
                h2 data-say="signature.signature" {}
                p #signature-digits .groups {}
                p #signed-for .say {}
            }
            div.line {
                button #sign-payment type="button" disabled {}
                button #ask-node .primary type="button" disabled data-say="signature.ask" {}
                button #forge-payment type="button" disabled {}
            }
            p #signature-verdict .verdict role="status" {}
            p.onward { span data-say="signature.onward" {} " " a href="#break" data-say="break.title" {} }
        }
    }
}

/// The newest blocks, which the user can change.
fn breaking() -> Markup {
    let buttons = html! {
        button #fresh-chain type="button" data-say="break.again" {}
        button #whole-hashes type="button" aria-pressed="false" data-say="break.whole" {}
    };
    html! {
        div #view-break .first hidden {
            (head("break", "break.title", &buttons))
            div #break-guess .guess {}
            div.line.judge {
                button #offer .primary type="button" disabled data-say="break.ask" {}
                p #verdict-of-nodes .verdict role="status" {}
            }
            ol #links-of-chain .drafts {}
        }
    }
}
