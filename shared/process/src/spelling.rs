//! Which known word a mistyped one means. A wrong guess misleads, so these rules rather find none.

/// A typed word means a known one if it has at most one typing mistake in this many letters of the known one.
const LETTERS_PER_MISTAKE: usize = 3;

/// Fewer letters begin too many words.
const SHORTEST_BEGINNING: usize = 3;

/// Whether a typed word is the known one with a typo, or its beginning.
pub(crate) fn may_mean(typed: &str, known: &str) -> bool {
    let is_beginning = typed.len() >= SHORTEST_BEGINNING && known.starts_with(typed);
    is_beginning || nearest(typed, [known].into_iter()).is_some()
}

/// The word that was meant by a mistyped one, such as `rpcuser`, `rpc_user` or `lissten`.
pub fn nearest<'a>(typed: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let typed = typed.to_lowercase().replace('_', "-");
    let mistakes = |word: &str| strsim::osa_distance(&typed, word);

    // A word of twice the length is too different anyway, and comparing a long text would take seconds.
    let known = known.filter(|word| typed.chars().count() <= 2 * word.len());
    let nearest = known.min_by_key(|word| (mistakes(word), *word))?;
    (LETTERS_PER_MISTAKE * mistakes(nearest) <= nearest.len()).then_some(nearest)
}
