//! Decimal numbers with 20 digits before the point and 18 after it. A result with more places is rounded half away from
//! zero. Most numbers fit in 64 bits, which a guest computes much faster than 128.

use crate::short::Short;
use json::digits;
use std::cmp::Ordering;
use wasmill::bytes::{find, only};

pub const PLACES: u32 = 18;
const WHOLE_DIGITS: u32 = 20;

static POWERS: [u128; 39] = {
    let (mut all, mut i) = ([1; 39], 1);
    while i < all.len() {
        all[i] = all[i - 1] * 10;
        i += 1;
    }
    all
};

fn power(exponent: u32) -> u128 {
    POWERS[exponent as usize]
}

/// `digits` divided by 10 to the power of `scale`.
#[derive(Clone, Copy)]
#[repr(C, packed(8))]
pub struct Decimal {
    digits: i128,
    scale: u32,
}

#[derive(Clone, Copy)]
pub enum Rounding {
    Nearest,
    Down,
    Up,
}

impl From<i64> for Decimal {
    fn from(n: i64) -> Self {
        Decimal { digits: n.into(), scale: 0 }
    }
}

impl Decimal {
    /// Returns `None` if the number is out of range, as all operations do.
    #[inline(always)]
    fn new(negative: bool, magnitude: u128, scale: u32) -> Option<Self> {
        let digits = (magnitude < power(WHOLE_DIGITS + scale)).then_some(magnitude as i128)?;
        Some(Decimal { digits: if negative { -digits } else { digits }, scale })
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
    pub fn parse(number: &[u8]) -> Option<Self> {
        Self::parse_short(number).or_else(|| Self::parse_fraction(number)).or_else(|| Self::parse_long(number))
    }

    /// Is `parse_long` for a number with 9 to 18 places and no exponent, such as a quotient. It reads eight digits at a time.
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

    #[inline(never)]
    fn parse_long(number: &[u8]) -> Option<Self> {
        let end = number.iter().position(|c| matches!(c, b'e' | b'E')).unwrap_or(number.len());
        let (mantissa, exponent) = number.split_at(end);
        let size = exponent.iter().filter(|c| c.is_ascii_digit());
        let size = size.fold(0, |n, c| (n * 10 + i64::from(c - b'0')).min(1 << 40));
        let digits = mantissa.strip_prefix(b"-").unwrap_or(mantissa);
        let point = digits.iter().position(|&c| c == b'.').unwrap_or(digits.len()) as i64;
        let mut wanted = point + if exponent.contains(&b'-') { -size } else { size } + i64::from(PLACES);
        let mut n = 0;
        for digit in digits.iter().filter(|c| c.is_ascii_digit()).map(|c| u128::from(c - b'0')) {
            if wanted <= 0 {
                n += u128::from(wanted == 0 && digit >= 5);
                break;
            }
            if n >= power(WHOLE_DIGITS + PLACES - 1) {
                return None;
            }
            (n, wanted) = (n * 10 + digit, wanted - 1);
        }
        if n != 0 && wanted > 0 {
            n = n.checked_mul(*POWERS.get(usize::try_from(wanted).ok()?)?)?;
        }
        Self::new(number[0] == b'-', n, PLACES)
    }

    /// Appends the number without trailing zeros in its fraction.
    #[inline(never)]
    pub fn write(self, to: &mut Vec<u8>) {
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
        let (a, b, _) = self.aligned(other);
        a.cmp(&b)
    }

    pub fn plus(self, other: Self) -> Option<Self> {
        let (a, b, scale) = self.aligned(other);
        let sum = a.checked_add(b)?;
        Self::new(sum < 0, sum.unsigned_abs(), scale)
    }

    pub fn times(self, other: Self) -> Option<Self> {
        let (a, b, scale) = (self.magnitude(), other.magnitude(), self.scale + other.scale);
        let product = if scale <= PLACES && a.leading_zeros() + b.leading_zeros() >= 192 {
            (a as u64).wrapping_mul(b as u64).into()
        } else {
            ratio(a, b, power(scale.saturating_sub(PLACES)))?
        };
        Self::new(self.is_negative() != other.is_negative(), product, scale.min(PLACES))
    }

    /// The divisor must not be zero.
    pub fn divided(self, by: Self) -> Option<Self> {
        let quotient = ratio(self.magnitude(), power(PLACES + by.scale - self.scale), by.magnitude())?;
        Self::new(self.is_negative() != by.is_negative(), quotient, PLACES)
    }

    /// The result has the sign of the dividend. The divisor must not be zero.
    pub fn remainder(self, by: Self) -> Self {
        let (a, b, scale) = self.aligned(by);
        let digits = match (i64::try_from(a), i64::try_from(b)) {
            (Ok(a), Ok(b)) => a.wrapping_rem(b).into(),
            _ => a % b,
        };
        Decimal { digits, scale }
    }

    #[inline(never)]
    pub fn rounded(self, places: u32, rounding: Rounding) -> Option<Self> {
        if self.scale <= places {
            return Some(self);
        }
        let unit = power(self.scale - places);
        let units = self.magnitude() / unit;
        let rest = self.magnitude() - units * unit;
        let away = match rounding {
            Rounding::Nearest => rest * 2 >= unit,
            Rounding::Down => rest != 0 && self.is_negative(),
            Rounding::Up => rest != 0 && !self.is_negative(),
        };
        Self::new(self.is_negative(), units + u128::from(away), places)
    }

    /// The greatest integer that is not above the number.
    #[inline(always)]
    pub fn floor(self) -> Option<i64> {
        let whole = if self.scale == 0 { self } else { self.rounded(0, Rounding::Down)? };
        i64::try_from(whole.digits).ok()
    }
}

/// a * b / c, rounded. c is below 2^127.
#[inline(never)]
fn ratio(a: u128, b: u128, c: u128) -> Option<u128> {
    let (mut low, mut rest) = a.carrying_mul(b, 0);
    if rest == 0 {
        (low, rest) = (low / c, low % c);
    } else if rest >= c {
        return None;
    } else {
        for _ in 0..128 {
            // Long division: the bits of the quotient replace those of the dividend.
            (rest, low) = (rest << 1 | low >> 127, low << 1);
            if rest >= c {
                (rest, low) = (rest - c, low | 1);
            }
        }
    }
    low.checked_add(u128::from(rest * 2 >= c))
}
