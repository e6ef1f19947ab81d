//! Writes a decimal of Kafka Connect, which is a big-endian integer in two's complement and a scale, as a JSON number.

use json::{Kind, kind, text};
use std::io::Write;

/// With these limits, a number has at most the 1,100 characters that the broker can encode with a schema.
const MAX_BYTES: usize = 416;
const MAX_SCALE: i32 = 1000;
const GROUP: u64 = 1_000_000_000;

fn base64(text: &[u8]) -> Option<Vec<u8>> {
    let (mut bytes, mut bits, mut count) = (Vec::new(), 0u32, 0);
    for &c in text.strip_suffix(b"==").or(text.strip_suffix(b"=")).unwrap_or(text) {
        let digit = match c {
            b'A'..=b'Z' => c - b'A',
            b'a'..=b'z' => c - b'a' + 26,
            b'0'..=b'9' => c - b'0' + 52,
            b'+' => 62,
            b'/' => 63,
            _ => return None,
        };
        (bits, count) = (bits << 6 | u32::from(digit), count + 6);
        if count >= 8 {
            count -= 8;
            bytes.push((bits >> count) as u8);
        }
    }
    text.len().is_multiple_of(4).then_some(bytes)
}

/// Sets groups, which are the digits to the base GROUP from the lowest on, to groups * factor + carry.
fn multiply_add(groups: &mut Vec<u64>, factor: u64, mut carry: u64) {
    for group in groups.iter_mut() {
        carry += *group * factor;
        (*group, carry) = (carry % GROUP, carry / GROUP);
    }
    groups.extend((carry > 0).then_some(carry));
}

/// Appends the number for a JSON string in base64, with as many decimal places as the scale says.
pub fn write(value: &[u8], scale: i32, to: &mut Vec<u8>) -> Option<()> {
    let bytes = base64(&text(value)).filter(|bytes| kind(value) == Kind::String && bytes.len() <= MAX_BYTES)?;
    if !(-MAX_SCALE..=MAX_SCALE).contains(&scale) {
        return None;
    }
    let (negative, mut groups) = (*bytes.first()? >= 0x80, Vec::new());
    for byte in bytes {
        multiply_add(&mut groups, 256, u64::from(if negative { !byte } else { byte }));
    }
    multiply_add(&mut groups, 1, u64::from(negative));
    let mut digits = Vec::new();
    write!(digits, "{}", groups.pop().unwrap_or(0)).ok()?;
    for group in groups.iter().rev() {
        write!(digits, "{group:09}").ok()?;
    }
    to.extend(negative.then_some(b'-'));
    let places = scale.max(0) as usize;
    let (whole, fraction) = digits.split_at(digits.len().saturating_sub(places));
    to.extend_from_slice(if whole.is_empty() { b"0" } else { whole });
    if places > 0 {
        to.push(b'.');
        to.resize(to.len() + places - fraction.len(), b'0');
        to.extend_from_slice(fraction);
    } else if whole != b"0" {
        to.resize(to.len() + scale.unsigned_abs() as usize, b'0');
    }
    Some(())
}
