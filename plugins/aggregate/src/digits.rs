//! Reads and writes whole numbers eight digits at a time. Plain totals are stored as text, so each record converts all
//! of their numbers twice. Divisions and loops are slow in a guest.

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
    let others = (word.wrapping_add(0x7676_7676_7676_7676) | word) & 0x8080_8080_8080_8080;
    let count = others.trailing_zeros() / 8;
    let n = word.checked_shl(64 - 8 * count)?;
    let n = (n * 10 + (n >> 8)) & PAIRS;
    let n = (n * 100 + (n >> 16)) & QUADS;
    Some(((n.wrapping_mul(10_000) + (n >> 32)) & 0xffff_ffff, count as usize))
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
    write_eight(n - high * EIGHT, to);
}

/// Writes a number from 1 to `EIGHT` - 1.
#[inline(always)]
fn write_short(n: u64, to: &mut Vec<u8>) {
    let digits = spread(n);
    let (zeros, start) = (digits.trailing_zeros() / 8, to.len());
    to.extend_from_slice(&(digits >> (8 * zeros) | ZEROS).to_le_bytes());
    to.truncate(start + 8 - zeros as usize);
}

/// Writes a number below `EIGHT` with leading zeros.
#[inline(always)]
pub fn write_eight(n: u64, to: &mut Vec<u8>) {
    to.extend_from_slice(&(spread(n) | ZEROS).to_le_bytes());
}

#[inline(always)]
pub fn write_signed(n: i64, to: &mut Vec<u8>) {
    if n < 0 {
        to.push(b'-');
    }
    write(n.unsigned_abs(), to);
}
