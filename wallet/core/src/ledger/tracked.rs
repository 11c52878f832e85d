//! A list that knows how it differs from its stored copy, so that storing it costs only what has changed.

use core::ops::Deref;
use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// A patch appends at most this many items, because decoding has a size limit.
const MAX_APPENDED: usize = 50_000;

#[derive(Clone, Debug)]
pub(super) struct Tracked<T> {
    items: Vec<T>,
    /// The stored copy begins with this many of the items, except for those in `replaced`.
    kept: usize,
    replaced: BTreeSet<usize>,
}

/// Turns the stored copy of a list into the current list.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Patch<'a, T: Clone> {
    kept: usize,
    replaced: Vec<(usize, T)>,
    appended: Cow<'a, [T]>,
}

impl<T> Default for Tracked<T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

impl<T> From<Vec<T>> for Tracked<T> {
    fn from(items: Vec<T>) -> Self {
        Tracked { items, kept: 0, replaced: BTreeSet::new() }
    }
}

impl<T> Deref for Tracked<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.items
    }
}

impl<T: Clone> Tracked<T> {
    pub(super) fn extend(&mut self, items: impl IntoIterator<Item = T>) {
        self.items.extend(items);
    }

    pub(super) fn split_off(&mut self, index: usize) -> Vec<T> {
        self.kept = self.kept.min(index);
        self.items.split_off(index)
    }

    /// Removes and returns the matching items. The last items fill the holes, so that the others keep their indices.
    pub(super) fn extract(&mut self, matches: impl Fn(&T) -> bool) -> Vec<T> {
        let mut extracted = Vec::new();
        for index in (0..self.items.len()).rev() {
            if matches(&self.items[index]) {
                extracted.push(self.items.swap_remove(index));
                self.kept = self.kept.min(self.items.len());
                if index < self.kept {
                    self.replaced.insert(index);
                }
            }
        }
        extracted
    }

    /// How many patches the changes take.
    pub(super) fn patch_count(&self) -> usize {
        (self.items.len() - self.kept).div_ceil(MAX_APPENDED).max(1)
    }

    /// A patch beyond the count changes nothing.
    pub(super) fn patch(&self, number: usize) -> Patch<'_, T> {
        let kept = self.items.len().min(self.kept + number * MAX_APPENDED);
        let end = self.items.len().min(kept + MAX_APPENDED);
        let replaced = self.replaced.range(..self.kept).filter(|_| number == 0);
        let replaced = replaced.map(|index| (*index, self.items[*index].clone())).collect();
        Patch { kept, replaced, appended: Cow::Borrowed(&self.items[kept..end]) }
    }

    /// `None` if the patch belongs to another list.
    pub(super) fn replay(&mut self, patch: Patch<'_, T>) -> Option<()> {
        if patch.kept > self.items.len() {
            return None;
        }

        self.items.truncate(patch.kept);
        for (index, item) in patch.replaced {
            *self.items.get_mut(index)? = item;
        }
        self.items.append(&mut patch.appended.into_owned());
        Some(())
    }

    /// Records that the stored copy has all items, or none.
    pub(super) fn set_stored(&mut self, is_stored: bool) {
        self.kept = if is_stored { self.items.len() } else { 0 };
        self.replaced.clear();
    }
}
