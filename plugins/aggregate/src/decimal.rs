//! Numbers with 18 decimal places, so that sums of prices and of 64-bit integers are exact.

const PLACES: i32 = 18;
pub const ONE: u128 = 10u128.pow(PLACES as u32);
/// The inverse of 5^18 modulo 2^64. Multiplying by it divides a multiple of 5^18 exactly.
const INVERSE: u64 = 0xc177_3b91_fac1_0669;

/// Reads a JSON number, rounded to 18 places. `None` if it is above 1.7e20.
pub fn parse(number: &[u8]) -> Option<i128> {
    if number.len() <= 18 && number.iter().all(u8::is_ascii_digit) {
        return Some(from_whole(whole(number)));
    }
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

/// Reads digits.
pub fn whole(digits: &[u8]) -> u64 {
    digits.iter().fold(0, |n, digit| n * 10 + u64::from(digit - b'0'))
}

pub fn from_whole(n: u64) -> i128 {
    i128::from(n) * ONE as i128
}

pub fn write(n: i128, to: &mut Vec<u8>) {
    if n < 0 {
        to.push(b'-');
    }
    let n = n.unsigned_abs();
    let exact = ((n >> PLACES) as u64).wrapping_mul(INVERSE); // spares whole numbers a slow division
    if u128::from(exact) * ONE == n {
        return write_whole(exact, to);
    }
    write_parts(n / ONE, (n % ONE) as u64, to);
}

/// Writes a number that is not negative. `fraction` has its 18 places.
pub fn write_parts(whole: u128, fraction: u64, to: &mut Vec<u8>) {
    match u64::try_from(whole) {
        Ok(whole) => write_whole(whole, to),
        Err(_) => to.extend_from_slice(whole.to_string().as_bytes()),
    }
    if fraction != 0 {
        let point = to.len();
        write_whole(ONE as u64 + fraction, to); // the leading 1 keeps the zeros after it
        to[point] = b'.';
        while to.last() == Some(&b'0') {
            to.pop();
        }
    }
}

pub fn write_integer(n: i64, to: &mut Vec<u8>) {
    if n < 0 {
        to.push(b'-');
    }
    write_whole(n.unsigned_abs(), to);
}

pub fn write_whole(n: u64, to: &mut Vec<u8>) {
    to.extend_from_slice(itoa::Buffer::new().format(n).as_bytes());
}
