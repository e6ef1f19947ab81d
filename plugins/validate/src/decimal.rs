//! Divisibility in decimal arithmetic.

use serde_json::Number;

/// The magnitude `digits * 10^exponent`, without trailing zeros in `digits`.
#[derive(PartialEq)]
pub struct Decimal {
    digits: u64,
    exponent: i32,
}

impl Decimal {
    /// Uses the shortest decimal form of a float, which equals the JSON text up to 15 significant digits.
    pub fn new(number: &Number) -> Self {
        let text = number.to_string();
        let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let decimals = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len() as i32);
        let mut exponent = exponent.parse().unwrap_or(0) - decimals;
        let mut digits = mantissa.bytes().filter(u8::is_ascii_digit).fold(0, |n, c| n * 10 + u64::from(c - b'0'));
        while digits != 0 && digits % 10 == 0 {
            (digits, exponent) = (digits / 10, exponent + 1);
        }
        Decimal { digits, exponent }
    }

    /// Whether the number is a multiple of this one.
    pub fn divides(&self, number: &Number) -> bool {
        self.divides_short(number) || Decimal::new(number).is_multiple_of(self)
    }

    /// Accepts a multiple of up to 15 digits without formatting it. Both operands of the division are exact, so its
    /// result is the float that the multiple's JSON text is parsed to.
    fn divides_short(&self, number: &Number) -> bool {
        let (Some(number), -15..=0) = (number.as_f64().map(f64::abs), self.exponent) else { return false };
        let scale = 10_u64.pow(self.exponent.unsigned_abs()) as f64;
        let units = (number * scale).round_ties_even();
        units < 1e15 && units / scale == number && (units as u64).is_multiple_of(self.digits)
    }

    fn is_multiple_of(&self, divisor: &Decimal) -> bool {
        let shifts = divisor.exponent..self.exponent;
        let modulus = u128::from(divisor.digits);
        let remainder = shifts.fold(u128::from(self.digits % divisor.digits), |r, _| r * 10 % modulus);
        self.digits == 0 || self.exponent >= divisor.exponent && remainder == 0
    }
}
