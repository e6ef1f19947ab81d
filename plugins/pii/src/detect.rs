//! Finds personal data in plain text.

use crate::email;
use std::net::{Ipv4Addr, Ipv6Addr};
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
    fn digits(self) -> u32 {
        [0, 13, 8, 1][self as usize]
    }
}

pub struct Detector {
    wanted: [bool; 4],
    least_digits: u32,
}

impl Detector {
    pub fn new(kinds: &[Kind]) -> Self {
        let digits = kinds.iter().filter(|k| **k != Kind::Email).map(|k| k.digits()).min();
        Detector { wanted: Kind::ALL.map(|k| kinds.contains(&k)), least_digits: digits.unwrap_or(u32::MAX) }
    }

    fn wants(&self, kind: Kind) -> bool {
        self.wanted[kind as usize]
    }

    /// A quick look at a whole value, which settles many: whether there are an @, enough digits, or escapes that may be either.
    pub fn possible(&self, value: &[u8]) -> bool {
        if self.least_digits == u32::MAX {
            return find(value, 0, [only(b'@'), only(b'\\')]) < value.len();
        }
        let (mut at, mut digits) = (clue(value, 0), 1);
        while digits < self.least_digits && value.get(at).is_some_and(u8::is_ascii_digit) {
            (at, digits) = (clue(value, at + 1), digits + 1);
        }
        at < value.len()
    }

    /// Finds what there is, in order.
    pub fn find(&self, text: &[u8], found: &mut Vec<(Range<usize>, Kind)>) {
        found.clear();
        let (mut i, mut done) = (0, 0);
        loop {
            let near = text[i..].iter().take(2).position(|c| matches!(c, b'0'..=b':' | b'@')); // as in dates and addresses
            let at = near.map_or_else(|| candidate(text, i), |n| i + n);
            if at == text.len() {
                return;
            }
            if text[at] == b':' && at > 0 && text[at - 1].is_ascii_digit() {
                i = at + 1; // it was looked at with that digit
                continue;
            }
            let hit = if text[at] == b'@' {
                self.wants(Kind::Email).then(|| email::around(text, done, at)).flatten().map(|r| (r, Kind::Email))
            } else {
                self.number(text, done, at)
            };
            i = match hit {
                Some((range, kind)) => {
                    done = range.end;
                    // What hangs together like a@b.cd@e.fg is one, since the rest would read as an address again.
                    match found.last_mut() {
                        Some((last, Kind::Email)) if kind == Kind::Email && last.end == range.start => last.end = range.end,
                        _ => found.push((range, kind)),
                    }
                    done
                }
                None => at + 1 + text[at + 1..].iter().take_while(|c| text[at].is_ascii_digit() && c.is_ascii_digit()).count(),
            };
        }
    }

    /// Looks for something that has its first digit, or its first colon, at a place.
    // Not inlined, as a round of a loop is charged for all that stands in it.
    #[inline(never)]
    fn number(&self, text: &[u8], done: usize, at: usize) -> Option<(Range<usize>, Kind)> {
        if self.wants(Kind::Ip) {
            if let Some(range) = ip(text, done, at) {
                return Some((range, Kind::Ip));
            }
        }
        if !text[at].is_ascii_digit() || at > 0 && text[at - 1].is_ascii_alphanumeric() {
            return None;
        }
        if self.wants(Kind::Card) {
            if let Some(end) = card(text, at) {
                return Some((at..end, Kind::Card));
            }
        }
        if self.wants(Kind::Phone) {
            return phone(text, done, at).map(|range| (range, Kind::Phone));
        }
        None
    }
}

/// Where the first byte from a place on lies that may be part of personal data in a JSON text: a digit, an @, or an escape that may
/// be either; the length of the text if there is none. Nothing is found in a text without such a byte.
#[inline(never)]
pub fn clue(json: &[u8], from: usize) -> usize {
    find(json, from, [(b'0', b'9'), only(b'@'), only(b'\\')])
}

/// Where the first digit, colon or @ from a place on lies; the length of the text if there is none.
#[inline(never)]
fn candidate(text: &[u8], from: usize) -> usize {
    find(text, from, [(b'0', b':'), only(b'@')])
}

/// Whether no letter or digit continues what ends at a place.
fn ends(text: &[u8], end: usize) -> bool {
    text.get(end).map_or(true, |c| !c.is_ascii_alphanumeric())
}

