//! Numbers with 18 decimal places, so that sums of prices and of 64-bit integers are exact.

use crate::digits;

pub const PLACES: i32 = float::PLACES as i32;
pub const ONE: u128 = 10u128.pow(PLACES as u32);
/// The inverse of 5^18 modulo 2^64. Multiplying by it divides a multiple of 5^18 exactly.
const INVERSE: u64 = 0xc177_3b91_fac1_0669;

/// Reads a JSON number. `None` if it has more than 18 places or is above 1.7e20.
#[inline(always)]
pub fn parse(number: &[u8]) -> Option<i128> {
    digits::whole(number).map(from_whole).or_else(|| parse_short(number)).or_else(|| parse_any(number))
}

/// Reads a number without an exponent whose digits fit in 64 bits, such as a price.
#[inline(never)]
fn parse_short(number: &[u8]) -> Option<i128> {
    let unsigned = number.strip_prefix(b"-").unwrap_or(number);
    if unsigned.len() > 19 {
        return None;
    }
    let (mut digits, mut places) = (0u64, 0);
    for (i, &c) in unsigned.iter().enumerate() {
        match c {
            b'0'..=b'9' => digits = digits * 10 + u64::from(c - b'0'),
            b'.' => places = unsigned.len() - 1 - i,
            _ => return None,
        }
    }
    let n = product(digits, float::power(PLACES as u32 - places as u32) as u64);
    Some(if unsigned.len() < number.len() { -n } else { n })
}

#[inline(never)]
fn parse_any(number: &[u8]) -> Option<i128> {
    let text = std::str::from_utf8(number).ok()?;
    let (digits, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let digits = digits.trim_start_matches('-');
    let point = digits.find('.').unwrap_or(digits.len());
    let kept = point as i64 + i64::from(exponent.parse::<i32>().ok()?) + i64::from(PLACES);
    let (mut n, mut read) = (0i128, 0);
    for digit in digits.bytes().filter(u8::is_ascii_digit).map(|d| i128::from(d - b'0')) {
        if read >= kept {
            (digit == 0).then_some(())?;
            continue;
        }
        (n, read) = (n.checked_mul(10)?.checked_add(digit)?, read + 1);
    }
    if n != 0 && read < kept {
        n = n.checked_mul(10i128.checked_pow(u32::try_from(kept - read).ok()?)?)?;
    }
    // `order` needs the greatest decimal for the numbers beyond it.
    (n < i128::MAX).then_some(if text.starts_with('-') { -n } else { n })
}

#[inline(always)]
pub fn from_whole(n: u64) -> i128 {
    product(n, ONE as u64)
}

/// Multiplies in halves, because a guest needs a call for a product of 128 bits. `factor` is at most `ONE`.
#[inline(always)]
fn product(n: u64, factor: u64) -> i128 {
    let halves = |n: u64| (n >> 32, n & 0xffff_ffff);
    let ((a, b), (c, d)) = (halves(n), halves(factor));
    let middle = a * d + ((b * d) >> 32);
    let high = a * c + (middle >> 32) + ((b * c + (middle & 0xffff_ffff)) >> 32);
    i128::from(high) << 64 | i128::from(n.wrapping_mul(factor))
}

/// The inverse of `from_whole`. It spares whole numbers a slow division.
#[inline(always)]
pub fn to_whole(n: i128) -> Option<u64> {
    let exact = ((n >> PLACES) as u64).wrapping_mul(INVERSE);
    (from_whole(exact) == n).then_some(exact)
}

#[inline(always)]
pub fn write(n: i128, to: &mut Vec<u8>) {
    match to_whole(n) {
        Some(whole) => digits::write(whole, to),
        None => write_any(n, to),
    }
}

#[inline(never)]
fn write_any(n: i128, to: &mut Vec<u8>) {
    if n < 0 {
        to.push(b'-');
    }
    let size = n.unsigned_abs();
    match to_whole(size as i128) {
        Some(whole) => digits::write(whole, to),
        None => write_parts(size / ONE, (size % ONE) as u64, to),
    }
}

/// Writes a number that is not negative. `fraction` has its 18 places.
pub fn write_parts(whole: u128, fraction: u64, to: &mut Vec<u8>) {
    digits::write_decimal(whole, fraction, ONE as u64, to);
}

/// Writes a quotient with its first 18 places.
#[inline(never)]
pub fn write_quotient(dividend: u64, divisor: u32, to: &mut Vec<u8>) {
    let divide = |n: u64| {
        let quotient = n / u64::from(divisor);
        (quotient, n - quotient * u64::from(divisor))
    };
    let (whole, rest) = divide(dividend);
    digits::write(whole, to);
    if rest != 0 {
        let (first, rest) = divide(rest * 100);
        let (second, rest) = divide(rest * digits::EIGHT);
        let tens = (first * 103) >> 10;
        to.extend_from_slice(&[b'.', b'0' + tens as u8, b'0' + (first - tens * 10) as u8]);
        digits::write_padded(second, 8, to);
        digits::write_padded(divide(rest * digits::EIGHT).0, 8, to);
        digits::trim_zeros(to);
    }
}
