//! Searches and compares bytes, many at a time. In a guest, `==` on slices and `Iterator::position` load one byte at a time, and
//! the broker checks the bounds of every load: these functions need far fewer loads.
//!
//! ```
//! use wasmill::bytes::{find, only};
//!
//! assert_eq!(find(b"call 911", 0, [(b'0', b'9'), only(b'@')]), 5);
//! ```

use crate::block::Block;

/// A set of bytes, as ranges that include both ends.
pub type Class<const N: usize> = [(u8, u8); N];

/// The range of a single byte.
pub const fn only(c: u8) -> (u8, u8) {
    (c, c)
}

/// The index of the first byte at or after `from` that is in the class; the length of the text if there is none.
#[inline(always)]
pub fn find<const N: usize>(text: &[u8], from: usize, class: Class<N>) -> usize {
    let mut i = from;
    while i < text.len() {
        let start = i.min(text.len().wrapping_sub(64)); // near the end, the last 64 bytes
        let Some(block) = chunk(text, start) else { break };
        match Block::matches_four(block, class) >> (i - start) {
            0 => i += 64,
            bits => return i + bits.trailing_zeros() as usize,
        }
    }
    while i < text.len() {
        match matches(text, i, class) {
            0 => i += 16,
            bits => return i + bits.trailing_zeros() as usize,
        }
    }
    text.len()
}

/// The indexes of all bytes that are in the class. It is faster than repeated calls of `find` if they are close together.
#[inline(always)]
pub fn positions<const N: usize>(text: &[u8], class: Class<N>) -> impl Iterator<Item = usize> + '_ {
    Positions { text, class, read: 0, bits: 0 }
}

struct Positions<'a, const N: usize> {
    text: &'a [u8],
    class: Class<N>,
    read: usize,
    /// The matches that remain in the sixteen bytes before `read`.
    bits: u32,
}

impl<const N: usize> Iterator for Positions<'_, N> {
    type Item = usize;

    #[inline(always)]
    fn next(&mut self) -> Option<usize> {
        while self.bits == 0 {
            if self.read >= self.text.len() {
                return None;
            }
            self.bits = matches(self.text, self.read, self.class);
            self.read += 16;
        }
        let at = self.read - 16 + self.bits.trailing_zeros() as usize;
        self.bits &= self.bits - 1;
        Some(at)
    }
}

/// A bit for each of the up to sixteen bytes from i on that is in the class, the first byte's lowest. i is at most the length of
/// the text.
#[inline(always)]
pub fn matches<const N: usize>(text: &[u8], i: usize, class: Class<N>) -> u32 {
    let from = i.min(text.len().wrapping_sub(16)); // near the end, the last sixteen bytes
    match chunk(text, from) {
        Some(block) => Block::load(block).matches(class) >> (i - from),
        None => (Block::load(&padded(text)).matches(class) & ((1 << text.len()) - 1)) >> i,
    }
}

/// A text of fewer than sixteen bytes, with zeros after it.
#[inline(always)]
fn padded(text: &[u8]) -> [u8; 16] {
    let n = text.len();
    let (low, high) = if let Some([first, last]) = ends(text) {
        (u64::from_le_bytes(first), u64::from_le_bytes(last) >> 8 >> (8 * (15 - n)))
    } else if let Some([first, last]) = ends(text) {
        (u64::from(u32::from_le_bytes(first)) | u64::from(u32::from_le_bytes(last)) << (8 * (n - 4)), 0)
    } else if n > 0 {
        let byte = |i: usize| u64::from(text[i]) << (8 * i);
        (byte(0) | byte(n / 2) | byte(n - 1), 0)
    } else {
        (0, 0)
    };
    (u128::from(high) << 64 | u128::from(low)).to_le_bytes()
}

/// The N bytes at i, if the text has them.
#[inline(always)]
pub(crate) fn chunk<const N: usize>(text: &[u8], i: usize) -> Option<&[u8; N]> {
    text.get(i..)?.first_chunk()
}

