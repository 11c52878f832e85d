//! Helpers for reading text that comes from people or from peers. A first reader can skip them.
//!
//! | module | what |
//! |---|---|
//! | [`text`] | reads text files in the encodings that editors save |
//! | [`printable`] | makes text from the network safe to print |
//! | [`toml_mistake`] | says in one line where a TOML file is wrong |

pub mod printable;
pub mod text;
pub mod toml_mistake;
