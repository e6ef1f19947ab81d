//! The binary encoding of the state's keys and values.
//!
//! | Type | Bytes |
//! |---|---|
//! | `uint` | LEB128 |
//! | `time` | 8, big-endian with the sign bit flipped, so that keys sort by time |
//! | `wide` | 16, little-endian |
//! | `bytes` | A `uint` length and the content |

use wasmill::state;

pub const FOREIGN: &str = "the state is not from this plugin; reset the derivation";

pub trait Writer {
    fn uint(&mut self, n: u64) -> &mut Self;
    /// Like `uint` for each number, but faster for small ones.
    fn uints<const N: usize>(&mut self, all: [u64; N]) -> &mut Self;
    fn time(&mut self, at: i64) -> &mut Self;
    fn wide(&mut self, n: i128) -> &mut Self;
    fn bytes(&mut self, content: &[u8]) -> &mut Self;
}

impl Writer for Vec<u8> {
    #[inline(always)]
    fn uint(&mut self, mut n: u64) -> &mut Self {
        while n >= 0x80 {
            self.push(n as u8 | 0x80);
            n >>= 7;
        }
        self.push(n as u8);
        self
    }

    #[inline(always)]
    fn uints<const N: usize>(&mut self, all: [u64; N]) -> &mut Self {
        if all.iter().any(|&n| n >= 0x80) {
            return all.into_iter().fold(self, Self::uint);
        }
        self.extend_from_slice(&all.map(|n| n as u8));
        self
    }

    #[inline(always)]
    fn time(&mut self, at: i64) -> &mut Self {
        self.extend_from_slice(&(at ^ i64::MIN).to_be_bytes());
        self
    }

    #[inline(always)]
    fn wide(&mut self, n: i128) -> &mut Self {
        self.extend_from_slice(&n.to_le_bytes());
        self
    }

    #[inline(always)]
    fn bytes(&mut self, content: &[u8]) -> &mut Self {
        json::append(content, self.uint(content.len() as u64));
        self
    }
}

/// Holds the bytes that have not been read.
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    #[inline(always)]
    pub fn array<const N: usize>(&mut self) -> [u8; N] {
        let (first, rest) = self.0.split_first_chunk().expect(FOREIGN);
        self.0 = rest;
        *first
    }

    #[inline(always)]
    pub fn uint(&mut self) -> u64 {
        let [first] = self.array();
        if first < 0x80 {
            return first.into(); // each round of a loop is metered
        }
        let (mut n, mut shift) = (u64::from(first & 0x7f), 7);
        loop {
            let [byte] = self.array();
            n |= u64::from(byte & 0x7f).wrapping_shl(shift);
            if byte < 0x80 {
                return n;
            }
            shift += 7;
        }
    }

    #[inline(always)]
    pub fn flag(&mut self) -> bool {
        self.uint() != 0
    }

    #[inline(always)]
    pub fn time(&mut self) -> i64 {
        i64::from_be_bytes(self.array()) ^ i64::MIN
    }

    #[inline(always)]
    pub fn wide(&mut self) -> i128 {
        i128::from_le_bytes(self.array())
    }

    #[inline(always)]
    pub fn bytes(&mut self) -> &'a [u8] {
        let length = self.uint() as usize;
        let (content, rest) = self.0.split_at_checked(length).expect(FOREIGN);
        self.0 = rest;
        content
    }
}

pub fn get(key: &[u8]) -> Option<Vec<u8>> {
    let mut value = Vec::with_capacity(256);
    state::get_into(key, &mut value).then_some(value)
}
