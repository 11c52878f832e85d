//! The consensus rules: examples, and vectors from Bitcoin.

mod asert;
mod bitcoin_headers;
mod rules;
