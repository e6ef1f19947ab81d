//! Skips strings, numbers and white space. Each function accepts only what serde_json accepts.

use wasmill::bytes::{Class, find, only};

/// In place of the end of a token or value that is not accepted. It lies beyond every text.
pub const FAILED: usize = isize::MAX as usize;

/// The bytes of a string that need a closer look.
const SPECIAL: Class<4> = [(0, 0x1f), only(b'"'), only(b'\\'), (0x80, 0xff)];
const SPECIAL_ASCII: Class<3> = [(0, 0x1f), only(b'"'), only(b'\\')];

/// A number of at most this many bytes and without an exponent is within the range of a float.
const MAX_PLAIN_NUMBER_BYTES: usize = 300;

/// The byte at an index, or 0 beyond the end.
#[inline(always)]
pub fn byte(text: &[u8], at: usize) -> u8 {
    text.get(at).copied().unwrap_or(0)
}

/// The position and the value of the first byte from `at` on that is not white space.
#[inline(always)]
pub fn next(text: &[u8], mut at: usize) -> (usize, u8) {
    let mut c = byte(text, at);
    while c <= b' ' && matches!(c, b' ' | b'\t' | b'\n' | b'\r') {
        at += 1;
        c = byte(text, at);
    }
    (at, c)
}

/// Skips the string whose opening quote is at `start`. Also returns whether it is ASCII without escapes.
#[inline(always)]
pub fn string(text: &[u8], start: usize) -> (usize, bool) {
    let at = find(text, start + 1, SPECIAL);
    if byte(text, at) == b'"' {
        return (at + 1, true);
    }
    (rest_of_string(text, at), false)
}

#[inline(never)]
fn rest_of_string(text: &[u8], from: usize) -> usize {
    let (mut at, mut ascii) = (from, true);
    loop {
        at = match byte(text, at) {
            b'"' if ascii || std::str::from_utf8(&text[from..at]).is_ok() => return at + 1,
            b'\\' => escape(text, at),
            0x80.. => {
                ascii = false;
                at
            }
            _ => return FAILED,
        };
        at = if ascii { find(text, at, SPECIAL) } else { find(text, at, SPECIAL_ASCII) };
    }
}

/// Skips an escape. Surrogates must come in pairs.
fn escape(text: &[u8], at: usize) -> usize {
    let unit = |at: usize| {
        let digits = text.get(at..at + 6)?.strip_prefix(b"\\u")?;
        digits.iter().try_fold(0, |unit, &c| Some(unit << 4 | char::from(c).to_digit(16)?))
    };
    if matches!(byte(text, at + 1), b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't') {
        return at + 2;
    }
    match unit(at) {
        Some(0xd800..0xdc00) if matches!(unit(at + 6), Some(0xdc00..0xe000)) => at + 12,
        Some(0xd800..0xe000) | None => FAILED,
        Some(_) => at + 6,
    }
}

/// Skips a number. Also returns whether it has neither a fraction nor an exponent.
#[inline(never)]
pub fn number(text: &[u8], start: usize) -> (usize, bool) {
    let digits = |from: usize| Some(find(text, from, [(0, b'0' - 1), (b'9' + 1, 0xff)])).filter(|&end| end > from);
    let first = start + usize::from(byte(text, start) == b'-');
    let Some(whole) = digits(first).filter(|&end| end == first + 1 || text[first] != b'0') else {
        return (FAILED, false);
    };
    let end = if byte(text, whole) == b'.' { digits(whole + 1).unwrap_or(FAILED) } else { whole };
    if end - start <= MAX_PLAIN_NUMBER_BYTES && !matches!(byte(text, end), b'e' | b'E') {
        return (end, end == whole);
    }
    (unusual_number(text, start), false)
}

#[inline(never)]
fn unusual_number(text: &[u8], start: usize) -> usize {
    let length =
        text[start..].iter().take_while(|c| matches!(c, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E')).count();
    float(&text[start..start + length]).map_or(FAILED, |_| start + length)
}

/// The float that boon sees for a number.
#[inline(never)]
pub fn float(number: &[u8]) -> Option<f64> {
    serde_json::from_slice(number).ok()
}
