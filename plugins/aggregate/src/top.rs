//! The top records of a group, best first. The list stays in its stored form, so adding to it parses no JSON.

use crate::layout::Top;
use crate::wire::{Reader, Writer};

/// The size of the values and their orders in one list.
pub const MAX_BYTES: usize = 512 << 10;

/// Its order breaks ties by the earlier timestamp, and then by the bytes of the value.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Entry<'a> {
    pub order: &'a [u8],
    pub at: i64,
    pub value: &'a [u8],
}

/// Yields each entry with the offset of its end.
pub fn entries(list: &[u8]) -> impl Iterator<Item = (Entry<'_>, usize)> {
    Entries { rest: Reader(list), size: list.len() }
}

struct Entries<'a> {
    rest: Reader<'a>,
    size: usize,
}

impl<'a> Iterator for Entries<'a> {
    type Item = (Entry<'a>, usize);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        let r = &mut self.rest;
        if r.0.is_empty() {
            return None;
        }
        Some((Entry { order: r.bytes(), at: r.time(), value: r.bytes() }, self.size - r.0.len()))
    }
}

/// Adds an entry if it is among the best, and reports whether it is.
pub fn offer<T>(list: &mut Vec<u8>, new: Entry, top: &Top<T>) -> bool {
    let mut place = 0;
    for (i, (entry, end)) in entries(list).enumerate() {
        if new < entry {
            break;
        }
        if i + 1 == top.n && !(top.ties && entry.order == new.order) {
            return false;
        }
        place = end;
    }
    insert(list, place, new, top);
    true
}

#[inline(never)]
fn insert<T>(list: &mut Vec<u8>, place: usize, new: Entry, top: &Top<T>) {
    let worse = list.split_off(place);
    list.bytes(new.order).time(new.at).bytes(new.value).extend_from_slice(&worse);
    let mut rest = entries(list).skip(top.n - 1);
    let end = rest.next().map(|(last, end)| {
        rest.take_while(|(entry, _)| top.ties && entry.order == last.order).last().map_or(end, |(_, end)| end)
    });
    list.truncate(end.unwrap_or(usize::MAX));
}

/// Whether ties have made a list too long.
pub fn overflows<T>(list: &[u8], top: &Top<T>) -> bool {
    list.len() > MAX_BYTES && entries(list).nth(top.n).is_some()
}
