//! Drops records that repeat an earlier record of their partition.
//!
//! Records are compared by their own timestamps. Stream time, which can be far behind them, only expires the state.

mod entry;

use entry::Entry;
use json::{Identity, OnInvalid, Settings, Spelling, respelled_value};
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use wasmill::{Output, Record, Transform, state};

/// Longer identities are stored as their start and their hash, which is longer than any that is stored as it is.
const MAX_PLAIN: usize = 128;
/// Followed by a record key, the state key of that key's last tombstone. Its value is the tombstone's offset.
const TOMBSTONE: &[u8] = b"\xff\xfftombstone:";
const NO_TIMESTAMP: i64 = -1;

struct Unique {
    identity: Identity,
    /// Identifies the "by" setting, so that the entries of another setting are not mistaken for this one's.
    by: u32,
    within: i64,
    on_invalid: OnInvalid,
    seen: Vec<u8>,
    entry: Vec<u8>,
}

impl Transform for Unique {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let identity = Identity::new(&mut s)?;
        let within = s.duration("within")?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        let within =
            within.filter(|&ms| ms > 0).ok_or(r#""within" must say how long a record is remembered, such as "24h""#)?;
        let by = Sha256::digest(identity.name())[..4].iter().fold(0, |n, &c| n << 8 | u32::from(c));
        Ok(Unique { identity, by, within, on_invalid, seen: vec![0; 64], entry: Vec::new() })
    }

    fn fields(&self) -> u32 {
        wasmill::KEY | wasmill::VALUE | wasmill::TIMESTAMP
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.value().is_none() {
            self.forget(r);
            return out.keep();
        }
        let (id, spelling) = match self.identity.spelled(r) {
            Ok(Some(found)) => found,
            Ok(None) => return out.keep(),
            Err(why) => return self.identity.refuse(why, self.on_invalid, out),
        };
        let key = if let Identity::Key = self.identity { None } else { r.key().map(|key| shorten(key.into())) };
        let now = state::time();
        let at = if r.timestamp() == NO_TIMESTAMP { now } else { r.timestamp() };
        let mut entry = Entry { by: self.by, offset: offset(r), key: key.as_deref(), times: &[] };
        match spelling {
            Spelling::Respelled(own) if self.repeats_spelling(own, &entry, at) => return,
            Spelling::Quoted if respelled_value(&id).is_some() => entry.by = !self.by, // see repeats_spelling
            _ => (),
        }
        let (id, mut latest) = (shorten(id), at);
        entry.write(at, &mut self.entry);
        if state::get_into(&id, &mut self.seen) {
            match self.compare(&entry, at) {
                Some(time) => latest = time,
                None => return,
            }
        }
        state::put_expiring(&id, &self.entry, self.ttl(latest, now));
        out.keep();
    }
}

impl Unique {
    /// Whether a field repeats one that an earlier release has stored as it was spelled. The entry of the string "1.0"
    /// has another `by`, so that it is not taken for such a number.
    #[inline(never)]
    fn repeats_spelling(&mut self, spelling: &[u8], new: &Entry, at: i64) -> bool {
        state::get_into(&shorten(spelling.into()), &mut self.seen) && self.compare(new, at).is_none()
    }

    /// Compares a record with the entry in `self.seen`. Returns `None` for a duplicate. Otherwise it adds the times that
    /// still matter to `self.entry`, and returns the latest one.
    #[inline(never)]
    fn compare(&mut self, new: &Entry, at: i64) -> Option<i64> {
        let old = match Entry::read(&self.seen) {
            Some(old) if old.by == new.by || old.by == self.by => old,
            None if self.seen.is_empty() => Entry { by: new.by, offset: -1, key: None, times: &[] }, // release 0.3.0
            _ => return Some(at),
        };
        if old.times.is_empty() || old.times().any(|time| time.abs_diff(at) < self.within.unsigned_abs()) {
            let other_key = old.key.filter(|&key| !new.key.is_some_and(|new| wasmill::bytes::equal(new, key)));
            let recreated = new.key.is_some_and(|key| deleted_since(key, old.offset, other_key.is_some()))
                || other_key.is_some_and(|key| deleted_since(key, old.offset, false));
            return recreated.then_some(at);
        }
        let expired = state::time().saturating_sub(self.within);
        Some(entry::add_times(old.times().filter(|&time| time > expired), at, &mut self.entry))
    }

    /// After a tombstone, the next record with its key is not a duplicate.
    #[inline(never)]
    fn forget(&self, r: &Record) {
        let Some(key) = r.key().map(|key| shorten(key.into())) else { return };
        if let Identity::Key = self.identity {
            return state::delete(&key);
        }
        let ttl = self.ttl(r.timestamp(), state::time());
        state::put_expiring(&[TOMBSTONE, &key].concat(), &offset(r).to_le_bytes(), ttl);
    }

    /// The stream time for which to remember a record with this timestamp.
    #[inline(always)]
    fn ttl(&self, at: i64, now: i64) -> i64 {
        // 0 is no expiry, for a stream time that is too far behind to count from.
        at.max(now).checked_sub(now).and_then(|ahead| ahead.checked_add(self.within)).unwrap_or(0)
    }
}

fn offset(r: &Record) -> i64 {
    r.offset().unwrap_or(-1)
}

/// Whether a tombstone with this key has followed the record at an offset.
///
/// A tombstone that may not have done so counts once in two cases. Offsets cannot order the records of a test or a split.
/// And a record of `another_key` does not show that this key has had its next record.
#[inline(never)]
fn deleted_since(key: &[u8], offset: i64, another_key: bool) -> bool {
    let key = [TOMBSTONE, key].concat();
    let Some(deleted) = state::get(&key).and_then(|value| value.try_into().ok()).map(i64::from_le_bytes) else {
        return false;
    };
    let once = deleted == offset || deleted < offset && another_key;
    if once {
        state::delete(&key);
    }
    once || deleted > offset
}

#[inline(always)]
fn shorten(id: Cow<[u8]>) -> Cow<[u8]> {
    if id.len() > MAX_PLAIN { hashed(&id).into() } else { id }
}

#[inline(never)]
fn hashed(id: &[u8]) -> Vec<u8> {
    [&id[..MAX_PLAIN], &Sha256::digest(id)[..]].concat()
}

wasmill::transform!(Unique);
