//! Three changes that move many files, and so cannot be one atomic rename.
//!
//! Each writes its state into the name of a directory. After a kill, the next start finds that name and finishes the
//! change. Earlier versions leave these names too, so they are part of the data directory's format.
//!
//! | module | what it does | its state on disk |
//! |---|---|---|
//! | [`replacement`] | replaces the index by a copy | `index/migration-copying`, `-copied`, `-moving` |
//! | [`set_aside`] | moves the store out of the way | `set-aside/moving` |
//! | [`takeover`] | replaces a snapshot's store by the verified one | `verify/index-checked`, `verify/index-moving` |

pub(crate) mod replacement;
pub(crate) mod set_aside;
pub mod takeover;

use super::config::StoreConfig;
use super::error::OpenError;
use super::identity::require_directories;

/// Finishes what an earlier process has decided and begun. Until then files may be missing.
pub(crate) fn finish_interrupted(config: &StoreConfig) -> Result<(), OpenError> {
    // First, because it is also the way out if `index` or `blocks` is a dead link.
    set_aside::finish(config)?;
    require_directories(&config.directory)?;

    takeover::finish(config)?;
    replacement::finish_in(&config.directory)
}
