//! Encodes the terms of a ranking so that the best sorts first by its bytes. Numbers precede strings, and a missing
//! total comes last.

use crate::sum::Sum;

pub const NUMBER_BYTES: usize = 17;
pub const TOTAL_BYTES: usize = 8 + NUMBER_BYTES;

pub fn total(n: Option<Sum>, ascending: bool, to: &mut Vec<u8>) {
    let wraps = n.map(|n| n.wraps as u64 ^ 1 << 63).map(|unsigned| if ascending { unsigned } else { !unsigned });
    to.extend_from_slice(&wraps.unwrap_or(u64::MAX).to_be_bytes());
    number(n.map(|n| n.low), ascending, to);
}

pub fn number(n: Option<i128>, ascending: bool, to: &mut Vec<u8>) {
    let unsigned = n.unwrap_or(0) as u128 ^ 1 << 127;
    to.push(if n.is_some() { 0 } else { 2 });
    to.extend_from_slice(&(if ascending { unsigned } else { !unsigned }).to_be_bytes());
}

pub fn string(text: &[u8], ascending: bool, to: &mut Vec<u8>) {
    let mask = if ascending { 0 } else { 0xff };
    to.push(1);
    for &c in text {
        to.push(c ^ mask);
        if c == 0 {
            to.push(1 ^ mask); // two zeros end the string
        }
    }
    to.extend_from_slice(&[mask, mask]);
}
