//! The totals that a call has read or begun. They stay decoded, so that several records share one read and one write.

use crate::layout::Layout;
use crate::totals::Totals;
use json::{Cache, Missing};
use std::rc::Rc;

/// Only the first entry may take more memory, and keeps it for the next call.
const MAX_BYTES: usize = 16 << 10;
/// No entry is added once all would exceed this size if they were as large as the last.
const MAX_TOTAL_BYTES: usize = 6 << 20;
/// The cache holds all hopping windows of a record, for several groups. Otherwise each record would read and write them all.
const SLOTS: usize = 1 << 14;

/// The totals of a group from a start time on. `T` is what their kind of window stores with them.
pub struct Entry<T> {
    /// In the state.
    pub key: Vec<u8>,
    pub totals: Totals,
    pub extra: T,
    pub changed: bool,
}

impl<T> Entry<T> {
    /// Whether the entry is too large for an index. `base` is its memory without the group and the parts of records.
    #[inline(always)]
    fn is_too_large(&self, index: usize, base: usize) -> bool {
        let parts = self.totals.capacity();
        index > 0 && (parts > MAX_BYTES || index * (base + parts + 2 * self.key.capacity()) > MAX_TOTAL_BYTES)
    }
}

pub struct Open<T> {
    pub layout: Rc<Layout>,
    entries: Cache<Entry<T>, SLOTS>,
    /// See `Entry::is_too_large`.
    base_bytes: usize,
}

impl<T: Default> Open<T> {
    pub fn new(layout: &Rc<Layout>) -> Self {
        let base_bytes = size_of::<Entry<T>>() + Totals::base_capacity(layout);
        Open { layout: layout.clone(), entries: Cache::default(), base_bytes }
    }

    /// Returns the index of an entry.
    #[inline(always)]
    pub fn find(&self, group: &[u8], start: i64) -> Result<usize, Missing> {
        self.entries.find(group, start)
    }

    /// Adds the entry that `find` has missed. It takes the key and leaves a spare buffer. The caller sets `totals` and `extra`.
    #[inline(always)]
    pub fn add(&mut self, missing: Missing, group: &[u8], start: i64, key: &mut Vec<u8>) -> usize {
        let new = || Entry { key: Vec::new(), totals: Totals::new(&self.layout), extra: T::default(), changed: false };
        let index = self.entries.add(missing, group, start, new);
        let entry = self.entries.value(index);
        std::mem::swap(key, &mut entry.key);
        entry.changed = false;
        index
    }

    #[inline(always)]
    pub fn entry(&mut self, index: usize) -> &mut Entry<T> {
        self.entries.value(index)
    }

    /// Whether `close` must precede the next record, now that this entry has been used.
    #[inline(always)]
    pub fn is_full(&mut self, index: usize) -> bool {
        self.entries.is_full() || self.entries.value(index).is_too_large(index, self.base_bytes)
    }

    /// Removes all entries, and passes those that have changed to `store`, with their groups.
    #[inline(always)]
    pub fn close(&mut self, mut store: impl FnMut(&[u8], &Entry<T>)) {
        let mut index = 0;
        self.entries.clear(|group, _, entry| {
            if entry.changed {
                store(group, entry);
            }
            if entry.is_too_large(index, self.base_bytes) {
                (entry.key, entry.totals) = (Vec::new(), Totals::new(&self.layout));
            }
            index += 1;
        });
    }
}
