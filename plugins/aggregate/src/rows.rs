//! Totals of rows, which can be taken back.
//!
//! The broker sets "rows", and marks each record with the header `+` or `-`. Results and state depend only on the
//! records that have been added and not taken back. A fixed window is a part of the group, and never closes.
//!
//! If the mark has a value, a group outside a ranking gets a notice instead of its result, which is costly to render: a
//! tombstone with the header `?`. The broker returns that header when it wants the result.
//!
//! | Key | Content |
//! |---|---|
//! | `GROUP`, the result's key as `bytes`, or its SHA-256 if it is long | A `Group` |
//! | That key, a kind, a column, more | The entries of the group's `extremes`, `sorted` sets and distinct values |
//! | `RANKING`, the window's start | The `Sorted` set of the groups, followed by its entries |

use crate::grid::Grid;
use crate::group::Group;
use crate::input::Input;
use crate::layout::{Layout, Top};
use crate::order::Form;
use crate::sorted::{Item, Sorted};
use crate::totals::{self, Totals};
use crate::wire::{Reader, Writer};
use crate::{Bounds, CODE_PAUSE, Outcome, keys};
use json::{Cache, Missing};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::rc::Rc;
use wasmill::{Emission, Output, Part, Record, state};

const GROUP: u8 = b'g';
const HASHED_GROUP: u8 = b'h';
const RANKING: u8 = b'r';
/// Its value has the bounds of the window as two `time`s, if there are windows, and then the group.
const NOTICE: &[u8] = b"?";
/// A longer key would be repeated in each of the group's entries.
const MAX_PLAIN_KEY: usize = 128;
/// What a call has read and added is stored once it exceeds this size.
const MAX_OPEN_BYTES: usize = 2 << 20;

/// Why a change cannot be applied. The derivation pauses.
pub type Fault = &'static str;

pub const ABSENT: Fault = "the totals do not contain the row to take back; rebuild the derivation";
pub const OTHER_SETTINGS: Fault = "the totals are from other settings; restore them, or rebuild the derivation";
const UNMARKED: Fault = r#"the record is neither added nor taken back; remove "rows", which only the broker sets"#;

#[derive(Clone, Copy, PartialEq)]
pub enum Change {
    Add,
    TakeBack,
}

impl Change {
    #[inline(always)]
    pub fn apply(self, count: &mut u64) -> Result<(), Fault> {
        *count = count.checked_add_signed(if self == Change::Add { 1 } else { -1 }).ok_or(ABSENT)?;
        Ok(())
    }
}

/// A group that the call has read or begun.
struct Open {
    /// Of the result.
    name: Vec<u8>,
    /// In the state.
    key: Vec<u8>,
    group: Group,
    changed: bool,
}

