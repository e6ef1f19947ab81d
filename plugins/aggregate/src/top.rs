//! The top records of a group, best first. The list stays in its stored form, so adding to it parses no JSON.

use crate::layout::Top;
use crate::wire::{Reader, Writer};
use std::cmp::Ordering;

/// The size of the values and their orders in one list.
pub const MAX_BYTES: usize = 512 << 10;

#[derive(Clone, Copy)]
pub struct Entry<'a> {
    pub order: &'a [u8],
    pub at: i64,
    pub lane: u32,
    pub value: &'a [u8],
}

impl Entry<'_> {
    /// Whether this entry ranks above one that arrived before it. Ties go to the earlier timestamp, the lower lane and
    /// the earlier arrival. If `latest` is true, the lane and the arrival count the other way. Without it, the entries
    /// come from a list that is in order already.
    #[inline(always)]
    fn precedes(&self, old: &Entry, latest: Option<bool>) -> bool {
        match (self.order, self.at).cmp(&(old.order, old.at)) {
            Ordering::Equal => latest.is_some_and(|latest| (self.lane < old.lane) != latest),
            order => order.is_lt(),
        }
    }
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
        let (order, at, (lane, value)) = (r.bytes(), r.time(), r.laned());
        Some((Entry { order, at, lane, value }, self.size - r.0.len()))
    }
}

/// Adds an entry if it is among the best, and reports whether it is. See `Entry::precedes` for `latest`.
pub fn offer<T>(list: &mut Vec<u8>, new: Entry, top: &Top<T>, latest: Option<bool>) -> bool {
    let mut place = 0;
    for (i, (entry, end)) in entries(list).enumerate() {
        if new.precedes(&entry, latest) {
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
    list.bytes(new.order).time(new.at).laned(new.lane, new.value).extend_from_slice(&worse);
    let mut rest = entries(list).skip(top.n - 1);
    let end = rest.next().map(|(last, end)| {
        rest.take_while(|(entry, _)| top.ties && entry.order == last.order).last().map_or(end, |(_, end)| end)
    });
    list.truncate(end.unwrap_or(usize::MAX));
}

/// Appends a value to a list that is only rendered.
pub fn push(list: &mut Vec<u8>, value: &[u8]) {
    list.bytes(b"").time(0).laned(0, value);
}

/// Whether ties have made a list too long.
pub fn overflows<T>(list: &[u8], top: &Top<T>) -> bool {
    list.len() > MAX_BYTES && entries(list).nth(top.n).is_some()
}
