//! Sessions: runs of a group's records that are less than a gap apart.
//!
//! Time is divided into *cells* of one gap. The records of a cell always share a session, so a record updates only its
//! cell, whatever the order of arrival. When no record can follow a cell's last one any more, its timer either merges
//! it into the next cell or emits the session.
//!
//! | Kind | Rest of the key | Content |
//! |---|---|---|
//! | `CELL` | The group, the cell's start | A `Cell` and its totals. Also the timer |
//! | `SET` | The same, a `distinct::Member` | A distinct value. Those of a session gather under its first cell |

use crate::horizon::Closed;
use crate::input::Input;
use crate::keys::Series;
use crate::layout::Layout;
use crate::open::Open;
use crate::step::Step;
use crate::timer::Timer;
use crate::totals::{self, Totals};
use crate::wire::{self, Reader, Writer};
use crate::{Outcome, distinct, emit};
use json::Missing;
use std::rc::Rc;
use wasmill::{Output, state};

const CELL: u8 = b'c';
const SET: u8 = b'v';

#[derive(Default)]
struct Cell {
    /// The first timestamp, including the earlier cells that have been merged.
    first: i64,
    last: i64,
    max_length: i64,
    /// The session ends with this cell, and its distinct values are being counted.
    ending: bool,
    /// It ends because of its length.
    cut: bool,
    /// Where the work on distinct values continues.
    cursor: Vec<u8>,
}

impl Cell {
    /// Also returns the encoded totals.
    #[inline(always)]
    fn decode(stored: &[u8]) -> (Self, &[u8]) {
        let mut r = Reader(stored);
        let (first, last, max_length) = (r.time(), r.time(), r.uint() as i64);
        (Cell { first, last, max_length, ending: r.flag(), cut: r.flag(), cursor: r.bytes().to_vec() }, r.0)
    }

    #[inline(always)]
    fn store(&self, key: &[u8], totals: &Totals, value: &mut Vec<u8>) {
        value.clear();
        value.time(self.first).time(self.last).uint(self.max_length as u64);
        totals.encode(value.uints([self.ending.into(), self.cut.into()]).bytes(&self.cursor));
        state::put(key, value);
    }
}

pub struct Sessions {
    series: Series,
    closed: Closed,
    max_length: i64,
    open: Open<Cell>,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Sessions {
    pub fn new(series: Series, grace: i64, max_length: i64, layout: &Rc<Layout>) -> Self {
        let (key, value) = Default::default();
        Sessions { series, closed: Closed::new(grace), max_length, open: Open::new(layout), key, value }
    }

    #[inline(never)]
    pub fn add(&mut self, group: &[u8], input: &Input) -> Outcome {
        let at = input.at;
        // An earlier record could belong to a session that has been emitted.
        if at < self.closed.at(input.now) {
            return Outcome::Late(at + 1);
        }
        let start = at - at.rem_euclid(self.series.length);
        let index = self.open.find(group, start).unwrap_or_else(|missing| self.load(missing, group, start, at));
        let entry = self.open.entry(index);
        (entry.extra.first, entry.extra.last) = (entry.extra.first.min(at), entry.extra.last.max(at));
        entry.totals.add(input);
        entry.changed = true;
        if !input.parts.distinct.is_empty() {
            let scope = self.series.begin(SET, &mut self.key).bytes(group).time(start);
            distinct::collect(scope, &entry.totals.layout.distinct, input);
        }
        if self.open.is_full(index) {
            self.finish();
        }
        Outcome::Added
    }

    /// Opens the cell for a record's timestamp.
    #[inline(never)]
    fn load(&mut self, missing: Missing, group: &[u8], start: i64, at: i64) -> usize {
        let key = self.series.begin(CELL, &mut self.key).bytes(group).time(start);
        let index = self.open.add(missing, group, start, key);
        let entry = self.open.entry(index);
        entry.extra = Cell { first: at, last: at, max_length: self.max_length, ..Cell::default() };
        if state::get_into(&entry.key, &mut self.value) {
            let (stored, totals) = Cell::decode(&self.value);
            (entry.extra.first, entry.extra.last) = (stored.first, stored.last);
            entry.totals.read(totals);
        } else {
            state::set_timer(&entry.key, at + self.series.length + self.closed.grace);
            entry.totals.clear();
        }
        index
    }

    /// Stores the open cells. It must run before a call returns.
    #[inline(never)]
    pub fn finish(&mut self) {
        self.open.close(|_, entry| entry.extra.store(&entry.key, &entry.totals, &mut self.value));
        self.closed.forget();
    }
}

pub fn fire(timer: &Timer, out: &mut Output) {
    let (mut r, gap) = (Reader(timer.rest), timer.series.length);
    let (group, own) = (r.bytes(), r.time());
    let start = timer.overtaken(CELL, group, timer.earliest_end() - 2 * gap, own).unwrap_or(own);
    let key = timer.series.key_at(CELL, group, start);
    let Some(mut value) = wire::get(&key) else { return };
    let (cell, totals) = Cell::decode(&value);
    if timer.postponed(cell.last + gap) {
        return;
    }
    let mut closing = Closing { series: timer.series, group, start, cell, totals: timer.totals(totals) };
    let done = closing.proceed(out);
    if done {
        state::delete(&key);
    } else {
        closing.cell.store(&key, &closing.totals, &mut value);
    }
    if !done || start != own {
        timer.repeat();
    }
}

/// A cell that gets no more records.
struct Closing<'a> {
    series: Series,
    group: &'a [u8],
    start: i64,
    cell: Cell,
    totals: Totals,
}