pub struct Rows {
    layout: Rc<Layout>,
    grid: Option<Grid>,
    /// See `Layout::fingerprint`.
    settings: u32,
    groups: Cache<Open, 4096>,
    /// With the start of their window.
    rankings: Vec<(i64, Sorted)>,
    open_bytes: usize,
    /// Of the group that was summarized last.
    totals: Totals,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Rows {
    pub fn new(by: &str, grid: Option<Grid>, layout: &Rc<Layout>) -> Self {
        Rows {
            layout: layout.clone(),
            grid,
            settings: layout.fingerprint(by),
            groups: Cache::default(),
            rankings: Vec::new(),
            open_bytes: 0,
            totals: Totals::new(layout),
            key: Vec::new(),
            value: Vec::new(),
        }
    }

    /// The groups stay open until `finish`. After a rejection, the broker undoes what that stores.
    #[inline(never)]
    pub fn apply(&mut self, group: &[u8], r: &Record, input: &Input, out: &mut Output) -> Outcome {
        let (change, value) = match r.headers().next() {
            Some((b"+", value)) => (Change::Add, value),
            Some((b"-", value)) => (Change::TakeBack, value),
            _ => return Outcome::Rejected(CODE_PAUSE, UNMARKED),
        };
        let mark = (change, value.is_some_and(|value| !value.is_empty()));
        outcome(match &self.grid {
            None => self.update(group, None, mark, input, out),
            Some(grid) => grid.around(input.at).try_for_each(|w| self.update(group, Some(w), mark, input, out)),
        })
    }

    /// Emits the result that a record without a value asks for. Returns `None` unless it has the header of a notice.
    #[inline(never)]
    pub fn answer(&mut self, r: &Record, out: &mut Output) -> Option<Outcome> {
        let (NOTICE, Some(notice)) = r.headers().next()? else { return None };
        let mut notice = Reader(notice);
        let bounds = self.grid.as_ref().map(|_| (notice.time(), notice.time()));
        Some(outcome(self.open(notice.0, bounds).map(|index| self.emit(index, bounds, None, out))))
    }

    fn update(
        &mut self,
        group: &[u8],
        bounds: Bounds,
        (change, is_lazy): (Change, bool),
        input: &Input,
        out: &mut Output,
    ) -> Result<(), Fault> {
        let index = self.open(group, bounds)?;
        let before = self.layout.top_groups.is_some().then(|| self.place(index, group));
        let open = self.groups.value(index);
        open.changed = true;
        json::assign(&open.key, &mut self.key);
        let held = open.group.held_bytes();
        open.group.apply(change, &self.layout, input, &mut self.key)?;
        self.open_bytes += open.group.held_bytes().saturating_sub(held);
        if let Some(before) = before {
            let after = self.place(index, group);
            return self.rank(group, bounds, (before, after), out);
        }
        if is_lazy {
            self.notify(index, group, bounds, out);
        } else {
            self.emit(index, bounds, None, out);
        }
        Ok(())
    }

    fn notify(&mut self, index: usize, group: &[u8], bounds: Bounds, out: &mut Output) {
        self.value.clear();
        if let Some((start, end)) = bounds {
            self.value.time(start).time(end);
        }
        self.value.extend_from_slice(group);
        let (key, headers) = (Part::Bytes(&self.groups.value(index).name), [(NOTICE, Some(&self.value[..]))]);
        out.emit(&Emission { key, value: Part::Null, headers: Some(&headers), ..Default::default() });
    }

    /// Emits a group's result, which is null if the group is empty.
    fn emit(&mut self, index: usize, bounds: Bounds, rank: Option<usize>, out: &mut Output) {
        let open = self.groups.value(index);
        if open.group.is_empty() {
            return emit(&open.name, Part::Null, out);
        }
        open.group.summarize(&mut self.totals);
        self.totals.render(bounds, &mut self.value);
        if let Some(rank) = rank {
            totals::extend(&mut self.value, &format!(r#""rank":{rank}"#));
        }
        emit(&open.name, Part::Bytes(&self.value), out);
    }

    /// Returns the index of a group, which is valid until the next `open`.
    #[inline(always)]
    fn open(&mut self, group: &[u8], bounds: Bounds) -> Result<usize, Fault> {
        if self.groups.is_full() || self.open_bytes > MAX_OPEN_BYTES {
            self.finish();
        }
        self.groups.find(group, start_of(bounds)).or_else(|missing| self.load(missing, group, bounds))
    }

    #[inline(never)]
    fn load(&mut self, missing: Missing, group: &[u8], bounds: Bounds) -> Result<usize, Fault> {
        let new = || Open { name: Vec::new(), key: Vec::new(), group: Group::new(&self.layout), changed: false };
        let index = self.groups.add(missing, group, start_of(bounds), new);
        let Open { name, key, group: loaded, changed } = self.groups.value(index);
        keys::of_window(group, bounds, name);
        key.clear();
        if name.len() > MAX_PLAIN_KEY {
            key.uint(HASHED_GROUP.into()).extend_from_slice(&Sha256::digest(&name));
        } else {
            key.uint(GROUP.into()).bytes(name);
        }
        *changed = false;
        if state::get_into(key, &mut self.value) {
            loaded.decode(&mut checked(&self.value, self.settings)?, &self.layout);
        } else {
            loaded.clear();
        }
        self.open_bytes += 2 * name.len() + self.value.len() + Group::base_bytes(&self.layout);
        Ok(index)
    }

    /// A group's item in its ranking, unless the group is empty.
    fn place(&mut self, index: usize, name: &[u8]) -> Option<Item> {
        let (group, top) = (&self.groups.value(index).group, self.layout.top_groups.as_ref()?);
        if group.is_empty() {
            return None;
        }
        group.summarize(&mut self.totals);
        let mut order = Vec::with_capacity(top.terms.len() * Form::Float.bytes() + name.len());
        for term in &top.terms {
            Form::Float.total(self.totals.measure(term.of), term.ascending, &mut order);
        }
        Some(Item::new(order, name))
    }

    /// Moves a group in its ranking, and emits the groups whose results have changed.
    fn rank(
        &mut self,
        group: &[u8],
        bounds: Bounds,
        (before, after): (Option<Item>, Option<Item>),
        out: &mut Output,
    ) -> Result<(), Fault> {
        let limit = self.layout.top_groups.as_ref().map(Top::limit).expect("only rankings have places");
        let mut scope = ranking_key(start_of(bounds));
        let ranking = self.ranking(start_of(bounds), &scope)?;
        let is_affected = before.iter().chain(&after).any(|item| ranking.admits(item, limit));
        let mut earlier = BTreeMap::new();
        if is_affected {
            earlier.extend(ranks(ranking, limit.ties));
        }
        if before != after {
            before.map_or(Ok(()), |item| ranking.change(Change::TakeBack, item, limit, &mut scope))?;
            after.map_or(Ok(()), |item| ranking.change(Change::Add, item, limit, &mut scope))?;
            ranking.balance(limit, &mut scope)?;
        }
        if !is_affected {
            return Ok(());
        }
        for (name, rank) in ranks(ranking, limit.ties) {
            if earlier.remove(&name) != Some(rank) || name == group {
                let index = self.open(&name, bounds)?;
                self.emit(index, bounds, Some(rank), out);
            }
        }
        for name in earlier.keys() {
            keys::of_window(name, bounds, &mut self.key);
            emit(&self.key, Part::Null, out);
        }
        Ok(())
    }

    fn ranking(&mut self, start: i64, key: &[u8]) -> Result<&mut Sorted, Fault> {
        if let Some(index) = self.rankings.iter().position(|open| open.0 == start) {
            return Ok(&mut self.rankings[index].1);
        }
        let mut loaded = Sorted::default();
        if state::get_into(key, &mut self.value) {
            loaded.decode(&mut checked(&self.value, self.settings)?);
            self.open_bytes += loaded.held_bytes();
        }
        Ok(&mut self.rankings.push_mut((start, loaded)).1)
    }

    /// Stores the open groups and rankings.
    #[inline(never)]
    pub fn finish(&mut self) {
        let (value, settings) = (&mut self.value, self.settings);
        self.groups.clear(|_, _, open| {
            if open.changed {
                store(&open.key, open.group.is_empty(), settings, value, |to| open.group.encode(&self.layout, to));
            }
            open.group.release();
        });
        for (start, ranking) in self.rankings.drain(..) {
            store(&ranking_key(start), ranking.is_empty(), settings, value, |to| ranking.encode(to));
        }
        self.open_bytes = 0;
    }
}

fn outcome(applied: Result<(), Fault>) -> Outcome {
    applied.map_or_else(|fault| Outcome::Rejected(CODE_PAUSE, fault), |()| Outcome::Added)
}

/// The best groups with their ranks.
fn ranks(ranking: &Sorted, ties: bool) -> Vec<(Vec<u8>, usize)> {
    let (mut previous, mut rank) = (None::<&Item>, 0);
    let ranked = ranking.best().zip(1..).map(|(item, position)| {
        if !(ties && previous.is_some_and(|previous| previous.ties_with(item))) {
            rank = position;
        }
        previous = Some(item);
        (item.content().into_owned(), rank)
    });
    ranked.collect()
}

fn ranking_key(start: i64) -> Vec<u8> {
    let mut key = Vec::with_capacity(128);
    key.uint(RANKING.into()).time(start);
    key
}

fn start_of(bounds: Bounds) -> i64 {
    bounds.map_or(0, |(start, _)| start)
}

/// Every value begins with the fingerprint of its settings.
fn store(key: &[u8], is_empty: bool, settings: u32, value: &mut Vec<u8>, encode: impl FnOnce(&mut Vec<u8>)) {
    if is_empty {
        return state::delete(key);
    }
    json::assign(&settings.to_le_bytes(), value);
    encode(value);
    state::put(key, value);
}

fn checked(stored: &[u8], settings: u32) -> Result<Reader<'_>, Fault> {
    stored.strip_prefix(&settings.to_le_bytes()).map(Reader).ok_or(OTHER_SETTINGS)
}

fn emit(key: &[u8], value: Part, out: &mut Output) {
    out.emit(&Emission { key: Part::Bytes(key), value, headers: Some(&[]), ..Default::default() });
}
