//! The stored records. docs/formats/state.md specifies the bytes.
//!
//! The records of a join key and side form runs. The newest run is open: it takes further records, and is stored under a key
//! without a position. The others are sealed, and their keys sort by time. Most join keys have no sealed run, so that their
//! records are found without a scan.

use crate::run::{Position, RUN_BYTES, Run, Status, integer};
use json::{Cache, Missing};
use wasmill::state;

/// Follows the join key in a stored key: a zero byte, the shelf, the timestamp and the offset.
const SUFFIX: usize = 2 + 8 + 8;
/// Leaves room for the rest of a stored key, and of the key of a timer.
pub const MAX_JOIN_KEY: usize = state::MAX_KEY - 64;
/// A status precedes a stored value.
pub const MAX_VALUE: usize = state::MAX_VALUE - 1;
/// Its value is a `Horizon`. It is shorter than any record's key.
const HORIZON: &[u8] = b"horizon";
/// Its value is a `Layout`.
const LAYOUT: &[u8] = b"layout";

/// Is added to the side in a stored key.
#[derive(Clone, Copy)]
enum Shelf {
    Sealed = 0,
    /// Marks of the records that were emitted as unmatched.
    Reported = 2,
    Open = 4,
}

/// Identifies a record, or the run that begins with it.
#[derive(Clone, Copy)]
pub struct Id<'a> {
    pub key: &'a [u8],
    pub side: usize,
    pub position: Position,
}

impl<'a> Id<'a> {
    fn write_on(self, shelf: Shelf, to: &mut Vec<u8>) {
        json::append(self.key, to);
        to.extend_from_slice(&[0, self.side as u8 + shelf as u8]);
        match shelf {
            Shelf::Open => to.extend_from_slice(&[0; 16]),
            _ => self.position.write(to),
        }
    }

    pub fn write(self, to: &mut Vec<u8>) {
        self.write_on(Shelf::Sealed, to);
    }

    pub fn read(stored: &'a [u8]) -> Self {
        let (key, suffix) = stored.split_at(stored.len() - SUFFIX);
        Id { key, side: usize::from(suffix[1]), position: Position::read(&suffix[2..]) }
    }

    /// The first possible record of the other side at a time.
    pub fn opposite(self, at: i64) -> Self {
        Id { key: self.key, side: 1 - self.side, position: Position { at, offset: 0 } }
    }

    pub fn with(self, position: Position) -> Self {
        Id { position, ..self }
    }
}

/// What holds for all runs.
#[derive(Clone, Copy)]
pub struct Layout {
    /// No record is further from the first one of its run, in milliseconds.
    pub spread: i64,
    /// An earlier version of the plugin has stored records, which no `Newest` counts.
    pub uncounted: bool,
}

/// Which records may lack partners that were removed under stricter settings.
#[derive(Clone, Copy, Default, PartialEq)]
pub struct Horizon {
    /// Those whose interval ends before this time.
    pub end: i64,
    /// Those whose timestamp is before this time.
    pub at: i64,
}

/// The open run of a join key and side, and the number of its sealed runs, as the current call has left them.
#[derive(Default)]
pub struct Newest {
    /// The open run; empty for none.
    pub bytes: Vec<u8>,
    pub sealed: u32,
    /// It differs from the state.
    pub changed: bool,
}

/// A run and where it is stored.
pub struct Stored {
    pub run: Run,
    pub is_open: bool,
}

/// Reads and writes records. Open runs reach the state in `finish`, which must end each call.
#[derive(Default)]
pub struct Store {
    key: Vec<u8>,
    value: Vec<u8>,
    /// The memory of the last run that is no longer used.
    spare: Vec<u8>,
    /// By join key and side.
    newest: Cache<Newest>,
    layout: Option<Layout>,
}

impl Store {
    fn key_on(&mut self, id: Id, shelf: Shelf) -> &[u8] {
        self.key.clear();
        id.write_on(shelf, &mut self.key);
        &self.key
    }

    fn take_spare(&mut self) -> Vec<u8> {
        let mut bytes = std::mem::take(&mut self.spare);
        bytes.clear();
        bytes.reserve(RUN_BYTES + 4);
        bytes
    }

