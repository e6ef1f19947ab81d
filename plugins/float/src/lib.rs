//! Decimal floating-point numbers, for values that are too large or have too many places for the faster fixed point.
//! Every operation keeps the first 38 digits of its result, and none fails.

use std::cmp::Ordering;

const DIGITS: i64 = 38;
/// Greater exponents saturate, and numbers with lesser ones become zero.
const MAX_EXPONENT: i64 = 1_000_000_000;

/// The places of a fixed-point number.
pub const PLACES: u32 = 18;
/// A product or quotient keeps at least the digits of a double, even if it then has more than `PLACES` places.
pub const MIN_DIGITS: u32 = 16;

static POWERS: [u128; 39] = {
    let (mut all, mut i) = ([1; 39], 1);
    while i < all.len() {
        all[i] = all[i - 1] * 10;
        i += 1;
    }
    all
};

/// 10 to the power of at most 38.
#[inline(always)]
pub fn power(exponent: u32) -> u128 {
    POWERS[exponent as usize]
}

/// The quotient and remainder of a * b / c, unless the quotient is too large. c is below 2^127.
#[inline(never)]
pub fn ratio(a: u128, b: u128, c: u128) -> Option<(u128, u128)> {
    let (mut low, mut rest) = a.carrying_mul(b, 0);
    if rest == 0 {
        return Some((low / c, low % c));
    } else if rest >= c {
        return None;
    }
    for _ in 0..128 {
        // Long division: the bits of the quotient replace those of the dividend.
        (rest, low) = (rest << 1 | low >> 127, low << 1);
        if rest >= c {
            (rest, low) = (rest - c, low | 1);
        }
    }
    Some((low, rest))
}

#[derive(Clone, Copy)]
pub enum Rounding {
    /// Half away from zero.
    Nearest,
    Down,
    Up,
    TowardZero,
}

impl Rounding {
    /// Whether a number moves away from zero if its magnitude is `rest` above a multiple of `unit`.
    #[inline(always)]
    pub fn is_away(self, negative: bool, rest: u128, unit: u128) -> bool {
        match self {
            Rounding::Nearest => rest >= unit - rest,
            Rounding::Down => rest != 0 && negative,
            Rounding::Up => rest != 0 && !negative,
            Rounding::TowardZero => false,
        }
    }
}

/// `digits` times 10 to the power of `exponent`. Every number but zero has exactly 38 digits.
#[derive(Clone, Copy, PartialEq, Eq)]
#[repr(C, packed(4))]
pub struct Float {
    digits: i128,
    exponent: i32,
}

impl Float {
    const ZERO: Self = Float { digits: 0, exponent: -MAX_EXPONENT as i32 - 1 };

    #[inline(always)]
    pub fn new(digits: i128, exponent: i64) -> Self {
        Self::normalized(digits < 0, digits.unsigned_abs(), exponent)
    }

    #[inline(never)]
    fn normalized(negative: bool, magnitude: u128, exponent: i64) -> Self {
        let estimate = ((128 - magnitude.leading_zeros()) * 1233) >> 12; // 1233 / 4096 is about log10(2)
        let excess = i64::from(estimate) + i64::from(magnitude >= power(estimate)) - DIGITS;
        if magnitude == 0 || exponent + excess < -MAX_EXPONENT {
            return Self::ZERO;
        }
        let digits = if excess > 0 { magnitude / 10 } else { magnitude * power(-excess as u32) } as i128;
        Float {
            digits: if negative { -digits } else { digits },
            exponent: (exponent + excess).min(MAX_EXPONENT) as i32,
        }
    }

    /// The arguments of `new`.
    pub fn parts(self) -> (i128, i64) {
        (self.digits, self.exponent.into())
    }

    fn unsigned_parts(self) -> (bool, u128, i64) {
        (self.digits < 0, self.digits.unsigned_abs(), self.exponent.into())
    }

    /// Reads a JSON number.
    #[inline(never)]
    pub fn parse(number: &[u8]) -> Self {
        let end = number.iter().position(|c| matches!(c, b'e' | b'E')).unwrap_or(number.len());
        let (mantissa, exponent) = number.split_at(end);
        let size = exponent.iter().filter(|c| c.is_ascii_digit());
        let size = size.fold(0, |n, c| (n * 10 + i64::from(c - b'0')).min(1 << 40));
        let digits = mantissa.strip_prefix(b"-").unwrap_or(mantissa);
        let point = digits.iter().position(|&c| c == b'.').unwrap_or(digits.len()) as i64;
        let (mut n, mut exponent) = (0, point + if exponent.contains(&b'-') { -size } else { size });
        for digit in digits.iter().filter(|c| c.is_ascii_digit()) {
            if n >= power(DIGITS as u32 - 1) {
                break;
            }
            (n, exponent) = (n * 10 + u128::from(digit - b'0'), exponent - 1);
        }
        Self::normalized(digits.len() < mantissa.len(), n, exponent)
    }

