//! Deletes the fixed windows of "keep", which late records correct until then.
//!
//! These windows have no timers, because a pending timer lets the idle timeout advance stream time by the clock. An index
//! lists them by *age* instead: the time from which "keep" counts. A record that opens a window starts a sweep if the oldest
//! one has expired.
//!
//! | Byte | Rest of the key | Content |
//! |---|---|---|
//! | `INDEX` | The age, the window's key | Nothing |
//! | `SWEEP` | | The `Progress`. The key is also the timer of a sweep |

use crate::input::Input;
use crate::wire::{self, FOREIGN, Reader, Writer};
use crate::{closed, keys};
use json::Settings;
use wasmill::state;

const INDEX: u8 = b'k';
const SWEEP: u8 = b'K';
/// No window that ends at a valid timestamp expires within this time.
const FOREVER: i64 = 1 << 61;
/// The windows that one timer call deletes.
const MAX_DELETED: usize = 256;

#[derive(Clone, Copy)]
pub struct Kept {
    keep: i64,
    /// A window is no older than the arrival of its first record.
    from_arrival: bool,
}

struct Progress {
    /// The least and the greatest end of a deleted window. No window that ends between them is opened, because it might be
    /// one of those.
    deleted: (i64, i64),
    /// No key of the index is before this one. It is empty if the index is.
    oldest: Vec<u8>,
}

impl Progress {
    fn load() -> Self {
        let Some(stored) = wire::get(&sweep_key()) else {
            return Progress { deleted: (i64::MAX, i64::MIN), oldest: Vec::new() };
        };
        let mut r = Reader(&stored);
        Progress { deleted: (r.time(), r.time()), oldest: r.0.to_vec() }
    }

    fn store(&self) {
        let mut value = Vec::new();
        value.time(self.deleted.0).time(self.deleted.1).extend_from_slice(&self.oldest);
        state::put(&sweep_key(), &value);
    }
}

impl Kept {
    pub fn new(s: &mut Settings) -> Result<Option<Self>, String> {
        let keep = match s.string("keep")?.as_deref() {
            Some("forever") => Some(FOREVER),
            _ => s.duration("keep").map_err(|why| why + r#", or "forever""#)?,
        };
        let from_arrival = s.choice("keep_from", &[("end", false), ("arrival", true)])?;
        if keep.is_none() && s.raw("keep_from").is_some() {
            return Err(r#""keep_from" needs "keep""#.into());
        }
        Ok(keep.map(|keep| Kept { keep, from_arrival }))
    }

    /// How long after its end a window takes records at most.
    pub fn grace(self) -> i64 {
        if self.from_arrival { FOREVER } else { self.keep }
    }

    /// Notes a window that has no state, and reports whether it may be opened.
    #[inline(never)]
    pub fn open(self, key: &[u8], end: i64, input: &Input) -> bool {
        let mut progress = Progress::load();
        if (progress.deleted.0..=progress.deleted.1).contains(&end) {
            return false;
        }
        list(key, if self.from_arrival { end.max(input.arrived) } else { end }, &mut progress);
        if self.has_expired(&progress.oldest, input.now) {
            state::set_timer(&sweep_key(), input.now);
        }
        true
    }

    fn has_expired(self, entry: &[u8], now: i64) -> bool {
        keys::split(entry).1.time().saturating_add(self.keep) <= now
    }

    /// Handles the timer of a sweep. `delete` removes a window, and reports whether that has been little work.
    pub fn sweep(self, at: i64, mut delete: impl FnMut(&[u8]) -> bool) {
        let (mut progress, now) = (Progress::load(), state::time());
        let to = keys::behind(keys::begin(INDEX, &mut Vec::new()));
        let (from, mut budget) = (std::mem::take(&mut progress.oldest), MAX_DELETED);
        for (entry, _) in state::range(&from, &to).take_while(|_| !from.is_empty()) {
            if budget == 0 || !self.has_expired(&entry, now) {
                progress.oldest = entry;
                break;
            }
            let key = &keys::split(&entry).1.0[8..];
            let (_, _, end) = closed::split_key(key).expect(FOREIGN);
            progress.deleted = (progress.deleted.0.min(end), progress.deleted.1.max(end));
            budget = if delete(key) { budget - 1 } else { 0 };
            state::delete(&entry);
        }
        if budget == 0 {
            state::set_timer(&sweep_key(), at);
        }
        progress.store();
    }
}

/// Lists a window that was opened before the settings had "keep".
pub fn adopt(key: &[u8], end: i64) {
    list(key, end, &mut Progress::load());
}

pub fn is_sweep(key: &[u8]) -> bool {
    keys::split(key).0 == SWEEP
}

fn list(key: &[u8], age: i64, progress: &mut Progress) {
    let mut entry = Vec::with_capacity(16 + key.len());
    keys::begin(INDEX, &mut entry).time(age).extend_from_slice(key);
    state::put(&entry, b"");
    if progress.oldest.is_empty() || entry < progress.oldest {
        progress.oldest = entry;
        progress.store();
    }
}

fn sweep_key() -> Vec<u8> {
    [&keys::PREFIX[..], &[SWEEP]].concat()
}
