//! A sorted multiset of rows' items. Its owner stores the best items, and each other one has an entry in the state. A
//! search of the state is therefore needed only when one of the best leaves.

use crate::counted::{self, within};
use crate::rows::{ABSENT, Change, Fault};
use crate::wire::{Reader, Writer};
use crate::{keys, top};
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use wasmill::state;

/// Items that have this many bytes in common are ordered by their SHA-256, so that they fit in a key.
const COMPARED: usize = 3072;
const KEYED: usize = COMPARED + 32;
const TOO_MANY_TIES: Fault = r#"the ranking and its ties exceed 512 KiB; add a term to "rank_by", or remove "ties""#;

/// An order, and the content that breaks its ties. No order may be a prefix of another.
#[derive(PartialEq)]
pub struct Item {
    /// Both parts. A digest follows the first `COMPARED` bytes, if there are that many.
    bytes: Vec<u8>,
    order_length: usize,
}

impl Item {
    pub fn new(mut order: Vec<u8>, content: &[u8]) -> Self {
        let order_length = order.len();
        order.extend_from_slice(content);
        if order.len() >= COMPARED {
            let digest = Sha256::digest(&order);
            order.splice(COMPARED..COMPARED, digest);
        }
        Item { bytes: order, order_length }
    }

    pub fn content(&self) -> Cow<'_, [u8]> {
        if self.bytes.len() < COMPARED {
            return self.bytes[self.order_length..].into();
        }
        [&self.bytes[..COMPARED], &self.bytes[KEYED..]].concat().split_off(self.order_length).into()
    }

    /// Whether the compared parts of the orders are equal.
    pub fn ties_with(&self, other: &Item) -> bool {
        self.bytes[..self.order_length.min(COMPARED)] == other.bytes[..other.order_length.min(COMPARED)]
    }

    fn key(&self) -> &[u8] {
        &self.bytes[..self.bytes.len().min(KEYED)]
    }

    /// What its entry has after the count.
    fn rest(&self) -> Vec<u8> {
        let mut rest = Vec::new();
        rest.uint(self.order_length as u64).extend_from_slice(&self.bytes[self.key().len()..]);
        rest
    }
}

/// How many items count as the best.
#[derive(Clone, Copy)]
pub struct Limit {
    pub n: usize,
    pub ties: bool,
}

#[derive(Default)]
pub struct Sorted {
    /// With their counts. After `balance`, they are the fewest that reach the limit.
    best: Vec<(Item, u64)>,
    /// The number of entries in the state.
    others: u64,
}

impl Sorted {
    pub fn is_empty(&self) -> bool {
        self.best.is_empty()
    }

    /// Yields each item as often as it was added, which may exceed the limit.
    pub fn best(&self) -> impl Iterator<Item = &Item> {
        self.best.iter().flat_map(|(item, count)| std::iter::repeat_n(item, *count as usize))
    }

    pub fn held_bytes(&self) -> usize {
        self.best.iter().map(|(item, _)| item.bytes.len() + size_of::<(Item, u64)>()).sum()
    }

    /// Whether an item is among the best, or may become so when it is added.
    pub fn admits(&self, item: &Item, limit: Limit) -> bool {
        let reaches = |(last, _): &(Item, u64)| item.bytes <= last.bytes || limit.ties && item.ties_with(last);
        self.others == 0 || self.best.last().is_some_and(reaches)
    }

    /// `balance` must follow one or more changes. The keys of the entries begin with `scope`.
    pub fn change(&mut self, change: Change, item: Item, limit: Limit, scope: &mut Vec<u8>) -> Result<(), Fault> {
        if !self.admits(&item, limit) {
            let is_new_or_gone = within(scope, item.key(), |key| counted::change(change, key, &item.rest()))?;
            return if is_new_or_gone { change.apply(&mut self.others) } else { Ok(()) };
        }
        match (self.best.binary_search_by(|(other, _)| other.bytes.cmp(&item.bytes)), change) {
            (Ok(i), Change::TakeBack) if self.best[i].1 == 1 => drop(self.best.remove(i)),
            (Ok(i), _) => change.apply(&mut self.best[i].1)?,
            (Err(i), Change::Add) => self.best.insert(i, (item, 1)),
            (Err(_), Change::TakeBack) => return Err(ABSENT),
        }
        Ok(())
    }

    /// Moves items between the best and the state.
    pub fn balance(&mut self, limit: Limit, scope: &mut Vec<u8>) -> Result<(), Fault> {
        let mut tally = Tally::default();
        let needed = self.best.iter().enumerate().position(|(i, next)| !tally.take(&self.best[..i], next, limit));
        if let Some(needed) = needed {
            for (item, count) in self.best.drain(needed..) {
                within(scope, item.key(), |key| counted::set(key, count, &item.rest()));
                self.others += 1;
            }
        } else if tally.items < limit.n as u64 {
            self.refill(&mut tally, limit, scope)?;
        }
        if tally.overflows(limit) { Err(TOO_MANY_TIES) } else { Ok(()) }
    }

    fn refill(&mut self, tally: &mut Tally, limit: Limit, scope: &[u8]) -> Result<(), Fault> {
        let mut buffer = Vec::new();
        while self.others > 0 && (tally.items < limit.n as u64 || limit.ties) && !tally.overflows(limit) {
            let from = [scope, self.best.last().map_or(&[0], |(last, _)| last.key())].concat();
            buffer.reserve(1024);
            let (key, value) = state::first(&from, &keys::behind(scope), &mut buffer).ok_or(ABSENT)?;
            let mut r = Reader(value);
            let (count, order_length) = (r.uint(), r.uint() as usize);
            let next = (Item { bytes: [&key[scope.len()..], r.0].concat(), order_length }, count);
            if !tally.take(&self.best, &next, limit) {
                break;
            }
            state::delete(key);
            self.others -= 1;
            self.best.push(next);
        }
        Ok(())
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        to.uints([self.others, self.best.len() as u64]);
        for (item, count) in &self.best {
            to.uints([*count, item.order_length as u64]).bytes(&item.bytes);
        }
    }

    pub fn decode(&mut self, r: &mut Reader) {
        let [others, length] = r.uints();
        let entry = |_| {
            let [count, order_length] = r.uints();
            (Item { bytes: r.bytes().to_vec(), order_length: order_length as usize }, count)
        };
        *self = Sorted { best: (0..length).map(entry).collect(), others };
    }
}

/// The number and the size of the best items so far.
#[derive(Default)]
struct Tally {
    items: u64,
    bytes: u64,
}

impl Tally {
    /// Counts the next item if it is among the best, and reports whether it is.
    fn take(&mut self, better: &[(Item, u64)], (next, count): &(Item, u64), limit: Limit) -> bool {
        let is_tied = limit.ties && better.last().is_some_and(|(last, _)| last.ties_with(next));
        let takes = self.items < limit.n as u64 || is_tied;
        if takes {
            (self.items, self.bytes) = (self.items + count, self.bytes + count * next.bytes.len() as u64);
        }
        takes
    }

    fn overflows(&self, limit: Limit) -> bool {
        limit.ties && self.items > limit.n as u64 && self.bytes > top::MAX_BYTES as u64
    }
}
