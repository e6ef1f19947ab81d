//! The binary encoding of the state's keys and values.
//!
//! | Type | Bytes |
//! |---|---|
//! | `uint` | LEB128 |
//! | `time` | 8, big-endian with the sign bit flipped, so that keys sort by time |
//! | `wide` | 16, little-endian |
//! | `bytes` | A `uint` length and the content |
//! | `laned` | `bytes` with a JSON text. For a lane other than 0, a zero byte and the lane (4, little-endian) precede it |

use wasmill::state;

pub const FOREIGN: &str = "the state is not from this plugin; reset the derivation";

/// Numbers below this take one or two bytes.
const SHORT: u64 = 1 << 14;

pub trait Writer {
    fn uint(&mut self, n: u64) -> &mut Self;
    /// Like `uint` for each of up to four numbers, but with one store if they are short.
    fn uints<const N: usize>(&mut self, all: [u64; N]) -> &mut Self;
    fn time(&mut self, at: i64) -> &mut Self;
    fn wide(&mut self, n: i128) -> &mut Self;
    fn bytes(&mut self, content: &[u8]) -> &mut Self;
    fn laned(&mut self, lane: u32, json: &[u8]) -> &mut Self;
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
        const { assert!(N <= 4) }
        if all.iter().fold(0, |bits, n| bits | n) >= SHORT {
            return write_each(&all, self);
        }
        let (word, length) = all.iter().fold((0u64, 0), |(word, length), n| {
            let more = u64::from(*n >= 0x80);
            (word | (n & 0x7f | more << 7 | n >> 7 << 8) << (8 * length), length + 1 + more as usize)
        });
        json::append_start(&word.to_le_bytes(), length, self);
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

    #[inline(always)]
    fn laned(&mut self, lane: u32, text: &[u8]) -> &mut Self {
        if lane == 0 {
            return self.bytes(text);
        }
        json::append_start(&(u64::from(lane) << 8).to_le_bytes(), 5, self.uint(text.len() as u64 + 5));
        json::append(text, self);
        self
    }
}

#[inline(never)]
fn write_each<'a>(all: &[u64], to: &'a mut Vec<u8>) -> &'a mut Vec<u8> {
    all.iter().fold(to, |to, &n| to.uint(n))
}

/// Holds the bytes that have not been read.
pub struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    #[inline(always)]
    pub fn laned(&mut self) -> (u32, &'a [u8]) {
        match self.bytes() {
            [0, a, b, c, d, text @ ..] => (u32::from_le_bytes([*a, *b, *c, *d]), text),
            text => (0, text),
        }
    }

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

    /// Like `uint` for each of up to four numbers, but with one load if they are short.
    #[inline(always)]
    pub fn uints<const N: usize>(&mut self) -> [u64; N] {
        const { assert!(N <= 4) }
        if let Some(&bytes) = self.0.first_chunk() {
            let (mut word, mut length, mut longer) = (u64::from_le_bytes(bytes), 0, 0);
            let all = [(); N].map(|()| {
                let more = word >> 7 & 1;
                let n = word & 0x7f | word >> 1 & 0x7f80 & more.wrapping_neg();
                (word, length, longer) = (word >> (8 + 8 * more), length + 1 + more as usize, longer | n);
                n
            });
            if longer < SHORT {
                self.0 = &self.0[length..];
                return all;
            }
        }
        [(); N].map(|()| self.uint())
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

/// Is `equal` for texts that are usually long.
#[inline(always)]
pub fn equal_long(a: &[u8], b: &[u8]) -> bool {
    let same = |a: &[u8; 32], b: &[u8; 32]| {
        let differ = |i: usize| u64::from_le_bytes(a.as_chunks().0[i]) ^ u64::from_le_bytes(b.as_chunks().0[i]);
        differ(3) | differ(2) | differ(1) | differ(0) == 0
    };
    match (a.last_chunk(), b.last_chunk()) {
        (Some(a_end), Some(b_end)) if a.len() == b.len() => {
            same(a_end, b_end) && a.as_chunks().0.iter().zip(b.as_chunks().0).all(|(a, b)| same(a, b))
        }
        _ => wasmill::bytes::equal(a, b),
    }
}

pub fn get(key: &[u8]) -> Option<Vec<u8>> {
    let mut value = Vec::with_capacity(256);
    state::get_into(key, &mut value).then_some(value)
}
