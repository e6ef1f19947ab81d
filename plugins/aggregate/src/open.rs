//! The totals that a call has read or begun. They stay decoded, so that several records share one read and one write.

use crate::layout::Layout;
use crate::totals::Totals;
use std::rc::Rc;
use wasmill::bytes::equal;

const MAX_ENTRIES: usize = 255;
/// Totals that take more memory are stored after each record.
const MAX_BYTES: usize = 16 << 10;
const SLOT_BITS: u32 = 10;
const SLOTS: usize = 1 << SLOT_BITS;

/// The totals of a group from a start time on. `T` is what their kind of window stores with them.
pub struct Entry<T> {
    /// In the state.
    pub key: Vec<u8>,
    pub totals: Totals,
    pub extra: T,
    pub changed: bool,
    group: Vec<u8>,
    start: i64,
    slot: usize,
}

pub struct Open<T> {
    pub layout: Rc<Layout>,
    /// Those after the first `used` only keep their memory.
    entries: Vec<Entry<T>>,
    used: usize,
    /// A hash table with linear probing. A slot has the index of an entry plus one, or zero.
    slots: Box<[u8; SLOTS]>,
}

impl<T: Default> Open<T> {
    pub fn new(layout: &Rc<Layout>) -> Self {
        Open { layout: layout.clone(), entries: Vec::new(), used: 0, slots: Box::new([0; SLOTS]) }
    }

    /// Returns the index of an entry.
    #[inline(always)]
    pub fn find(&self, group: &[u8], start: i64) -> Option<usize> {
        self.probe(group, start).ok()
    }

    /// An error is the free slot for the entry.
    #[inline(always)]
    fn probe(&self, group: &[u8], start: i64) -> Result<usize, usize> {
        let mut slot = hash(group, start);
        while let Some(index) = usize::from(self.slots[slot]).checked_sub(1) {
            if self.entries[index].start == start && equal(&self.entries[index].group, group) {
                return Ok(index);
            }
            slot = (slot + 1) % SLOTS;
        }
        Err(slot)
    }

    /// Adds an entry that `find` does not find. It takes the key and leaves a spare buffer. The caller sets
    /// `totals` and `extra`.
    #[inline(always)]
    pub fn add(&mut self, group: &[u8], start: i64, key: &mut Vec<u8>) -> usize {
        let (index, slot) = (self.used, self.probe(group, start).expect_err("the totals are not open"));
        if index == self.entries.len() {
            self.grow();
        }
        let entry = &mut self.entries[index];
        std::mem::swap(key, &mut entry.key);
        group.clone_into(&mut entry.group);
        (entry.start, entry.slot, entry.changed) = (start, slot, false);
        self.used += 1;
        self.slots[slot] = self.used as u8;
        index
    }

    #[cold]
    fn grow(&mut self) {
        let (key, group, extra) = Default::default();
        let totals = Totals::new(&self.layout);
        self.entries.push(Entry { key, totals, extra, changed: false, group, start: 0, slot: 0 });
    }

    #[inline(always)]
    pub fn entry(&mut self, index: usize) -> &mut Entry<T> {
        &mut self.entries[index]
    }

    /// Whether `close` must precede the next record, now that this entry has been used.
    #[inline(always)]
    pub fn is_full(&self, index: usize) -> bool {
        self.used == MAX_ENTRIES || self.entries[index].totals.capacity() > MAX_BYTES
    }

    /// Removes all entries, and passes those that have changed to `store`.
    #[inline(always)]
    pub fn close(&mut self, mut store: impl FnMut(&Entry<T>)) {
        for entry in &mut self.entries[..std::mem::take(&mut self.used)] {
            if entry.changed {
                store(entry);
            }
            self.slots[entry.slot] = 0;
            if entry.totals.capacity() > MAX_BYTES {
                entry.totals = Totals::new(&self.layout);
            }
        }
    }
}

impl<T> Entry<T> {
    pub fn group(&self) -> &[u8] {
        &self.group
    }
}

/// Returns a slot. Groups can be made to collide, which `MAX_ENTRIES` keeps cheap.
#[inline(always)]
fn hash(mut group: &[u8], start: i64) -> usize {
    let mix = |hash: u64, word: u64| (hash.rotate_left(23) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut hash = mix(0, start as u64);
    while let Some((word, rest)) = group.split_first_chunk() {
        (hash, group) = (mix(hash, u64::from_le_bytes(*word)), rest);
    }
    let rest = match (group.first_chunk(), group.last_chunk()) {
        (Some(first), Some(last)) => u64::from(u32::from_le_bytes(*first)) << 32 | u64::from(u32::from_le_bytes(*last)),
        _ => group.iter().fold(0, |word, &c| word << 8 | u64::from(c)),
    };
    (mix(hash, rest) >> (64 - SLOT_BITS)) as usize
}
