//! Appends short texts with copies of a fixed size. In wazero, a function with a copy of a variable size saves all vector
//! registers on entry, and all other registers around the copy.

use std::mem::MaybeUninit;
use std::ops::Range;

/// Appends the first `length` bytes of a block, or the whole block if it is shorter.
#[inline(always)]
pub fn append_start<const N: usize>(block: &[u8; N], length: usize, to: &mut Vec<u8>) {
    to.reserve(N);
    let end = to.len() + length.min(N);
    to.spare_capacity_mut()[..N].write_copy_of_slice(block);
    unsafe { to.set_len(end) } // the block has initialized the new bytes
}

/// Appends a part of a text.
#[inline(always)]
pub fn append_range(text: &[u8], range: Range<usize>, to: &mut Vec<u8>) {
    match text.get(range.start..).and_then(<[u8]>::first_chunk::<16>) {
        Some(block) if range.len() <= block.len() => append_start(block, range.len(), to),
        _ => append(&text[range], to),
    }
}

#[inline(never)]
pub fn append(text: &[u8], to: &mut Vec<u8>) {
    let n = text.len();
    if n > 128 || n > to.capacity() - to.len() {
        return append_any(text, to);
    }
    let end = to.len() + n;
    let room = &mut to.spare_capacity_mut()[..n];
    match n {
        0 => (),
        1 => copy_ends::<1>(text, room),
        2..4 => copy_ends::<2>(text, room),
        4..8 => copy_ends::<4>(text, room),
        8..16 => copy_ends::<8>(text, room),
        16..32 => copy_ends::<16>(text, room),
        32..64 => copy_ends::<32>(text, room),
        _ => copy_ends::<64>(text, room),
    }
    unsafe { to.set_len(end) } // the two ends cover the text
}

/// Replaces the content of `to`.
#[inline(always)]
pub fn assign(text: &[u8], to: &mut Vec<u8>) {
    to.clear();
    append(text, to);
}

#[inline(never)]
fn append_any(text: &[u8], to: &mut Vec<u8>) {
    to.extend_from_slice(text);
}

/// Copies the first and the last N bytes, which may overlap.
#[inline(always)]
fn copy_ends<const N: usize>(text: &[u8], room: &mut [MaybeUninit<u8>]) {
    let last = text.len() - N;
    room[..N].write_copy_of_slice(&text[..N]);
    room[last..][..N].write_copy_of_slice(&text[last..]);
}
