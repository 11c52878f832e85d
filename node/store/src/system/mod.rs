//! What the operating system does to a store: it refuses calls, limits the open files, and ends the process.
//!
//! | module | what |
//! |---|---|
//! | [`refusal`] | tells a refusal by the system from damage |
//! | [`open_files`] | how many files a store keeps open |
//! | [`failpoint`] | lets a test kill the process or fail a write |

pub mod failpoint;
pub mod open_files;
pub mod refusal;
