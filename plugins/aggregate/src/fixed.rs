//! Tumbling, hopping and calendar windows, and totals that never end.
//!
//! The key of the totals and of their timer is `GROUP@START/END`, or only the group. Plain totals are stored as their
//! result, and others encoded. Both end with a `stamp`.

use crate::grid::{Grid, Hops};
use crate::input::Input;
use crate::kept::{self, Kept};
use crate::layout::Layout;
use crate::open::Open;
use crate::panes::Panes;
use crate::stamp::Stamp;
use crate::totals::Totals;
use crate::wire::Writer;
use crate::{Bounds, CODE_PAUSE, CODE_REGROUPED, Outcome, closed, emit, keys};
use json::{Missing, Spelling, respelled_value};
use std::rc::Rc;
use wasmill::{Output, state};

/// For plain totals. It leaves room for the window in the state's key.
pub const MAX_GROUP: usize = state::MAX_KEY - 64;
/// Follows encoded totals. A stamp replaces the brace; the zero keeps them from looking stamped without one.
const ENDING: &[u8] = b"\0}";
const REGROUPED: &str =
    r#"the window has totals for this group from another "by"; restore it, or replay the derivation"#;
const TOO_MANY_TIES: &str =
    r#"the top records and their ties exceed 512 KiB; add a term to "rank_by", or remove "ties""#;

/// What open totals are stored with.
#[derive(Default)]
struct Window {
    bounds: Bounds,
    /// See `stamp`.
    is_text: bool,
    /// Of the distinct values. It is empty until a record needs it.
    scope: Vec<u8>,
}

/// When results are emitted, and with which key.
#[derive(Clone, Copy)]
pub enum Emits {
    Final,
    Updates,
    /// Updates whose key includes the window.
    Rows(Kept),
}

pub struct Fixed {
    grid: Option<Grid>,
    grace: i64,
    updates: bool,
    kept: Option<Kept>,
    /// No distinct value stays pending. In hopping windows, one record could otherwise store those of all its windows.
    counts_at_once: bool,
    stamp: Stamp,
    open: Open<Window>,
    /// For hopping windows without updates.
    panes: Option<Panes>,
    /// The indexes of the open totals to which the last record was added, if there are panes.
    updated: Vec<u16>,
    /// A record of the call has missed a top list.
    missed: bool,
    key: Vec<u8>,
    value: Vec<u8>,
    /// What `conclude` has read, and its result. They keep their memory, because many windows close at once.
    concluded: Totals,
    result: Vec<u8>,
}

impl Fixed {
    pub fn new(by: &str, grid: Option<Grid>, grace: i64, emits: Emits, layout: &Rc<Layout>) -> Self {
        let (updates, kept) = match emits {
            Emits::Final => (false, None),
            Emits::Updates => (true, None),
            Emits::Rows(kept) => (true, Some(kept)),
        };
        let only_counts = grid.is_none() && layout.fields.is_empty() && layout.is_plain();
        let stamp = Stamp::new(by, grid.is_some() && updates, only_counts);
        let overlaps = grid.as_ref().map(Grid::overlaps);
        let counts_at_once = updates || overlaps != Some(false);
        Fixed {
            grid,
            grace: kept.map_or(grace, Kept::grace),
            updates,
            kept,
            counts_at_once,
            stamp,
            open: Open::new(layout),
            panes: if overlaps == Some(true) && !updates { Panes::new(layout) } else { None },
            updated: Vec::new(),
            missed: false,
            key: Vec::new(),
            value: Vec::new(),
            concluded: Totals::new(layout),
            result: Vec::new(),
        }
    }

    /// The totals stay open until `finish`.
    #[inline(always)]
    pub fn add(&mut self, group: &[u8], spelling: Spelling, input: &Input, out: &mut Output) -> Outcome {
        let (start, end) = match self.grid {
            None => return self.update(group, spelling, None, input, out),
            Some(Grid::Calendar(ref calendar)) => calendar.window(input.at),
            Some(Grid::Hops(hops)) => {
                let last = input.at - input.at.rem_euclid(hops.advance);
                if hops.size > hops.advance {
                    return self.add_to_overlapping(group, spelling, (hops, last), input, out);
                }
                (last, last + hops.size)
            }
        };
        if end + self.grace <= input.now {
            return Outcome::Late(end);
        }
        self.update(group, spelling, Some((start, end)), input, out)
    }

