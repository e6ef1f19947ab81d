//! Builds record keys of several parts.

use wasmill::bytes::{find, only};

/// Appends a part with escapes. Without them, "a:b" and "c" would give the same key as "a" and "b:c".
#[inline(always)]
pub fn append_key_part(mut part: &[u8], separator: u8, key: &mut Vec<u8>) {
    loop {
        let (plain, special) = part.split_at(find(part, 0, [only(separator), only(b'\\')]));
        key.extend_from_slice(plain);
        let [c, after @ ..] = special else { return };
        key.extend_from_slice(&[b'\\', *c]);
        part = after;
    }
}
