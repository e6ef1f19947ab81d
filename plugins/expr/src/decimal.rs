//! Decimal numbers. Those with up to 20 digits before the point and 18 after it have a fixed point, and all others are
//! computed as a `Float`. Most fit in 64 bits, which a guest computes much faster than 128.

use crate::short::Short;
use float::{Float, MIN_DIGITS, PLACES, Rounding, power};
use json::digits;
use std::cmp::Ordering;
use wasmill::bytes::{find, only};

const WHOLE_DIGITS: u32 = 20;
/// The scale of a `Float` is its exponent plus this, which is far above `PLACES`.
const FLOAT_SCALE: i64 = 1 << 30;

/// `digits` divided by 10 to the power of `scale`, or a `Float`.
#[derive(Clone, Copy)]
#[repr(C, packed(8))]
pub struct Decimal {
    digits: i128,
    scale: u32,
}

impl From<Float> for Decimal {
    #[inline(never)]
    fn from(n: Float) -> Self {
        let ((units, exact), (digits, exponent)) = (n.fixed(), n.parts());
        let fixed = Self::new(units < 0, units.unsigned_abs(), PLACES).filter(|_| exact);
        fixed.unwrap_or(Decimal { digits, scale: (exponent + FLOAT_SCALE) as u32 })
    }
}

impl From<i64> for Decimal {
    fn from(n: i64) -> Self {
        Decimal { digits: n.into(), scale: 0 }
    }
}

impl Decimal {
    /// Returns `None` if the number is too large for a fixed point.
    #[inline(always)]
    fn new(negative: bool, magnitude: u128, scale: u32) -> Option<Self> {
        let digits = (magnitude < power(WHOLE_DIGITS + scale)).then_some(magnitude as i128)?;
        Some(Decimal { digits: if negative { -digits } else { digits }, scale })
    }

    #[inline(always)]
    fn is_fixed(self) -> bool {
        self.scale <= PLACES
    }

    #[inline(never)]
    fn float(self) -> Float {
        let scale = i64::from(self.scale);
        Float::new(self.digits, if self.is_fixed() { -scale } else { scale - FLOAT_SCALE })
    }

    /// Applies the first operation if both numbers have a fixed point, and the second if they or the result do not.
    #[inline(always)]
    fn combine(self, other: Self, fixed: impl FnOnce() -> Option<Self>, floating: fn(Float, Float) -> Float) -> Self {
        let result = if self.is_fixed() && other.is_fixed() { fixed() } else { None };
        result.unwrap_or_else(|| floating(self.float(), other.float()).into())
    }

    /// The digits of 1 at a scale.
    #[inline(always)]
    pub fn unit(scale: u32) -> u64 {
        power(scale) as u64
    }

    #[inline(always)]
    pub fn short(self) -> Option<Short> {
        Short::new(self.digits.try_into().ok()?, self.scale)
    }

    /// Reads a JSON number of at most 18 digits without an exponent. The result is exact.
    #[inline(always)]
    pub fn parse_short(number: &[u8]) -> Option<Self> {
        if let Some(whole) = digits::whole(number) {
            return Some((whole as i64).into());
        }
        let unsigned = number.strip_prefix(b"-").unwrap_or(number);
        if unsigned.len() > 18 {
            return None;
        }
        let (mut n, mut scale) = (0i64, 0);
        for (i, &c) in unsigned.iter().enumerate() {
            match c {
                b'0'..=b'9' => n = n * 10 + i64::from(c - b'0'),
                b'.' => scale = (unsigned.len() - i - 1) as u32,
                _ => return None,
            }
        }
        Some(Decimal { digits: if unsigned.len() < number.len() { -n } else { n }.into(), scale })
    }

    /// Reads any JSON number.
    #[inline(always)]
    pub fn parse(number: &[u8]) -> Self {
        Self::parse_short(number)
            .or_else(|| Self::parse_fraction(number))
            .unwrap_or_else(|| Float::parse(number).into())
    }

    /// Reads a number with 9 to 18 places and no exponent, such as a quotient. It reads eight digits at a time.
    #[inline(never)]
    fn parse_fraction(number: &[u8]) -> Option<Self> {
        let unsigned = number.strip_prefix(b"-").unwrap_or(number);
        let (whole, fraction) = unsigned.split_at_checked(find(unsigned, 0, [only(b'.')]))?;
        let (high, low) = fraction.get(1..)?.split_at_checked(8)?;
        let missing = 10u32.checked_sub(low.len().try_into().ok()?)?;
        let fraction = digits::whole(high)? * Self::unit(10) + digits::whole(low)? * Self::unit(missing);
        let magnitude = u128::from(digits::whole(whole)?) * u128::from(Self::unit(PLACES)) + u128::from(fraction);
        Self::new(unsigned.len() < number.len(), magnitude, PLACES)
    }

