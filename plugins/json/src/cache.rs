//! Holds what a call has read from the state, so that several records share one read and one write.

use wasmill::bytes::equal;

struct Entry<T> {
    name: Vec<u8>,
    number: i64,
    slot: usize,
    value: T,
}

/// Values by a name and a number. `SLOTS` is a power of two, and four times the number of entries.
pub struct Cache<T, const SLOTS: usize = 1024> {
    /// Those after the first `used` only keep their memory.
    entries: Vec<Entry<T>>,
    used: usize,
    /// A hash table with linear probing. A slot has the index of an entry plus one, or zero.
    slots: Box<[u16; SLOTS]>,
}

/// The first slot for an entry that is missing.
#[derive(Clone, Copy)]
pub struct Missing(usize);

impl<T, const SLOTS: usize> Default for Cache<T, SLOTS> {
    fn default() -> Self {
        Cache { entries: Vec::new(), used: 0, slots: Box::new([0; SLOTS]) }
    }
}

impl<T, const SLOTS: usize> Cache<T, SLOTS> {
    /// Returns the index of a value.
    #[inline(always)]
    pub fn find(&self, name: &[u8], number: i64) -> Result<usize, Missing> {
        let first = (hash(name, number) >> (64 - SLOTS.ilog2())) as usize;
        let mut slot = first;
        while let Some(index) = usize::from(self.slots[slot]).checked_sub(1) {
            if self.entries[index].number == number && equal(&self.entries[index].name, name) {
                return Ok(index);
            }
            slot = (slot + 1) % SLOTS;
        }
        Err(Missing(first))
    }

    /// Adds the entry that `find` has missed. Its value is an earlier one or a result of `new`, and the caller replaces it.
    #[inline(always)]
    pub fn add(&mut self, Missing(mut slot): Missing, name: &[u8], number: i64, new: impl FnOnce() -> T) -> usize {
        while self.slots[slot] != 0 {
            slot = (slot + 1) % SLOTS;
        }
        let index = self.used;
        if index == self.entries.len() {
            self.grow(new);
        }
        let entry = &mut self.entries[index];
        name.clone_into(&mut entry.name);
        (entry.number, entry.slot) = (number, slot);
        self.used += 1;
        self.slots[slot] = u16::try_from(self.used).expect("a full cache is cleared");
        index
    }

    #[cold]
    fn grow(&mut self, new: impl FnOnce() -> T) {
        self.entries.push(Entry { name: Vec::new(), number: 0, slot: 0, value: new() });
    }

    #[inline(always)]
    pub fn value(&mut self, index: usize) -> &mut T {
        &mut self.entries[index].value
    }

    /// Whether `clear` must precede the next record, which may add up to five entries.
    #[inline(always)]
    pub fn is_full(&self) -> bool {
        self.used + 6 >= SLOTS / 4
    }

    /// Removes all entries, and passes each to `last`.
    #[inline(always)]
    pub fn clear(&mut self, mut last: impl FnMut(&[u8], i64, &mut T)) {
        for entry in &mut self.entries[..std::mem::take(&mut self.used)] {
            last(&entry.name, entry.number, &mut entry.value);
            self.slots[entry.slot] = 0;
        }
    }
}

/// Names can be made to collide. The limit on the entries bounds the cost of that.
#[inline(always)]
fn hash(mut name: &[u8], number: i64) -> u64 {
    let mix = |hash: u64, word: u64| (hash.rotate_left(23) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut hash = mix(0, number as u64);
    while let Some((word, rest)) = name.split_first_chunk() {
        (hash, name) = (mix(hash, u64::from_le_bytes(*word)), rest);
    }
    let rest = match (name.first_chunk(), name.last_chunk()) {
        (Some(first), Some(last)) => u64::from(u32::from_le_bytes(*first)) << 32 | u64::from(u32::from_le_bytes(*last)),
        _ => name.iter().fold(0, |word, &c| word << 8 | u64::from(c)),
    };
    mix(hash, rest)
}
