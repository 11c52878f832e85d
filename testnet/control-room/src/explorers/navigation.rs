//! Says whose view a page is. During a split, the explorers look alike, and a node does not know its own name.

use maud::{Markup, html};

use super::path_of;

pub struct Navigation {
    pub node: String,
    /// This node, and the others whose explorers run.
    pub nodes: Vec<String>,
    /// The path and the query below a node's explorer.
    pub page: String,
}

impl Navigation {
    /// Puts the node's name into the title, and links into the header. A page without these stays as it is.
    pub fn add_to(&self, page: &str) -> String {
        let title = html! { (self.node) ": " }.into_string();
        let page = page.replacen("<title>", &format!("<title>{title}"), 1);

        page.replacen("</header>", &format!("{}</header>", self.links().into_string()), 1)
    }

    fn links(&self) -> Markup {
        html! {
            nav.nodes aria-label="The same page on each node" {
                "as node "
                @for node in &self.nodes {
                    a.node href={ (path_of(node)) "/" (self.page) } title=(node) aria-current=[(*node == self.node).then_some("true")] {
                        (node.strip_prefix("node-").unwrap_or(node))
                    }
                    " "
                }
                "sees it "
                a.room href="/" { "Control room" }
            }
        }
    }
}
