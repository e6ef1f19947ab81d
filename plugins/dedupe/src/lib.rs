//! Drops records that repeat others of their batch.

use json::{Identity, Invalid, OnInvalid, Settings};
use std::collections::HashMap;
use wasmill::{Output, Record, Transform};

struct Dedupe {
    identity: Identity,
    last: bool,
    on_invalid: OnInvalid,
    fates: Vec<Result<bool, Invalid>>, // of the batch's records: whether they are kept
}

impl Transform for Dedupe {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let identity = Identity::new(&mut s)?;
        let last = s.choice("keep", &[("last", true), ("first", false)])?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        Ok(Dedupe { identity, last, on_invalid, fates: Vec::new() })
    }

    fn fields(&self) -> u32 {
        // Only the value identifies a tombstone, which must not be dropped in favour of an earlier record.
        self.identity.fields() | if self.last { 0 } else { wasmill::VALUE }
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.index() == 0 {
            self.compare(r);
        }
        match self.fates[r.index()] {
            Err(why) => self.on_invalid.settle(why, out),
            Ok(true) => out.keep(),
            Ok(false) => (),
        }
    }
}

impl Dedupe {
    /// Decides about all records of a batch. Those that lack what is compared are all kept.
    fn compare(&mut self, first: &Record) {
        self.fates.clear();
        let mut seen = HashMap::with_capacity(first.batch.len());
        for r in first.batch.records() {
            let fate = self.identity.non_null(&r).map(|part| {
                if !self.last && r.value().is_none() {
                    forget(&mut seen, part);
                    return true;
                }
                let before = part.and_then(|part| if self.last { seen.insert(part, r.index()) } else { repeated(&mut seen, part, r.index()) });
                match before {
                    Some(earlier) if self.last => {
                        self.fates[earlier] = Ok(false);
                        true
                    }
                    before => before.is_none(),
                }
            });
            self.fates.push(fate);
        }
    }
}

/// After a tombstone, the next record with its key is not a duplicate.
#[cold]
#[inline(never)]
fn forget<K: std::hash::Hash + Eq>(seen: &mut HashMap<K, usize>, key: Option<K>) {
    if let Some(key) = key {
        seen.remove(&key);
    }
}

/// Notes a record unless there is one like it; returns that one.
fn repeated<K: std::hash::Hash + Eq>(seen: &mut HashMap<K, usize>, part: K, index: usize) -> Option<usize> {
    let first = *seen.entry(part).or_insert(index);
    (first != index).then_some(first)
}

wasmill::transform!(Dedupe);