    /// The setting that decides how long a window takes records.
    pub fn lateness_setting(&self) -> &'static str {
        if self.kept.is_some() { "keep" } else { "grace" }
    }

    /// The first record of a pane opens its windows, of which the latest starts at `last`. Further ones join the pane.
    #[inline(never)]
    fn add_to_overlapping(
        &mut self,
        group: &[u8],
        spelling: Spelling,
        (Hops { size, advance }, last): (Hops, i64),
        input: &Input,
        out: &mut Output,
    ) -> Outcome {
        let earlier = (last + size - 1 - input.at) / advance;
        let first = last - earlier * advance;
        // Both bounds rise with the timestamp, so their sum identifies them.
        let pane = first.wrapping_add(last);
        let is_regular = first + size + self.grace > input.now && !matches!(spelling, Spelling::Respelled(_));
        let missing = match self.panes.as_mut().filter(|_| is_regular).map(|panes| panes.add(group, pane, input)) {
            Some(Ok(())) => return Outcome::Added,
            Some(Err(missing)) => Some(missing),
            None => None,
        };
        self.updated.clear();
        let (mut start, mut outcome) = (first, Outcome::Late(last + size));
        while start <= last {
            if start + size + self.grace > input.now {
                match self.update(group, spelling, Some((start, start + size)), input, out) {
                    Outcome::Added => outcome = Outcome::Added,
                    Outcome::Late(_) => (),
                    rejected => return rejected,
                }
            }
            start += advance;
        }
        if let (Some(panes), Some(missing)) = (&mut self.panes, missing)
            && self.updated.len() as i64 > earlier
            && panes.begin(missing, group, pane, &self.updated)
        {
            self.finish();
        }
        outcome
    }

    #[inline(always)]
    fn set_key(&mut self, group: &[u8], bounds: Bounds) {
        keys::of_window(group, bounds, &mut self.key);
    }

    /// Whether an earlier release has begun totals under a field's own spelling. Those continue.
    #[inline(never)]
    fn has_totals_as(&mut self, spelling: &[u8], bounds: Bounds) -> bool {
        self.finish();
        self.set_key(spelling, bounds);
        if spelling.len() > MAX_GROUP || !state::get_into(&self.key, &mut self.value) {
            return false;
        }
        let origin = self.stamp.remove(&mut self.value);
        !origin.other_by && !origin.is_text
    }

    /// Adds the record to the group's totals in one window.
    fn update(&mut self, group: &[u8], spelling: Spelling, bounds: Bounds, input: &Input, out: &mut Output) -> Outcome {
        let group = match spelling {
            Spelling::Respelled(own) if self.has_totals_as(own, bounds) => own,
            _ => group,
        };
        let index = match self.open.find(group, start_of(bounds)) {
            Ok(index) => index,
            Err(missing) => match self.load(missing, group, spelling, bounds, input, out) {
                Ok(index) => index,
                Err(outcome) => return outcome,
            },
        };
        let entry = self.open.entry(index);
        if entry.totals.add(input) {
            if entry.totals.has_too_many_ties() {
                self.open.close(|_, _| ());
                return Outcome::Rejected(CODE_PAUSE, TOO_MANY_TIES);
            }
            if entry.totals.has_sets() {
                let scope = &mut entry.extra.scope;
                if scope.is_empty() {
                    scope_of(&entry.key, scope);
                }
                entry.totals.add_distinct(scope, input);
                if self.counts_at_once {
                    entry.totals.settle(scope);
                }
            }
            entry.changed = true;
            if self.updates {
                entry.totals.render(bounds, &mut self.value);
                emit(if self.kept.is_some() { &entry.key } else { group }, &self.value, None, out);
            }
        } else {
            self.missed = true;
        }
        if self.panes.is_some() {
            self.updated.push(index as u16);
        }
        if self.open.is_full(index) {
            self.finish();
        }
        Outcome::Added
    }

    /// Opens the group's totals in a window.
    #[inline(never)]
    fn load(
        &mut self,
        missing: Missing,
        group: &[u8],
        spelling: Spelling,
        bounds: Bounds,
        input: &Input,
        out: &mut Output,
    ) -> Result<usize, Outcome> {
        let now = input.now;
        self.set_key(group, bounds);
        let origin = state::get_into(&self.key, &mut self.value).then(|| self.stamp.remove(&mut self.value));
        match (origin, bounds) {
            (Some(origin), Some((_, end))) if !origin.stamped => {
                self.closed_through(Some(end), now); // the stamp is about to hide that the state is from release 0.3.0
            }
            (Some(origin), Some(_)) if origin.other_by && !origin.emitted => {
                if !self.updates {
                    return Err(Outcome::Rejected(CODE_REGROUPED, REGROUPED));
                }
                self.conclude(scope_of(&self.key, &mut Vec::new()), bounds);
                emit(if self.kept.is_some() { &self.key } else { group }, &self.result, None, out);
            }
            // The window closed under a shorter grace period.
            (None, Some((_, end))) if end <= now && end <= self.closed_through(None, now) => {
                return Err(Outcome::Late(end));
            }
            (None, Some((_, end))) => match self.kept {
                None => state::set_timer(&self.key, end + self.grace),
                Some(kept) if kept.open(&self.key, end, input) => (),
                Some(_) => return Err(Outcome::Late(end)),
            },
            // The window has no timer if it was opened with "keep".
            (Some(origin), Some((_, end))) if origin.emitted && !self.updates => {
                state::set_timer(&self.key, end + self.grace)
            }
            _ => (),
        }
        let index = self.open.add(missing, group, start_of(bounds), &mut self.key);
        let entry = self.open.entry(index);
        match origin {
            Some(_) => entry.totals.read(&self.value),
            None => entry.totals.clear(),
        }
        if origin.is_some_and(|origin| origin.other_by) {
            entry.totals.restart();
        }
        let is_text = match origin {
            Some(origin) if !origin.other_by => origin.is_text,
            _ => matches!(spelling, Spelling::Quoted) && respelled_value(group).is_some(),
        };
        (entry.extra.bounds, entry.extra.is_text) = (bounds, is_text);
        entry.extra.scope.clear();
        Ok(index)
    }

    /// `closed::through` may search the state, which must then have all totals.
    #[cold]
    fn closed_through(&mut self, old_window: Option<i64>, now: i64) -> i64 {
        let value = std::mem::take(&mut self.value);
        let key = std::mem::take(&mut self.key);
        self.finish();
        (self.key, self.value) = (key, value);
        closed::through(old_window, now)
    }

    /// Stores the open totals.
    #[inline(never)]
    pub fn finish(&mut self) {
        if std::mem::take(&mut self.missed) {
            count_as_absorbed(&mut self.key);
        }
        if let Some(panes) = &mut self.panes {
            panes.merge(&mut self.open);
            self.updated.clear();
        }
        self.open.close(|_, entry| {
            if entry.totals.is_plain() {
                entry.totals.render(entry.extra.bounds, &mut self.value);
            } else {
                self.value.clear();
                entry.totals.encode(&mut self.value);
                self.value.extend_from_slice(ENDING);
            }
            self.stamp.add(&mut self.value, entry.extra.is_text);
            state::put(&entry.key, &self.value);
        });
    }

    /// Renders the stored totals in `value` under their own settings. `scope` is that of their distinct values.
    #[inline(never)]
    fn conclude(&mut self, scope: &[u8], bounds: Bounds) {
        if self.value.starts_with(b"{") {
            self.concluded.values.clear();
            return json::assign(&self.value, &mut self.result);
        }
        self.concluded.read_with_layout(&self.value);
        self.concluded.conclude(scope);
        self.concluded.render(bounds, &mut self.result);
    }

    /// Handles a window's timer. The settings may have changed since it was set.
    pub fn close(&mut self, key: &[u8], at: i64, out: &mut Output) {
        let Some((group, start, end)) = closed::split_key(key) else { return };
        if self.grid.is_some() && self.kept.is_none() && end + self.grace > state::time() {
            return state::set_timer(key, end + self.grace);
        }
        if state::get_into(key, &mut self.value) {
            let emitted = self.stamp.remove(&mut self.value).emitted && self.updates;
            let mut scope = std::mem::take(&mut self.key);
            self.conclude(scope_of(key, &mut scope), Some((start, end)));
            if self.kept.is_some() {
                emit(key, &self.result, Some(end), out);
                return kept::adopt(key, end);
            }
            if !emitted {
                emit(group, &self.result, Some(end), out);
            }
            self.concluded.values.delete(&scope, at);
            self.key = scope;
        }
        state::delete(key);
        closed::advance(end, &mut self.value);
    }

    /// Deletes kept windows that have expired. Their results have been emitted.
    pub fn sweep(&mut self, at: i64) {
        let Some(kept) = self.kept else { return };
        kept.sweep(at, |key| {
            let is_encoded = state::get_into(key, &mut self.value) && !self.value.starts_with(b"{");
            state::delete(key);
            if is_encoded {
                self.stamp.remove(&mut self.value);
                self.concluded.read_with_layout(&self.value);
                self.concluded.values.delete(scope_of(key, &mut self.key), at);
            }
            !is_encoded || self.concluded.values.is_unused()
        });
    }
}

/// Makes the account count a record that has missed a top list as absorbed, which takes a write to the state. Deleting
/// an absent key is such a write, and adds nothing to the changelog.
#[inline(never)]
fn count_as_absorbed(key: &mut Vec<u8>) {
    state::delete(keys::begin(b'a', key));
}

#[inline(always)]
fn start_of(bounds: Bounds) -> i64 {
    bounds.map_or(0, |(start, _)| start)
}

fn scope_of<'a>(key: &[u8], scope: &'a mut Vec<u8>) -> &'a mut Vec<u8> {
    keys::begin(b'v', scope).bytes(key)
}
