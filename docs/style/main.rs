//! Checks the prose and the pictures, and what CONTRIBUTING.md asks for that neither rustfmt nor clippy can see.
//!
//! `.ci/run style` runs these checks. `cargo test --workspace` leaves them out, so a student's experiment passes it.
//! Only `help` and `reference` build `tally`.

mod architecture;
mod book;
mod catalogue;
mod checks;
mod code;
mod crates;
mod examples;
mod fields;
mod files;
mod help;
mod layers;
mod manifests;
mod pages;
mod reference;
mod unrun;
mod words;
