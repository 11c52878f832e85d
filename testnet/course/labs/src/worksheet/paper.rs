//! The pages to print. They need nothing from elsewhere, and fit on A4 and on Letter.

use maud::{DOCTYPE, Markup, PreEscaped, html};
use serde_json::Value;
use tally_testnet_core::languages::Language;

use super::drawing;
use super::questions::{Question, Topic};

/// By this we recognise our own files.
pub const MARK: &str = r#"<meta name="generator" content="testnet worksheet">"#;

const STYLE: &str = include_str!("paper.css");

pub struct Sheet {
    /// The seed and the number of the copy.
    pub name: String,
    pub questions: Vec<Question>,
}

pub struct Paper<'a> {
    pub language: &'a Language,
    /// The playground's address.
    pub url: Option<&'a str>,
    pub topics: &'a [Topic],
}

impl Paper<'_> {
    fn plain(&self, key: &str) -> String {
        self.language.say(key, &Value::Null)
    }

    fn page(&self, title: &str, content: &Markup) -> Markup {
        html! {
            (DOCTYPE)
            html lang=(self.language.code) {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    (PreEscaped(MARK))
                    title { (title) }
                    style { (PreEscaped(STYLE)) }
                }
                body { (content) }
            }
        }
    }

    pub fn questions(&self, sheets: &[Sheet]) -> Markup {
        let content = html! { @for sheet in sheets { (self.sheet(sheet)) } };
        self.page(&self.plain("sheet.title"), &content)
    }

    fn sheet(&self, sheet: &Sheet) -> Markup {
        html! {
            main {
                header {
                    h1 { (self.plain("sheet.title")) " " span.sheet { (sheet.name) } }
                    p.blank.long { (self.plain("sheet.name")) }
                    p.blank { (self.plain("sheet.date")) }
                }
                p.topics { (self.topics.iter().map(|topic| topic.title(self.language)).collect::<Vec<_>>().join(" · ")) }
                p.about { (self.plain("sheet.about")) " " (self.plain(if self.url.is_some() { "sheet.scan" } else { "sheet.type" })) }
                ol { @for question in &sheet.questions { (self.question(question)) } }
            }
        }
    }

    fn question(&self, question: &Question) -> Markup {
        let link = question.story.short();
        html! {
            li {
                @if let Some(url) = self.url { (code(url, &link)) }
                p.question { (question.text) }
                (question.figure)
                p.answer { (self.plain("sheet.answer")) }
                @if self.url.is_none() { p.typed { "#" (link) } }
            }
        }
    }

    pub fn solutions(&self, sheets: &[Sheet]) -> Markup {
        let title = self.plain("sheet.solutions");
        let content = html! {
            @for sheet in sheets {
                section.solutions {
                    h2 { (title) " " span.sheet { (sheet.name) } }
                    ol {
                        @for question in &sheet.questions {
                            li { b { (question.answer) } " " (question.reason) }
                        }
                    }
                }
            }
        };
        self.page(&title, &content)
    }
}

/// A link for those who read on a screen, with its QR code for those who read on paper.
fn code(url: &str, link: &str) -> Markup {
    // Some programs refuse an address with a second #.
    let address = format!("{url}#{}", link.replace('#', "%23"));
    html! { a.world href=(address) { (drawing::qr(&address).unwrap_or_default()) } }
}
