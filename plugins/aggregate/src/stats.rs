//! The sum, minimum, maximum and average of one numeric field.

use crate::decimal;
use crate::sum::Sum;
use crate::wire::{Reader, Writer, FOREIGN};
use json::members;
use wasmill::bytes::{find, only, starts_with};

/// Earlier versions of the plugin stored this sum, without `WIDE`, after an overflow in a merge.
const LOST_SUM: i128 = i128::MIN;

/// The flags of encoded totals. With `WIDE`, the `wraps` of the sum follow the maximum.
const PARTIAL: u64 = 1;
const WIDE: u64 = 2;

#[derive(Clone, Copy, Default)]
pub struct Stats {
    count: u64,
    sum: Sum,
    min: i128,
    max: i128,
    /// The field was added to the configuration after the first record was counted.
    partial: bool,
    /// The totals include a `LOST_SUM`, so their sum and average are null.
    lost: bool,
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
    pub const PARTIAL: Self =
        Stats { count: 0, sum: Sum { wraps: 0, low: 0 }, min: 0, max: 0, partial: true, lost: false };

    /// A failure also undoes what the record has added to other windows.
    pub fn add(&mut self, n: i128) {
        let was_wide = self.is_wide() || self.lost;
        self.merge(&Stats { count: 1, sum: n.into(), min: n, max: n, ..Stats::default() });
        assert!(was_wide || !self.is_wide(), "a sum is above 1.7e20");
    }

    #[inline(always)]
    fn is_wide(&self) -> bool {
        self.sum.wraps != 0 || self.sum.low == LOST_SUM
    }

    #[inline(always)]
    pub fn merge(&mut self, other: &Stats) {
        self.partial |= other.partial;
        if other.count == 0 {
            return;
        }
        (self.min, self.max) =
            if self.count == 0 { (other.min, other.max) } else { (self.min.min(other.min), self.max.max(other.max)) };
        self.sum.add(other.sum);
        self.lost |= other.lost;
        self.count += other.count;
    }

    pub fn sum(&self) -> Option<Sum> {
        (self.count > 0 && !self.lost).then_some(self.sum)
    }

    pub fn min(&self) -> Option<Sum> {
        (self.count > 0).then_some(self.min.into())
    }

    pub fn max(&self) -> Option<Sum> {
        (self.count > 0).then_some(self.max.into())
    }

    pub fn avg(&self) -> Option<Sum> {
        self.sum().map(|sum| sum.average(self.count).into())
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        let (low, wide) = if self.lost { (LOST_SUM, false) } else { (self.sum.low, self.is_wide()) };
        let flags = u64::from(self.partial) * PARTIAL + u64::from(wide) * WIDE;
        to.uint(self.count).uint(flags).wide(low).wide(self.min).wide(self.max);
        if wide {
            to.time(self.sum.wraps);
        }
    }

    pub fn decode(r: &mut Reader) -> Self {
        let (count, flags, low, min, max) = (r.uint(), r.uint(), r.wide(), r.wide(), r.wide());
        let wide = flags & WIDE != 0;
        let sum = Sum { wraps: if wide { r.time() } else { 0 }, low };
        Stats { count, sum, min, max, partial: flags & PARTIAL != 0, lost: !wide && low == LOST_SUM }
    }

    /// Reads what `render` wrote.
    pub fn parse(stored: &[u8]) -> Self {
        let mut s = Stats::default();
        each(stored, |name, value| match name {
            br#""count""# => s.count = decimal::whole(value),
            br#""sum""# => s.sum = decimal::parse(value).unwrap_or(0).into(),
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
            s.sum = decimal::parse(text.number(br#","sum":"#)?)?.into();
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
                    Some(n) => n.write(to),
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
