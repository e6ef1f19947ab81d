//! Numbers with 18 decimal places, so that sums of prices and of 64-bit integers are exact.

use std::io::Write;

const PLACES: i32 = 18;
const ONE: u128 = 10u128.pow(PLACES as u32);

/// Reads a JSON number, rounded to 18 places. `None` if it is above 1.7e20.
pub fn parse(number: &[u8]) -> Option<i128> {
    let text = std::str::from_utf8(number).ok()?;
    let (digits, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let digits = digits.trim_start_matches('-');
    let point = digits.find('.').unwrap_or(digits.len());
    let kept = point as i64 + i64::from(exponent.parse::<i32>().ok()?) + i64::from(PLACES);
    let (mut n, mut read) = (0i128, 0);
    for digit in digits.bytes().filter(u8::is_ascii_digit).map(|d| i128::from(d - b'0')) {
        if read >= kept {
            n = n.checked_add((read == kept && digit >= 5).into())?;
            break;
        }
        (n, read) = (n.checked_mul(10)?.checked_add(digit)?, read + 1);
    }
    if n != 0 && read < kept {
        n = n.checked_mul(10i128.checked_pow(u32::try_from(kept - read).ok()?)?)?;
    }
    Some(if text.starts_with('-') { -n } else { n })
}

pub fn write(n: i128, to: &mut Vec<u8>) {
    let (whole, fraction) = (n.unsigned_abs() / ONE, (n.unsigned_abs() % ONE) as u64);
    let _ = write!(to, "{}{whole}", if n < 0 { "-" } else { "" }); // a Vec takes every write
    if fraction != 0 {
        to.extend_from_slice(format!(".{fraction:018}").trim_end_matches('0').as_bytes());
    }
}
