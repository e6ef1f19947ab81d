//! Remembers distinct values that open totals have seen, so that a repeated value needs no page from the state.

use crate::distinct::Member;

const SLOT_BITS: u32 = 8;
/// Totals that get fewer values in a call do not repay clearing the slots.
const UNCACHED: u32 = 8;

/// A short value in a bank of sets.
#[derive(Clone, Copy, Default, PartialEq)]
struct Name {
    text: [u64; 2],
    length: usize,
    bank: u64,
}

#[derive(Default)]
pub struct Recent {
    /// Each has a bit for the sets that are known to have its value.
    slots: Vec<(Name, u8)>,
    lookups: u32,
}

impl Recent {
    #[inline(always)]
    pub fn clear(&mut self) {
        self.slots.clear();
        self.lookups = 0;
    }

    /// Reports whether the sets with these bits are known to have a value. If not, the caller must add it to them.
    #[inline(always)]
    pub fn repeats(&mut self, member: &Member, bank: u64, bits: u8) -> bool {
        if self.lookups < UNCACHED {
            self.lookups += 1;
            return false;
        }
        let Some(text) = member.short_text() else { return false };
        if self.slots.is_empty() {
            self.slots.resize(1 << SLOT_BITS, Default::default());
        }
        let name = Name { text, length: member.text().len(), bank };
        let hash = (text[0] ^ text[1].rotate_left(29) ^ bank << 60).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let slot = &mut self.slots[(hash >> (64 - SLOT_BITS)) as usize];
        let known = if slot.0 == name { slot.1 } else { 0 };
        *slot = (name, known | bits);
        known & bits == bits
    }
}
