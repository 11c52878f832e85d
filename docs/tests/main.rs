//! The book, the manifests and the style of the code.

mod architecture;
mod book;
mod checks;
mod command_lines;
mod examples;
mod manifests;
mod node;
mod reference;
mod site;
mod tidy;
mod wallet;
