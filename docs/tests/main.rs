//! Compares the book with the programs and the source. `../style` has the checks of style.

mod architecture;
mod book;
mod checks;
mod command_lines;
mod examples;
mod manifests;
mod reference;
mod site;
