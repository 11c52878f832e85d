//! The HTML of the views that explain one idea each.

pub mod first;
pub mod tales;
