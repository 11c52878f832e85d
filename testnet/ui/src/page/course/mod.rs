//! The HTML of the course: what the page needs for teaching, and not for showing a network.

pub mod class;
pub mod demos;
pub mod lecture;
pub mod missions;
