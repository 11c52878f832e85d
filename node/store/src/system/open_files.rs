//! How many files a store keeps open.

use std::sync::OnceLock;

/// fjall does not work with fewer files.
const MIN_TABLES: usize = 10;

/// Set if the system allows this process fewer descriptors than it wants.
static REDUCED: OnceLock<MaxOpenFiles> = OnceLock::new();

#[derive(Clone, Copy, Debug)]
pub struct MaxOpenFiles {
    /// Table files of the index. A closed one must be opened again for each read that is not in the cache.
    pub(crate) tables: usize,
    /// Files of blocks, and as many of undo data.
    pub(crate) flat_files: usize,
}

impl MaxOpenFiles {
    pub const WANTED: Self = Self { tables: 256, flat_files: 32 };

    /// The limits where descriptors are scarce. `share` says how many a part gets if it wants a certain number.
    pub fn reduced(share: impl Fn(usize) -> usize) -> Self {
        Self { tables: share(Self::WANTED.tables).max(MIN_TABLES), flat_files: share(Self::WANTED.flat_files) }
    }

    pub fn total(self) -> usize {
        self.tables + 2 * self.flat_files
    }

    /// Applies these limits to every store of this process. Only the first call counts.
    pub fn enforce(self) {
        REDUCED.get_or_init(|| self);
    }

    pub(crate) fn allowed() -> Self {
        REDUCED.get().copied().unwrap_or(Self::WANTED)
    }
}
