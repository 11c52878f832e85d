//! The playground: its functions, its scripts, and the packed page in a browser.

mod browser;
mod calls;
mod lecture;
mod missions;
mod released;
mod scripts;
