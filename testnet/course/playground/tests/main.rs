//! The playground: its functions, without a browser.

mod calls;
mod lecture;
mod missions;
mod released;
