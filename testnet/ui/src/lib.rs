//! The stage: the page that shows a whole network, and the state behind it. A network of real processes drives it, and
//! so does a simulated one.
//!
//! **Forbids** to know where the network is: sockets, processes, files and clocks. Whoever owns the network feeds the
//! [`view_model::ViewModel`] with what the nodes tell, gives its events to the page, and carries out the page's
//! controls.
//!
//! Scenes and missions belong to the course, but they are here, in the folder `page/course`. A plug-in mechanism would
//! need five extension points with one user each.
//!
//! A module imports only from those above it in this table:
//!
//! | module | content |
//! |---|---|
//! | [`model`] | the JSON that the page gets |
//! | [`view_model`] | what the page shows, as state |
//! | [`scripts`] | prepares the scripts for a browser: one by one, or joined |
//! | [`page`] | HTML, scripts and styles |

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

pub mod model;
pub mod page;
pub mod scripts;
pub mod view_model;
