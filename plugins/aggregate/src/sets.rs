//! The distinct values of totals that count them at once: those of fixed windows and of top groups.
//!
//! All sets of the totals share one list of entries. An entry has a value, and a bit for each of eight sets. A short
//! list is stored with the totals. A longer one is divided into *pages* by linear hashing, so it grows one page at a
//! time and needs no index. New entries then wait with the totals, so that several share the read and the write of a page.
//! docs/formats/state.md has the bytes.

use crate::distinct::{self, Member};
use crate::entries::{self, Indexed, set_bits};
use crate::keys;
use crate::layout::Column;
use crate::wire::{self, Reader, Writer};
use wasmill::state;

/// The average size of a page, which new values rewrite.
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
    /// All entries, until there are pages. Then the *pending* ones, which have not been compared with the pages and counted.
    inline: Indexed,
    pages: u32,
    /// The size of the entries that are not pending.
    bytes: u64,
    /// Some values have their own keys. In totals of version 1, all do.
    pub keyed: bool,
    /// The buffer for an entry's id.
    id: Vec<u8>,
}

/// The sets that `Values` belong to.
pub struct Sets<'a> {
    pub scope: &'a [u8],
    pub columns: &'a [Column],
    pub all: &'a mut [Set],
}

impl Sets<'_> {
    /// Counts a value in those sets with the given bits that lack its own key. It returns their bits, or else stores such keys.
    #[inline(always)]
    fn count(&mut self, id: &[u8], bits: u8, keyed: bool, store_keys: bool) -> u8 {
        let mut text = Reader(id);
        let (bank, mut counted, mut rest) = (text.uint(), 0, bits);
        while rest != 0 {
            let found = self.position(bank / 8, bank % 8 * 8 + u64::from(rest.trailing_zeros()));
            rest &= rest - 1;
            let Some(i) = found else { continue };
            let set = &mut self.all[i];
            if (keyed || store_keys)
                && !is_new([self.scope, &self.columns[i].id.to_be_bytes(), text.0], set.epoch, keyed, store_keys)
            {
                continue;
            }
            set.count += 1;
            if !store_keys {
                counted |= set.bit();
            }
        }
        counted
    }

    /// Finds a set, unless its column was removed. It is at its index until the settings change.
    #[inline(always)]
    fn position(&self, epoch: u64, index: u64) -> Option<usize> {
        let is_it = |set: &Set| set.epoch == epoch && set.index == index;
        if self.all.get(index as usize).is_some_and(is_it) {
            return Some(index as usize);
        }
        self.all.iter().position(is_it)
    }
}

/// Reports whether a value lacks its own key, and then stores that key if asked to. Unless `keyed`, no value has one.
#[cold]
#[inline(never)]
fn is_new(key: [&[u8]; 3], epoch: u64, keyed: bool, stores: bool) -> bool {
    let key = key.concat();
    let new = !keyed || wire::get(&key).is_none_or(|stored| Reader(&stored).uint() != epoch);
    if new && stores {
        state::put(&key, Vec::new().uint(epoch));
    }
    new
}

impl Values {
    #[inline(always)]
    pub fn clear(&mut self) {
        self.inline.clear();
        (self.pages, self.bytes, self.keyed) = (0, 0, false);
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        to.uints([self.keyed.into(), self.pages.into(), self.bytes]).bytes(&self.inline.list);
    }

    pub fn decode(&mut self, r: &mut Reader) {
        let [keyed, pages, bytes] = r.uints();
        (self.keyed, self.pages, self.bytes) = (keyed != 0, pages as u32, bytes);
        self.inline.clear();
        self.inline.list.extend_from_slice(r.bytes());
    }

    pub fn is_unused(&self) -> bool {
        self.pages == 0 && self.inline.list.is_empty() && !self.keyed
    }

    #[inline(always)]
    pub fn has_pending(&self) -> bool {
        self.pages > 0 && !self.inline.list.is_empty()
    }

