//! The scanner: it skips values and finds where they end.
//!
//! Positions are plain numbers, and one with the highest bit set says where a text stops being JSON: a guest returns a number
//! much faster than a `Result`.

use crate::block::Block;
use crate::bytes::{chunk, find, matches, only, starts_with, Class};
use alloc::vec::Vec;
use core::fmt;
use core::ops::Range;

/// How deep values may be nested.
pub(crate) const MAX_DEPTH: usize = 10_000;

const BAD: usize = 1 << (usize::BITS - 1);

pub(crate) fn bad(at: usize) -> usize {
    at | BAD
}

pub(crate) fn is_bad(at: usize) -> bool {
    at & BAD != 0
}

/// Says that a text is not JSON, and at which byte it stops being so.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Invalid(pub usize);

impl fmt::Display for Invalid {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        write!(f, "not valid JSON at byte {}", self.0)
    }
}

pub(crate) fn checked(at: usize) -> Result<usize, Invalid> {
    if is_bad(at) {
        Err(Invalid(at & !BAD))
    } else {
        Ok(at)
    }
}

/// The type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Null,
    Bool,
    Number,
    String,
    Array,
    Object,
}

/// The type of a valid value, without space before it.
pub fn kind(value: &[u8]) -> Kind {
    match value.first() {
        Some(b'{') => Kind::Object,
        Some(b'[') => Kind::Array,
        Some(b'"') => Kind::String,
        Some(b't' | b'f') => Kind::Bool,
        Some(b'n') => Kind::Null,
        _ => Kind::Number,
    }
}

/// The byte at i; 0, which is no token of JSON, behind the end.
#[inline(always)]
pub(crate) fn at(b: &[u8], i: usize) -> u8 {
    if i < b.len() {
        b[i]
    } else {
        0
    }
}

/// Whether the three bytes around i are a separator between two strings, as in `"a":"b"`: one load settles the usual case.
/// There are two bytes before i at least.
#[inline(always)]
pub(crate) fn between_strings(b: &[u8], i: usize, separator: u8) -> bool {
    chunk(b, i - 2).is_some_and(|w| u32::from_le_bytes(*w) >> 8 == u32::from_le_bytes([b'"', separator, b'"', 0]))
}

/// The eight bytes at i, zeros behind the end.
#[inline(always)]
fn word(b: &[u8], i: usize) -> u64 {
    match chunk(b, i) {
        Some(w) => u64::from_le_bytes(*w),
        None => b[i.min(b.len())..].iter().rev().fold(0, |w, &c| w << 8 | u64::from(c)),
    }
}

#[inline(always)]
pub(crate) fn space(b: &[u8], i: usize) -> usize {
    if i >= b.len() || b[i] > b' ' {
        return i;
    }
    spaces(b, i)
}

#[inline(never)]
fn spaces(b: &[u8], mut i: usize) -> usize {
    while matches!(at(b, i), b' ' | b'\t' | b'\n' | b'\r') {
        i += 1;
    }
    i
}

/// The bytes that end a string or are not allowed to stand in one as they are.
pub(crate) const SPECIAL: Class<3> = [(0, 0x1f), only(b'"'), only(b'\\')];

/// Where the first special byte from i on lies; the length of the text if there is none.
#[inline(always)]
pub(crate) fn closing(b: &[u8], i: usize) -> usize {
    if b.len() < 16 {
        return closing_far(b, i);
    }
    match matches(b, i, SPECIAL) {
        0 => closing_far(b, i + 16),
        bits => i + bits.trailing_zeros() as usize,
    }
}

#[inline(never)]
fn closing_far(b: &[u8], i: usize) -> usize {
    find(b, i, SPECIAL)
}

/// Skips a string whose opening quote is at i.
#[inline(always)]
pub(crate) fn string(b: &[u8], i: usize) -> usize {
    rest_of_string(b, closing(b, i + 1))
}

/// `string` for one that is known to be long or to have escapes.
#[inline(never)]
pub(crate) fn long_string(b: &[u8], i: usize) -> usize {
    rest_of_string(b, find(b, i + 1, SPECIAL))
}

/// Skips what is left of a string from its first special byte on.
#[inline(always)]
fn rest_of_string(b: &[u8], end: usize) -> usize {
    if at(b, end) == b'"' {
        return end + 1;
    }
    string_with_escapes(b, end)
}

