//! Operations on text. Positions count characters of UTF-8.

pub use pattern::is_ascii;
use std::ops::ControlFlow;
use wasmill::bytes::{find, only, positions, starts_with};

/// Visits the pieces between the occurrences of a separator, which is not empty, until `visit` breaks.
#[inline(always)]
pub fn split<'a, T>(
    text: &'a [u8],
    separator: &[u8],
    mut visit: impl FnMut(&'a [u8]) -> ControlFlow<T>,
) -> ControlFlow<T> {
    let mut start = 0;
    for at in positions(text, [only(separator[0])]) {
        if separator.len() == 1 || at >= start && starts_with(&text[at..], separator) {
            visit(&text[start..at])?;
            start = at + separator.len();
        }
    }
    visit(&text[start..])
}

/// The piece of `split` with an index.
#[inline(never)]
pub fn piece<'a>(text: &'a [u8], separator: &[u8], mut index: usize) -> Option<&'a [u8]> {
    let found = split(text, separator, |piece| {
        index = index.checked_sub(1).map_or(ControlFlow::Break(piece), ControlFlow::Continue)?;
        ControlFlow::Continue(())
    });
    found.break_value()
}

/// The number of occurrences of a part, which is not empty. They do not overlap.
#[inline(never)]
pub fn count(text: &[u8], part: &[u8]) -> i64 {
    let mut pieces = 0;
    let _ = split::<()>(text, part, |_| {
        pieces += 1;
        ControlFlow::Continue(())
    });
    pieces - 1
}

/// The text of valid JSON that is a string without escapes.
#[inline(always)]
pub fn unescaped(json: &[u8]) -> Option<&[u8]> {
    let [b'"', inner @ .., _] = json else { return None };
    (find(inner, 0, [only(b'\\')]) == inner.len()).then_some(inner)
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
