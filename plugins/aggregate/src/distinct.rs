//! Distinct values that have their own keys, after their set's *scope*. Sessions and sliding windows store all values
//! so, because they move them between sets. Other windows use `sets`.

use crate::input::Input;
use crate::layout::Column;
use crate::step::Step;
use crate::wire::{Reader, Writer};
use crate::{digits, keys};
use sha2::{Digest, Sha256};
use std::ops::Range;
use wasmill::state;

const DIGEST_BYTES: usize = 32;
const SWEEP: u8 = b'x';

/// The plain form of a value or, unless that is shorter, its SHA-256.
pub struct Member {
    /// The indexes of its columns. They differ if the group and a subtotal count the same field.
    pub columns: [usize; 2],
    text: [u8; DIGEST_BYTES],
    length: usize,
}

impl Member {
    /// `set` must follow. A copy of a member that was just written would stall the processor.
    #[inline(always)]
    pub fn new(columns: [usize; 2]) -> Self {
        Member { columns, text: [0; DIGEST_BYTES], length: 0 }
    }

    /// Takes the JSON at a place of a value.
    #[inline(always)]
    pub fn set(&mut self, value: &[u8], place: Range<usize>) {
        match value[place.start..].first_chunk::<16>() {
            Some(block) if digits::whole(&value[place.clone()]).is_some() => {
                self.length = place.len();
                self.text[..block.len()].copy_from_slice(block);
            }
            _ => self.set_any(&value[place]),
        }
    }

    #[inline(never)]
    fn set_any(&mut self, json: &[u8]) {
        let text = json::plain_value(json).0;
        self.length = text.len().min(DIGEST_BYTES);
        if text.len() < DIGEST_BYTES {
            self.text[..text.len()].copy_from_slice(&text);
        } else {
            self.text.copy_from_slice(&Sha256::digest(&text));
        }
    }

    #[inline(always)]
    pub fn append_text(&self, to: &mut Vec<u8>) {
        json::append_start(&self.text, self.length, to);
    }
}

/// The id of the column in a key that `collect` has stored, after its scope.
pub fn column_of(member: &[u8]) -> u32 {
    u32::from_be_bytes(Reader(member).array())
}

/// Adds a record's values to a set that is counted later.
pub fn collect(scope: &mut Vec<u8>, columns: &[Column], input: &Input) {
    let length = scope.len();
    for member in &input.parts.distinct {
        let [first, second] = member.columns;
        for &i in &member.columns[..1 + usize::from(first != second)] {
            scope.truncate(length);
            scope.extend_from_slice(&columns[i].id.to_be_bytes());
            member.append_text(scope);
            state::put(scope, b"");
        }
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
