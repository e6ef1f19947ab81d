//! Keeps the keys of objects and maps distinct when they are masked. A parser keeps only one of two equal keys.

use json::{leaves, text};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

/// Gives out names that differ from each other and from the reserved ones.
#[derive(Default)]
pub struct Numbering {
    taken: BTreeSet<Vec<u8>>,
    /// The last number that was tried for each mask.
    numbers: BTreeMap<Vec<u8>, usize>,
}

impl Numbering {
    pub fn reserve(&mut self, name: Vec<u8>) {
        self.taken.insert(name);
    }

    /// Appends `#2`, `#3` and so on to a mask if that name is taken.
    pub fn distinguish(&mut self, mask: &mut Vec<u8>) {
        let (length, number) = (mask.len(), self.numbers.entry(mask.clone()).or_insert(1));
        while !self.taken.insert(mask.clone()) {
            *number += 1;
            mask.truncate(length);
            let _ = write!(mask, "#{number}"); // a Vec takes every write
        }
    }
}

/// The masked keys of one JSON text.
#[derive(Default)]
pub struct Names {
    /// Reserves the keys of the text when the first one is masked.
    numbering: Numbering,
    /// The name given to each original key.
    given: BTreeMap<Vec<u8>, Vec<u8>>,
}

/// Whether the string that ends at an index is a key.
#[inline(always)]
pub fn is_key(json: &[u8], end: usize) -> bool {
    json[end..].trim_ascii_start().first() == Some(&b':')
}

impl Names {
    /// Numbers the mask of a key if another key of `json` has that name.
    #[inline(never)]
    pub fn distinguish(&mut self, json: &[u8], original: &[u8], mask: &mut Vec<u8>) {
        if self.given.is_empty() {
            // The caller's own scan reports invalid JSON.
            let _ = leaves(json, |at| {
                if is_key(json, at.end) {
                    self.numbering.reserve(text(&json[at]).into_owned());
                }
            });
        }
        if let Some(name) = self.given.get(original) {
            return mask.clone_from(name);
        }
        self.numbering.distinguish(mask);
        self.given.insert(original.to_vec(), mask.clone());
    }
}
