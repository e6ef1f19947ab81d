//! Regular expressions. The library is slow in a module, so a search skips to the first place at which a
//! match can begin, and tries `backtrack` first.

use crate::backtrack::{Outcome, Program, UNSET};
use crate::text::position;
use regex_lite::{CaptureLocations, Regex};
use std::cell::RefCell;

pub struct Pattern {
    regex: Regex,
    /// Every match has this text, at most `lead` bytes after its start.
    literal: Vec<u8>,
    lead: usize,
    program: Option<Program>,
    locations: RefCell<CaptureLocations>,
    /// The start and the end of each group in the last search.
    slots: RefCell<Vec<usize>>,
}

impl Pattern {
    #[inline(never)]
    pub fn new(text: &str) -> Result<Box<Self>, regex_lite::Error> {
        let regex = Regex::new(text)?;
        let (lead, literal) = required_literal(text.as_bytes()).unwrap_or_default();
        let (locations, slots) = (regex.capture_locations().into(), vec![UNSET; 2 * regex.captures_len()].into());
        let program = Program::new(text.as_bytes());
        Ok(Box::new(Pattern { regex, literal: literal.into(), lead, program, locations, slots }))
    }

    /// The number of the last group.
    pub fn groups(&self) -> usize {
        self.regex.captures_len() - 1
    }

    fn earliest(&self, text: &str, from: usize) -> Option<usize> {
        if self.literal.is_empty() {
            return Some(from);
        }
        let start = position(text.as_bytes(), from, &self.literal)?.saturating_sub(self.lead);
        Some(text.floor_char_boundary(start).max(from))
    }

    /// Searches without the library.
    fn attempt(&self, text: &str, from: usize) -> Outcome {
        match (self.earliest(text, from), &self.program) {
            (None, _) => Outcome::Absent,
            (Some(start), None) => Outcome::Unknown(start),
            (Some(start), Some(program)) => program.search(text.as_bytes(), start, &mut self.slots.borrow_mut()),
        }
    }

    pub fn is_match(&self, text: &str) -> bool {
        match self.attempt(text, 0) {
            Outcome::Found => true,
            Outcome::Absent => false,
            Outcome::Unknown(start) => self.regex.is_match_at(text, start),
        }
    }

    /// Returns the start and end of the first match from a character on.
    pub fn search(&self, text: &str, from: usize) -> Option<(usize, usize)> {
        match self.attempt(text, from) {
            Outcome::Found => (),
            Outcome::Absent => return None,
            Outcome::Unknown(start) => {
                let mut locations = self.locations.borrow_mut();
                self.regex.captures_read_at(&mut locations, text, start)?;
                for (group, slots) in self.slots.borrow_mut().chunks_mut(2).enumerate() {
                    (slots[0], slots[1]) = locations.get(group).unwrap_or((UNSET, UNSET));
                }
            }
        }
        let slots = self.slots.borrow();
        Some((slots[0], slots[1]))
    }

    /// A group of the last match in the text.
    pub fn group<'a>(&self, text: &'a str, number: usize) -> Option<&'a [u8]> {
        let slots = self.slots.borrow();
        text.as_bytes().get(slots[2 * number]..slots[2 * number + 1])
    }
}

/// Recognizes a pattern that begins with plain characters, or with a choice of them as in `(&|^)id=`.
fn required_literal(pattern: &[u8]) -> Option<(usize, &[u8])> {
    let is_plain = |c: &u8| c.is_ascii_alphanumeric() || b" !\"#%&',-/:;<=>@_~".contains(c);
    let (mut lead, mut rest) = (0, pattern);
    if let Some(group) = pattern.strip_prefix(b"(?:").or(pattern.strip_prefix(b"(")) {
        let length = group.iter().take_while(|c| is_plain(c) || matches!(c, b'|' | b'^')).count();
        lead = group[..length].split(|&c| c == b'|').map(<[u8]>::len).max()?;
        rest = group[length..].strip_prefix(b")")?;
    }
    let length = rest.iter().take_while(|c| is_plain(c)).count();
    let last_is_optional = matches!(rest.get(length), Some(b'?' | b'*' | b'{' | b'+')); // as in b+*
    (!rest.contains(&b'|')).then_some((lead, &rest[..length.checked_sub(last_is_optional.into())?]))
}
