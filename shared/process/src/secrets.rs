//! Asks for passwords on the terminal, without showing them. This is only for Tallystick's own programs.

use std::io::{self, Cursor};

use rpassword::{ConfigBuilder, read_password_with_config};
use zeroize::Zeroizing;

use crate::system::keyboard::read_hidden_keys;
pub use crate::system::keyboard::unbuffered_input;

/// A new secret would be another one than its owner believes.
#[derive(Debug, thiserror::Error)]
#[error(
    "this terminal does not send UTF-8, so letters would be lost: switch it to UTF-8, or type only ASCII characters"
)]
pub struct NotUtf8;

/// An answer to a hidden question.
pub struct TypedSecret {
    text: Zeroizing<String>,
    is_utf8: bool,
}

impl TypedSecret {
    /// Ctrl-C acts as anywhere else: it also ends the script that has started the program.
    pub fn ask(question: &str) -> io::Result<TypedSecret> {
        TypedSecret::from_keys(read_hidden_keys(question)?)
    }

    /// What arrives if somebody types `text` on a Latin-1 terminal. `None` if that lacks one of the letters.
    pub fn on_latin1_terminal(text: &str) -> Option<TypedSecret> {
        let mut keys = Zeroizing::new(Vec::with_capacity(text.len()));
        for letter in text.chars() {
            keys.push(u8::try_from(letter).ok()?);
        }
        TypedSecret::from_keys(keys).ok()
    }

    fn from_keys(keys: Zeroizing<Vec<u8>>) -> io::Result<TypedSecret> {
        let decoded = str::from_utf8(&keys);
        let is_utf8 = decoded.is_ok();

        // rpassword applies corrections and replaces invalid bytes. Existing wallets depend on how it does that. But it
        // leaves parts of the text in memory, so a plain answer does not pass through it.
        let text = match decoded {
            Ok(text) if !text.contains(char::is_control) => text.to_owned(),
            _ => read_password_with_config(
                ConfigBuilder::new().input_reader(Cursor::new(keys)).output_discard().build(),
            )?,
        };
        Ok(TypedSecret { text: Zeroizing::new(text), is_utf8 })
    }

    /// False if the text has lost letters.
    pub fn is_utf8(&self) -> bool {
        self.is_utf8
    }

    /// The text of a secret that the user has just chosen.
    pub fn into_new(self) -> Result<Zeroizing<String>, NotUtf8> {
        if self.is_utf8 { Ok(self.text) } else { Err(NotUtf8) }
    }

    /// The text of a secret that is in use, and may have lost the same letters when it was chosen.
    pub fn into_existing(self) -> Zeroizing<String> {
        self.text
    }
}