    /// Reuses the memory of a run.
    pub fn recycle(&mut self, run: Run) {
        self.spare = run.bytes;
    }

    fn read_sealed(&mut self, id: Id) -> Option<Vec<u8>> {
        let mut bytes = self.take_spare();
        if state::get_into(self.key_on(id, Shelf::Sealed), &mut bytes) {
            return Some(bytes);
        }
        self.spare = bytes;
        None
    }

    /// Returns the layout, which includes runs of up to a spread from now on.
    #[inline(always)]
    pub fn layout(&mut self, spread: i64) -> Layout {
        let layout = self.layout.unwrap_or_else(|| self.read_layout(spread));
        *self.layout.insert(layout)
    }

    fn read_layout(&mut self, spread: i64) -> Layout {
        let uncounted = if !state::get_into(LAYOUT, &mut self.value) {
            state::range(b"", b"").any(|(key, _)| key != HORIZON)
        } else if integer(&self.value) < spread {
            self.value[8] != 0
        } else {
            return Layout { spread: integer(&self.value), uncounted: self.value[8] != 0 };
        };
        state::put(LAYOUT, &[&spread.to_be_bytes()[..], &[uncounted.into()]].concat());
        Layout { spread, uncounted }
    }

    /// Returns the index of the `Newest` for the join key and side of an id.
    #[inline(always)]
    fn cached(&mut self, id: Id) -> usize {
        self.newest.find(id.key, id.side as i64).unwrap_or_else(|missing| self.load(missing, id))
    }

    #[inline(never)]
    fn load(&mut self, missing: Missing, id: Id) -> usize {
        self.key_on(id, Shelf::Open);
        self.value.reserve((RUN_BYTES + 4).saturating_sub(self.value.len()));
        state::get_into(&self.key, &mut self.value);
        let (run, sealed) = self.value.split_last_chunk().unwrap_or((&[], &[0; 4]));
        let index = self.newest.add(missing, id.key, id.side as i64, Newest::default);
        let cached = self.newest.value(index);
        json::assign(run, &mut cached.bytes);
        (cached.sealed, cached.changed) = (u32::from_be_bytes(*sealed), false);
        index
    }

    /// Returns the `Newest` for a change.
    #[inline(always)]
    fn changing(&mut self, id: Id) -> &mut Newest {
        let cached = self.newest(id);
        cached.changed = true;
        cached
    }

    /// Whether `finish` must precede the next record.
    #[inline(always)]
    pub fn is_full(&self) -> bool {
        self.newest.is_full()
    }

    #[inline(never)]
    pub fn finish(&mut self) {
        self.layout = None;
        self.newest.clear(|key, side, cached| {
            if !cached.changed {
                return;
            }
            self.key.clear();
            Id { key, side: side as usize, position: Position { at: 0, offset: 0 } }
                .write_on(Shelf::Open, &mut self.key);
            if cached.bytes.is_empty() && cached.sealed == 0 {
                return state::delete(&self.key);
            }
            cached.bytes.extend_from_slice(&cached.sealed.to_be_bytes());
            state::put(&self.key, &cached.bytes);
        });
    }

    #[inline(always)]
    pub fn newest(&mut self, id: Id) -> &mut Newest {
        let index = self.cached(id);
        self.newest.value(index)
    }

