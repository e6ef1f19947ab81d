//! The sum, minimum, maximum and average of one numeric field.

use crate::rendered::Rendered;
use crate::sum::Sum;
use crate::wire::{FOREIGN, Reader, Writer};
use crate::{decimal, digits};
use float::{Float, Rounding};
use json::members;

/// Earlier versions of the plugin stored this sum, without `WIDE`, after an overflow in a merge.
const LOST_SUM: i128 = i128::MIN;

/// The flags of encoded totals. With `WIDE`, the `wraps` of the sum follow the maximum. With `FLOATING`, the exponents
/// of the three totals do.
const PARTIAL: u64 = 1;
const WIDE: u64 = 2;
const FLOATING: u64 = 4;

/// A lesser average has fewer than `MIN_DIGITS` digits as a decimal.
const MIN_AVERAGE: u128 = 10u128.pow(float::MIN_DIGITS - 1);

/// Totals are decimals for as long as all their numbers are.
#[derive(Clone, Copy)]
enum Numbers {
    Decimal { sum: Sum, min: i128, max: i128 },
    Floating([Float; 3]),
}

impl Numbers {
    /// The sum, the minimum and the maximum.
    #[inline(never)]
    fn floats(&self) -> [Float; 3] {
        match *self {
            Numbers::Decimal { sum, min, max } => [sum, min.into(), max.into()].map(Sum::float),
            Numbers::Floating(all) => all,
        }
    }

    #[inline(always)]
    fn merge(&mut self, other: &Numbers) {
        match (&mut *self, *other) {
            (Numbers::Decimal { sum, min, max }, Numbers::Decimal { sum: more, min: low, max: high }) => {
                sum.add(more);
                (*min, *max) = (low.min(*min), high.max(*max));
            }
            (_, other) => self.merge_floats(other),
        }
    }

    #[cold]
    fn merge_floats(&mut self, other: Numbers) {
        let ([sum, min, max], [more, low, high]) = (self.floats(), other.floats());
        *self = Numbers::Floating([sum.plus(more), min.min(low), max.max(high)]);
    }
}

#[derive(Clone, Copy)]
pub struct Stats {
    count: u64,
    numbers: Numbers,
    /// The field was added to the configuration after the first record was counted.
    partial: bool,
    /// The totals include a `LOST_SUM`, so their sum and average are null.
    lost: bool,
}

impl Default for Stats {
    #[inline(always)]
    fn default() -> Self {
        Stats { partial: false, ..Self::PARTIAL }
    }
}

/// Visits the members of stored JSON.
pub fn each<'a>(object: &'a [u8], mut visit: impl FnMut(&'a [u8], &'a [u8])) {
    members(object, |m| visit(&object[m.key], &object[m.value])).expect(FOREIGN);
}

impl Stats {
    pub const PARTIAL: Self = Stats {
        count: 0,
        numbers: Numbers::Decimal { sum: Sum { wraps: 0, low: 0 }, min: 0, max: 0 },
        partial: true,
        lost: false,
    };

    #[inline(always)]
    pub fn of_decimals(count: u64, sum: Sum, min: i128, max: i128) -> Self {
        Stats { count, numbers: Numbers::Decimal { sum, min, max }, ..Stats::default() }
    }

    /// Takes the sum, the minimum and the maximum.
    pub fn of_floats(count: u64, totals: [Float; 3]) -> Self {
        Stats { count, numbers: Numbers::Floating(totals), ..Stats::default() }
    }

    #[inline(always)]
    pub fn add(&mut self, n: i128) {
        self.merge(&Stats::of_decimals(1, n.into(), n, n));
    }

    #[cold]
    pub fn add_float(&mut self, n: &Float) {
        self.merge(&Stats::of_floats(1, [*n; 3]));
    }

    #[inline(always)]
    pub fn is_floating(&self) -> bool {
        matches!(self.numbers, Numbers::Floating(_))
    }

    #[inline(always)]
    pub fn merge(&mut self, other: &Stats) {
        self.partial |= other.partial;
        if other.count == 0 {
            return;
        }
        if self.count == 0 {
            self.numbers = other.numbers;
        } else {
            self.numbers.merge(&other.numbers);
        }
        self.lost |= other.lost;
        self.count += other.count;
    }

    pub fn sum(&self) -> Option<Float> {
        (self.count > 0 && !self.lost).then(|| match self.numbers {
            Numbers::Decimal { sum, .. } => sum.float(),
            Numbers::Floating([sum, ..]) => sum,
        })
    }

    pub fn min(&self) -> Option<Float> {
        (self.count > 0).then(|| self.numbers.floats()[1])
    }

    pub fn max(&self) -> Option<Float> {
        (self.count > 0).then(|| self.numbers.floats()[2])
    }

    pub fn avg(&self) -> Option<Float> {
        let quotient = |sum: Float| sum.divided(Float::new(self.count.into(), 0)).shortened(Rounding::TowardZero);
        self.decimal_avg().map(|avg| Sum::from(avg).float()).or_else(|| self.sum().map(quotient))
    }

