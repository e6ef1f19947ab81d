//! The timers of a run. A key begins with a letter, and ends with the run's id.

use crate::run::{Position, integer};
use crate::search::Cursor;
use crate::store::Id;
use wasmill::state;

/// A cursor's `skip` is stored above this many bits of its `matches`.
const MATCH_BITS: u32 = 56;

/// At one time, timers fire in the order of their letters.
#[derive(Clone, Copy)]
pub enum Timer {
    /// Emits the records that close at its time and have no partner.
    Close,
    /// Deletes the run.
    Remove,
    /// Continues the search of the run's first record, which has more results than one call should emit.
    Search(Cursor),
}

impl Timer {
    pub fn set(self, id: Id, at: i64, key: &mut Vec<u8>) {
        key.clear();
        match self {
            Timer::Close => key.push(b'c'),
            Timer::Remove => key.push(b'r'),
            Timer::Search(cursor) => {
                key.push(b's');
                cursor.next.write(key);
                key.extend_from_slice(&(u64::from(cursor.skip) << MATCH_BITS | cursor.matches).to_be_bytes());
            }
        }
        id.write(key);
        state::set_timer(key, at);
    }

    pub fn read(key: &[u8]) -> (Self, Id<'_>) {
        match key[0] {
            b'c' => (Timer::Close, Id::read(&key[1..])),
            b'r' => (Timer::Remove, Id::read(&key[1..])),
            _ => {
                let (next, matches) = (Position::read(&key[1..]), integer(&key[17..]) as u64 % (1 << MATCH_BITS));
                (Timer::Search(Cursor { next, skip: key[17], matches }), Id::read(&key[25..]))
            }
        }
    }
}
