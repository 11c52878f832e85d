//! The steps that need several parts of the node, as methods of [`Node`](crate::node::Node).
//!
//! A handler asks the parts what to do, changes the chain or the mempool, and sends what the parts return. It keeps no
//! state of its own.
//!
//! | file | what |
//! |---|---|
//! | `connections` | a peer connects, shakes hands, and leaves |
//! | `headers` | headers enter the index |
//! | `compact` | a compact block becomes a whole one |
//! | `blocks` | a block is checked, stored and relayed |
//! | `transactions` | a transaction enters the mempool |
//! | `requests` | a peer gets what it asked for |
//! | `operator` | the operator adds, bans and lists peers |

mod blocks;
mod compact;
mod connections;
mod headers;
mod operator;
mod requests;
mod transactions;
