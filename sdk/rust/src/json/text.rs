//! The text of strings, with and without escapes.

use super::scan::{closing, kind, Kind};
use alloc::{borrow::Cow, format, vec::Vec};

/// What a valid value says: the text of a string, and anything else as it stands.
#[inline]
pub fn text(value: &[u8]) -> Cow<'_, [u8]> {
    if kind(value) != Kind::String {
        return Cow::Borrowed(value);
    }
    let inner = &value[1..value.len() - 1];
    if closing(value, 1) == value.len() - 1 {
        return Cow::Borrowed(inner);
    }
    let mut plain = Vec::with_capacity(inner.len());
    unquote(value, &mut plain);
    Cow::Owned(plain)
}

/// Appends the text of a valid string, which is given with its quotes. Half a surrogate pair becomes U+FFFD.
pub fn unquote(quoted: &[u8], to: &mut Vec<u8>) {
    let mut b = &quoted[1..quoted.len() - 1];
    loop {
        let (plain, rest) = b.split_at(closing(b, 0));
        to.extend_from_slice(plain);
        if rest.is_empty() {
            return;
        }
        let (c, length) = match rest[1] {
            b'b' => ('\u{8}', 2),
            b'f' => ('\u{c}', 2),
            b'n' => ('\n', 2),
            b'r' => ('\r', 2),
            b't' => ('\t', 2),
            b'u' => unicode(rest),
            c => (c as char, 2), // a quote, a backslash or a slash
        };
        to.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
        b = &rest[length..];
    }
}

/// Decodes \uXXXX, or two of them that are one character, and returns how many bytes they take.
fn unicode(b: &[u8]) -> (char, usize) {
    let first = hex4(&b[2..6]);
    if (0xD800..0xDC00).contains(&first) && b.len() >= 12 && b[6..8] == *b"\\u" {
        let second = hex4(&b[8..12]);
        if (0xDC00..0xE000).contains(&second) {
            let c = 0x10000 + ((first - 0xD800) << 10 | (second - 0xDC00));
            return (char::from_u32(c).unwrap_or(char::REPLACEMENT_CHARACTER), 12);
        }
    }
    (char::from_u32(first).unwrap_or(char::REPLACEMENT_CHARACTER), 6)
}

fn hex4(b: &[u8]) -> u32 {
    b.iter().fold(0, |v, &c| v << 4 | (c as char).to_digit(16).unwrap_or(0))
}

/// Appends a text as a string with its quotes.
pub fn quote(text: &[u8], to: &mut Vec<u8>) {
    let mut b = text;
    to.push(b'"');
    loop {
        let (plain, rest) = b.split_at(closing(b, 0));
        to.extend_from_slice(plain);
        let Some(&c) = rest.first() else { break };
        match c {
            b'"' | b'\\' => to.extend_from_slice(&[b'\\', c]),
            b'\n' => to.extend_from_slice(b"\\n"),
            b'\r' => to.extend_from_slice(b"\\r"),
            b'\t' => to.extend_from_slice(b"\\t"),
            _ => to.extend_from_slice(format!("\\u{c:04x}").as_bytes()),
        }
        b = &rest[1..];
    }
    to.push(b'"');
}