/// Skips a string that is a member's value, and says whether a comma and the quote of a key follow it at once.
#[inline(always)]
pub(crate) fn string_member(b: &[u8], i: usize) -> (usize, bool) {
    let end = closing(b, i + 1);
    if between_strings(b, end + 1, b',') {
        return (end + 1, true);
    }
    (rest_of_string(b, end), false)
}

/// Skips the colon behind a key that ends at i, and the space around it.
#[inline(always)]
pub(crate) fn colon(b: &[u8], i: usize) -> usize {
    let i = space(b, i);
    if at(b, i) == b':' {
        space(b, i + 1)
    } else {
        bad(i)
    }
}

fn string_with_escapes(b: &[u8], mut i: usize) -> usize {
    loop {
        match at(b, i) {
            b'"' => return i + 1,
            b'\\' => match at(b, i + 1) {
                b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't' => i += 2,
                b'u' if i + 6 <= b.len() && b[i + 2..i + 6].iter().all(u8::is_ascii_hexdigit) => i += 6,
                _ => return bad(i),
            },
            _ => return bad(i),
        }
        i = closing(b, i);
    }
}

fn digits(b: &[u8], i: usize) -> usize {
    let mut end = i;
    while at(b, end).is_ascii_digit() {
        end += 1;
    }
    if end == i {
        bad(i)
    } else {
        end
    }
}

/// The length of a number without sign or exponent that a comma or a closing bracket follows within the block.
#[inline(always)]
pub(crate) fn short_number(block: Block) -> Option<usize> {
    let ends = block.matches([only(b','), only(b'}'), only(b']')]);
    let end = ends & ends.wrapping_neg();
    let digits = block.matches([(b'0', b'9')]);
    let others = !digits & end.wrapping_sub(1);
    let mut faults = end & 1 | block.matches([only(b'0')]) & digits >> 1 & 1;
    if others != 0 {
        // One point is allowed, between digits.
        faults |= others & (!block.matches([only(b'.')]) | (others - 1) | 1 | end >> 1);
    }
    (faults == 0).then_some(ends.trailing_zeros() as usize)
}

fn number(b: &[u8], mut i: usize) -> usize {
    if let Some(length) = chunk(b, i).and_then(|block| short_number(Block::load(block))) {
        return i + length;
    }
    // Near the end of the text no block is left. The first byte that is not a digit is then sought among eight at once.
    let w = word(b, i);
    let others = (w ^ 0x3030_3030_3030_3030).wrapping_add(0x7676_7676_7676_7676) | w;
    let count = (others & 0x8080_8080_8080_8080).trailing_zeros() as usize / 8;
    if (1..8).contains(&count) && w as u8 != b'0' && matches!((w >> (8 * count)) as u8, b',' | b'}' | b']') {
        return i + count;
    }
    if at(b, i) == b'-' {
        i += 1;
    }
    i = if at(b, i) == b'0' { i + 1 } else { digits(b, i) };
    if at(b, i) == b'.' {
        i = digits(b, i + 1);
    }
    if matches!(at(b, i), b'e' | b'E') {
        i += 1;
        if matches!(at(b, i), b'+' | b'-') {
            i += 1;
        }
        i = digits(b, i);
    }
    i
}

#[inline(never)]
pub(crate) fn scalar(b: &[u8], i: usize) -> usize {
    let word: &[u8] = match at(b, i) {
        b't' => b"true",
        b'f' => b"false",
        b'n' => b"null",
        _ => return number(b, i),
    };
    if starts_with(&b[i..], word) {
        i + word.len()
    } else {
        bad(i)
    }
}

/// Which of the open containers are objects, a bit for each.
struct Nesting {
    depth: usize,
    last: u64,       // the innermost ones
    outer: Vec<u64>, // the others, 64 in each: few texts have any
}

impl Nesting {
    fn push(&mut self, object: bool) {
        if self.depth & 63 == 0 && self.depth > 0 {
            self.outer.push(self.last);
        }
        self.last = self.last << 1 | object as u64;
        self.depth += 1;
    }

    fn pop(&mut self) {
        self.depth -= 1;
        self.last >>= 1;
        if self.depth & 63 == 0 {
            self.last = self.outer.pop().unwrap_or(0);
        }
    }

    fn object(&self) -> bool {
        self.last & 1 != 0
    }
}

/// Skips the value that begins at i, `depth` containers being open around it.
#[inline(always)]
pub(crate) fn value(b: &[u8], i: usize, depth: usize) -> usize {
    match at(b, i) {
        b'"' => string(b, i),
        b'{' | b'[' => container(b, i, depth, &mut |_| ()),
        _ => scalar(b, i),
    }
}

