//! Operations on text. Positions count characters of UTF-8.

use wasmill::bytes::{find, only, starts_with};

/// Where a part, which is not empty, first occurs from an index on.
#[inline(always)]
pub fn position(text: &[u8], mut from: usize, part: &[u8]) -> Option<usize> {
    loop {
        from = find(text, from, [only(part[0])]);
        if text.len() - from < part.len() {
            return None;
        }
        if part.len() == 1 || starts_with(&text[from..], part) {
            return Some(from);
        }
        from += 1;
    }
}

/// The pieces between the occurrences of a separator, which is not empty.
pub fn split<'a>(text: &'a [u8], separator: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
    let mut next = Some(0);
    std::iter::from_fn(move || {
        let start = next?;
        let end = position(text, start, separator);
        next = end.map(|end| end + separator.len());
        Some(&text[start..end.unwrap_or(text.len())])
    })
}

#[inline(never)]
pub fn is_ascii(text: &[u8]) -> bool {
    find(text, 0, [(0x80, 0xff)]) == text.len()
}

fn starts_character(c: u8) -> bool {
    c & 0xc0 != 0x80
}

pub fn length(text: &[u8]) -> usize {
    if is_ascii(text) {
        return text.len();
    }
    text.iter().filter(|&&c| starts_character(c)).count()
}

/// The index of the byte after the first characters.
pub fn skip(text: &[u8], characters: usize) -> usize {
    (0..text.len()).filter(|&i| starts_character(text[i])).nth(characters).unwrap_or(text.len())
}

pub fn change_case(text: &str, upper: bool, to: &mut Vec<u8>) {
    let mut push = |c: char| to.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
    for c in text.chars() {
        if upper {
            c.to_uppercase().for_each(&mut push);
        } else {
            c.to_lowercase().for_each(&mut push);
        }
    }
}
