//! Encodes the terms of a ranking so that the best sorts first by its bytes. Numbers precede strings, and a missing
//! total comes last.

use crate::sum::Sum;
use float::{Float, Rounding};

/// Follows the nearest decimal of a number that is not a decimal. It sorts after the first byte of any term.
const BEYOND: u8 = 0xff;

/// How totals are encoded. A window that an earlier version of the plugin began to close keeps its form.
#[derive(Clone, Copy, Default)]
pub enum Form {
    Sum = 0,
    Decimal = 1,
    #[default]
    Float = 2,
}

impl Form {
    pub fn bytes(self) -> usize {
        [25, 17, 21][self as usize]
    }

    pub fn total(self, n: Option<Float>, ascending: bool, to: &mut Vec<u8>) {
        match self {
            Form::Float => {
                to.push(if n.is_some() { 0 } else { 2 });
                key(n.map_or((0, 0), |n| if ascending { n } else { n.negated() }.key()), to);
            }
            _ => self.earlier_total(n, ascending, to),
        }
    }

    #[cold]
    fn earlier_total(self, n: Option<Float>, ascending: bool, to: &mut Vec<u8>) {
        let n = n.and_then(|n| {
            let mut text = Vec::new();
            n.rounded(float::PLACES.into(), Rounding::TowardZero).write(&mut text);
            Sum::parse(&text)
        });
        if let Form::Decimal = self {
            return decimal(n.filter(|n| n.wraps == 0).map(|n| n.low), ascending, to);
        }
        let wraps = n.map(|n| n.wraps as u64 ^ 1 << 63).map(|unsigned| if ascending { unsigned } else { !unsigned });
        to.extend_from_slice(&wraps.unwrap_or(u64::MAX).to_be_bytes());
        decimal(n.map(|n| n.low), ascending, to);
    }
}

fn key((exponent, digits): (i32, i128), to: &mut Vec<u8>) {
    to.extend_from_slice(&(exponent ^ i32::MIN).to_be_bytes());
    to.extend_from_slice(&(digits ^ i128::MIN).to_be_bytes());
}

pub fn decimal(n: Option<i128>, ascending: bool, to: &mut Vec<u8>) {
    let unsigned = n.unwrap_or(0) as u128 ^ 1 << 127;
    to.push(if n.is_some() { 0 } else { 2 });
    to.extend_from_slice(&(if ascending { unsigned } else { !unsigned }).to_be_bytes());
}

/// Encodes a number so that it sorts among the results of `decimal`.
#[cold]
pub fn float(n: Float, ascending: bool, to: &mut Vec<u8>) {
    let n = if ascending { n } else { n.negated() };
    let (floor, exact) = n.fixed();
    decimal(Some(floor.saturating_sub((!ascending).into())), true, to); // !x is -x - 1
    if !exact {
        to.push(BEYOND);
        key(n.key(), to);
    }
}

pub fn string(text: &[u8], ascending: bool, to: &mut Vec<u8>) {
    let mask = if ascending { 0 } else { 0xff };
    to.push(1);
    for &c in text {
        to.push(c ^ mask);
        if c == 0 {
            to.push(1 ^ mask); // two zeros end the string
        }
    }
    to.extend_from_slice(&[mask, mask]);
}