/// A card number: 13 to 19 digits, in groups with single blanks or dashes between them or not, that begin like those of a card
/// and whose check digit is right (Luhn). Returns where it ends.
#[inline(never)]
fn card(text: &[u8], at: usize) -> Option<usize> {
    let first_group = text[at..].iter().take(4).take_while(|c| c.is_ascii_digit()).count();
    if !(b'2'..=b'6').contains(&text[at]) || first_group < 4 {
        return None;
    }
    // Every second digit counts twice, from the end on: which ones is known only there, so both sums are kept.
    let (mut count, mut sums, mut end, mut i) = (0, [0, 0], at, at);
    while i < text.len() && i <= end + 1 && count < 20 {
        let c = text[i];
        if c.is_ascii_digit() {
            let once = u32::from(c - b'0');
            let twice = if once < 5 { 2 * once } else { 2 * once - 9 }; // the sum of its digits
            sums = [sums[1] + twice, sums[0] + once];
            count += 1;
            end = i + 1;
        } else if c != b' ' && c != b'-' {
            break;
        }
        i += 1;
    }
    ((13..=19).contains(&count) && sums[1] % 10 == 0 && ends(text, end)).then_some(end)
}

/// A phone number: a plus and 8 to 15 digits, or ten digits as in (555) 123-4567 or 555-123-4567.
#[inline(never)]
fn phone(text: &[u8], done: usize, at: usize) -> Option<Range<usize>> {
    let before = |n: usize, c: u8| at >= done + n && text[at - n] == c;
    if before(1, b'+') {
        let (mut count, mut end, mut i) = (0, at, at);
        while i < text.len() && i <= end + 2 && (text[i].is_ascii_digit() || b" -./()".contains(&text[i])) {
            if text[i].is_ascii_digit() {
                count += 1;
                end = i + 1;
            }
            i += 1;
        }
        return ((8..=15).contains(&count) && ends(text, end)).then_some(at - 1..end);
    }
    let shape: &[u8] = if before(1, b'(') { b"000) 000-0000" } else { b"000-000-0000" };
    let fits = |(want, c): (&u8, &u8)| if *want == b'0' { c.is_ascii_digit() } else { c == want || *want == b'-' && b" .".contains(c) };
    let end = at + shape.len();
    if at > done && b"-./".contains(&text[at - 1]) {
        return None; // it is the end of a longer number
    }
    let matches = end <= text.len() && shape.iter().zip(&text[at..end]).all(fits) && ends(text, end);
    matches.then_some(if shape[3] == b')' { at - 1..end } else { at..end })
}

/// An IP address, of version 4 or 6, whose first digit or colon is at a place.
#[inline(never)]
fn ip(text: &[u8], done: usize, at: usize) -> Option<Range<usize>> {
    let byte = |i: usize| text.get(i).copied().unwrap_or(0);
    let group = |from: usize| (from..from + 5).find(|&i| !byte(i).is_ascii_hexdigit()).unwrap_or(from);
    // Most digits are settled by what follows the first group: a dot and a digit, or a colon and soon another one.
    let sign = group(at);
    match byte(sign) {
        b'.' if byte(sign + 1).is_ascii_digit() => (),
        b':' if byte(group(sign + 1)) == b':' => (),
        _ => return None,
    }
    let start = (done..at).rev().take(4).take_while(|&i| text[i].is_ascii_hexdigit()).last().unwrap_or(at);
    let before = if start > done { text[start - 1] } else { 0 };
    if before == text[sign] || before.is_ascii_alphanumeric() || before == b'_' {
        return None; // it is the end of something longer
    }
    parse_ip(text, start)
}

#[inline(never)]
fn parse_ip(text: &[u8], start: usize) -> Option<Range<usize>> {
    const LONGEST: usize = 45;
    let part = |c: &&u8| c.is_ascii_hexdigit() || matches!(c, b':' | b'.');
    let mut end = start + text[start..].iter().take(LONGEST + 1).take_while(part).count();
    if text[..end].ends_with(b".") || text[..end].ends_with(b":") && !text[..end].ends_with(b"::") {
        end -= 1; // it belongs to the sentence
    }
    let word = std::str::from_utf8(&text[start..end]).ok()?;
    if end - start > LONGEST || !ends(text, end) || text.get(end) == Some(&b'_') {
        return None;
    }
    let right = if word.contains(':') {
        word.bytes().any(|c| c.is_ascii_digit()) && word.parse::<Ipv6Addr>().is_ok()
    } else {
        word.len() >= 7 && word.parse::<Ipv4Addr>().is_ok()
    };
    right.then_some(start..end)
}
