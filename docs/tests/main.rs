//! What the command lines of all programs and the script `docs/build` do. `../style` has the checks of prose.

mod command_lines;
mod site;