    /// Stores a record. It joins the open run if that has room and began at most `spread` from it. It returns the id of
    /// the record's run.
    #[inline(always)]
    pub fn add<'a>(&mut self, id: Id<'a>, status: Status, value: &[u8], spread: Option<i64>) -> Id<'a> {
        let open = &mut self.changing(id).bytes;
        if !open.is_empty() && Run::takes(open.len(), value) {
            let anchor = Run::anchor_of(open);
            if spread.is_some_and(|spread| (anchor.at - id.position.at).abs() <= spread) {
                Run::push(open, id.position, status, value);
                return id.with(anchor);
            }
        }
        self.begin_run(id, status, value);
        id
    }

    #[inline(never)]
    fn begin_run(&mut self, id: Id, status: Status, value: &[u8]) {
        self.seal(id);
        if Run::takes(0, value) {
            return Run::begin(&mut self.changing(id).bytes, id.position, status, value);
        }
        state::put(self.key_on(id, Shelf::Sealed), &Run::of_one(status, value));
        self.changing(id).sealed += 1;
    }

    /// Seals the open run, so that `first` finds it.
    pub fn seal(&mut self, id: Id) {
        let index = self.cached(id);
        let cached = self.newest.value(index);
        if !cached.bytes.is_empty() {
            self.key.clear();
            id.with(Run::anchor_of(&cached.bytes)).write(&mut self.key);
            state::put(&self.key, &cached.bytes);
            cached.bytes.clear();
            (cached.sealed, cached.changed) = (cached.sealed + 1, true);
        }
    }

    /// Returns the run with an id.
    pub fn get(&mut self, id: Id) -> Option<Stored> {
        let open = &self.newest(id).bytes;
        if open.is_empty() || Run::anchor_of(open) != id.position {
            return self.read_sealed(id).map(|bytes| sealed_run(id.position, bytes));
        }
        let mut bytes = self.take_spare();
        bytes.extend_from_slice(&self.newest(id).bytes);
        Some(Stored { run: Run { bytes, anchor: id.position }, is_open: true })
    }

    /// Replaces a run with the join key and side of an id.
    pub fn put(&mut self, id: Id, stored: Stored) {
        if stored.is_open {
            stored.run.bytes.clone_into(&mut self.changing(id).bytes);
        } else {
            state::put(self.key_on(id.with(stored.run.anchor), Shelf::Sealed), &stored.run.bytes);
        }
        self.recycle(stored.run);
    }

    /// Deletes the run with an id, which `get` has returned.
    pub fn delete(&mut self, id: Id, stored: &Stored) {
        if stored.is_open {
            return self.changing(id).bytes.clear();
        }
        state::delete(self.key_on(id, Shelf::Sealed));
        let cached = self.changing(id);
        cached.sealed = cached.sealed.saturating_sub(1); // see Layout::uncounted
    }

    /// Notes that a record was emitted as unmatched.
    pub fn put_mark(&mut self, id: Id) {
        state::put(self.key_on(id, Shelf::Reported), b"");
    }

    pub fn delete_mark(&mut self, id: Id) {
        state::delete(self.key_on(id, Shelf::Reported));
    }

    /// Returns the first sealed run from an id on whose first timestamp is at most `latest`.
    pub fn first(&mut self, from: Id, latest: i64) -> Option<Stored> {
        self.first_on(from, latest, Shelf::Sealed).map(|(anchor, bytes)| sealed_run(anchor, bytes))
    }

    /// Is `first` for the marks of `put_mark`.
    pub fn has_reported(&mut self, from: Id, latest: i64) -> bool {
        self.first_on(from, latest, Shelf::Reported).is_some()
    }

    fn first_on(&mut self, from: Id, latest: i64, shelf: Shelf) -> Option<(Position, Vec<u8>)> {
        let length = self.key_on(from, shelf).len();
        self.value.clear();
        from.with(Position { at: latest + 1, offset: 0 }).write_on(shelf, &mut self.value);
        // A longer join key can begin with these bytes.
        let (key, value) = state::range(&self.key, &self.value).find(|(key, _)| key.len() == length)?;
        Some((Id::read(&key).position, value))
    }

    pub fn horizon(&mut self) -> Horizon {
        if !state::get_into(HORIZON, &mut self.value) {
            return Horizon::default();
        }
        Horizon { end: integer(&self.value), at: self.value.get(8..16).map_or(0, integer) }
    }

    pub fn raise_horizon(&mut self, to: Horizon) {
        let old = self.horizon();
        let new = Horizon { end: old.end.max(to.end), at: old.at.max(to.at) };
        if new != old {
            state::put(HORIZON, [new.end.to_be_bytes(), new.at.to_be_bytes()].as_flattened());
        }
    }
}

fn sealed_run(anchor: Position, bytes: Vec<u8>) -> Stored {
    Stored { run: Run { bytes, anchor }, is_open: false }
}
