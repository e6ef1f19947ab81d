//! Reads and writes the slots and ranges of typed frames.

use super::Field;
use crate::batch::i64_at;
use alloc::vec::Vec;

/// A frame of the broker.
#[derive(Clone, Copy)]
pub struct Frame<'a>(pub(crate) &'a [u8]);

impl<'a> Frame<'a> {
    #[inline(always)]
    pub(super) fn word(self, at: usize) -> u64 {
        i64_at(self.0, at) as u64
    }

    /// The offset, and the length or count, in a slot.
    #[inline(always)]
    pub(super) fn range(self, at: usize) -> (usize, usize) {
        let word = self.word(at);
        (word as u32 as usize, (word >> 32) as usize)
    }

    #[inline(always)]
    pub(super) fn bytes(self, at: usize) -> &'a [u8] {
        let (offset, len) = self.range(at);
        &self.0[offset..offset + len]
    }

    #[inline(always)]
    pub(super) fn text(self, at: usize) -> &'a str {
        #[cfg(target_arch = "wasm32")]
        return unsafe { core::str::from_utf8_unchecked(self.bytes(at)) }; // the broker has checked it
        #[cfg(not(target_arch = "wasm32"))]
        return core::str::from_utf8(self.bytes(at)).expect("a string in a frame is UTF-8");
    }
}

/// A frame that is being written. Its memory is reused.
#[derive(Default)]
pub struct NewFrame(Vec<u8>);

impl NewFrame {
    /// The frame of a value.
    #[inline(always)]
    pub(crate) fn of<T: Field>(&mut self, value: &T) -> &[u8] {
        self.0.clear();
        self.0.resize(T::SIZE, 0);
        value.write(self, 0);
        &self.0
    }

    #[inline(always)]
    pub(super) fn set_word(&mut self, at: usize, word: u64) {
        self.0[at..at + 8].copy_from_slice(&word.to_le_bytes());
    }

    #[inline(always)]
    pub(super) fn set_bytes(&mut self, at: usize, bytes: &[u8]) {
        self.set_word(at, (bytes.len() as u64) << 32 | self.0.len() as u64);
        self.0.extend_from_slice(bytes);
    }

    /// Adds the elements of the array or map in a slot, as zeros. Returns the offset of the first.
    #[inline(always)]
    pub(super) fn add_elements(&mut self, at: usize, count: usize, size: usize) -> usize {
        let offset = self.0.len();
        self.set_word(at, (count as u64) << 32 | offset as u64);
        self.0.resize(offset + count * size, 0);
        offset
    }
}
