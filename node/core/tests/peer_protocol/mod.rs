//! The peer protocol against scripted peers. Each test gives a real node the messages that a peer could send, and looks
//! at what the node sends.

mod batches;
mod compact;
mod connections;
mod fees;
mod filters;
mod finding;
mod gate;
mod gossip;
mod handshake;
mod headers;
mod inbound;
mod low_work;
mod misbehaviour;
mod packages;
mod push;
mod serving;
mod stale_tip;
mod sync;
mod transactions;
mod two_branches;
