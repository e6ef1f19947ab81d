//! Recognises binary values, in which a plugin cannot find fields or text without their schema.

use wasmill::bytes::find;

/// Whether the bytes start like Confluent's wire format: a zero byte and a schema id.
pub fn is_framed(value: &[u8]) -> bool {
    matches!(value, [0, _, _, _, _, ..])
}

/// Whether a value is neither UTF-8 nor Latin-1 text.
#[inline(never)]
pub fn is_binary(value: &[u8]) -> bool {
    let first = find(value, 0, [(0, 0x1f), (0x80, 0xff)]);
    if first == value.len() {
        return false;
    }
    let rest = &value[first..];
    let latin1 = || value[0].is_ascii() && find(rest, 0, [(0x80, 0xbf)]) == rest.len();
    has_control_bytes(rest) || !latin1() && std::str::from_utf8(rest).is_err()
}

/// Tabs, line ends and terminal escape sequences count as text.
fn has_control_bytes(value: &[u8]) -> bool {
    let mut at = 0;
    loop {
        at = find(value, at, [(0, 8), (0x0b, 0x0c), (0x0e, 0x1f)]);
        if !value[at..].starts_with(b"\x1b[") {
            return at < value.len();
        }
        at += 2;
    }
}

/// The reason for rejecting binary data. `part` is its place in the record, such as "the value".
#[cold]
pub fn binary_reason(part: &str, value: &[u8]) -> String {
    if is_framed(value) {
        format!("{part} is binary, in Confluent's wire format, and cannot be inspected; set decode=true on the stage")
    } else {
        format!("{part} is binary and cannot be inspected; send JSON, or use a registered schema and decode=true")
    }
}
