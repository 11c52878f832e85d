//! Links from `/forks` and "Not Found" to the nodes that know more.
//!
//! They can change while the node's page stays the same. So the room puts their version in front of the page's own, and
//! takes it out again when the page's script sends it back as `?since=`.

use std::hash::{DefaultHasher, Hash, Hasher};

use maud::{Markup, html};

use super::path_of;

/// A page with leads has the version `leads-LEADS-PAGE`.
const VERSION_MARK: &str = "leads-";

/// The names of the nodes that know more.
#[derive(Clone, Default, Hash)]
pub(super) struct Leads {
    /// They follow a branch that the page's node has not seen, as during a split.
    pub(super) on_other_branch: Vec<String>,
    pub(super) with_other_forks: Vec<String>,
    pub(super) with_page: Vec<String>,
}

impl Leads {
    pub(super) fn version(&self) -> String {
        let mut hasher = DefaultHasher::new();
        self.hash(&mut hasher);
        format!("{:016x}", hasher.finish())
    }

    /// Puts links to `path` on these nodes at the top of the page's `main`, which is the part that the script updates.
    pub(super) fn add_to(&self, page: &str, path: &str) -> String {
        const VERSION: &str = " data-version=\"";
        const MAIN: &str = "<main id=\"content\">";

        let page = page.replacen(VERSION, &format!("{VERSION}{VERSION_MARK}{}-", self.version()), 1);
        page.replacen(MAIN, &format!("{MAIN}{}", self.links(path).into_string()), 1)
    }

    fn links(&self, path: &str) -> Markup {
        html! {
            (sentence(&self.on_other_branch, path, ["is", "are"], "on a branch that this node has not seen"))
            (sentence(&self.with_other_forks, path, ["has", "have"], "seen a fork that this node has not seen"))
            (sentence(&self.with_page, path, ["has", "have"], "what you are looking for"))
        }
    }
}

fn sentence(nodes: &[String], path: &str, [singular, plural]: [&str; 2], rest: &str) -> Markup {
    html! {
        @if !nodes.is_empty() {
            p.leads.panel {
                @for (index, node) in nodes.iter().enumerate() {
                    @if index > 0 { @if index + 1 == nodes.len() { " and " } @else { ", " } }
                    a href={ (path_of(node)) "/" (path) } { (node) }
                }
                " " (if nodes.len() == 1 { singular } else { plural }) " " (rest) "."
            }
        }
    }
}

/// A page below a node's explorer, with the versions that the browser has of it.
#[derive(Clone, Default)]
pub(super) struct WantedPage {
    /// With its query, but without `since`.
    pub(super) path: String,
    page_version: Option<String>,
    pub(super) leads_version: Option<String>,
}

impl WantedPage {
    pub(super) fn parse(path_and_query: &str) -> WantedPage {
        let (path, query) = path_and_query.split_once('?').unwrap_or((path_and_query, ""));
        let others = Vec::from_iter(query.split('&').filter(|pair| !pair.is_empty() && !pair.starts_with("since=")));
        let since = query.split('&').find_map(|pair| pair.strip_prefix("since="));
        let versions = since.and_then(|since| since.strip_prefix(VERSION_MARK)?.split_once('-'));

        WantedPage {
            path: if others.is_empty() { path.to_owned() } else { format!("{path}?{}", others.join("&")) },
            page_version: versions.map(|(_, page)| page).or(since).map(str::to_owned),
            leads_version: versions.map(|(leads, _)| leads.to_owned()),
        }
    }

    /// The path that the node answers with `204 No Content` if its page is still the same.
    pub(super) fn path_with_version(&self) -> String {
        let Some(version) = &self.page_version else { return self.path.clone() };
        let separator = if self.path.contains('?') { '&' } else { '?' };
        format!("{}{separator}since={version}", self.path)
    }

    pub(super) fn is_forks(&self) -> bool {
        self.path.split('?').next() == Some("forks")
    }
}
