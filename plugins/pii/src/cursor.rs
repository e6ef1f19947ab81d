//! Byte access for the detectors, which look a few bytes in both directions.

/// The byte at an index, or 0 outside the text.
#[inline(always)]
pub fn byte(text: &[u8], at: usize) -> u8 {
    text.get(at).copied().unwrap_or(0)
}

/// The byte `distance` places before an index, or 0 outside the text.
#[inline(always)]
pub fn before(text: &[u8], at: usize, distance: usize) -> u8 {
    byte(text, at.wrapping_sub(distance))
}

/// The end of the digits that start at an index.
#[inline(always)]
pub fn digits_end(text: &[u8], mut at: usize) -> usize {
    while at < text.len() && text[at].is_ascii_digit() {
        at += 1;
    }
    at
}

/// Whether the separator and another digit follow the number that ends at an index.
#[inline(always)]
pub fn continues(text: &[u8], end: usize, separator: u8) -> bool {
    byte(text, end) == separator && byte(text, end + 1).is_ascii_digit()
}

/// Whether a digit and the separator precede the number that starts at an index.
#[inline(always)]
pub fn follows(text: &[u8], start: usize, separator: u8) -> bool {
    before(text, start, 1) == separator && before(text, start, 2).is_ascii_digit()
}

/// Whether the text at an index has a shape, in which 0 stands for any digit, and no further digit follows.
#[inline(never)]
pub fn has_shape(text: &[u8], at: usize, shape: &[u8]) -> bool {
    let fits = |(want, c): (&u8, &u8)| if *want == b'0' { c.is_ascii_digit() } else { c == want };
    !byte(text, at + shape.len()).is_ascii_digit()
        && text.get(at..at + shape.len()).is_some_and(|part| shape.iter().zip(part).all(fits))
}
