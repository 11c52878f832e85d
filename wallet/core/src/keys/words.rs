//! The backup: 12 or 24 words of BIP 39, and the seed that follows from them.
//!
//! Reads words as people write them down: numbered, in rows or columns, with commas, without accents, cut to four letters as on steel plates, and in
//! any of the ten languages of BIP 39.
//!
//! Passphrases and extensions of the words have several spellings as well. Keyboards compose the same letter in different ways (`ë` is one character
//! on Linux and two on a Mac). Files may begin with a byte order mark or end with a space, and nobody sees either. The owner means the same text, but
//! a key derived from another spelling would differ.

use std::cmp::Reverse;
use std::mem;

use bip39::{Language, Mnemonic};
use tally_primitives::parsing::text::BYTE_ORDER_MARK;
use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;
use zeroize::Zeroizing;

hide_in_debug!(Words, Seed);

/// No message contains what was typed: it may be a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WordsError {
    #[error("a recovery phrase has 12, 15, 18, 21 or 24 words, not {count}")]
    Count { count: usize },
    #[error("word {position} is not in the BIP 39 list of words")]
    Unknown { position: usize },
    #[error("word {position} is not in the BIP 39 list of words: is it '{nearest}'?")]
    Misspelt { position: usize, nearest: &'static str },
    #[error("the checksum of the recovery phrase is wrong: a word is wrong, or two are swapped")]
    Checksum,
    #[error("the operating system returns no random numbers: {reason}")]
    NoRandomness { reason: String },
}

/// The words of a backup. They are erased from memory when dropped, and have no debugging text.
pub struct Words(Mnemonic);

impl Words {
    /// 12 words have 128 bits, and are as strong as the elliptic curve. 24 words have 256.
    pub fn generate(count: usize) -> Result<Words, WordsError> {
        let mut entropy = Zeroizing::new([0; 32]);
        let entropy = entropy.get_mut(..count * 4 / 3).ok_or(WordsError::Count { count })?;
        getrandom::fill(entropy).map_err(|error| WordsError::NoRandomness { reason: error.to_string() })?;
        Words::from_entropy(entropy)
    }

    /// The words for `entropy`: 16, 20, 24, 28 or 32 bytes.
    pub fn from_entropy(entropy: &[u8]) -> Result<Words, WordsError> {
        Mnemonic::from_entropy_in(Language::English, entropy)
            .map(Words)
            .map_err(|_| WordsError::Count { count: entropy.len() * 3 / 4 })
    }

    /// Reads words as people write them: on several lines, numbered, with commas, in capitals, cut to four letters. They are in the first language
    /// that knows them all and in which the checksum is right.
    pub fn parse(text: &str) -> Result<Words, WordsError> {
        let typed = split(text);
        if !matches!(typed.len(), 12 | 15 | 18 | 21 | 24) {
            return Err(WordsError::Count { count: typed.len() });
        }
        // The closest language: the number of words that it knows, and the position of the first unknown one.
        let mut closest = (0, Language::English, Some(0));
        for language in Language::ALL.iter().copied() {
            let found: Vec<Option<&str>> = typed.iter().map(|word| find(language, word)).collect();
            let unknown = found.iter().position(Option::is_none);
            if unknown.is_none()
                && let Ok(mnemonic) = Mnemonic::parse_in_normalized(language, &join(found.iter().copied().flatten()))
            {
                return Ok(Words(mnemonic));
            }
            let count = found.iter().flatten().count();
            if count > closest.0 {
                closest = (count, language, unknown);
            }
        }
        let (_, language, unknown) = closest;
        Err(match unknown {
            None => WordsError::Checksum,
            Some(index) => match nearest(language, &typed[index]) {
                Some(nearest) => WordsError::Misspelt { position: index + 1, nearest },
                None => WordsError::Unknown { position: index + 1 },
            },
        })
    }

    /// The number of words in a text, whether or not they are a backup.
    pub fn count(text: &str) -> usize {
        split(text).len()
    }

    /// The words on one line. Only for showing the backup to its owner, and for the encrypted file.
    pub fn reveal(&self) -> Zeroizing<String> {
        join(self.0.words())
    }

    /// `extension` is BIP 39's passphrase; empty if there is none.
    pub fn seed(&self, extension: &str) -> Seed {
        Seed(Zeroizing::new(self.0.to_seed(extension)))
    }

    /// The seed with an empty passphrase. It needs no Unicode tables, which a phone would have to download.
    pub fn seed_without_passphrase(&self) -> Seed {
        Seed(Zeroizing::new(self.0.to_seed_normalized("")))
    }
}

impl PartialEq for Words {
    fn eq(&self, other: &Words) -> bool {
        self.reveal() == other.reveal()
    }
}

/// The 64 bytes from which BIP 32 derives all keys.
pub struct Seed(Zeroizing<[u8; 64]>);

impl Seed {
    pub fn as_bytes(&self) -> &[u8; 64] {
        &self.0
    }
}

/// The first four letters are enough: in the lists of BIP 39 no two words share them.
const SHORT_LETTERS: usize = 4;

/// Room for a word of any list. A text that grows is moved in memory, and leaves copies of the secret behind.
const WORD_BYTES: usize = 64;

