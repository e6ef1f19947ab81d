//! The stored records and their timers. docs/formats/state.md specifies the bytes.

use wasmill::state;

/// Follows the join key in a stored key: a zero byte, the shelf, the timestamp and the offset.
const SUFFIX: usize = 2 + 8 + 8;
/// Leaves room for the rest of a stored key, and of the key of a timer.
pub const MAX_JOIN_KEY: usize = state::MAX_KEY - 64;
/// A flag precedes a stored value.
pub const MAX_VALUE: usize = state::MAX_VALUE - 1;
/// Its value is the greatest stream time, minus the grace period, at which a record has been removed. It is shorter than
/// any record's key.
const HORIZON: &[u8] = b"horizon";
/// Is added to the side for the shelf of the records that were emitted as unmatched.
const REPORTED: u8 = 2;

/// The place of a record among those with its join key and side.
#[derive(Clone, Copy)]
pub struct Position {
    pub at: i64,
    pub offset: i64,
}

impl Position {
    pub fn write(self, to: &mut Vec<u8>) {
        to.extend_from_slice(&self.at.to_be_bytes());
        to.extend_from_slice(&self.offset.to_be_bytes());
    }

    pub fn read(bytes: &[u8]) -> Self {
        Position { at: integer(bytes), offset: integer(&bytes[8..]) }
    }
}

pub fn integer(bytes: &[u8]) -> i64 {
    i64::from_be_bytes(bytes[..8].try_into().expect("eight bytes"))
}

/// Identifies a stored record.
#[derive(Clone, Copy)]
pub struct Id<'a> {
    pub key: &'a [u8],
    pub side: usize,
    pub position: Position,
}

impl<'a> Id<'a> {
    fn write_on(self, shelf: u8, to: &mut Vec<u8>) {
        to.extend_from_slice(self.key);
        to.extend_from_slice(&[0, shelf]);
        self.position.write(to);
    }

    /// Appends the stored key.
    pub fn write(self, to: &mut Vec<u8>) {
        self.write_on(self.side as u8, to);
    }

    pub fn read(stored: &'a [u8]) -> Self {
        let (key, suffix) = stored.split_at(stored.len() - SUFFIX);
        Id { key, side: usize::from(suffix[1]), position: Position::read(&suffix[2..]) }
    }

    /// The first possible record of the other side at a time.
    pub fn opposite(self, at: i64) -> Self {
        Id { key: self.key, side: 1 - self.side, position: Position { at, offset: 0 } }
    }
}

/// A stored record.
pub struct Stored(Vec<u8>);

impl Stored {
    pub fn is_matched(&self) -> bool {
        self.0[0] != 0
    }

    pub fn value(&self) -> &[u8] {
        &self.0[1..]
    }
}

/// Reads and writes records. It holds only buffers.
#[derive(Default)]
pub struct Store {
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Store {
    fn key_on(&mut self, id: Id, added: u8) -> &[u8] {
        self.key.clear();
        id.write_on(id.side as u8 + added, &mut self.key);
        &self.key
    }

    pub fn get(&mut self, id: Id) -> Option<Stored> {
        state::get(self.key_on(id, 0)).map(Stored)
    }

    pub fn put(&mut self, id: Id, matched: bool, value: &[u8]) {
        self.value.clear();
        self.value.push(matched.into());
        self.value.extend_from_slice(value);
        self.key_on(id, 0);
        state::put(&self.key, &self.value);
    }

    pub fn delete(&mut self, id: Id) {
        state::delete(self.key_on(id, 0));
    }

    /// Replaces a record that was emitted as unmatched with a mark.
    pub fn mark_reported(&mut self, id: Id) {
        self.delete(id);
        state::put(self.key_on(id, REPORTED), b"");
    }

    pub fn delete_mark(&mut self, id: Id) {
        state::delete(self.key_on(id, REPORTED));
    }

    /// Returns the first record from an id on whose timestamp is at most `latest`.
    pub fn first(&mut self, from: Id, latest: i64) -> Option<(Position, Stored)> {
        self.first_on(from, latest, 0).map(|(position, value)| (position, Stored(value)))
    }

    /// Is `first` for the marks of `mark_reported`.
    pub fn has_reported(&mut self, from: Id, latest: i64) -> bool {
        self.first_on(from, latest, REPORTED).is_some()
    }

    fn first_on(&mut self, from: Id, latest: i64, added: u8) -> Option<(Position, Vec<u8>)> {
        let length = self.key_on(from, added).len();
        self.value.clear();
        Id { position: Position { at: latest + 1, offset: 0 }, ..from }
            .write_on(from.side as u8 + added, &mut self.value);
        // A longer join key can begin with these bytes.
        let (key, value) = state::range(&self.key, &self.value).find(|(key, _)| key.len() == length)?;
        Some((Id::read(&key).position, value))
    }

    /// Records whose interval has ended before this time may lack partners that were removed under a shorter grace period.
    pub fn horizon(&mut self) -> i64 {
        if state::get_into(HORIZON, &mut self.value) {
            integer(&self.value)
        } else {
            0
        }
    }

    pub fn raise_horizon(&mut self, to: i64) {
        if to > self.horizon() {
            state::put(HORIZON, &to.to_be_bytes());
        }
    }
}
