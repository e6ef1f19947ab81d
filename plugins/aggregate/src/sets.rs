//! The distinct values of totals that count them at once: those of fixed windows and of top groups.
//!
//! All sets of the totals share one list of entries. An entry has a value, and a bit for each of eight sets. A short
//! list is stored with the totals. A longer one is divided into *pages* by linear hashing, so it grows one page at a
//! time and needs no index. docs/formats/state.md has the bytes.

use crate::distinct::{self, Member};
use crate::keys;
use crate::recent::Recent;
use crate::wire::{self, Reader, Writer};
use wasmill::{bytes::equal, state};

const MAX_INLINE: usize = 1024;
/// The average size of a page, which each new value rewrites.
const PAGE_BYTES: u64 = 384;
/// Only values whose hashes collide fill a page this far. Further ones get their own keys.
const FULL_PAGE: usize = 8 << 10;
/// More pages are deleted in steps.
const MAX_DELETED: u32 = 64;
const PAGE: u8 = b'p';

/// The set of one column.
#[derive(Clone, Copy, Default)]
pub struct Set {
    pub count: u64,
    /// Each change of the settings starts an epoch. Values that are left from the sets of others do not count.
    pub epoch: u64,
    /// The index that the column had in that epoch.
    pub index: u64,
}

impl Set {
    /// The number of the eight sets that share their entries.
    fn bank(&self) -> u64 {
        self.epoch * 8 + self.index / 8
    }

    fn bit(&self) -> u8 {
        1 << (self.index % 8)
    }
}

#[derive(Default)]
pub struct Values {
    /// The entries, until there are pages.
    inline: Vec<u8>,
    pages: u32,
    /// The size of all entries.
    bytes: u64,
    /// Some values have their own keys. In totals of version 1, all do.
    pub keyed: bool,
    recent: Recent,
    /// Buffers for an entry's id and a page's key.
    id: Vec<u8>,
    key: Vec<u8>,
}

impl Values {
    #[inline(always)]
    pub fn clear(&mut self) {
        self.inline.clear();
        self.recent.clear();
        (self.pages, self.bytes, self.keyed) = (0, 0, false);
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        to.uint(self.keyed.into()).uint(self.pages.into()).uint(self.bytes).bytes(&self.inline);
    }

    pub fn decode(&mut self, r: &mut Reader) {
        (self.keyed, self.pages, self.bytes) = (r.flag(), r.uint() as u32, r.uint());
        r.bytes().clone_into(&mut self.inline);
        self.recent.clear();
    }

    /// Adds values, each with the index of its set, and counts the new ones. The content of `page` is replaced.
    pub fn add(&mut self, scope: &[u8], mut members: &[(usize, Member)], sets: &mut [Set], page: &mut Vec<u8>) {
        while let [(i, first), others @ ..] = members {
            let bank = sets[*i].bank();
            let shares = |(i, other): &&(usize, Member)| sets[*i].bank() == bank && equal(other.text(), first.text());
            let (same, rest) = members.split_at(1 + others.iter().take_while(shares).count());
            let bits = same.iter().fold(0, |bits, (i, _)| bits | sets[*i].bit());
            if self.pages == 0 || !self.recent.repeats(first, bank, bits) {
                self.id.clear();
                self.id.uint(bank).extend_from_slice(first.text());
                self.add_entry(scope, same, sets, page);
            }
            members = rest;
        }
        self.grow(scope, page);
    }