/// Splits a text into words as they are in the lists: in small letters, normalised. Everything that is not a letter separates words.
fn split(text: &str) -> Vec<Zeroizing<String>> {
    let empty = || Zeroizing::new(String::with_capacity(WORD_BYTES));
    let mut words = Vec::new();
    let (mut number, mut word) = (0_usize, empty());
    for letter in text.nfkd().flat_map(char::to_lowercase) {
        let is_chinese = ('\u{4e00}'..='\u{9fff}').contains(&letter);
        if letter.is_alphabetic() || is_combining_mark(letter) {
            word.push(letter);
            // People write Chinese words without spaces: each is a single character.
            if !is_chinese {
                continue;
            }
        }
        if !word.is_empty() {
            words.push((mem::take(&mut number), mem::replace(&mut word, empty())));
        }
        if let Some(digit) = letter.to_digit(10) {
            number = number.saturating_mul(10).saturating_add(digit as usize);
        }
    }
    if !word.is_empty() {
        words.push((number, word));
    }
    // Some cards number the words down their columns, but people type them line by line.
    let mut numbers: Vec<usize> = words.iter().map(|(number, _)| *number).collect();
    numbers.sort_unstable();
    if numbers.into_iter().eq(1..=words.len()) {
        words.sort_by_key(|(number, _)| *number);
    }
    words.into_iter().map(|(_, word)| word).collect()
}

fn join<'a>(words: impl Iterator<Item = &'a str> + Clone) -> Zeroizing<String> {
    let length = words.clone().map(|word| word.len() + 1).sum();
    let mut text = Zeroizing::new(String::with_capacity(length));
    for word in words {
        if !text.is_empty() {
            text.push(' ');
        }
        text.push_str(word);
    }
    text
}

/// The word of the list that `typed` stands for.
fn find(language: Language, typed: &str) -> Option<&'static str> {
    let list = language.word_list();
    if let Some(index) = language.find_word(typed) {
        return list.get(usize::from(index)).copied();
    }
    let mut fitting = list.iter().copied().filter(|word| matches_word(typed, word));
    fitting.next().filter(|_| fitting.next().is_none())
}

/// Whether `typed` is the word without its accents, or its beginning with or without them.
fn matches_word(typed: &str, word: &str) -> bool {
    let is_beginning = typed.chars().count() >= SHORT_LETTERS;
    if is_beginning && word.starts_with(typed) {
        return true;
    }
    let mut letters = word.chars().filter(|letter| !is_accent(*letter));
    typed.chars().all(|letter| letters.next() == Some(letter)) && (is_beginning || letters.next().is_none())
}

/// Accents of Latin letters. Japanese marks are different: they make another letter.
fn is_accent(letter: char) -> bool {
    ('\u{300}'..='\u{36f}').contains(&letter)
}

/// The most similar word. A short word with two mistakes is not recognisable.
fn nearest(language: Language, typed: &str) -> Option<&'static str> {
    let most_slips = match typed.chars().count() {
        0..=2 => 0,
        3..=6 => 1,
        7..=20 => 2,
        // No list has such a word, and comparing a long text with all words would take seconds.
        _ => return None,
    };
    let same_start = |word: &str| word.chars().zip(typed.chars()).take_while(|(one, other)| one == other).count();
    let slips = |word: &'static str| (strsim::osa_distance(typed, word), Reverse(same_start(word)), word);
    let (slips, _, word) = language.word_list().iter().copied().map(slips).min()?;
    (slips <= most_slips).then_some(word)
}

/// The text without a byte order mark, and without spaces around it.
pub fn without_margins(text: &str) -> &str {
    text.trim_start_matches(BYTE_ORDER_MARK).trim()
}

/// The spelling from which keys are derived: normalised like BIP 39 (NFKD), so that it is the same on every system.
pub fn normal_spelling(text: &str) -> Zeroizing<String> {
    collect(without_margins(text).nfkd(), text)
}

/// Other spellings that a wallet of an earlier version may have: those versions took a passphrase as it came.
pub fn earlier_spellings(text: &str) -> Vec<Zeroizing<String>> {
    let meant = without_margins(text);
    let spellings = [collect(text.chars(), text), collect(meant.nfc(), text), collect(meant.nfd(), text)];
    different(spellings, &normal_spelling(text))
}

fn different(spellings: [Zeroizing<String>; 3], known: &str) -> Vec<Zeroizing<String>> {
    let mut found = Vec::new();
    for spelling in spellings {
        if **spelling != *known && !found.contains(&spelling) {
            found.push(spelling);
        }
    }
    found
}

/// Spellings of an extension that earlier versions may have used: they counted a byte order mark and a space in its file as parts of it.
///
/// Accents need no other spelling, because BIP 39 normalises them.
pub fn earlier_extensions(text: &str) -> Vec<Zeroizing<String>> {
    let meant = without_margins(text);
    let spellings = [text.to_owned(), format!("{BYTE_ORDER_MARK}{meant}"), format!("{meant} ")];
    different(spellings.map(Zeroizing::new), meant)
}

fn collect(letters: impl Iterator<Item = char>, of: &str) -> Zeroizing<String> {
    // Room for what normalising adds. A text that grows is moved in memory, and leaves copies of the secret behind.
    let mut text = Zeroizing::new(String::with_capacity(4 * of.len()));
    letters.for_each(|letter| text.push(letter));
    text
}

#[cfg(test)]
mod tests;
