//! Finds personal data in plain text.

use crate::cursor::{before, byte, digits_end};
use crate::decode::Decoded;
use crate::label::{Context, Label};
use crate::{card, email, encoded, ip, phone, position};
use std::ops::Range;
use wasmill::bytes::{find, only};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Email,
    Card,
    Phone,
    Ip,
}

impl Kind {
    pub const ALL: [Kind; 4] = [Kind::Email, Kind::Card, Kind::Phone, Kind::Ip];

    pub fn name(self) -> &'static str {
        ["email", "card", "phone", "ip"][self as usize]
    }

    pub fn described(self) -> &'static str {
        ["an e-mail address", "a card number", "a phone number", "an IP address"][self as usize]
    }

    /// How many digits there are at least.
    pub fn digits(self) -> u32 {
        [0, 12, 7, 1][self as usize]
    }
}

pub struct Detector {
    wanted: [bool; 4],
    least_digits: u32,
    trust_labels: bool,
    decoded: Decoded,
}

impl Detector {
    pub fn new(kinds: &[Kind], trust_labels: bool) -> Self {
        let digits = kinds.iter().filter(|k| **k != Kind::Email).map(|k| k.digits()).min();
        Detector {
            wanted: Kind::ALL.map(|k| kinds.contains(&k)),
            least_digits: digits.unwrap_or(u32::MAX),
            trust_labels,
            decoded: Decoded::default(),
        }
    }

    fn wants(&self, kind: Kind) -> bool {
        self.wanted[kind as usize]
    }

    /// The first byte that can belong to personal data; `None` if a quick scan rules out the whole value.
    /// There is no `clue` before `from`.
    #[inline(always)]
    pub fn first_clue(&self, value: &[u8], from: usize) -> Option<usize> {
        if self.least_digits == u32::MAX {
            return Some(email_clue(value)).filter(|&at| at < value.len());
        }
        let first = if byte(value, from).is_ascii_digit() { from } else { clue(value, from) };
        let (mut at, mut digits) = (first, 1);
        while digits < self.least_digits && byte(value, at).is_ascii_digit() && before(value, at, 1) != b'%' {
            (at, digits) = (clue(value, at + 1), digits + 1);
        }
        (at < value.len()).then_some(first)
    }

    /// Finds all matches, in order. `json` is the JSON that precedes the text, if any.
    pub fn find(&mut self, text: &[u8], json: &[u8], found: &mut Vec<(Range<usize>, Kind)>) {
        let decoded = self.decoded.load(text);
        self.scan(if decoded { &self.decoded.text } else { text }, json, found);
        if decoded {
            for (at, _) in found {
                *at = self.decoded.original_index(at.start)..self.decoded.original_index(at.end);
            }
        }
    }

    /// Whether a number in a JSON object or array is a 64-bit id. Cards of that length are written as strings, because
    /// parsers round such numbers; a card label overrides this.
    #[inline(never)]
    pub fn is_long_id(&self, number: &[u8], json: &[u8]) -> bool {
        let context = self.context(json);
        self.trust_labels && !json.is_empty() && digits_end(number, 0) > 16 && context.label(number, 0) != Label::Card
    }

    /// Whether the digits are as long as a card number, and occur in JSON only as a member with the label of an id.
    pub fn is_labelled_id(&self, digits: &[u8], json: &[u8]) -> bool {
        let (mut as_id, mut otherwise) = (false, false);
        let mut visit = |leaf: Range<usize>| {
            if *json::text(&json[leaf.clone()]) == *digits {
                let id = self.context(&json[..leaf.start]).label(digits, 0) == Label::Number;
                (as_id, otherwise) = (as_id || id, otherwise || !id);
            }
        };
        (13..=19).contains(&digits.len()) && json::leaves(json, &mut visit).is_ok() && as_id && !otherwise
    }

