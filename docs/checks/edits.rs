//! Reads the `diff` blocks of the course, in which a learner replaces lines of the source.

use crate::markdown::Fence;

/// The page with the edits.
pub const PAGE: &str = "docs/src/change-a-rule.md";

#[derive(Debug)]
pub struct Edit {
    /// From the root of the repository.
    pub path: String,
    old: String,
    new: String,
}

impl Edit {
    /// `None` for a block of another kind.
    pub fn of(fence: &Fence) -> Option<Edit> {
        let (first, lines) = fence.lines.split_first().filter(|_| fence.info == "diff")?;
        let side = |sign| lines.iter().filter_map(|line| line.strip_prefix(sign)).collect::<Vec<_>>().join("\n");
        Some(Edit { path: first.strip_prefix("--- ")?.to_owned(), old: side('-'), new: side('+') })
    }

    /// The edited text of the file. The old lines must be there exactly once.
    pub fn apply(&self, source: &str) -> Result<String, String> {
        match source.matches(&self.old).count() {
            1 => Ok(source.replace(&self.old, &self.new)),
            count => Err(format!("{} has this line {count} times: {}", self.path, self.old)),
        }
    }
}