impl Closing<'_> {
    /// Does one step, and reports whether the cell has been merged or emitted.
    fn proceed(&mut self, out: &mut Output) -> bool {
        let (gap, mut step) = (self.series.length, Step::default());
        let first_cell = self.cell.first - self.cell.first.rem_euclid(gap);
        let set = self.totals.has_sets().then(|| self.series.key_at(SET, self.group, first_cell));
        if !self.cell.ending {
            if set.as_ref().is_some_and(|set| first_cell != self.start && !self.move_values(set, &mut step)) {
                return false;
            }
            if self.merge_into_next() {
                return true;
            }
            self.cell.ending = true;
        }
        let count = |key: &[u8], member: &[u8], _| {
            self.totals.count_distinct(distinct::column_of(member), 1);
            state::delete(key);
        };
        if set.is_some_and(|set| !step.walk(&set, &mut self.cell.cursor, count)) {
            return false;
        }
        let (end, mut result) = (self.cell.last + gap, Vec::with_capacity(256));
        self.totals.render(Some((self.cell.first, end)), &mut result);
        if self.cell.cut {
            totals::extend(&mut result, r#""cut":true"#);
        }
        emit(self.group, &result, Some(end), out);
        true
    }

    fn move_values(&mut self, set: &[u8], step: &mut Step) -> bool {
        step.walk(&self.series.key_at(SET, self.group, self.start), &mut self.cell.cursor, |key, member, _| {
            state::put(&[set, member].concat(), b"");
            state::delete(key);
        })
    }

    /// Reports whether the session continues.
    fn merge_into_next(&mut self) -> bool {
        let gap = self.series.length;
        let key = self.series.key_at(CELL, self.group, self.start + gap);
        let Some(mut value) = wire::get(&key) else { return false };
        let (mut next, totals) = Cell::decode(&value);
        if next.first >= self.cell.last + gap {
            return false;
        }
        self.cell.cut = self.start + gap - self.cell.first >= self.cell.max_length;
        if !self.cell.cut {
            self.totals.merge(&Totals::converted(&self.totals.layout, totals));
            next.first = self.cell.first;
            next.store(&key, &self.totals, &mut value);
        }
        !self.cell.cut
    }
}
