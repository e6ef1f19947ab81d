//! Drops records that repeat others of their batch.

use json::{Identity, OnInvalid, Settings, Unusable};
use std::collections::HashMap;
use wasmill::{Output, Record, Transform};

/// For each key, the index of its last tombstone, and whether a record with that key has followed.
type Tombstones<'a> = HashMap<&'a [u8], (usize, bool)>;

struct Dedupe {
    identity: Identity,
    last: bool,
    on_invalid: OnInvalid,
    fates: Vec<Result<bool, Unusable>>, // of the batch's records: whether they are kept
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
        self.identity.fields() | if self.last { 0 } else { wasmill::KEY | wasmill::VALUE }
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.index() == 0 {
            self.compare(r);
        }
        match self.fates[r.index()] {
            Err(why) => self.identity.refuse(why, self.on_invalid, out),
            Ok(true) => out.keep(),
            Ok(false) => (),
        }
    }
}

impl Dedupe {
    /// Decides about all records of a batch. Those that lack what is compared are all kept.
    fn compare(&mut self, first: &Record) {
        self.fates.clear();
        if !self.last {
            return self.keep_first(first);
        }
        let mut seen = HashMap::with_capacity(first.batch.len());
        for r in first.batch.records() {
            let fate = self.identity.compared(&r).map(|part| {
                if let Some(earlier) = part.and_then(|part| seen.insert(part, r.index())) {
                    self.fates[earlier] = Ok(false);
                }
                true
            });
            self.fates.push(fate);
        }
    }

    /// The next record after a tombstone with its key is not a duplicate. Neither is a repetition of a deleted record.
    #[inline(never)]
    fn keep_first(&mut self, first: &Record) {
        let mut seen = HashMap::with_capacity(first.batch.len());
        let mut tombstones = Tombstones::new();
        for r in first.batch.records() {
            if r.value().is_none() {
                tombstones.extend(r.key().map(|key| (key, (r.index(), false))));
                self.fates.push(Ok(true));
                continue;
            }
            let fate = self.identity.compared(&r).map(|part| {
                let Some(part) = part else { return true };
                let kept = seen.entry(part).or_insert((r.index(), r.key()));
                if !tombstones.is_empty() && is_recreated(&mut tombstones, r.key(), *kept) {
                    *kept = (r.index(), r.key());
                }
                kept.0 == r.index()
            });
            self.fates.push(fate);
        }
    }
}

#[inline(never)]
fn is_recreated(tombstones: &mut Tombstones, key: Option<&[u8]>, kept: (usize, Option<&[u8]>)) -> bool {
    let is_next = key.and_then(|key| tombstones.get_mut(key)).is_some_and(|t| !std::mem::replace(&mut t.1, true));
    is_next || kept.1.and_then(|key| tombstones.get(key)).is_some_and(|t| t.0 > kept.0)
}

wasmill::transform!(Dedupe);
