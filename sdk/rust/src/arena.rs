//! The memory that actions refer to.

use crate::NULL;
use alloc::vec::Vec;
use core::{mem, ptr, slice};

/// Bytes that stay where they are until the next batch, in chunks that are reused.
pub(crate) struct Arena {
    current: Vec<u8>,
    full: Vec<Vec<u8>>,
    spare: Vec<Vec<u8>>,
}

impl Arena {
    const CHUNK: usize = 64 << 10;
    const RETAINED: usize = 4 << 20;

    pub const fn new() -> Self {
        Arena { current: Vec::new(), full: Vec::new(), spare: Vec::new() }
    }

    pub fn reset(&mut self) {
        self.spare.push(mem::take(&mut self.current));
        self.spare.append(&mut self.full);
        let mut total = 0;
        self.spare.retain_mut(|c| {
            c.clear();
            total += c.capacity();
            c.capacity() > 0 && total <= Self::RETAINED
        });
    }

    /// A chunk with room for n more bytes.
    #[inline(always)]
    fn room(&mut self, n: usize) -> &mut Vec<u8> {
        if self.current.capacity() - self.current.len() < n {
            self.next_chunk(n);
        }
        &mut self.current
    }

    #[cold]
    #[inline(never)]
    fn next_chunk(&mut self, n: usize) {
        let next =
            self.spare.pop().filter(|c| c.capacity() >= n).unwrap_or_else(|| Vec::with_capacity(n.max(Self::CHUNK)));
        self.full.push(mem::replace(&mut self.current, next));
    }

    /// Returns the address and the length of the copy.
    #[inline(always)]
    pub fn copy(&mut self, b: &[u8]) -> (u32, u32) {
        if b.is_empty() {
            return (0, 0);
        }
        let chunk = self.room(b.len());
        let address = chunk.as_ptr_range().end;
        chunk.extend_from_slice(b);
        (address as usize as u32, b.len() as u32)
    }

    /// Starts bytes whose length is not known yet.
    #[inline(always)]
    pub fn draft(&mut self) -> Draft<'_> {
        let room = self.current.spare_capacity_mut();
        Draft { start: room.as_mut_ptr().cast(), capacity: room.len(), len: 0, arena: self }
    }

    /// Moves the `len` bytes of a draft to a chunk that holds at least `needed` bytes. Returns its start and capacity.
    #[cold]
    #[inline(never)]
    fn move_draft(&mut self, start: *const u8, len: usize, needed: usize) -> (*mut u8, usize) {
        let capacity = needed + needed / 8;
        if self.current.is_empty() && len > 0 {
            // No action refers to this chunk, so it can be enlarged instead of staying allocated until the next batch.
            unsafe { self.current.set_len(len) }; // the draft has initialized that much
            self.current.reserve_exact(capacity - len);
            self.current.clear();
        } else {
            self.next_chunk(capacity);
            unsafe { ptr::copy_nonoverlapping(start, self.current.as_mut_ptr(), len) };
            // the old chunk is still there
        }
        (self.current.as_mut_ptr(), self.current.capacity())
    }

    /// The bytes at an address that an action names: natively it is the lower half of a pointer into a chunk.
    #[cfg(not(target_arch = "wasm32"))]
    pub fn bytes_at(&self, address: u32, len: u32) -> &[u8] {
        let offset = |chunk: &[u8]| address.wrapping_sub(chunk.as_ptr() as usize as u32) as usize;
        self.full.iter().chain([&self.current]).find_map(|c| c.get(offset(c)..)?.get(..len as usize)).unwrap_or(&[])
    }

    pub fn headers(&mut self, list: &[(&[u8], Option<&[u8]>)]) -> (u32, u32) {
        let size = list.iter().map(|(k, v)| 8 + k.len() + v.map_or(0, |v| v.len())).sum();
        let chunk = self.room(size);
        let start = chunk.len();
        for (key, value) in list {
            let lengths = u64::from(value.map_or(NULL, |v| v.len() as u32)) << 32 | key.len() as u64;
            chunk.extend_from_slice(&lengths.to_le_bytes());
            chunk.extend_from_slice(key);
            chunk.extend_from_slice(value.unwrap_or(&[]));
        }
        (chunk[start..].as_ptr() as usize as u32, size as u32)
    }
}

/// Bytes that are being written to the unused part of the current chunk. The first `len` are initialized.
// Unlike the fields of a `Vec` in the arena, these can stay in registers.
pub(crate) struct Draft<'a> {
    arena: &'a mut Arena,
    start: *mut u8,
    capacity: usize,
    len: usize,
}

impl Draft<'_> {
    #[inline(always)]
    pub fn append(&mut self, bytes: &[u8]) {
        let len = self.len + bytes.len();
        if len > self.capacity {
            (self.start, self.capacity) = self.arena.move_draft(self.start, self.len, len);
        }
        unsafe { ptr::copy_nonoverlapping(bytes.as_ptr(), self.start.add(self.len), bytes.len()) }; // there is room
        self.len = len;
    }

    #[inline(always)]
    pub fn bytes(&self) -> &[u8] {
        unsafe { slice::from_raw_parts(self.start, self.len) } // they are initialized
    }

    #[inline(always)]
    pub fn truncate(&mut self, len: usize) {
        self.len = self.len.min(len);
    }

    /// Adds the bytes to the chunk, and returns their address and length.
    #[inline(always)]
    pub fn finish(self) -> (u32, u32) {
        let chunk = &mut self.arena.current;
        unsafe { chunk.set_len(chunk.len() + self.len) }; // they are initialized and follow the chunk's content
        (self.start as usize as u32, self.len as u32)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    #[test]
    fn drafts_survive_changes_of_chunk() {
        let mut arena = Arena::new();
        for batch in 0..3 {
            arena.reset();
            let mut written = Vec::new();
            for (record, size) in [0, 1, 9_000, 20_000, 3, 300_000, 70_000, 5].into_iter().enumerate() {
                let pieces = [0, 1, 2].map(|piece| vec![(batch * 50 + record * 3 + piece) as u8; size]);
                arena.draft().append(b"abandoned");
                let mut draft = arena.draft();
                pieces.iter().for_each(|piece| draft.append(piece));
                draft.append(b"truncated");
                draft.truncate(3 * size);
                written.push((draft.finish(), pieces.concat()));
                written.push((arena.copy(b"copied"), b"copied".into()));
            }
            for (index, ((address, len), want)) in written.iter().enumerate() {
                assert!(arena.bytes_at(*address, *len) == want, "value {index} of batch {batch}");
            }
        }
    }

    #[test]
    fn large_drafts_waste_little_memory() {
        let (mut arena, piece) = (Arena::new(), vec![1; 100_000]);
        for _ in 0..10 {
            let mut draft = arena.draft();
            (0..10).for_each(|_| draft.append(&piece));
            draft.finish();
        }
        let allocated: usize = arena.full.iter().chain([&arena.current]).map(Vec::capacity).sum();
        assert!(allocated < 12_000_000, "{allocated} bytes hold 10,000,000");
    }
}
