//! Keeps the keys of JSON objects distinct when they are masked. A parser keeps only one of two equal keys.

use json::{leaves, text};
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

/// The masked keys of one JSON text.
#[derive(Default)]
pub struct Names {
    /// The keys of the text, and the names given so far. It is filled when the first key is masked.
    taken: BTreeSet<Vec<u8>>,
    /// The name given to each original key.
    given: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The last number that was tried for each mask.
    numbers: BTreeMap<Vec<u8>, usize>,
}

/// Whether the string that ends at an index is a key.
#[inline(always)]
pub fn is_key(json: &[u8], end: usize) -> bool {
    json[end..].trim_ascii_start().first() == Some(&b':')
}

impl Names {
    /// Appends `#2`, `#3` and so on to the mask of a key if another key of `json` has that name.
    #[inline(never)]
    pub fn distinguish(&mut self, json: &[u8], original: &[u8], mask: &mut Vec<u8>) {
        if self.taken.is_empty() {
            // The caller's own scan reports invalid JSON.
            let _ = leaves(json, |at| {
                if is_key(json, at.end) {
                    self.taken.insert(text(&json[at]).into_owned());
                }
            });
        }
        if let Some(name) = self.given.get(original) {
            return mask.clone_from(name);
        }
        let (length, number) = (mask.len(), self.numbers.entry(mask.clone()).or_insert(1));
        while !self.taken.insert(mask.clone()) {
            *number += 1;
            mask.truncate(length);
            let _ = write!(mask, "#{number}"); // a Vec takes every write
        }
        self.given.insert(original.to_vec(), mask.clone());
    }
}
