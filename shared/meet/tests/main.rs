//! Finders on virtual time, with honest and hostile neighbours. The lab `routers` puts them behind all kinds of routers.

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

mod finding;
mod hostile;
mod net;
