//! The timers of a stored record. A key begins with a letter, and ends with the record's stored key.

use crate::store::{integer, Id, Position};
use wasmill::state;

/// How far the search for a record's partners has come.
#[derive(Clone, Copy)]
pub struct Search {
    /// The first position that it has not visited.
    pub next: Position,
    pub matches: u64,
}

/// At one time, timers fire in the order of their letters.
#[derive(Clone, Copy)]
pub enum Timer {
    /// Emits the record unless it has a partner.
    Close,
    /// Deletes the record.
    Remove,
    /// Continues a search that has more results than one call should emit.
    Search(Search),
}

impl Timer {
    pub fn set(self, id: Id, at: i64, key: &mut Vec<u8>) {
        key.clear();
        match self {
            Timer::Close => key.push(b'c'),
            Timer::Remove => key.push(b'r'),
            Timer::Search(search) => {
                key.push(b's');
                search.next.write(key);
                key.extend_from_slice(&search.matches.to_be_bytes());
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
                let search = Search { next: Position::read(&key[1..]), matches: integer(&key[17..]) as u64 };
                (Timer::Search(search), Id::read(&key[25..]))
            }
        }
    }
}
