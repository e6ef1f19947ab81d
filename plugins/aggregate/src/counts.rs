//! The number of records in each subtotal.

use crate::layout::Column;
use crate::wire::{Reader, Writer};

#[derive(Default)]
pub struct Counts {
    /// In the order of the layout.
    pub current: Vec<u64>,
    /// The subtotals that the settings no longer have, by the id of their column. Their distinct values are still in the
    /// state and are counted if the subtotal returns, so its records must be counted too.
    removed: Vec<(u32, u64)>,
}

impl Counts {
    pub fn new(columns: &[Column]) -> Self {
        Counts { current: vec![0; columns.len()], removed: Vec::new() }
    }

    #[inline(always)]
    pub fn clear(&mut self) {
        self.current.fill(0);
        self.removed.clear();
    }

    pub fn has_removed(&self) -> bool {
        !self.removed.is_empty()
    }

    #[inline(always)]
    pub fn merge(&mut self, other: &Counts) {
        self.current.iter_mut().zip(&other.current).for_each(|(own, other)| *own += other);
        for &(id, count) in &other.removed {
            match self.removed.iter_mut().find(|(own, _)| *own == id) {
                Some((_, own)) => *own += count,
                None => self.removed.push((id, count)),
            }
        }
    }

    /// Keeps the old counts that the new columns lack, and restores those that they have again.
    pub fn remember(&mut self, from: &[Column], old: &Counts, to: &[Column]) {
        let current = from.iter().map(|column| column.id).zip(old.current.iter().copied());
        for (id, count) in current.chain(old.removed.iter().copied()).filter(|&(_, count)| count > 0) {
            match to.iter().position(|column| column.id == id) {
                Some(i) => self.current[i] = count,
                None => self.removed.push((id, count)),
            }
        }
    }

    #[inline(always)]
    pub fn encode(&self, to: &mut Vec<u8>) {
        for &count in &self.current {
            to.uint(count);
        }
        if self.has_removed() {
            to.uint(self.removed.len() as u64);
            for &(id, count) in &self.removed {
                to.uint(id.into()).uint(count);
            }
        }
    }

    #[inline(always)]
    pub fn decode(&mut self, r: &mut Reader, has_removed: bool) {
        self.current.fill_with(|| r.uint());
        self.removed.clear();
        if has_removed {
            self.removed.extend((0..r.uint()).map(|_| (r.uint() as u32, r.uint())));
        }
    }
}