    /// Adds values to their sets. Some may remain pending.
    pub fn add(&mut self, sets: &mut Sets, members: &[Member]) {
        for member in members {
            let [first, second] = member.columns.map(|i| (sets.all[i].bank(), sets.all[i].bit()));
            if first.0 == second.0 {
                self.insert(sets, member, first.0, first.1 | second.1);
            } else {
                self.insert_each(sets, member, [first, second]);
            }
        }
    }

    #[inline(never)]
    fn insert_each(&mut self, sets: &mut Sets, member: &Member, places: [(u64, u8); 2]) {
        places.into_iter().for_each(|(bank, bit)| self.insert(sets, member, bank, bit));
    }

    /// Adds a value to the sets of a bank that have the given bits.
    #[inline(always)]
    fn insert(&mut self, sets: &mut Sets, member: &Member, bank: u64, mut bits: u8) {
        let id = &mut self.id;
        id.clear();
        member.append_text(id.uint(bank));
        let (place, list) = (self.inline.find(id), &mut self.inline.list);
        if self.pages == 0 {
            bits = sets.count(id, bits & !place.map_or(0, |at| list[at]), self.keyed, false);
            self.bytes += set_bits(list, place, id, bits);
        } else {
            set_bits(list, place, id, bits);
        }
        if self.inline.is_full() {
            self.empty_inline(sets);
        }
    }

    #[inline(never)]
    fn empty_inline(&mut self, sets: &mut Sets) {
        if self.pages == 0 {
            state::put(page_key(sets.scope, 0, &mut Vec::new()), &self.inline.list);
            self.inline.clear();
            self.pages = 1;
        }
        self.settle(sets, true);
    }

    /// Counts the pending entries. Unless it `stores` them, the values must not be used again.
    #[inline(never)]
    pub fn settle(&mut self, sets: &mut Sets, stores: bool) {
        let mut pending = Vec::with_capacity(self.inline.list.len() / 4);
        for (start, id, _) in entries::all(&self.inline.list) {
            pending.push(u64::from(page_of(id, self.pages)) << 32 | start as u64);
        }
        pending.sort_unstable();
        let (mut key, mut page) =
            (Vec::with_capacity(sets.scope.len() + 8), Vec::with_capacity(4 * PAGE_BYTES as usize));
        for same_page in pending.chunk_by(|a, b| a >> 32 == b >> 32) {
            // A page that has never had an entry is not stored.
            state::get_into(page_key(sets.scope, (same_page[0] >> 32) as u32, &mut key), &mut page);
            let mut changed = false;
            for &entry in same_page {
                let (id, bits) = entries::at(&self.inline.list, entry as u32 as usize);
                let place = entries::find(&page, id);
                let (new, full) = (bits & !place.map_or(0, |at| page[at]), place.is_none() && page.len() >= FULL_PAGE);
                if new != 0 {
                    let counted = sets.count(id, new, self.keyed, full && stores);
                    self.bytes += set_bits(&mut page, place, id, counted);
                    (self.keyed, changed) = (self.keyed || full && stores, changed || counted != 0);
                }
            }
            if changed && stores {
                state::put(&key, &page);
            }
        }
        self.inline.clear();
        if stores {
            self.grow(sets.scope, &mut key, &mut page);
        }
    }

    /// Adds pages until they have the average size. Each takes about half of the entries of an earlier one.
    #[inline(always)]
    fn grow(&mut self, scope: &[u8], key: &mut Vec<u8>, page: &mut Vec<u8>) {
        while self.bytes > u64::from(self.pages) * PAGE_BYTES {
            let new = self.pages;
            self.pages += 1;
            state::get_into(page_key(scope, new ^ 1 << new.ilog2(), key), page);
            let (mut kept, mut moved) = (Vec::with_capacity(page.len()), Vec::with_capacity(page.len()));
            for (_, id, bits) in entries::all(page) {
                if page_of(id, self.pages) == new { &mut moved } else { &mut kept }.bytes(id).push(bits);
            }
            if !moved.is_empty() {
                state::put(key, &kept);
                state::put(page_key(scope, new, key), &moved);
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
