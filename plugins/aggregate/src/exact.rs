//! A sum of numbers of any magnitude that loses no digit, so that taking a number back leaves no residue.

use crate::decimal::{ONE, PLACES};
use crate::sum::Sum;
use crate::wire::{Reader, Writer};
use float::{Float, power};

const BASE: i128 = ONE as i128;

/// The sum of each limb times `BASE` to the power of its position. Limbs do not carry, so they depend only on the numbers
/// in the sum. They are sorted by position, and none is zero.
#[derive(Clone, Default)]
pub struct Exact(Vec<(i64, i128)>);

impl Exact {
    #[cold]
    pub fn add(&mut self, n: Float) {
        let (digits, exponent) = n.parts();
        let (position, shift) = (exponent.div_euclid(PLACES.into()), exponent.rem_euclid(PLACES.into()));
        let parts = [digits % BASE, digits / BASE % BASE, digits / BASE / BASE];
        for (i, part) in parts.into_iter().enumerate() {
            self.add_limb(position + i as i64, part * power(shift as u32) as i128);
        }
    }

    /// Adds to two neighboring limbs.
    fn add_limb(&mut self, position: i64, n: i128) {
        for (position, n) in [(position, n % BASE), (position + 1, n / BASE)] {
            match self.0.binary_search_by_key(&position, |limb| limb.0) {
                Ok(i) if self.0[i].1 == -n => drop(self.0.remove(i)),
                Ok(i) => self.0[i].1 += n,
                Err(_) if n == 0 => (),
                Err(i) => self.0.insert(i, (position, n)),
            }
        }
    }

    /// The first 38 digits of this sum plus a sum of decimals.
    #[cold]
    pub fn plus(&self, decimals: Sum) -> Float {
        let (mut all, (is_negative, whole, fraction)) = (self.clone(), decimals.parts());
        let sign = if is_negative { -1 } else { 1 };
        all.add_limb(-1, sign * i128::from(fraction));
        all.add_limb(0, sign * (whole % ONE) as i128);
        all.add_limb(1, sign * (whole / ONE) as i128);
        let limbs = all.balanced();
        let Some(&(top, leading)) = limbs.last() else { return Float::new(0, 0) };
        let (sign, mut borrow, mut digits) = (leading.signum(), 0, String::new());
        for position in top - 4..=top {
            let limb = sign * limbs.iter().find(|limb| limb.0 == position).map_or(0, |limb| limb.1) + borrow;
            borrow = limb.div_euclid(BASE);
            digits.insert_str(0, &format!("{:018}", limb.rem_euclid(BASE)));
        }
        let magnitude = Float::parse(format!("{digits}e{}", (top - 4) * i64::from(PLACES)).as_bytes());
        if sign < 0 { magnitude.negated() } else { magnitude }
    }

    /// Carries until each limb is at most half of `BASE`. The last limb then has the sign of the sum.
    fn balanced(self) -> Vec<(i64, i128)> {
        let (mut rest, mut limbs, mut carry) = (self.0.into_iter().peekable(), Vec::new(), None);
        while let Some((position, mut n)) = carry.take().or_else(|| rest.next()) {
            n += rest.next_if(|next| next.0 == position).map_or(0, |next| next.1);
            let high = (n + BASE / 2).div_euclid(BASE);
            limbs.extend((n != high * BASE).then_some((position, n - high * BASE)));
            carry = (high != 0).then_some((position + 1, high));
        }
        limbs
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        to.uint(self.0.len() as u64);
        for &(position, limb) in &self.0 {
            to.time(position).wide(limb);
        }
    }

    pub fn decode(r: &mut Reader) -> Self {
        Exact((0..r.uint()).map(|_| (r.time(), r.wide())).collect())
    }
}
