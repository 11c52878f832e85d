//! Hashing for proof of work: kernels that try nonces, and the engine that keeps all cores busy with them.
//!
//! It **forbids** itself all knowledge of blocks, transactions and networks. It knows only 80-byte headers and 32-byte
//! targets, so any miner can use it. It also opens no files and no sockets.
//!
//! The engine is here because both the miner and the node (`--mine`) need it, and the node must not import the miner's
//! program. A third crate would forbid nothing. With one crate, the benchmark can also compare the engine with a bare
//! kernel.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`sha256`] | constants and the portable compression function |
//! | [`prepared`] | what a kernel gets: everything about a header that does not depend on its nonce, computed once |
//! | [`work`] | what to hash: [`Work`], [`Job`], [`CoinbaseWork`] |
//! | `start` | the part of the second block's compression that does not depend on the nonce |
//! | `candidates` | finds the hits among a kernel's candidates |
//! | `bound` | the fewest cycles that a hash can take on this processor |
//! | `double_hash` | the double hash with every shortcut, as a macro over a kernel's operations |
//! | `orders` | the loop over nonces and versions: one hash after the other, or overlapped |
//! | `timing` | times kernels for a moment |
//! | [`scalar`] | the portable kernel, one nonce at a time |
//! | [`sha2_crate`] | the sha2 crate's compression function, to compare our own kernels with |
//! | `avx2` | eight nonces in a vector (x86-64) |
//! | `avx512` | sixteen nonces in a vector (x86-64) |
//! | `sha_ni` | the SHA-256 instructions of x86-64 |
//! | `aarch64` | the SHA-256 instructions of ARM |
//! | [`kernel`] | the list of all kernels, and the choice of the fastest |
//! | [`engine`] | threads, jobs, rate limit, pause, counters |
//! | `nonce_search` | the lowest nonce of one header: [`NonceSearch`] |
//!
//! To support another instruction set, add a file like `scalar` and a line in [`kernel::all`]. Only the kernels' files
//! are `unsafe`, for two reasons. They call functions that are compiled for instructions which not every processor has,
//! after checking that this one has them. And they read memory into vectors.

#[macro_use]
mod double_hash;
#[macro_use]
mod orders;

#[cfg(target_arch = "aarch64")]
pub mod aarch64;
#[cfg(target_arch = "x86_64")]
pub mod avx2;
#[cfg(target_arch = "x86_64")]
pub mod avx512;
mod bound;
mod candidates;
pub mod engine;
pub mod kernel;
mod nonce_search;
pub mod prepared;
pub mod scalar;
pub mod sha256;
pub mod sha2_crate;
#[cfg(target_arch = "x86_64")]
pub mod sha_ni;
mod start;
mod timing;
pub mod work;

pub use engine::schedule::chance;
pub use engine::{Engine, EngineConfig, EngineError, Found};
pub use nonce_search::NonceSearch;
pub use prepared::{Hit, Kernel, Prepared};
pub use work::{BIP_320_MASK, CoinbaseWork, Job, Report, Work};
