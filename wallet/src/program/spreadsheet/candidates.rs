//! A column that may hold the recipients or the amounts, and the choice among such columns.

pub struct Column<'a> {
    pub index: usize,
    pub heading: &'a str,
    /// Without the empty ones.
    pub cells: Vec<&'a str>,
}

impl Column<'_> {
    pub fn has(&self, is_such: impl Fn(&str) -> bool) -> bool {
        self.cells.iter().any(|cell| is_such(cell))
    }
}

/// Whether a heading names a role.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub enum Fit {
    RuledOut,
    Unknown,
    Possible,
    Plain,
}

/// A plain heading decides, unless that of another candidate could mean the same.
pub fn decide<'a>(
    mut all: Vec<&'a Column>,
    fit: fn(&Column) -> Fit,
    role: &str,
) -> Result<Option<&'a Column<'a>>, String> {
    if all.iter().any(|column| fit(column) == Fit::Plain) {
        all.retain(|column| fit(column) >= Fit::Possible);
    }
    let [Column { heading: one, .. }, Column { heading: other, .. }, ..] = all[..] else { return Ok(all.pop()) };
    Err(format!("both '{one}' and '{other}' may be the {role}: call the right one '{role}', and the other 'note'"))
}
