//! Reads and writes numbers eight digits at a time, because divisions and loops are slow in a guest.

const ZEROS: u64 = 0x3030_3030_3030_3030;
const PAIRS: u64 = 0x00ff_00ff_00ff_00ff;
const QUADS: u64 = 0x0000_ffff_0000_ffff;
pub const EIGHT: u64 = 100_000_000;

/// Reads up to eight digits from an offset inside a text, and returns their value and their number. It finds none in a
/// text of less than eight bytes.
#[inline(always)]
pub fn at(text: &[u8], offset: usize) -> Option<(u64, usize)> {
    let start = offset.min(text.len().checked_sub(8)?); // near the end, the last eight bytes
    let word = u64::from_le_bytes(*text[start..].first_chunk()?).checked_shr(8 * (offset - start) as u32)? ^ ZEROS;
    let count = non_digits(word).trailing_zeros() / 8;
    Some((gather(word.checked_shl(64 - 8 * count)?), count as usize))
}

/// The value of a text that consists of 1 to 16 digits.
#[inline(always)]
pub fn whole(text: &[u8]) -> Option<u64> {
    let n = text.len();
    let ending = |word: u64, length: usize| (word ^ ZEROS) << (64 - 8 * length);
    let (high, low) = match n {
        1..=3 => {
            let byte = |i: usize| u64::from(text[i]) << (8 * i);
            (0, ending(byte(0) | byte(n / 2) | byte(n - 1), n))
        }
        4..=8 => {
            let (first, last) = (u32::from_le_bytes(*text.first_chunk()?), u32::from_le_bytes(*text.last_chunk()?));
            (0, ending(u64::from(first) | u64::from(last) << (8 * (n - 4)), n))
        }
        9..=16 => {
            let (first, last) = (u64::from_le_bytes(*text.first_chunk()?), u64::from_le_bytes(*text.last_chunk()?));
            (ending(first, n - 8), last ^ ZEROS)
        }
        _ => return None,
    };
    (non_digits(high) | non_digits(low) == 0).then(|| gather(high) * EIGHT + gather(low))
}

/// Marks the bytes above 9. Only the first mark is exact.
#[inline(always)]
fn non_digits(word: u64) -> u64 {
    (word.wrapping_add(0x7676_7676_7676_7676) | word) & 0x8080_8080_8080_8080
}

/// The inverse of `spread`.
#[inline(always)]
fn gather(digits: u64) -> u64 {
    let pairs = (digits * 10 + (digits >> 8)) & PAIRS;
    let quads = (pairs * 100 + (pairs >> 16)) & QUADS;
    (quads.wrapping_mul(10_000) + (quads >> 32)) & 0xffff_ffff
}

/// Reads digits of any length.
pub fn parse(digits: &[u8]) -> u64 {
    digits.iter().fold(0, |n, digit| n * 10 + u64::from(digit - b'0'))
}

/// Returns the eight digits of a number below `EIGHT` as bytes from 0 to 9, the first in the lowest byte.
#[inline(always)]
fn spread(n: u64) -> u64 {
    let high = (n * 109_951_163) >> 40; // n / 10,000
    let quads = high | (n - high * 10_000) << 32;
    let high = (quads * 10_486) >> 20 & 0x0000_007f_0000_007f; // each / 100
    let pairs = high | (quads - high * 100) << 16;
    let high = (pairs * 103) >> 10 & 0x000f_000f_000f_000f; // each / 10
    high | (pairs - high * 10) << 8
}

#[inline(always)]
pub fn write(n: u64, to: &mut Vec<u8>) {
    if n < 10 {
        return to.push(b'0' + n as u8);
    }
    write_long(n, to);
}

#[inline(never)]
fn write_long(n: u64, to: &mut Vec<u8>) {
    if n < EIGHT {
        return write_short(n, to);
    }
    let high = n / EIGHT;
    if high < EIGHT {
        write_short(high, to);
    } else {
        write_long(high, to);
    }
    write_padded(n - high * EIGHT, 8, to);
}

/// Writes a number from 1 to `EIGHT` - 1.
#[inline(always)]
fn write_short(n: u64, to: &mut Vec<u8>) {
    let digits = spread(n);
    write_last(digits, 8 - digits.trailing_zeros() as usize / 8, to);
}

/// Writes the last 1 to 8 digits of a number below `EIGHT`, including leading zeros.
#[inline(always)]
pub fn write_padded(n: u64, width: usize, to: &mut Vec<u8>) {
    write_last(spread(n), width, to);
}

#[inline(always)]
fn write_last(digits: u64, count: usize, to: &mut Vec<u8>) {
    crate::append_start(&(digits >> (64 - 8 * count) | ZEROS).to_le_bytes(), count, to);
}

/// Writes `whole + fraction / unit` without trailing zeros. `unit` is a power of ten, up to 1e18.
#[inline(always)]
pub fn write_decimal(whole: u128, fraction: u64, unit: u64, to: &mut Vec<u8>) {
    match u64::try_from(whole) {
        Ok(whole) => write(whole, to),
        Err(_) => to.extend_from_slice(whole.to_string().as_bytes()),
    }
    if fraction != 0 {
        let point = to.len();
        write(unit + fraction, to); // the leading 1 keeps the zeros after it
        to[point] = b'.';
        trim_zeros(to);
    }
}

/// The text must end with a fraction that is not zero.
#[inline(always)]
pub fn trim_zeros(to: &mut Vec<u8>) {
    while let Some(&last) = to.last_chunk() {
        let zeros = (u32::from_le_bytes(last) ^ 0x3030_3030).leading_zeros() as usize / 8;
        to.truncate(to.len() - zeros);
        if zeros < 4 {
            return;
        }
    }
}

#[inline(always)]
pub fn write_signed(n: i64, to: &mut Vec<u8>) {
    if n < 0 {
        to.push(b'-');
    }
    write(n.unsigned_abs(), to);
}
