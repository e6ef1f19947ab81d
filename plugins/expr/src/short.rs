//! Evaluates the usual numeric expressions in one register. A guest passes a `Decimal` or a `Value` through memory, where each
//! access has a bounds check.
//!
//! Every result equals that of `Decimal`. `None` only means that the general evaluation decides, so no fault is raised here.

use crate::decimal::Decimal;
use crate::functions::{Function, clock};
use crate::scope::Facts;
use crate::term::{Operator, Term};
use crate::{Subject, time};
use float::PLACES;
use json::digits;
use std::cmp::Ordering;
use std::num::NonZeroI64;

const SCALE_BITS: u32 = 5;

/// A decimal number. The lowest bits have its scale plus one, and the others its digits.
#[derive(Clone, Copy)]
pub struct Short(NonZeroI64);

/// The result is below 2^62, so two of them can be added.
#[inline(always)]
fn product(a: i64, b: i64) -> Option<i64> {
    (a.unsigned_abs().leading_zeros() + b.unsigned_abs().leading_zeros() >= 66).then(|| a * b)
}

impl Short {
    #[inline(always)]
    pub fn new(digits: i64, scale: u32) -> Option<Self> {
        let shifted = digits << SCALE_BITS;
        if shifted >> SCALE_BITS != digits || scale > PLACES {
            return None;
        }
        NonZeroI64::new(shifted | i64::from(scale + 1)).map(Short)
    }

    #[inline(always)]
    pub fn parts(self) -> (i64, u32) {
        (self.0.get() >> SCALE_BITS, self.0.get() as u32 % (1 << SCALE_BITS) - 1)
    }

    /// The number, if it has no places.
    #[inline(always)]
    pub fn integer(self) -> Option<i64> {
        let (digits, scale) = self.parts();
        (scale == 0).then_some(digits)
    }

    /// The digits of both numbers at a common scale, and that scale.
    #[inline(always)]
    fn aligned(self, other: Self) -> Option<(i64, i64, u32)> {
        let ((a, a_scale), (b, b_scale)) = (self.parts(), other.parts());
        if a_scale == b_scale {
            return Some((a, b, a_scale));
        }
        let unit = Decimal::unit(a_scale.abs_diff(b_scale)) as i64;
        Some(if a_scale < b_scale { (product(a, unit)?, b, b_scale) } else { (a, product(b, unit)?, a_scale) })
    }

    #[inline(always)]
    pub fn compare(self, other: Self) -> Option<Ordering> {
        self.aligned(other).map(|(a, b, _)| a.cmp(&b))
    }

    #[inline(always)]
    fn apply(self, operator: Operator, other: Self) -> Option<Self> {
        if let Operator::Multiply = operator {
            let ((a, a_scale), (b, b_scale)) = (self.parts(), other.parts());
            return Short::new(product(a, b)?, a_scale + b_scale);
        }
        let (a, b, scale) = self.aligned(other)?;
        let digits = match operator {
            Operator::Add => a + b,
            Operator::Subtract => a - b,
            Operator::Remainder => a.checked_rem(b)?,
            Operator::Multiply | Operator::Divide => return None,
        };
        Short::new(digits, scale)
    }

    /// Appends the number without trailing zeros in its fraction.
    #[inline(always)]
    pub fn write(self, to: &mut Vec<u8>) {
        let (n, scale) = self.parts();
        if n < 0 {
            to.push(b'-');
        }
        if scale == 0 {
            return digits::write(n.unsigned_abs(), to);
        }
        let (n, unit) = (n.unsigned_abs(), Decimal::unit(scale));
        digits::write_decimal((n / unit).into(), n % unit, unit, to);
    }
}

impl Facts<'_> {
    /// Literals and the field that was read last take no call.
    #[inline(always)]
    pub(crate) fn short_of(&self, term: &Term) -> Option<Short> {
        match term {
            Term::Number(_, short) => *short,
            Term::Part(Subject::Field(path)) => self.short_field(*path),
            _ => self.compute_short(term),
        }
    }

    #[inline(always)]
    pub(crate) fn short_field(&self, path: usize) -> Option<Short> {
        match self.number.get() {
            Some((known, number)) if known == path => Some(number),
            _ => self.read_short(path),
        }
    }

    #[inline(never)]
    fn read_short(&self, path: usize) -> Option<Short> {
        let json = self.field(path)?;
        let number = digits::whole(json).map_or_else(|| parse(json), |n| Short::new(n as i64, 0))?;
        self.number.set(Some((path, number)));
        Some(number)
    }

    #[inline(always)]
    pub(crate) fn short_time(&self, term: &Term) -> Option<i64> {
        self.short_of(term)?.integer().filter(|time| time::RANGE.contains(time))
    }

    #[inline(never)]
    fn compute_short(&self, term: &Term) -> Option<Short> {
        match term {
            Term::Arithmetic(first, steps) => {
                let mut result = self.short_of(first)?;
                for (operator, term) in steps {
                    result = result.apply(*operator, self.short_of(term)?)?;
                }
                Some(result)
            }
            Term::Call(function, args) => match **function {
                Function::Clock(function) => Short::new(clock(function, self.short_time(&args[0])?), 0),
                _ => None,
            },
            Term::Part(Subject::Timestamp) => Short::new(self.record.timestamp(), 0),
            _ => None,
        }
    }
}

#[inline(never)]
fn parse(json: &[u8]) -> Option<Short> {
    Decimal::parse_short(json)?.short()
}
