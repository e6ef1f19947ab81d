//! The keys of the state and of timers, except those of `rows`, and those of fixed windows, which begin with their group.
//!
//! All begin with `PREFIX` and one byte:
//!
//! | Byte | Rest | Content |
//! |---|---|---|
//! | `h` | | `horizon` |
//! | `a` | | Never stored; see `fixed::count_as_absorbed` |
//! | `v` | The key of the totals, a `distinct::Member` | A distinct value of a fixed window that is in no page |
//! | `p` | A scope without `PREFIX`, a number | A page of `sets` |
//! | `k`, `K` | | `kept` |
//! | `x` | A scope's length, a key in it | The timer that continues `distinct::sweep` |
//! | A `Mode` | A kind, the `Series`, more | See the mode's module |

use crate::wire::{FOREIGN, Reader, Writer};
use crate::{Bounds, digits};

pub const PREFIX: &[u8; 6] = b"\xff\0agg\xff";
/// Leaves room for the rest of the longest key.
pub const MAX_GROUP: usize = wasmill::state::MAX_KEY - 256;

#[inline(always)]
pub fn is_reserved(key: &[u8]) -> bool {
    key.first_chunk() == Some(PREFIX)
}

#[inline(always)]
pub fn begin(byte: u8, key: &mut Vec<u8>) -> &mut Vec<u8> {
    key.clear();
    key.extend_from_slice(PREFIX);
    key.push(byte);
    key
}

/// Replaces a key with `GROUP@START/END`, or with only the group.
#[inline(always)]
pub fn of_window(group: &[u8], bounds: Bounds, key: &mut Vec<u8>) {
    key.clear();
    key.extend_from_slice(group);
    if let Some((start, end)) = bounds {
        key.push(b'@');
        digits::write_signed(start, key);
        key.push(b'/');
        digits::write_signed(end, key);
    }
}

/// Returns the byte that `begin` wrote, and the rest.
pub fn split(key: &[u8]) -> (u8, Reader<'_>) {
    let mut rest = Reader(&key[PREFIX.len()..]);
    (rest.array::<1>()[0], rest)
}

/// The first key after all that begin with a prefix.
pub fn behind(prefix: &[u8]) -> Vec<u8> {
    let last = prefix.iter().rposition(|&c| c != 0xff).unwrap_or(0);
    [&prefix[..last], &[prefix[last] + 1]].concat()
}

/// FNV-1a. Records can be made to collide.
pub fn hash(text: &[u8]) -> u32 {
    text.iter().fold(0x811c_9dc5, |hash, &c| (hash ^ u32::from(c)).wrapping_mul(0x0100_0193))
}

#[derive(Clone, Copy, PartialEq)]
#[repr(u8)]
pub enum Mode {
    Sessions = b's',
    Sliding = b'l',
    Ranking = b'r',
}

/// The settings that decide which records belong together. The state of other settings is separate, and its timers
/// finish it.
#[derive(Clone, Copy, PartialEq)]
pub struct Series {
    pub mode: Mode,
    by: u32,
    /// The size of a window, or the gap between sessions.
    pub length: i64,
    pub advance: i64,
}

impl Series {
    pub fn new(mode: Mode, by: &str, length: i64, advance: i64) -> Self {
        Series { mode, by: hash(by.as_bytes()), length, advance }
    }

    #[inline(always)]
    pub fn begin<'a>(&self, kind: u8, key: &'a mut Vec<u8>) -> &'a mut Vec<u8> {
        begin(self.mode as u8, key).push(kind);
        key.extend_from_slice(&self.by.to_be_bytes());
        key.uint(self.length as u64).uint(self.advance as u64)
    }

    pub fn key(&self, kind: u8) -> Vec<u8> {
        let mut key = Vec::with_capacity(96);
        self.begin(kind, &mut key);
        key
    }

    /// The key of something that a group has at a time.
    pub fn key_at(&self, kind: u8, group: &[u8], at: i64) -> Vec<u8> {
        let mut key = self.key(kind);
        key.bytes(group).time(at);
        key
    }

    /// Returns the series and the kind of a key, and the rest.
    pub fn parse(key: &[u8]) -> (Self, u8, &[u8]) {
        let (byte, mut r) = split(key);
        let mode = [Mode::Sessions, Mode::Sliding, Mode::Ranking].into_iter().find(|&mode| mode as u8 == byte);
        let ([kind], by) = (r.array(), u32::from_be_bytes(r.array()));
        (Series { mode: mode.expect(FOREIGN), by, length: r.uint() as i64, advance: r.uint() as i64 }, kind, r.0)
    }
}
