//! Lists of the entries of `sets`. An entry has an id, which is shorter than 128 bytes, and one byte of bits.

use crate::wire::Writer;
use wasmill::bytes::{contains_by_ending, equal};

/// The size above which an `Indexed` list is full.
const MAX_INDEXED: usize = 1024;
/// There are more than twice as many slots as the shortest entries need.
const SLOT_BITS: u32 = 10;
const SLOTS: usize = 1 << SLOT_BITS;
/// A list that gets fewer searches in a call does not repay building the slots.
const UNINDEXED: u32 = 8;

/// Yields each entry's offset, id and bits.
#[inline(always)]
pub fn all(list: &[u8]) -> impl Iterator<Item = (usize, &[u8], u8)> {
    let mut next = 0;
    std::iter::from_fn(move || {
        let start = next;
        let (id, bits) = (start < list.len()).then(|| at(list, start))?;
        next += id.len() + 2;
        Some((start, id, bits))
    })
}

/// The id and the bits of the entry at an offset.
#[inline(always)]
pub fn at(list: &[u8], start: usize) -> (&[u8], u8) {
    let end = start + 1 + usize::from(list[start]);
    (&list[start + 1..end], list[end])
}

/// The offset of the bits of the entry with an id.
#[inline(always)]
pub fn find(list: &[u8], id: &[u8]) -> Option<usize> {
    // A search for the id's bytes is several times faster than a walk from entry to entry.
    contains_by_ending(list, id).then(|| walk(list, id))?
}

#[inline(never)]
fn walk(list: &[u8], id: &[u8]) -> Option<usize> {
    let ending = match *id {
        [.., before, last] => u16::from_le_bytes([before, last]),
        _ => u16::from_le_bytes([1, id[0]]),
    };
    let (mut start, mut end) = (1, 1 + usize::from(*list.first()?));
    // One load has the two bytes before an entry's bits, and the length of the next id.
    while let Some(&bytes) = list.get(end - 2..).and_then(<[u8]>::first_chunk) {
        let word = u32::from_le_bytes(bytes);
        if word as u16 == ending && equal(&list[start..end], id) {
            return Some(end);
        }
        (start, end) = (end + 2, end + 2 + (word >> 24) as usize);
    }
    equal(&list[start..end], id).then_some(end)
}

/// Adds bits to the entry that `find` has returned, or to a new one. It returns the number of new bytes.
#[inline(always)]
pub fn set_bits(list: &mut Vec<u8>, place: Option<usize>, id: &[u8], bits: u8) -> u64 {
    match place {
        Some(at) => list[at] |= bits,
        None if bits != 0 => {
            list.bytes(id).push(bits);
            return id.len() as u64 + 2;
        }
        None => (),
    }
    0
}

/// A short list that gets a hash table if it is searched often.
#[derive(Default)]
pub struct Indexed {
    /// Entries are only appended, until `clear`.
    pub list: Vec<u8>,
    searches: u32,
    /// For linear probing. A slot has the offset of an entry plus one, or zero.
    slots: Vec<u16>,
    /// The size of the entries that `slots` has.
    indexed: usize,
}

impl Indexed {
    #[inline(always)]
    pub fn clear(&mut self) {
        self.list.clear();
        self.slots.clear();
        (self.searches, self.indexed) = (0, 0);
    }

    #[inline(always)]
    pub fn is_full(&self) -> bool {
        self.list.len() > MAX_INDEXED
    }

    /// Is `find` for a list that is not full.
    #[inline(always)]
    pub fn find(&mut self, id: &[u8]) -> Option<usize> {
        if self.searches < UNINDEXED {
            self.searches += 1;
            return find(&self.list, id);
        }
        if self.indexed < self.list.len() {
            self.catch_up();
        }
        let mut slot = slot_of(id);
        while let Some(start) = usize::from(*self.slots.get(slot)?).checked_sub(1) {
            if equal(at(&self.list, start).0, id) {
                return Some(start + 1 + id.len());
            }
            slot = (slot + 1) % SLOTS;
        }
        None
    }

    #[inline(always)]
    fn catch_up(&mut self) {
        self.slots.resize(SLOTS, 0);
        for (start, id, _) in all(&self.list[self.indexed..]) {
            let mut slot = slot_of(id);
            while self.slots[slot] != 0 {
                slot = (slot + 1) % SLOTS;
            }
            self.slots[slot] = (self.indexed + start + 1) as u16;
        }
        self.indexed = self.list.len();
    }
}

/// Ids can be made to collide, which `MAX_INDEXED` keeps cheap.
#[inline(always)]
fn slot_of(id: &[u8]) -> usize {
    let tail = match id.last_chunk() {
        Some(&last) => u32::from_le_bytes(last),
        None => id.iter().fold(0, |word, &c| word << 8 | u32::from(c)),
    };
    ((tail ^ u32::from(id[id.len() / 2]) << 4).wrapping_mul(0x9e37_79b1) >> (32 - SLOT_BITS)) as usize
}
