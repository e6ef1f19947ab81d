//! The minimum and the maximum of numbers that can be taken back.
//!
//! The group stores both with their counts. Each number between them has two entries in the state, because a search goes
//! only upward: one in ascending order with its count, and an empty one in descending order.

use crate::counted::{self, within};
use crate::keys;
use crate::rows::{ABSENT, Change, Fault};
use crate::sum::Sum;
use crate::wire::{Reader, Writer};
use float::Float;
use wasmill::state;

const MIN: usize = 0;
const MAX: usize = 1;

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Number {
    /// The greatest decimal that is not above the number.
    pub floor: i128,
    /// The number, unless it is that decimal.
    pub inexact: Option<Float>,
}

impl From<i128> for Number {
    fn from(floor: i128) -> Self {
        Number { floor, inexact: None }
    }
}

impl From<Float> for Number {
    fn from(n: Float) -> Self {
        let (floor, is_exact) = n.fixed();
        Number { floor, inexact: (!is_exact).then_some(n) }
    }
}

impl Number {
    pub fn float(self) -> Float {
        self.inexact.unwrap_or_else(|| Sum::from(self.floor).float())
    }

    /// The bytes sort as the numbers do.
    #[inline(always)]
    fn encode(self, to: &mut Vec<u8>) {
        to.extend_from_slice(&(self.floor ^ i128::MIN).to_be_bytes());
        to.push(self.inexact.is_some().into());
        if let Some(n) = self.inexact {
            let (magnitude, digits) = n.key();
            to.time(magnitude.into()).extend_from_slice(&(digits ^ i128::MIN).to_be_bytes());
            to.time(n.parts().1);
        }
    }

    #[inline(always)]
    fn decode(r: &mut Reader) -> Self {
        let wide = |r: &mut Reader| i128::from_be_bytes(r.array()) ^ i128::MIN;
        let (floor, is_inexact) = (wide(r), r.flag());
        let inexact = is_inexact.then(|| (r.time(), wide(r), r.time()));
        Number { floor, inexact: inexact.map(|(_, digits, exponent)| Float::new(digits, exponent)) }
    }

    /// Calls `work` with the key of the entry that is found from one end.
    #[inline(always)]
    fn with_key<T>(self, end: usize, scope: &mut Vec<u8>, work: impl FnOnce(&[u8]) -> T) -> T {
        within(scope, &[end as u8], |key| {
            let start = key.len();
            self.encode(key);
            if end == MAX {
                invert(&mut key[start..]);
            }
            work(key)
        })
    }
}

pub fn invert(bytes: &mut [u8]) {
    bytes.iter_mut().for_each(|byte| *byte = !*byte);
}

#[derive(Clone, Copy, Default)]
pub struct Extremes {
    /// The number of different numbers.
    different: u64,
    /// The minimum and the maximum with their counts. They are equal if there is one number.
    ends: [(Number, u64); 2],
}

impl Extremes {
    pub fn min(&self) -> Number {
        self.ends[MIN].0
    }

    pub fn max(&self) -> Number {
        self.ends[MAX].0
    }

    /// The keys of the entries begin with `scope`.
    pub fn change(&mut self, change: Change, n: Number, scope: &mut Vec<u8>) -> Result<(), Fault> {
        if self.different > 0 && self.min() < n && n < self.max() {
            if n.with_key(MIN, scope, |key| counted::change(change, key, b""))? {
                n.with_key(
                    MAX,
                    scope,
                    |key| if change == Change::Add { state::put(key, b"") } else { state::delete(key) },
                );
                change.apply(&mut self.different)?;
            }
            return Ok(());
        }
        let end = if n <= self.min() { MIN } else { MAX };
        match change {
            _ if self.different > 0 && n == self.ends[end].0 => return self.count(change, end, scope),
            Change::TakeBack => return Err(ABSENT),
            Change::Add if self.different == 0 => self.ends = [(n, 1); 2],
            Change::Add => {
                let (inner, count) = std::mem::replace(&mut self.ends[end], (n, 1));
                if self.different > 1 {
                    inner.with_key(MIN, scope, |key| counted::set(key, count, b""));
                    inner.with_key(MAX, scope, |key| state::put(key, b""));
                }
            }
        }
        self.different += 1;
        Ok(())
    }

    /// Changes the count of one end.
    fn count(&mut self, change: Change, end: usize, scope: &mut Vec<u8>) -> Result<(), Fault> {
        change.apply(&mut self.ends[end].1)?;
        if self.different == 1 {
            self.ends[1 - end] = self.ends[end];
        }
        if self.ends[end].1 == 0 {
            self.different -= 1;
            self.ends[end] = if self.different > 1 { self.take_next(end, scope)? } else { self.ends[1 - end] };
        }
        Ok(())
    }

    /// Removes the entries of the number that is next to an end.
    #[inline(never)]
    fn take_next(&self, end: usize, scope: &mut Vec<u8>) -> Result<(Number, u64), Fault> {
        let (to, mut buffer) = (within(scope, &[end as u8], |side| keys::behind(side)), Vec::with_capacity(256));
        let from = self.ends[end].0.with_key(end, scope, <[u8]>::to_vec);
        let mut bytes = state::first(&from, &to, &mut buffer).ok_or(ABSENT)?.0[scope.len() + 1..].to_vec();
        if end == MAX {
            invert(&mut bytes);
        }
        let next = Number::decode(&mut Reader(&bytes));
        let count = next.with_key(MIN, scope, counted::count);
        next.with_key(MIN, scope, state::delete);
        next.with_key(MAX, scope, state::delete);
        Ok((next, count))
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        to.uint(self.different);
        for &(n, count) in &self.ends[..self.different.min(2) as usize] {
            n.encode(to.uint(count));
        }
    }

    pub fn decode(r: &mut Reader) -> Self {
        let different = r.uint();
        let mut read = || {
            let count = r.uint();
            (Number::decode(r), count)
        };
        let min = if different > 0 { read() } else { Default::default() };
        Extremes { different, ends: [min, if different > 1 { read() } else { min }] }
    }
}
