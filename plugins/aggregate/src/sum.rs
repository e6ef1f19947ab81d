//! Sums that stay exact beyond the range of a decimal.

use crate::decimal;
use float::Float;

/// The decimal `wraps` * 2^128 + `low`.
#[derive(Clone, Copy, Default)]
pub struct Sum {
    pub wraps: i64,
    pub low: i128,
}

impl From<i128> for Sum {
    fn from(low: i128) -> Self {
        Sum { wraps: 0, low }
    }
}

impl Sum {
    #[inline(always)]
    pub fn add(&mut self, other: Sum) {
        let (low, wrapped) = self.low.overflowing_add(other.low);
        self.wraps += other.wraps + i64::from(wrapped) * if other.low < 0 { -1 } else { 1 };
        self.low = low;
    }

    /// `count` is the number of decimals in the sum.
    pub fn average(self, count: u64) -> i128 {
        if self.wraps == 0 {
            return self.low / i128::from(count);
        }
        let (quotient, _) = self.divide(count);
        quotient as i128 * i128::from(self.wraps.signum())
    }

    #[inline(always)]
    pub fn float(self) -> Float {
        if self.wraps == 0 {
            return Float::new(self.low, (-decimal::PLACES).into());
        }
        let mut text = Vec::new();
        self.write(&mut text);
        Float::parse(&text)
    }

    /// Reads what `write` wrote. `None` if the number has an exponent or more than 18 places.
    pub fn parse(text: &[u8]) -> Option<Self> {
        let sign = if text.starts_with(b"-") { -1 } else { 1 };
        let places = text.iter().rev().position(|&c| c == b'.').unwrap_or(0);
        let missing = (decimal::PLACES as usize).checked_sub(places).filter(|_| !text.contains(&b'e'))?;
        let digits = text.iter().filter(|c| c.is_ascii_digit()).chain(std::iter::repeat_n(&b'0', missing));
        Some(digits.fold(Sum::default(), |before, digit| {
            let mut sum = Sum::from(sign * i128::from(digit - b'0'));
            (0..10).for_each(|_| sum.add(before));
            sum
        }))
    }

    #[inline(never)]
    pub fn write(self, to: &mut Vec<u8>) {
        if self.wraps == 0 {
            return decimal::write(self.low, to);
        }
        if self.wraps < 0 {
            to.push(b'-');
        }
        let (whole, fraction) = self.divide(decimal::ONE as u64);
        decimal::write_parts(whole, fraction, to);
    }

    /// Whether the sum is negative, and the whole part and the 18 places of its absolute value.
    pub fn parts(self) -> (bool, u128, u64) {
        let (whole, fraction) = self.divide(decimal::ONE as u64);
        ((self.wraps, self.low) < (0, 0), whole, fraction)
    }

    /// Returns the quotient and the remainder of the absolute value. The quotient must fit.
    #[cold]
    fn divide(self, divisor: u64) -> (u128, u64) {
        let (mut high, mut low) = (self.wraps - i64::from(self.low < 0), self.low as u128);
        if high < 0 {
            (high, low) = (!high + i64::from(low == 0), low.wrapping_neg());
        }
        let divisor = u128::from(divisor);
        let upper = (high as u128) << 64 | low >> 64;
        let lower = (upper % divisor) << 64 | u128::from(low as u64);
        (((upper / divisor) << 64) + lower / divisor, (lower % divisor) as u64)
    }
}
