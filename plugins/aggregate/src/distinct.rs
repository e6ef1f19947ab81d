//! Distinct values that have their own keys, after their set's *scope*. Sessions and sliding windows store all values
//! so, because they move them between sets. Other windows use `sets`.

use crate::input::Input;
use crate::keys;
use crate::step::Step;
use crate::wire::{Reader, Writer};
use sha2::{Digest, Sha256};
use wasmill::state;

const ID_BYTES: usize = 4;
const DIGEST_BYTES: usize = 32;
const SWEEP: u8 = b'x';

/// The id of a column, and the plain form of a value or, unless that is shorter, its SHA-256.
pub struct Member {
    bytes: [u8; ID_BYTES + DIGEST_BYTES],
    length: usize,
}

impl Member {
    pub fn new(column: u32, json: &[u8]) -> Self {
        let (text, mut bytes) = (json::plain_value(json).0, [0; ID_BYTES + DIGEST_BYTES]);
        let length = ID_BYTES + text.len().min(DIGEST_BYTES);
        bytes[..ID_BYTES].copy_from_slice(&column.to_be_bytes());
        if text.len() < DIGEST_BYTES {
            bytes[ID_BYTES..length].copy_from_slice(&text);
        } else {
            bytes[ID_BYTES..].copy_from_slice(&Sha256::digest(&text));
        }
        Member { bytes, length }
    }

    /// The bytes after the column's id.
    #[inline(always)]
    pub fn text(&self) -> &[u8] {
        &self.bytes[ID_BYTES..self.length]
    }
}

/// The id in the bytes of a `Member`.
pub fn column_of(member: &[u8]) -> u32 {
    u32::from_be_bytes(Reader(member).array())
}

/// Adds a record's values to a set that is counted later.
pub fn collect(scope: &mut Vec<u8>, input: &Input) {
    let length = scope.len();
    for (_, member) in &input.parts.distinct {
        scope.truncate(length);
        scope.extend_from_slice(&member.bytes[..member.length]);
        state::put(scope, b"");
    }
}

/// Deletes a set. If it is large, timers at the given time continue.
pub fn sweep(scope: &[u8], at: i64) {
    sweep_from(scope, Vec::new(), at);
}

/// Continues a sweep, and reports whether the timer is for one.
pub fn resume_sweep(key: &[u8], at: i64) -> bool {
    let (byte, mut r) = keys::split(key);
    if byte == SWEEP {
        sweep_from(r.bytes(), r.0.to_vec(), at);
    }
    byte == SWEEP
}

fn sweep_from(scope: &[u8], mut cursor: Vec<u8>, at: i64) {
    if !Step::default().walk(scope, &mut cursor, |key, _, _| state::delete(key)) {
        let mut timer = Vec::new();
        keys::begin(SWEEP, &mut timer).bytes(scope).extend_from_slice(&cursor);
        state::set_timer(&timer, at);
    }
}