    /// Adds the value in `id` to the sets of the members.
    #[inline(always)]
    fn add_entry(&mut self, scope: &[u8], members: &[(usize, Member)], sets: &mut [Set], page: &mut Vec<u8>) {
        if self.pages > 0 {
            // A page that has never had an entry is not stored.
            state::get_into(page_key(scope, page_of(&self.id, self.pages), &mut self.key), page);
        }
        let list = if self.pages > 0 { page } else { &mut self.inline };
        let place = find(list, &self.id);
        let (old, full) = (place.map_or(0, |at| list[at]), place.is_none() && list.len() >= FULL_PAGE);
        let mut bits = old;
        for (i, member) in members {
            let set = &mut sets[*i];
            if bits & set.bit() != 0 || self.keyed && has_key(scope, member, set.epoch) {
                continue;
            }
            set.count += 1;
            if full {
                state::put(&member.key(scope), Vec::new().uint(set.epoch));
                self.keyed = true;
            } else {
                bits |= set.bit();
            }
        }
        match place {
            _ if bits == old => return,
            Some(at) => list[at] = bits,
            None => {
                list.bytes(&self.id).push(bits);
                self.bytes += self.id.len() as u64 + 2;
            }
        }
        if self.pages > 0 {
            state::put(&self.key, list);
        } else if list.len() > MAX_INLINE {
            state::put(page_key(scope, 0, &mut self.key), list);
            list.clear();
            self.pages = 1;
            self.grow(scope, &mut Vec::new());
        }
    }

    /// Adds pages until they have the average size. Each takes about half of the entries of an earlier one.
    #[inline(always)]
    fn grow(&mut self, scope: &[u8], page: &mut Vec<u8>) {
        while self.pages > 0 && self.bytes > u64::from(self.pages) * PAGE_BYTES {
            let new = self.pages;
            self.pages += 1;
            state::get_into(page_key(scope, new ^ 1 << new.ilog2(), &mut self.key), page);
            let (mut kept, mut moved) = (Vec::with_capacity(page.len()), Vec::with_capacity(page.len()));
            let mut r = Reader(page);
            while !r.0.is_empty() {
                let (id, [bits]) = (r.bytes(), r.array());
                if page_of(id, self.pages) == new { &mut moved } else { &mut kept }.bytes(id).push(bits);
            }
            if !moved.is_empty() {
                state::put(&self.key, &kept);
                state::put(page_key(scope, new, &mut self.key), &moved);
            }
        }
    }

    /// Deletes the values from the state. If there are many, timers at the given time continue.
    pub fn delete(&self, scope: &[u8], at: i64) {
        let mut key = Vec::new();
        if self.pages > MAX_DELETED {
            distinct::sweep(pages_of(scope, &mut key), at);
        } else {
            (0..self.pages).for_each(|page| state::delete(page_key(scope, page, &mut key)));
        }
        if self.keyed {
            distinct::sweep(scope, at);
        }
    }
}

/// Like `Values::delete`, for all scopes that begin with a prefix.
pub fn delete_all(prefix: &[u8], at: i64) {
    distinct::sweep(pages_of(prefix, &mut Vec::new()), at);
    distinct::sweep(prefix, at);
}

/// The offset of the bits of the entry with an id.
#[inline(always)]
fn find(list: &[u8], id: &[u8]) -> Option<usize> {
    let (mut at, last) = (0, id[id.len() - 1]);
    while let Some(&length) = list.get(at) {
        let end = at + 1 + usize::from(length);
        if list[end - 1] == last && equal(&list[at + 1..end], id) {
            return Some(end);
        }
        at = end + 1;
    }
    None
}

/// The hash omits the last byte, so that consecutive ids change the same page.
fn page_of(id: &[u8], pages: u32) -> u32 {
    let hash = keys::hash(&id[..id.len() - 1]);
    let hash = (hash ^ hash >> 16).wrapping_mul(0x9e37_79b1);
    let (hash, mask) = (hash ^ hash >> 16, pages.next_power_of_two() - 1);
    hash & if hash & mask < pages { mask } else { mask >> 1 }
}

#[inline(always)]
fn pages_of<'a>(scope: &[u8], key: &'a mut Vec<u8>) -> &'a mut Vec<u8> {
    keys::begin(PAGE, key).extend_from_slice(&scope[keys::PREFIX.len()..]);
    key
}

#[inline(always)]
fn page_key<'a>(scope: &[u8], page: u32, key: &'a mut Vec<u8>) -> &'a [u8] {
    pages_of(scope, key).extend_from_slice(&page.to_be_bytes());
    key
}

#[inline(never)]
fn has_key(scope: &[u8], member: &Member, epoch: u64) -> bool {
    wire::get(&member.key(scope)).is_some_and(|stored| Reader(&stored).uint() == epoch)
}