    /// The average, if a decimal has enough of its digits.
    fn decimal_avg(&self) -> Option<i128> {
        let Numbers::Decimal { sum, .. } = self.numbers else { return None };
        (self.count > 0 && !self.lost).then(|| sum.average(self.count)).filter(|n| n.unsigned_abs() >= MIN_AVERAGE)
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        let Numbers::Decimal { sum, min, max } = self.numbers else { return self.encode_floats(to) };
        let (low, wide) = if self.lost { (LOST_SUM, false) } else { (sum.low, sum.wraps != 0 || sum.low == LOST_SUM) };
        let flags = u64::from(self.partial) * PARTIAL + u64::from(wide) * WIDE;
        to.uint(self.count).uint(flags).wide(low).wide(min).wide(max);
        if wide {
            to.time(sum.wraps);
        }
    }

    #[cold]
    fn encode_floats(&self, to: &mut Vec<u8>) {
        let [sum, min, max] = self.numbers.floats().map(Float::parts);
        to.uint(self.count).uint(u64::from(self.partial) * PARTIAL + FLOATING);
        to.wide(if self.lost { LOST_SUM } else { sum.0 }).wide(min.0).wide(max.0).time(sum.1).time(min.1).time(max.1);
    }

    pub fn decode(r: &mut Reader) -> Self {
        let (count, flags, low, min, max) = (r.uint(), r.uint(), r.wide(), r.wide(), r.wide());
        let wide = flags & WIDE != 0;
        let numbers = match flags & FLOATING {
            0 => Numbers::Decimal { sum: Sum { wraps: if wide { r.time() } else { 0 }, low }, min, max },
            _ => Numbers::Floating([low, min, max].map(|digits| Float::new(digits, r.time()))),
        };
        Stats { count, numbers, partial: flags & PARTIAL != 0, lost: !wide && low == LOST_SUM }
    }

    /// Reads what `render` wrote.
    pub fn parse(stored: &[u8]) -> Self {
        let (mut s, mut texts) = (Stats::default(), [&b"0"[..]; 3]);
        each(stored, |name, value| match name {
            br#""count""# => s.count = digits::parse(value),
            br#""sum""# => texts[0] = value,
            br#""min""# => texts[1] = value,
            br#""max""# => texts[2] = value,
            br#""partial""# => s.partial = true,
            _ => (),
        });
        let [sum, min, max] = texts;
        let decimals =
            || Some(Numbers::Decimal { min: decimal::parse(min)?, max: decimal::parse(max)?, sum: Sum::parse(sum)? });
        s.numbers = decimals().unwrap_or_else(|| Numbers::Floating(texts.map(Float::parse)));
        s
    }

    /// Like `parse`, but faster. It starts after the field's name, and fails if the field is partial or a total is not
    /// a decimal.
    #[inline(always)]
    pub fn parse_complete(text: &mut Rendered) -> Option<Self> {
        let mut s = Stats { count: text.whole(br#":{"count":"#)?, ..Stats::default() };
        if s.count > 0 {
            let sum = text.decimal(br#","sum":"#)?.into();
            s.numbers = Numbers::Decimal { sum, min: text.decimal(br#","min":"#)?, max: text.decimal(br#","max":"#)? };
            text.skip_number(br#","avg":"#)?;
        }
        text.skip(b"}").map(|()| s)
    }

    pub fn render(&self, has_extremes: bool, to: &mut Vec<u8>) {
        to.extend_from_slice(br#"{"count":"#);
        digits::write(self.count, to);
        match self.numbers {
            _ if self.count == 0 => (),
            Numbers::Decimal { sum, min, max } if !self.lost => {
                let whole = decimal::to_whole(sum.low).filter(|_| sum.wraps == 0);
                to.extend_from_slice(br#","sum":"#);
                match whole {
                    Some(sum) => digits::write(sum, to),
                    None => sum.write(to),
                }
                if has_extremes {
                    to.extend_from_slice(br#","min":"#);
                    decimal::write(min, to);
                    to.extend_from_slice(br#","max":"#);
                    decimal::write(max, to);
                }
                to.extend_from_slice(br#","avg":"#);
                match (whole, u32::try_from(self.count)) {
                    (Some(sum), Ok(count)) if sum == 0 || sum > self.count >> 9 => {
                        decimal::write_quotient(sum, count, to) // zero or above `MIN_AVERAGE`
                    }
                    _ => self.render_avg(to),
                }
            }
            _ => self.render_floats(has_extremes, to),
        }
        if self.partial {
            to.extend_from_slice(br#","partial":true"#);
        }
        to.push(b'}');
    }

    #[inline(never)]
    fn render_avg(&self, to: &mut Vec<u8>) {
        match self.decimal_avg() {
            Some(avg) => decimal::write(avg, to),
            None => write_or_null(self.avg(), to),
        }
    }

    #[cold]
    fn render_floats(&self, has_extremes: bool, to: &mut Vec<u8>) {
        let totals = [self.sum(), self.min(), self.max(), self.avg()];
        let all = [br#","sum":"#, br#","min":"#, br#","max":"#, br#","avg":"#].iter().zip(totals);
        for (name, total) in all.step_by(if has_extremes { 1 } else { 3 }) {
            to.extend_from_slice(*name);
            write_or_null(total, to);
        }
    }
}

fn write_or_null(n: Option<Float>, to: &mut Vec<u8>) {
    match n {
        Some(n) => n.write(to),
        None => to.extend_from_slice(b"null"),
    }
}