/// Skips a value and shows each string, with its quotes, and each number in it.
fn container(b: &[u8], mut i: usize, around: usize, visit: &mut impl FnMut(Range<usize>)) -> usize {
    let mut open = Nesting { depth: 0, last: 0, outer: Vec::new() };
    let mut key = false;
    loop {
        i = space(b, i);
        let c = at(b, i);
        if c == b'"' {
            let end = string(b, i);
            if is_bad(end) {
                return end;
            }
            visit(i..end);
            i = end;
            if key && between_strings(b, i, b':') {
                // A member with a string value takes one iteration instead of two.
                let end = string(b, i + 1);
                if is_bad(end) {
                    return end;
                }
                visit(i + 1..end);
                i = end;
                if between_strings(b, i, b',') {
                    i += 1;
                    continue;
                }
            } else if key {
                i = space(b, i);
                if at(b, i) != b':' {
                    return bad(i);
                }
                i += 1;
                key = false;
                continue;
            }
        } else if key {
            return bad(i);
        } else if c == b'{' || c == b'[' {
            if open.depth + around >= MAX_DEPTH {
                return bad(i);
            }
            i = space(b, i + 1);
            if at(b, i) != c + 2 {
                // '}' is '{' + 2, and ']' is '[' + 2
                key = c == b'{';
                open.push(key);
                continue;
            }
            i += 1;
        } else {
            let end = scalar(b, i);
            if is_bad(end) {
                return end;
            }
            if c <= b'9' {
                visit(i..end);
            }
            i = end;
        }
        loop {
            if open.depth == 0 {
                return i;
            }
            i = space(b, i);
            let c = at(b, i);
            if c == b',' {
                i += 1;
                key = open.object();
                break;
            }
            if c != if open.object() { b'}' } else { b']' } {
                return bad(i);
            }
            i += 1;
            open.pop();
        }
    }
}

/// Whether a text is a number of JSON, and nothing else.
pub fn is_number(text: &[u8]) -> bool {
    number(text, 0) == text.len()
}

/// What follows a whole text: nothing but space.
#[inline(always)]
pub(crate) fn end(b: &[u8], i: usize) -> usize {
    if i == b.len() || is_bad(i) {
        return i;
    }
    let i = space(b, i);
    if i == b.len() {
        i
    } else {
        bad(i)
    }
}

/// Shows every string, with its quotes, and every number of a text, keys included. Some may have been shown when the text turns
/// out not to be JSON.
pub fn leaves(text: &[u8], mut visit: impl FnMut(Range<usize>)) -> Result<(), Invalid> {
    checked(end(text, container(text, 0, 0, &mut visit))).map(|_| ())
}

/// A member of an object: where its key lies, with its quotes, and its value.
#[derive(Clone, Debug)]
pub struct Member {
    pub key: Range<usize>,
    pub value: Range<usize>,
}

/// Shows the members of an object; a text that is something else is not valid.
pub fn members(object: &[u8], mut visit: impl FnMut(Member)) -> Result<(), Invalid> {
    items(object, b'{', |b, i| {
        let key = space(b, i);
        let after = if at(b, key) == b'"' { string(b, key) } else { bad(key) };
        let start = colon(b, after);
        if is_bad(start) {
            return start;
        }
        let end = value(b, start, 1);
        if !is_bad(end) {
            visit(Member { key: key..after, value: start..end });
        }
        end
    })
}

/// Shows the elements of an array; a text that is something else is not valid.
pub fn elements(array: &[u8], mut visit: impl FnMut(Range<usize>)) -> Result<(), Invalid> {
    items(array, b'[', |b, i| {
        let start = space(b, i);
        let end = value(b, start, 1);
        if !is_bad(end) {
            visit(start..end);
        }
        end
    })
}

/// Reads what stands between the brackets of a text, one item after the other.
fn items(b: &[u8], open: u8, mut item: impl FnMut(&[u8], usize) -> usize) -> Result<(), Invalid> {
    let start = space(b, 0);
    if at(b, start) != open {
        return Err(Invalid(start));
    }
    let mut i = space(b, start + 1);
    if at(b, i) == open + 2 {
        return checked(end(b, i + 1)).map(|_| ());
    }
    loop {
        i = checked(item(b, i))?;
        i = space(b, i);
        match at(b, i) {
            b',' => i += 1,
            c if c == open + 2 => return checked(end(b, i + 1)).map(|_| ()),
            _ => return Err(Invalid(i)),
        }
    }
}