    /// Appends the number without trailing zeros in its fraction.
    #[inline(never)]
    pub fn write(self, to: &mut Vec<u8>) {
        if !self.is_fixed() {
            return self.float().write(to);
        }
        if self.is_negative() {
            to.push(b'-');
        }
        let (n, unit) = (self.magnitude(), Self::unit(self.scale));
        let whole = match u64::try_from(n) {
            _ if unit == 1 => n,
            Ok(small) => (small / unit).into(),
            Err(_) => n / u128::from(unit),
        };
        digits::write_decimal(whole, (n as u64).wrapping_sub((whole as u64).wrapping_mul(unit)), unit, to);
    }

    fn magnitude(self) -> u128 {
        self.digits.unsigned_abs()
    }

    fn is_negative(self) -> bool {
        self.digits < 0
    }

    pub fn is_zero(self) -> bool {
        self.digits == 0
    }

    pub fn abs(self) -> Self {
        Decimal { digits: self.digits.abs(), ..self }
    }

    pub fn negated(self) -> Self {
        Decimal { digits: -self.digits, ..self }
    }

    /// The digits of both numbers at a common scale, and that scale.
    #[inline(always)]
    fn aligned(self, other: Self) -> (i128, i128, u32) {
        match { self.scale }.cmp(&{ other.scale }) {
            Ordering::Equal => (self.digits, other.digits, self.scale),
            Ordering::Less => (self.digits * power(other.scale - self.scale) as i128, other.digits, other.scale),
            Ordering::Greater => (self.digits, other.digits * power(self.scale - other.scale) as i128, self.scale),
        }
    }

    pub fn compare(self, other: Self) -> Ordering {
        if !self.is_fixed() || !other.is_fixed() {
            return self.float().cmp(&other.float());
        }
        let (a, b, _) = self.aligned(other);
        a.cmp(&b)
    }

    pub fn plus(self, other: Self) -> Self {
        let fixed = || {
            let (a, b, scale) = self.aligned(other);
            let sum = a.checked_add(b)?;
            Self::new(sum < 0, sum.unsigned_abs(), scale)
        };
        self.combine(other, fixed, Float::plus)
    }

    pub fn times(self, other: Self) -> Self {
        let fixed = || {
            let (a, b, scale) = (self.magnitude(), other.magnitude(), self.scale + other.scale);
            let product = if scale <= PLACES && a.leading_zeros() + b.leading_zeros() >= 192 {
                (a as u64).wrapping_mul(b as u64).into()
            } else {
                ratio(a, b, power(scale.saturating_sub(PLACES)))?
            };
            Self::new(self.is_negative() != other.is_negative(), product, scale.min(PLACES))
        };
        self.combine(other, fixed, |a, b| a.times(b).shortened(Rounding::Nearest))
    }

    /// The divisor must not be zero.
    pub fn divided(self, by: Self) -> Self {
        let fixed = || {
            let quotient = ratio(self.magnitude(), power(PLACES + by.scale - self.scale), by.magnitude())?;
            Self::new(self.is_negative() != by.is_negative(), quotient, PLACES)
        };
        self.combine(by, fixed, |a, b| a.divided(b).shortened(Rounding::Nearest))
    }

    /// The result has the sign of the dividend. The divisor must not be zero.
    pub fn remainder(self, by: Self) -> Self {
        let fixed = || {
            let (a, b, scale) = self.aligned(by);
            let digits = match (i64::try_from(a), i64::try_from(b)) {
                (Ok(a), Ok(b)) => a.wrapping_rem(b).into(),
                _ => a % b,
            };
            Some(Decimal { digits, scale })
        };
        self.combine(by, fixed, Float::remainder)
    }

    #[inline(never)]
    pub fn rounded(self, places: u32, rounding: Rounding) -> Self {
        let fixed = || {
            if self.scale <= places {
                return Some(self);
            }
            let unit = power(self.scale - places);
            let units = self.magnitude() / unit;
            let away = rounding.is_away(self.is_negative(), self.magnitude() - units * unit, unit);
            Self::new(self.is_negative(), units + u128::from(away), places)
        };
        self.is_fixed().then(fixed).flatten().unwrap_or_else(|| self.float().rounded(places.into(), rounding).into())
    }

    /// The greatest integer that is not above the number. The result saturates.
    #[inline(always)]
    pub fn floor(self) -> i64 {
        let whole = if self.scale == 0 { self } else { self.rounded(0, Rounding::Down) };
        let digits = match whole.scale {
            1..=PLACES => whole.digits / power(whole.scale) as i128,
            _ => whole.digits, // a `Float` has 38
        };
        i64::try_from(digits).unwrap_or(if digits < 0 { i64::MIN } else { i64::MAX })
    }
}

/// a * b / c, rounded. `None` if it is too large, or if rounding would leave too few digits.
#[inline(always)]
fn ratio(a: u128, b: u128, c: u128) -> Option<u128> {
    let (quotient, rest) = float::ratio(a, b, c)?;
    (rest == 0 || quotient >= power(MIN_DIGITS - 1)).then_some(quotient.checked_add((rest * 2 >= c).into())?)
}
