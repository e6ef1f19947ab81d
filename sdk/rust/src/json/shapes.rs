//! Remembers the shapes of searched texts, so that a text of a known shape is compared instead of parsed.
//!
//! The shape of a text is everything but its primitive values: brackets, keys, separators and white space. If a text
//! has the shape of a valid text and its primitives are valid, it is valid, and its fields are in the same places
//! relative to the shape. Shapes are stored as a trie of steps. A step is up to 16 literal bytes and what follows them.

use super::paths::Found;
use super::scan::{SPECIAL, at, is_bad, long_string, scalar, short_number, space, value};
use crate::block::Block;
use crate::bytes::only;
use alloc::{boxed::Box, vec, vec::Vec};
use core::ops::Range;

/// A step reads this many bytes before and after the end of its literal.
const BEFORE: usize = 16;
const AFTER: usize = 32;

/// Every literal ends before this position, even one that does not match. A power of two.
const SPAN: usize = 8 << 10;

const MAX_STEPS: usize = 1024;
const MAX_FIELDS: usize = 1024;

/// In place of an index.
const NONE: usize = usize::MAX;

/// A copy of the text, with room for reads beyond both ends. A zero byte follows the text, and no step accepts it.
type Padded = [u8; BEFORE + SPAN + AFTER];

/// A node of the trie. Its first successor is the next step in the list.
// The length is read first, so as the last field its bounds check in the broker covers the others.
#[repr(C)]
struct Step {
    /// Aligned to the end.
    literal: [u8; BEFORE],
    /// A bit for each byte of `literal` that is in use.
    used: u16,
    /// Whether a primitive follows the literal.
    primitive: bool,
    /// For the last step of a shape, an index of `Shapes::results`.
    result: usize,
    /// The step to try if this one does not match.
    other: usize,
    /// Where the literal begins in the current text.
    start: usize,
    length: usize,
}

impl Step {
    fn new(text: &[u8], part: Range<usize>, primitive: bool) -> Self {
        let (mut literal, start, length) = ([0; BEFORE], part.start, part.len());
        literal[BEFORE - length..].copy_from_slice(&text[part]);
        let used = (u32::MAX << (BEFORE - length)) as u16;
        Step { literal, used, primitive, result: NONE, other: NONE, start, length }
    }
}

/// A position in all texts of a shape: the index of a step times `OFFSETS`, plus an offset in its literal.
type Anchor = u16;
const OFFSETS: usize = 2 * BEFORE;
const _: () = assert!(MAX_STEPS * OFFSETS <= 1 << Anchor::BITS);

/// A `Found` in all texts of a shape: its path, and the anchors of its key, start and end. One load reads all four.
#[derive(Clone, Copy)]
struct Field(u64);

impl Field {
    fn new(parts: [u16; 4]) -> Self {
        Field(parts.iter().rev().fold(0, |all, &part| all << 16 | u64::from(part)))
    }

    #[inline(always)]
    fn place(self, steps: &[Step]) -> Found {
        let part = |n: u32| usize::from((self.0 >> (16 * n)) as u16);
        let place = |n| steps[part(n) / OFFSETS].start + part(n) % OFFSETS;
        Found { path: part(0), key: place(1), start: place(2), end: place(3) }
    }
}

/// The known shapes and the result of one kind of search for each.
#[derive(Default)]
pub(super) struct Shapes {
    steps: Vec<Step>,
    results: Vec<Vec<Field>>,
    fields: usize, // in all results
    full: bool,
    padded: Option<Box<Padded>>,
}

impl Shapes {
    pub fn accepts(text: &[u8]) -> bool {
        text.len() < SPAN - BEFORE
    }

    /// Appends the result for a text. Returns false if its shape is unknown or the text is not valid.
    #[inline(always)]
    pub fn search(&mut self, text: &[u8], found: &mut Vec<Found>) -> bool {
        let Some(padded) = &mut self.padded else { return false };
        padded[BEFORE..][..text.len()].copy_from_slice(text);
        padded[BEFORE + text.len()] = 0;
        let Some(fields) = self.results.get(follow(&mut self.steps, padded, text)) else { return false };
        let steps = &self.steps[..];
        found.extend(fields.iter().map(move |field| field.place(steps)));
        true
    }