    /// Appends the number in the plain form of `json::respelled`.
    #[inline(never)]
    pub fn write(self, to: &mut Vec<u8>) {
        let (digits, exponent) = self.parts();
        if digits == 0 {
            return to.push(b'0');
        }
        let all = digits.to_string();
        let significant = all.trim_end_matches('0');
        let text = format!("{significant}e{}", exponent + (all.len() - significant.len()) as i64).into_bytes();
        to.extend(json::respelled(&text).unwrap_or(text));
    }

    /// The greatest fixed-point number that is not above this one, in units of its last place, and whether the two are
    /// equal. The result saturates.
    #[inline(never)]
    pub fn fixed(self) -> (i128, bool) {
        let floor = self.rounded(PLACES.into(), Rounding::Down);
        let (digits, exponent) = floor.parts();
        let units = match exponent + i64::from(PLACES) {
            _ if digits == 0 => Some(0),
            shift @ ..=0 => Some(digits / power(-shift as u32) as i128),
            1 => digits.checked_mul(10),
            _ => None,
        };
        units.map_or((if digits < 0 { i128::MIN } else { i128::MAX }, false), |units| (units, floor == self))
    }

    pub fn negated(self) -> Self {
        Float { digits: -self.digits, ..self }
    }

    #[inline(never)]
    pub fn plus(self, other: Self) -> Self {
        let (large, small) = if { self.exponent } < { other.exponent } { (other, self) } else { (self, other) };
        let ((negative, a, exponent), (b_negative, b, b_exponent)) = (large.unsigned_parts(), small.unsigned_parts());
        let b = b / power((exponent - b_exponent).min(DIGITS) as u32);
        if negative == b_negative {
            return Self::normalized(negative, a + b, exponent);
        }
        Self::normalized(negative != (a < b), a.abs_diff(b), exponent)
    }

    #[inline(never)]
    pub fn times(self, other: Self) -> Self {
        let ((negative, a, exponent), (b_negative, b, b_exponent)) = (self.unsigned_parts(), other.unsigned_parts());
        let without = |digits: i64| Some((ratio(a, b, power(digits as u32))?.0, digits));
        let (product, dropped) = without(DIGITS - 1).or_else(|| without(DIGITS)).expect("it has at most 76 digits");
        Self::normalized(negative != b_negative, product, exponent + b_exponent + dropped)
    }

    /// The divisor must not be zero.
    #[inline(never)]
    pub fn divided(self, by: Self) -> Self {
        let ((negative, a, exponent), (b_negative, b, b_exponent)) = (self.unsigned_parts(), by.unsigned_parts());
        let added = DIGITS - i64::from(a >= b);
        let (quotient, _) = ratio(a, power(added as u32), b).expect("it has at most 38 digits");
        Self::normalized(negative != b_negative, quotient, exponent - b_exponent - added)
    }

    /// The result is exact, and has the sign of the dividend. The divisor must not be zero.
    #[inline(never)]
    pub fn remainder(self, by: Self) -> Self {
        let ((negative, a, exponent), (_, b, b_exponent)) = (self.unsigned_parts(), by.unsigned_parts());
        if exponent < b_exponent {
            return self;
        }
        let product = |x, y| ratio(x, y, b).expect("the factors are below the divisor").1;
        let (mut rest, mut factor, mut zeros) = (a % b, 10, exponent - b_exponent);
        while zeros > 0 {
            if zeros & 1 == 1 {
                rest = product(rest, factor);
            }
            (factor, zeros) = (product(factor, factor), zeros >> 1);
        }
        Self::normalized(negative, rest, b_exponent)
    }

    #[inline(never)]
    pub fn rounded(self, places: i64, rounding: Rounding) -> Self {
        let (negative, magnitude, exponent) = self.unsigned_parts();
        let unit = match -places - exponent {
            ..=0 => return self,
            dropped @ ..=DIGITS => power(dropped as u32),
            _ => u128::MAX,
        };
        let away = rounding.is_away(negative, magnitude % unit, unit);
        Self::normalized(negative, magnitude / unit + u128::from(away), -places)
    }

    /// Rounds to `PLACES` places, or to `MIN_DIGITS` digits if that keeps more.
    pub fn shortened(self, rounding: Rounding) -> Self {
        self.rounded((i64::from(MIN_DIGITS) - DIGITS - i64::from(self.exponent)).max(PLACES.into()), rounding)
    }

    /// Two integers that compare as the numbers do.
    pub fn key(self) -> (i32, i128) {
        ((self.exponent - Self::ZERO.exponent) * self.digits.signum() as i32, self.digits)
    }
}

impl Ord for Float {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

impl PartialOrd for Float {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}
