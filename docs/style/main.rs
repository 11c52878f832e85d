//! What CONTRIBUTING.md asks for, and neither rustfmt nor clippy can see.
//!
//! `.ci/run style` runs these checks. `cargo test --workspace` leaves them out, so a student's experiment passes it.

mod code;
mod crates;
mod files;
mod layers;
mod manifests;
mod pages;
