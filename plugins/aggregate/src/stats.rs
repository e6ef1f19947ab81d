//! The sum, minimum, maximum and average of one numeric field.

use crate::rendered::Rendered;
use crate::sum::Sum;
use crate::wire::{Reader, Writer, FOREIGN};
use crate::{decimal, digits};
use json::members;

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

impl Stats {
    pub const PARTIAL: Self =
        Stats { count: 0, sum: Sum { wraps: 0, low: 0 }, min: 0, max: 0, partial: true, lost: false };

    #[inline(always)]
    pub fn add(&mut self, n: i128) {
        self.merge(&Stats { count: 1, sum: n.into(), min: n, max: n, ..Stats::default() });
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
            br#""count""# => s.count = digits::parse(value),
            br#""sum""# => s.sum = Sum::parse(value),
            br#""min""# => s.min = decimal::parse(value).unwrap_or(0),
            br#""max""# => s.max = decimal::parse(value).unwrap_or(0),
            br#""partial""# => s.partial = true,
            _ => (),
        });
        s
    }

    /// Like `parse`, but faster. It starts after the field's name, and fails if the field is partial or its sum is wide.
    #[inline(always)]
    pub fn parse_complete(text: &mut Rendered) -> Option<Self> {
        let mut s = Stats { count: text.whole(br#":{"count":"#)?, ..Stats::default() };
        if s.count > 0 {
            s.sum = text.decimal(br#","sum":"#)?.into();
            s.min = text.decimal(br#","min":"#)?;
            s.max = text.decimal(br#","max":"#)?;
            text.skip_number(br#","avg":"#)?;
        }
        text.skip(b"}").map(|()| s)
    }

    pub fn render(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(br#"{"count":"#);
        digits::write(self.count, to);
        if self.count > 0 {
            let whole = decimal::to_whole(self.sum.low).filter(|_| self.sum.wraps == 0 && !self.lost);
            to.extend_from_slice(br#","sum":"#);
            match whole {
                Some(sum) => digits::write(sum, to),
                None => write_or_null(self.sum(), to),
            }
            to.extend_from_slice(br#","min":"#);
            decimal::write(self.min, to);
            to.extend_from_slice(br#","max":"#);
            decimal::write(self.max, to);
            to.extend_from_slice(br#","avg":"#);
            match (whole, u32::try_from(self.count)) {
                (Some(sum), Ok(count)) => decimal::write_quotient(sum, count, to),
                _ => write_or_null(self.avg(), to),
            }
        }
        if self.partial {
            to.extend_from_slice(br#","partial":true"#);
        }
        to.push(b'}');
    }
}

#[inline(never)]
fn write_or_null(n: Option<Sum>, to: &mut Vec<u8>) {
    match n {
        Some(n) => n.write(to),
        None => to.extend_from_slice(b"null"),
    }
}
