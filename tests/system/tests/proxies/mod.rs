//! A node and other people's proxies.

mod reverse;
mod socks;
