//! Questions to the owner, and passphrases. Questions go to standard error, so that standard output contains only results.
//!
//! Secrets are erased from memory after use. Until the process ends, parts of these may remain: a passphrase that was
//! corrected while typing, a BIP 39 passphrase with accents in `restore` or `sweep`, and on Windows any typed or piped
//! secret.

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::env;
use std::io::{self, IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use tally_process::lines::{self, draw};
use tally_process::secrets::{NotUtf8, TypedSecret, unbuffered_input};
use tally_process::system::is_input_waiting;
use tally_wallet_core::keys::{Words, hide_in_debug};
use tally_wallet_library::files::wallet_file::Passphrase;
use zeroize::Zeroizing;

use super::formats::first_line;
use super::{Notices, ProgramError};

const PASSPHRASE_VARIABLE: &str = "TALLY_PASSPHRASE";
/// For `wallet passphrase`.
const NEW_PASSPHRASE_VARIABLE: &str = "TALLY_NEW_PASSPHRASE";
const ATTEMPTS: usize = 3;

/// Linux passes on this many bytes of a line that is typed or pasted, and drops the rest without a word.
const LINE_BYTES: usize = 4095;

/// The lines of a paste come together. Over a slow connection there may be a pause like this between them.
const PASTE_PAUSE: Duration = Duration::from_millis(300);

#[derive(Debug, thiserror::Error)]
pub enum PromptError {
    #[error("there is no terminal to ask for {what}: {instead}")]
    NoTerminal { what: &'static str, instead: &'static str },
    #[error("there is no terminal to ask for the passphrase: {instead}")]
    NoPassphrase { instead: &'static str },
    #[error("the two answers differ every time")]
    Different,
    #[error("an empty passphrase protects nothing; to leave the file unencrypted, use {option}")]
    Empty { option: &'static str },
    #[error(transparent)]
    NotUtf8(#[from] NotUtf8),
    #[error("the terminal cut the answer after {LINE_BYTES} bytes: shorten it, or give it in a file")]
    Cut,
    #[error("cannot read the answer: {0}")]
    Io(#[from] io::Error),
}

/// Where the passphrase comes from: the file on the command line, else the environment, else the terminal.
#[derive(Clone)]
pub struct PassphraseSource {
    file: Option<PathBuf>,
    /// The passphrase in that file, if it is a pipe. A second wallet cannot read it again.
    piped: Rc<OnceCell<Zeroizing<String>>>,
    /// What was typed for each wallet. A command that opens a wallet several times asks once.
    typed: Rc<RefCell<BTreeMap<PathBuf, Zeroizing<String>>>>,
    notices: Notices,
}

hide_in_debug!(PassphraseSource);

impl PassphraseSource {
    pub fn new(file: Option<PathBuf>, notices: &Notices) -> PassphraseSource {
        PassphraseSource { file, piped: Rc::default(), typed: Rc::default(), notices: notices.clone() }
    }

    pub fn existing(&self, wallet: &Path) -> Result<Passphrase, ProgramError> {
        self.read_or_ask(wallet, "give --passphrase-file FILE, or set TALLY_PASSPHRASE")
    }

    /// `instead` says how to give it without a terminal.
    pub fn read_or_ask(&self, wallet: &Path, instead: &'static str) -> Result<Passphrase, ProgramError> {
        if let Some(passphrase) = self.without_asking()? {
            return Ok(passphrase);
        }
        if let Some(typed) = self.typed.borrow().get(wallet) {
            return Ok(Passphrase::new(typed.clone()));
        }
        let typed = ask_secret(&format!("Passphrase of {}: ", wallet.display()), instead)?;
        if !typed.is_utf8() {
            self.notices.warning(
                "this terminal does not send UTF-8, so the passphrase loses letters. It opens only a wallet that was \
                 encrypted on such a terminal: give that a new one with `wallet passphrase`",
            );
        }

        let typed = typed.into_existing();
        self.typed.borrow_mut().insert(wallet.to_owned(), typed.clone());
        Ok(Passphrase::new(typed))
    }

    /// Forgets a wrong passphrase, so that the next attempt asks again.
    pub fn forget(&self, wallet: &Path) {
        self.typed.borrow_mut().remove(wallet);
    }

    /// A passphrase for a new wallet. If it is typed, then twice.
    pub fn new_one(&self) -> Result<Passphrase, ProgramError> {
        let instead = "give --passphrase-file FILE, set TALLY_PASSPHRASE, or choose --no-passphrase";
        choose(self.without_asking()?, "A passphrase for the new wallet", instead, "--no-passphrase")
    }

    /// The passphrase, if no question is needed.
    pub fn without_asking(&self) -> Result<Option<Passphrase>, ProgramError> {
        let Some(path) = &self.file else {
            return Ok(variable(PASSPHRASE_VARIABLE, &self.notices).map(Passphrase::new));
        };
        if let Some(piped) = self.piped.get() {
            return Ok(Some(Passphrase::new(piped.clone())));
        }

        let line = first_line(path, &self.notices)?;
        if !path.is_file() {
            self.piped.get_or_init(|| line.clone());
        }
        Ok(Some(Passphrase::new(line)))
    }
}

/// An empty variable counts as unset.
fn variable(name: &str, notices: &Notices) -> Option<Zeroizing<String>> {
    let value = env::var(name);
    if let Err(env::VarError::NotUnicode(_)) = value {
        notices.warning(format_args!("{name} is ignored, because it is not UTF-8"));
    }
    value.ok().filter(|text| !text.is_empty()).map(Zeroizing::new)
}

/// A new passphrase for an existing wallet: from `file`, the environment or the terminal.
pub fn next_passphrase(file: Option<&Path>, notices: &Notices) -> Result<Passphrase, ProgramError> {
    let known = match file {
        Some(path) => Some(first_line(path, notices)?),
        None => variable(NEW_PASSPHRASE_VARIABLE, notices),
    };
    let instead = "give --new-passphrase-file FILE, or set TALLY_NEW_PASSPHRASE";
    choose(known.map(Passphrase::new), "The new passphrase", instead, "--remove")
}

fn choose(
    known: Option<Passphrase>,
    what: &str,
    instead: &'static str,
    option_for_none: &'static str,
) -> Result<Passphrase, ProgramError> {
    let passphrase = match known {
        Some(passphrase) => passphrase,
        None => Passphrase::new(ask_secret_twice(what, instead, SecretAge::New)?),
    };
    if passphrase.is_empty() {
        return Err(PromptError::Empty { option: option_for_none }.into());
    }
    Ok(passphrase)
}

/// Only a secret that exists already may lose letters on a terminal without UTF-8.
#[derive(Clone, Copy, Debug)]
pub enum SecretAge {
    New,
    Existing,
}

/// Asks twice for a secret that cannot be checked, and again if the answers differ. An empty answer is accepted at once.
pub fn ask_secret_twice(what: &str, instead: &'static str, age: SecretAge) -> Result<Zeroizing<String>, PromptError> {
    for attempt in 1..=ATTEMPTS {
        let first = ask_secret(&format!("{what}: "), instead)?;
        let first = match age {
            SecretAge::New => first.into_new()?,
            SecretAge::Existing => first.into_existing(),
        };

        if first.is_empty() || ask_secret("Again: ", instead)?.into_existing() == first {
            return Ok(first);
        }
        // Ask at least once more before giving up: somebody who continues to type the secret into the shell leaves it in the shell's history.
        if attempt < ATTEMPTS {
            lines::say("The answers differ. Please try again.");
        }
    }
    Err(PromptError::Different)
}

fn ask_secret(question: &str, instead: &'static str) -> Result<TypedSecret, PromptError> {
    if !is_interactive() {
        return Err(PromptError::NoPassphrase { instead });
    }
    Ok(TypedSecret::ask(question)?)
}

/// Asks for a line that is visible on the screen.
pub fn ask_line(question: &str, what: &'static str, instead: &'static str) -> Result<Zeroizing<String>, PromptError> {
    if !is_interactive() {
        return Err(PromptError::NoTerminal { what, instead });
    }
    lines::draw(question);
    read_line()
}

/// The next line of standard input, with its line break; empty at the end.
fn read_line() -> Result<Zeroizing<String>, PromptError> {
    let line = read_line_as_bytes()?;
    let error = match str::from_utf8(&line) {
        _ if line.trim_ascii_end().len() >= LINE_BYTES => PromptError::Cut,
        Ok(text) => return Ok(Zeroizing::new(text.to_owned())),
        Err(_) => io::Error::other("this terminal does not send UTF-8: leave out the accents").into(),
    };

    // The shell would take the rest of a paste for commands, and keep them in its history.
    while is_input_waiting(PASTE_PAUSE) && !read_line_as_bytes()?.is_empty() {}
    Err(error)
}

fn read_line_as_bytes() -> io::Result<Zeroizing<Vec<u8>>> {
    let mut line = Zeroizing::new(Vec::with_capacity(LINE_BYTES + 1));

    #[allow(clippy::unbuffered_bytes, reason = "a buffer would keep the recovery phrase")]
    for byte in unbuffered_input()?.bytes().take(LINE_BYTES + 1) {
        line.push(byte?);
        if line.ends_with(b"\n") {
            break;
        }
    }
    Ok(line)
}

/// Asks unless the owner has agreed already. Everything except yes means no: then `undone` says what did not happen.
pub fn agree(question: &str, has_agreed: bool, undone: &'static str) -> Result<(), ProgramError> {
    if has_agreed {
        return Ok(());
    }
    let instead = "use --yes to continue without a question";
    let answer = ask_line(&format!("{question} [y/N] "), "your consent", instead)?;
    match answer.trim().to_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(ProgramError::Declined { undone }),
    }
}

/// Asks for one of two words. The beginning of a word is enough, and there is no default.
pub fn ask_either(question: &str, words: [&'static str; 2]) -> Result<&'static str, ProgramError> {
    let instead = "use `wallet retry ORDER` or --again, with --yes";
    for _ in 0..ATTEMPTS {
        let answer =
            ask_line(&format!("{question} [{}] ", words.join("/")), "your choice", instead)?.trim().to_lowercase();
        if let Some(word) = words.into_iter().find(|word| !answer.is_empty() && word.starts_with(&answer)) {
            return Ok(word);
        }
    }
    Err(ProgramError::Usage { problem: format!("nothing was sent: answer {}", words.join(" or ")) })
}

/// Shows the risks and asks whether to continue.
pub fn accept_risks(notices: &Notices, risks: &[String], yes: bool, undone: &'static str) -> Result<(), ProgramError> {
    risks.iter().for_each(|risk| notices.warning(risk));
    agree("Continue anyway?", risks.is_empty() || yes, undone)
}

/// Whether somebody can answer: both the question and the answer need a terminal.
fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

const MOST_WORDS: usize = 24;

/// Asks for the words, and reads until they are complete. The shell would take the rest of a paste for commands, and keep the words in its history.
pub fn ask_words(instead: &'static str) -> Result<Zeroizing<String>, PromptError> {
    let mut line = ask_line("The recovery phrase, on one line or several: ", "the recovery phrase", instead)?;
    let mut text = Zeroizing::new(String::with_capacity(4096));
    let mut is_typed_in_parts = false;
    loop {
        text.push_str(&line);
        if line.is_empty() || !is_input_waiting(PASTE_PAUSE) {
            // The first half of 24 words is a valid backup itself, once in sixteen times.
            let is_complete = Words::count(&text) >= MOST_WORDS || (!is_typed_in_parts && Words::parse(&text).is_ok());
            if line.trim().is_empty() || is_complete {
                return Ok(text);
            }
            draw(&format!("{} words so far. The next ones, or only Enter if these are all: ", Words::count(&text)));
            is_typed_in_parts = true;
        }
        line = read_line()?;
    }
}