    #[inline(always)]
    fn context<'a>(&self, json: &'a [u8]) -> Context<'a> {
        Context { json, trust_labels: self.trust_labels }
    }

    /// Whether a string or number in JSON is the log position of a change event.
    pub fn is_position(&self, text: &[u8], json: &[u8]) -> bool {
        position::is_position(text, json, self.trust_labels)
    }

    #[inline(always)]
    fn scan(&self, text: &[u8], json: &[u8], found: &mut Vec<(Range<usize>, Kind)>) {
        found.clear();
        let mut scan = Scan { text, done: 0, context: self.context(json), found };
        let mut at = 0;
        while at < text.len() {
            at = match text[at] {
                b'0'..=b'9' => self.at_digit(&mut scan, at),
                b':' | b'@' => self.at_sign(&mut scan, at),
                _ if byte(text, at + 1).is_ascii_digit() => at + 1,
                _ => candidate(text, at),
            };
        }
    }

    /// Looks for an address around a colon or an @. Returns the index at which the scan continues.
    // Not inlined, because each iteration of a loop is charged fuel for the whole loop body.
    #[inline(never)]
    fn at_sign(&self, scan: &mut Scan, at: usize) -> usize {
        let (text, done) = (scan.text, scan.done);
        let end = match text[at] {
            b'@' if self.wants(Kind::Email) => {
                email::around(text, done, at).map(|m| scan.add(m.start - done..m.end - done, Kind::Email))
            }
            b':' if self.wants(Kind::Ip) => ip::v6(&text[done..], at - done).map(|m| scan.add(m, Kind::Ip)),
            _ => None,
        };
        end.unwrap_or(at + 1)
    }

    /// Looks for a number that starts at a digit. Returns the index at which the scan continues.
    #[inline(never)]
    fn at_digit(&self, scan: &mut Scan, at: usize) -> usize {
        let (text, end) = (scan.text, digits_end(scan.text, at));
        if before(text, at, 1).is_ascii_alphabetic() {
            return end + text[end..].iter().take_while(|c| c.is_ascii_alphanumeric()).count();
        }
        if end - at < 8 && !matches!(byte(text, end), b' ' | b'(' | b')' | b'+' | b'-'..=b'/') {
            return end;
        }
        self.number(scan, at - scan.done..end - scan.done).unwrap_or(end)
    }

    #[inline(never)]
    fn number(&self, scan: &mut Scan, first: Range<usize>) -> Option<usize> {
        let text = &scan.text[scan.done..];
        if first.len() <= 3 && byte(text, first.end) == b'.' && self.wants(Kind::Ip) {
            if let Some(at) = ip::v4(text, first.clone(), &scan.context) {
                return Some(scan.add(at, Kind::Ip));
            }
        }
        // Some international phone numbers also pass for cards of 13 or 14 digits.
        let phone_first = matches!(first.len(), 13 | 14) && before(text, first.start, 1) == b'+';
        if first.len() >= 4 && matches!(text[first.start], b'2'..=b'6') && !phone_first && self.wants(Kind::Card) {
            if let Some(at) = card::find(text, first.clone(), &scan.context) {
                return Some(scan.add(at, Kind::Card));
            }
        }
        let at = self.wants(Kind::Phone).then(|| phone::find(text, first, &scan.context))??;
        Some(scan.add(at, Kind::Phone))
    }
}

/// The state of one search.
struct Scan<'a> {
    text: &'a [u8],
    /// The end of the last match. Detectors do not look behind it.
    done: usize,
    context: Context<'a>,
    found: &'a mut Vec<(Range<usize>, Kind)>,
}

impl Scan<'_> {
    /// Records a match, given relative to `done`, and returns its end.
    #[inline(never)]
    fn add(&mut self, at: Range<usize>, kind: Kind) -> usize {
        let start = self.done + at.start;
        self.done += at.end;
        // A chain like a@b.cd@e.fg is one match, since the rest would read as an address again.
        match self.found.last_mut() {
            Some((last, Kind::Email)) if kind == Kind::Email && last.end == start => last.end = self.done,
            _ => self.found.push((start..self.done, kind)),
        }
        self.done
    }
}

/// The first byte of full-width digits and signs in UTF-8.
const FULL_WIDTH: u8 = 0xef;

/// The index of the next digit, @, or possible encoding of either; the length of the text if there is none.
#[inline(never)]
pub fn clue(json: &[u8], from: usize) -> usize {
    find(json, from, [(b'0', b'9'), only(b'@'), only(b'\\'), only(FULL_WIDTH)])
}

/// The index of the first `clue`, or of the first letter that suggests Base64 if that is earlier.
#[inline(always)]
pub fn any_clue(value: &[u8]) -> Option<usize> {
    let at_and_letters = (b'@', encoded::CLUES[0].1); // they adjoin
    Some(find(value, 0, [(b'0', b'9'), at_and_letters, only(b'\\'), only(FULL_WIDTH)])).filter(|&at| at < value.len())
}

#[inline(never)]
fn email_clue(value: &[u8]) -> usize {
    find(value, 0, [only(b'@'), only(b'%'), only(b'\\'), only(FULL_WIDTH)])
}

/// The index of the next digit, colon or @; the length of the text if there is none.
#[inline(never)]
fn candidate(text: &[u8], from: usize) -> usize {
    find(text, from, [(b'0', b':'), only(b'@')])
}
