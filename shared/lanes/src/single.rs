//! SHA-256 of one message, which cannot be spread over lanes.
//!
//! On a processor without instructions for SHA-256, ring's assembly is much faster than sha2's portable code. But ring is
//! too large for a browser, so a program chooses it with the feature `assembly`. The node does, because TLS needs
//! ring anyway. With those instructions, ring is slightly slower than sha2.

use std::fmt;

#[cfg(feature = "assembly")]
use ring::digest::{Context, SHA256};
#[cfg(not(feature = "assembly"))]
use sha2::{Digest, Sha256 as Context};

#[derive(Clone)]
pub(crate) struct Engine(Context);

impl Engine {
    pub fn new() -> Self {
        cfg_select! {
            feature = "assembly" => Self(Context::new(&SHA256)),
            _ => Self(Context::new()),
        }
    }

    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    pub fn finish(self) -> [u8; 32] {
        cfg_select! {
            feature = "assembly" => self.0.finish().as_ref().try_into().expect("SHA-256 has 32 bytes"),
            _ => self.0.finalize().into(),
        }
    }
}

impl fmt::Debug for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Engine").finish_non_exhaustive()
    }
}
