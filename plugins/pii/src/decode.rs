//! Undoes encodings that hide personal data from the detectors: percent-encoding, backslash escapes in embedded JSON,
//! terminal colours, full-width forms, and typographic spaces and hyphens.

use crate::cursor::{byte, digits_end};
use wasmill::bytes::{find, only};

/// A decoded text and the mapping back to the original.
#[derive(Default)]
pub struct Decoded {
    pub text: Vec<u8>,
    /// The end of each decoded character, in `text` and in the original.
    ends: Vec<(usize, usize)>,
}

impl Decoded {
    /// Decodes a text. Returns false if it contains nothing to decode.
    #[inline(always)]
    pub fn load(&mut self, original: &[u8]) -> bool {
        let at = next_lead(original, 0);
        at < original.len() && self.load_from(original, at)
    }

    #[inline(never)]
    fn load_from(&mut self, original: &[u8], mut at: usize) -> bool {
        self.text.clear();
        self.ends.clear();
        let mut done = 0;
        while at < original.len() {
            if let Some((c, length)) = character(&original[at..]) {
                self.text.extend_from_slice(&original[done..at]);
                self.text.extend_from_slice(c.encode_utf8(&mut [0; 4]).as_bytes());
                done = at + length;
                self.ends.push((self.text.len(), done));
            }
            at = next_lead(original, done.max(at + 1));
        }
        self.text.extend_from_slice(&original[done..]);
        done > 0
    }

    /// Converts an index of `text` to an index of the original.
    pub fn original_index(&self, at: usize) -> usize {
        let earlier = &self.ends[..self.ends.partition_point(|end| end.0 <= at)];
        earlier.last().map_or(at, |(decoded, original)| original + at - decoded)
    }
}

#[inline(never)]
fn next_lead(text: &[u8], from: usize) -> usize {
    find(text, from, [only(b'%'), only(b'\\'), only(0x1b), only(0xc2), only(0xe2), only(0xef)])
}

/// The encoded character at the start of a text, and the length of its encoding.
#[inline(never)]
fn character(text: &[u8]) -> Option<(char, usize)> {
    let (c, length) = match text {
        [b'%', ..] => percent_encoded(text)?,
        [b'\\', b'n' | b'r' | b't', ..] => ('\n', 2),
        [b'\\', b'u', rest @ ..] => (char::from_u32(hex(rest.get(..4)?)?)?, 6),
        [0x1b, b'[', rest @ ..] => ('\n', 3 + rest.iter().take(20).position(|c| !matches!(c, b'0'..=b';'))?),
        [0xc2, 0xa0, ..] => (' ', 2),
        [0xe2 | 0xef, _, _, ..] => (ascii_form(std::str::from_utf8(&text[..3]).ok()?.chars().next()?)?, 3),
        _ => return None,
    };
    Some((ascii_form(c).unwrap_or(c), length))
}

fn ascii_form(c: char) -> Option<char> {
    match c {
        '\u{a0}' | '\u{2007}' | '\u{2009}' | '\u{202f}' => Some(' '),
        '\u{2010}'..='\u{2013}' => Some('-'),
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(c as u32 - 0xfee0),
        _ => None,
    }
}

/// Encoders leave letters and digits alone. A percent sign before their codes, or before 16 digits, is literal, as in
/// an SQL pattern.
fn percent_encoded(text: &[u8]) -> Option<(char, usize)> {
    let (first, mut length) = percent_byte(text)?;
    if first.is_ascii() {
        return (!first.is_ascii_alphanumeric() && digits_end(text, 1) != 17).then_some((first.into(), length));
    }
    let mut buffer = [first; 4];
    let bytes = buffer.get_mut(..first.leading_ones() as usize)?;
    for to in &mut bytes[1..] {
        let (c, more) = percent_byte(&text[length..])?;
        (*to, length) = (c, length + more);
    }
    Some((std::str::from_utf8(bytes).ok()?.chars().next()?, length))
}

/// Reads %40, or %2540 from a URL that was encoded twice.
fn percent_byte(text: &[u8]) -> Option<(u8, usize)> {
    let pair = |at: usize| Some((hex(text.get(at..at + 2)?)? as u8, at + 2));
    let once = pair(1).filter(|_| byte(text, 0) == b'%')?;
    Some(if once.0 == b'%' { pair(3).unwrap_or(once) } else { once })
}

fn hex(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0, |n, &c| Some(n << 4 | char::from(c).to_digit(16)?))
}