    /// Adds the shape of a valid text and its result, if there is room.
    #[inline(never)]
    pub fn learn(&mut self, text: &[u8], found: &[Found]) {
        if self.full || found.iter().any(|f| f.path > u16::MAX.into()) {
            return;
        }
        let steps = split(text, MAX_STEPS - self.steps.len());
        let Some(steps) = steps.filter(|_| self.fields + found.len() <= MAX_FIELDS) else {
            self.full = true;
            return;
        };
        let mut trail = Vec::new();
        for step in steps {
            trail.push(self.insert(trail.last().map_or(0, |n| n + 1), step));
        }
        let anchor = |at: usize| {
            let step = trail[trail.partition_point(|&n| self.steps[n].start <= at) - 1];
            (step * OFFSETS + at - self.steps[step].start) as Anchor
        };
        let field = |f: &Found| Field::new([f.path as u16, anchor(f.key), anchor(f.start), anchor(f.end)]);
        self.results.push(found.iter().map(field).collect());
        self.fields += found.len();
        self.steps[trail[trail.len() - 1]].result = self.results.len() - 1;
        self.padded.get_or_insert_with(|| vec![0; size_of::<Padded>()].try_into().expect("the sizes are equal"));
    }

    /// Returns the index of a step among step `n` and its alternatives, and adds the step if it is new.
    fn insert(&mut self, mut n: usize, new: Step) -> usize {
        let end = self.steps.len();
        while let Some(step) = self.steps.get_mut(n) {
            if (step.literal, step.primitive) == (new.literal, new.primitive) {
                step.start = new.start;
                return n;
            }
            step.other = step.other.min(end);
            n = step.other;
        }
        self.steps.push(new);
        end
    }
}

/// Splits a valid text into at most `limit` steps. A step has 16 bytes only if another step continues its literal, so a
/// text matches at most one of the steps that have the same predecessor.
fn split(text: &[u8], limit: usize) -> Option<Vec<Step>> {
    let (mut steps, mut start) = (Vec::new(), 0);
    while steps.len() < limit {
        let primitive = next_primitive(text, start);
        while primitive.start - start >= BEFORE {
            steps.push(Step::new(text, start..start + BEFORE, false));
            start += BEFORE;
        }
        if primitive.is_empty() {
            steps.push(Step::new(text, start..text.len(), false));
            return Some(steps).filter(|steps| steps.len() <= limit);
        }
        steps.push(Step::new(text, start..primitive.start, true));
        start = primitive.end;
    }
    None
}

/// The first primitive value of a valid text from `i` on; an empty range at the end if there is none.
fn next_primitive(text: &[u8], mut i: usize) -> Range<usize> {
    while i < text.len() {
        if matches!(text[i], b'{' | b'}' | b'[' | b']' | b',' | b':' | ..=b' ') {
            i += 1;
            continue;
        }
        let end = value(text, i, 0);
        if at(text, space(text, end)) != b':' {
            return i..end;
        }
        i = end;
    }
    i..i
}

/// Matches a text with the steps and notes where each begins. Returns the index of the result, or NONE.
#[inline(never)]
fn follow(steps: &mut [Step], padded: &Padded, text: &[u8]) -> usize {
    let (mut i, mut n) = (0, 0);
    while let Some(step) = steps.get_mut(n) {
        let start = i + step.length;
        // The remainder changes nothing, but saves a bounds check.
        let [before, first, second] = Block::load_three(&padded[start % SPAN..]);
        if !before.equal(Block::load(&step.literal)) & u32::from(step.used) == 0 {
            step.start = i;
            if step.primitive {
                if let Some(end) = primitive(text, start, first, second) {
                    (i, n) = (end, n + 1);
                    continue;
                }
            } else if step.result == NONE {
                (i, n) = (start, n + 1);
                continue;
            } else if start == text.len() {
                return step.result;
            }
        }
        n = step.other;
    }
    NONE
}

/// Skips the primitive at `i`, given the 32 bytes there.
#[inline(always)]
fn primitive(text: &[u8], i: usize, first: Block, second: Block) -> Option<usize> {
    let quotes = first.matches([only(b'"')]);
    let end = if quotes & 1 != 0 {
        let special = (first.matches(SPECIAL) | second.matches(SPECIAL) << 16) & !1;
        if special.isolate_lowest_one() & (quotes | second.matches([only(b'"')]) << 16) != 0 {
            return Some(i + special.trailing_zeros() as usize + 1);
        }
        long_string(text, i)
    } else if let Some(length) = short_number(first) {
        return Some(i + length);
    } else {
        scalar(text, i)
    };
    (!is_bad(end)).then_some(end)
}

#[cfg(test)]
#[path = "shapes_tests.rs"]
mod tests;