/// The first and the last N bytes of a text, which may overlap.
#[inline(always)]
fn ends<const N: usize>(text: &[u8]) -> Option<[[u8; N]; 2]> {
    Some([*text.first_chunk()?, *text.last_chunk()?])
}

/// Whether two texts are equal.
#[inline(always)]
pub fn equal(a: &[u8], b: &[u8]) -> bool {
    let halves = |text| ends(text).map(|[first, last]| (u32::from_le_bytes(first), u32::from_le_bytes(last)));
    let word = |text, i| chunk(text, i).map(|w| u64::from_le_bytes(*w));
    match a.len() {
        n if n != b.len() => false,
        0 => true,
        n @ 1..=3 => a[0] == b[0] && a[n / 2] == b[n / 2] && a[n - 1] == b[n - 1],
        4..=8 => halves(a) == halves(b),
        n => (0..n / 8).all(|i| word(a, 8 * i) == word(b, 8 * i)) && word(a, n - 8) == word(b, n - 8),
    }
}

/// Whether a text begins with a prefix.
#[inline(always)]
pub fn starts_with(text: &[u8], prefix: &[u8]) -> bool {
    text.len() >= prefix.len() && equal(&text[..prefix.len()], prefix)
}

/// Whether a part occurs in a text. Only where both its first and its last byte fit is the rest compared.
pub fn contains(text: &[u8], part: &[u8]) -> bool {
    let (Some(&first), Some(&last)) = (part.first(), part.last()) else { return true };
    let places = (text.len() + 1).saturating_sub(part.len()); // where it may begin
    for at in (0..places).step_by(16) {
        let mut hits = matches(text, at, [only(first)]) & matches(text, at + part.len() - 1, [only(last)]);
        while hits != 0 {
            if starts_with(&text[at + hits.trailing_zeros() as usize..], part) {
                return true;
            }
            hits &= hits - 1;
        }
    }
    false
}

/// Is `contains`, but compares the rest only where the last four bytes fit. It is faster if single bytes occur often.
#[inline(never)]
pub fn contains_by_ending(text: &[u8], part: &[u8]) -> bool {
    const PLACES: usize = 32;
    let (Some(last), Some(&ending)) = (text.len().checked_sub(PLACES + 3), part.last_chunk()) else { return contains(text, part) };
    let mut at = 0;
    while let Some(window) = chunk::<{ PLACES + 3 }>(text, at.min(last)).filter(|_| at < last + PLACES) {
        if Block::has_four(window, ending) && contains(&text[(at + 4).saturating_sub(part.len())..at.min(last) + PLACES + 3], part) {
            return true;
        }
        at += PLACES;
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    #[test]
    fn one_byte_is_noticed_anywhere() {
        for len in 0..150 {
            let plain = vec![b'x'; len];
            assert!(equal(&plain, &plain.clone()));
            for at in 0..len {
                let mut text = plain.clone();
                text[at] = 0; // as the padding is
                assert!(!equal(&text, &plain), "{at} of {len}");
                assert_eq!(contains(&text, b"x\0x"), at > 0 && at < len - 1, "{at} of {len}");
                assert_eq!(contains_by_ending(&text, b"xx\0x"), at > 1 && at < len - 1, "{at} of {len}");
                assert_eq!(contains_by_ending(&text, b"\0xxxxxx"), at + 7 <= len, "{at} of {len}");
                assert_eq!(contains_by_ending(&text, b"\0x"), at + 2 <= len, "{at} of {len}");
                assert!(positions(&text, [(0, 9)]).eq([at]), "{at} of {len}");
                assert!(positions(&text, [only(b'x')]).eq((0..len).filter(|&i| i != at)), "{at} of {len}");
                for from in 0..=len + 1 {
                    assert_eq!(find(&text, from, [(0, 9)]), if from <= at { at } else { len }, "{at} of {len} from {from}");
                }
            }
        }
    }
}
