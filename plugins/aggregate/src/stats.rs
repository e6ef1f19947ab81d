//! The sum, minimum, maximum and average of one numeric field.

use crate::decimal;
use crate::wire::{Reader, Writer, FOREIGN};
use json::members;
use wasmill::bytes::{find, only, starts_with};

/// The sum after an overflow in a merge. A merge runs in a timer, so it has no record to fail.
const OVERFLOW: i128 = i128::MIN;

#[derive(Clone, Copy, Default)]
pub struct Stats {
    count: u64,
    sum: i128,
    min: i128,
    max: i128,
    /// The field was added to the configuration after the first record was counted.
    partial: bool,
}

/// Visits the members of stored JSON.
pub fn each(object: &[u8], mut visit: impl FnMut(&[u8], &[u8])) {
    members(object, |m| visit(&object[m.key], &object[m.value])).expect(FOREIGN);
}

/// Holds the part of a stored result that has not been read.
pub struct Rendered<'a>(pub &'a [u8]);

impl<'a> Rendered<'a> {
    #[inline(always)]
    pub fn skip(&mut self, expected: &[u8]) -> Option<()> {
        starts_with(self.0, expected).then(|| self.0 = &self.0[expected.len()..])
    }

    /// Reads the number that follows an expected text.
    #[inline(always)]
    pub fn number(&mut self, expected: &[u8]) -> Option<&'a [u8]> {
        self.skip(expected)?;
        Some(self.token())
    }

    #[inline(never)]
    fn token(&mut self) -> &'a [u8] {
        let (token, rest) = self.0.split_at(find(self.0, 0, [only(b','), only(b'}')]));
        self.0 = rest;
        token
    }
}

impl Stats {
    pub const PARTIAL: Self = Stats { count: 0, sum: 0, min: 0, max: 0, partial: true };

    /// A failure also undoes what the record has added to other windows.
    pub fn add(&mut self, n: i128) {
        let overflowed = self.sum == OVERFLOW;
        self.merge(&Stats { count: 1, sum: n, min: n, max: n, partial: false });
        assert!(overflowed || self.sum != OVERFLOW, "a sum is above 1.7e20");
    }

    #[inline(always)]
    pub fn merge(&mut self, other: &Stats) {
        self.partial |= other.partial;
        if other.count == 0 {
            return;
        }
        (self.min, self.max) =
            if self.count == 0 { (other.min, other.max) } else { (self.min.min(other.min), self.max.max(other.max)) };
        let valid = self.sum != OVERFLOW && other.sum != OVERFLOW;
        self.sum = self.sum.checked_add(other.sum).filter(|_| valid).unwrap_or(OVERFLOW);
        self.count += other.count;
    }

    pub fn sum(&self) -> Option<i128> {
        (self.count > 0 && self.sum != OVERFLOW).then_some(self.sum)
    }

    pub fn min(&self) -> Option<i128> {
        (self.count > 0).then_some(self.min)
    }

    pub fn max(&self) -> Option<i128> {
        (self.count > 0).then_some(self.max)
    }

    pub fn avg(&self) -> Option<i128> {
        self.sum().map(|sum| sum / i128::from(self.count))
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        to.uint(self.count).uint(self.partial.into()).wide(self.sum).wide(self.min).wide(self.max);
    }

    pub fn decode(r: &mut Reader) -> Self {
        Stats { count: r.uint(), partial: r.flag(), sum: r.wide(), min: r.wide(), max: r.wide() }
    }

    /// Reads what `render` wrote.
    pub fn parse(stored: &[u8]) -> Self {
        let mut s = Stats::default();
        each(stored, |name, value| match name {
            br#""count""# => s.count = decimal::whole(value),
            br#""sum""# => s.sum = decimal::parse(value).unwrap_or(0),
            br#""min""# => s.min = decimal::parse(value).unwrap_or(0),
            br#""max""# => s.max = decimal::parse(value).unwrap_or(0),
            br#""partial""# => s.partial = true,
            _ => (),
        });
        s
    }

    /// Like `parse`, but faster. It starts after the field's name, and fails if the field is partial.
    pub fn parse_complete(text: &mut Rendered) -> Option<Self> {
        let mut s = Stats { count: decimal::whole(text.number(br#":{"count":"#)?), ..Stats::default() };
        if s.count > 0 {
            s.sum = decimal::parse(text.number(br#","sum":"#)?)?;
            s.min = decimal::parse(text.number(br#","min":"#)?)?;
            s.max = decimal::parse(text.number(br#","max":"#)?)?;
            text.number(br#","avg":"#)?;
        }
        text.skip(b"}").map(|()| s)
    }

    pub fn render(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(br#"{"count":"#);
        decimal::write_whole(self.count, to);
        if self.count > 0 {
            let names = [br#","sum":"#, br#","min":"#, br#","max":"#, br#","avg":"#];
            for (name, n) in names.into_iter().zip([self.sum(), self.min(), self.max(), self.avg()]) {
                to.extend_from_slice(name);
                match n {
                    Some(n) => decimal::write(n, to),
                    None => to.extend_from_slice(b"null"),
                }
            }
        }
        if self.partial {
            to.extend_from_slice(br#","partial":true"#);
        }
        to.push(b'}');
    }
}
