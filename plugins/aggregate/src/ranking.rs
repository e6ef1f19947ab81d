//! The top groups of tumbling and hopping windows.
//!
//! Time is divided into *panes* of one advance, and a record updates only its group's totals in its pane. One timer for
//! all groups closes the windows in order: it merges a window's panes group by group, stores the groups that are among
//! the best so far as candidates, and emits the first candidates.
//!
//! | Kind | Rest of the key | Content |
//! |---|---|---|
//! | `PANE` | The pane's start, the group | Totals |
//! | `SET` | The pane's start, the group | The scope of its `sets`. Such windows have one pane |
//! | `WINDOW` | The window's end | Its `Progress`. The key without the end is the timer |
//! | `CANDIDATE` | The window's end, an `order`, the group | The result without its rank |

use crate::calendar::Calendar;
use crate::grid::Grid;
use crate::horizon::Closed;
use crate::input::Input;
use crate::keys::{Mode, Series};
use crate::layout::{Layout, Measure, Top};
use crate::open::Open;
use crate::order::Form;
use crate::step::Step;
use crate::timer::Timer;
use crate::totals::{self, Totals};
use crate::wire::{self, FOREIGN, Reader, Writer};
use crate::{Outcome, emit, sets};
use json::{Missing, assign};
use std::rc::Rc;
use wasmill::{Output, bytes::equal, state};

const PANE: u8 = b'p';
const SET: u8 = b'v';
const WINDOW: u8 = b'w';
const CANDIDATE: u8 = b'c';

pub struct Ranking {
    /// With a calendar, each length of its windows is a series, and this is that of the last record.
    pub series: Series,
    calendar: Option<Rc<Calendar>>,
    closed: Closed,
    panes: Open<()>,
    /// The end of the last window that this call has found or made open.
    opened: Option<i64>,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Ranking {
    pub fn new(by: &str, grid: Grid, grace: i64, layout: &Rc<Layout>) -> Self {
        let (series, calendar) = match grid {
            Grid::Hops(hops) => (Series::new(Mode::Ranking, by, hops.size, hops.advance), None),
            Grid::Calendar(it) => (Series::new(Mode::Ranking, &format!("{by} per {}", it.name), 0, 0), Some(it)),
        };
        Ranking {
            series,
            calendar,
            closed: Closed::new(grace),
            panes: Open::new(layout),
            opened: None,
            key: Vec::new(),
            value: Vec::new(),
        }
    }

    #[inline(never)]
    pub fn add(&mut self, group: &[u8], input: &Input) -> Outcome {
        let pane = match &self.calendar {
            None => input.at - input.at.rem_euclid(self.series.advance),
            Some(calendar) => {
                let (start, end) = calendar.window(input.at);
                (self.series.length, self.series.advance) = (end - start, end - start);
                start
            }
        };
        let (size, closed) = (self.series.length, self.closed.at(input.now));
        if pane + size <= closed {
            return Outcome::Late(pane + size);
        }
        let index = self.panes.find(group, pane).unwrap_or_else(|missing| self.load(missing, group, pane, closed));
        let entry = self.panes.entry(index);
        entry.totals.add(input);
        entry.changed = true;
        if !input.parts.distinct.is_empty() {
            let scope = self.series.begin(SET, &mut self.key).time(pane).bytes(group);
            entry.totals.add_distinct(scope, input);
            entry.totals.settle(scope);
        }
        if self.panes.is_full(index) {
            self.finish();
        }
        Outcome::Added
    }

    /// Opens a group's totals in a pane.
    #[inline(never)]
    fn load(&mut self, missing: Missing, group: &[u8], pane: i64, closed: i64) -> usize {
        self.series.begin(PANE, &mut self.key).time(pane).extend_from_slice(group);
        let index = self.panes.add(missing, group, pane, &mut self.key);
        let (entry, advance) = (self.panes.entry(index), self.series.advance);
        if state::get_into(&entry.key, &mut self.value) {
            entry.totals.read(&self.value);
        } else {
            let first_open = if closed > pane { closed - (closed - pane) % advance } else { pane } + advance;
            if self.opened.replace(first_open) != Some(first_open)
                && open(self.series, first_open, &entry.totals.layout)
            {
                state::set_timer(&self.series.key(WINDOW), first_open + self.closed.grace);
            }
            entry.totals.clear();
        }
        index
    }

    /// Stores the open totals. It must run before a call returns.
    #[inline(never)]
    pub fn finish(&mut self) {
        self.panes.close(|_, entry| {
            self.value.clear();
            entry.totals.encode(&mut self.value);
            state::put(&entry.key, &self.value);
        });
        self.closed.forget();
        self.opened = None;
    }
}

fn key_at(series: Series, kind: u8, at: i64) -> Vec<u8> {
    let mut key = series.key(kind);
    key.time(at);
    key
}

/// Notes that a window has records, and reports whether that is new. Each window opens the next one when it closes.
fn open(series: Series, end: i64, layout: &Layout) -> bool {
    let key = key_at(series, WINDOW, end);
    let new = wire::get(&key).is_none();
    if new {
        Progress { layout: layout.text.clone(), ..Default::default() }.store(&key);
    }
    new
}

/// How far the closing of a window has come.
#[derive(Default)]
struct Progress {
    layout: Vec<u8>,
    begun: bool,
    form: Form,
    /// All groups have been compared.
    merged: bool,
    /// The next group, or the next candidate.
    cursor: Vec<u8>,
    /// The orders of the best groups so far, sorted.
    best: Vec<u8>,
    /// The number of candidates that have been taken.
    taken: u64,
}

impl Progress {
    fn decode(stored: &[u8]) -> Self {
        let mut r = Reader(stored);
        let (layout, begun, merged) = (r.bytes().to_vec(), r.flag(), r.flag());
        let (cursor, best, taken) = (r.bytes().to_vec(), r.bytes().to_vec(), r.uint());
        let form = match (!r.0.is_empty()).then(|| r.uint()) {
            Some(0) if begun => Form::Sum,
            Some(1) | None if begun => Form::Decimal,
            _ => Form::Float,
        };
        Progress { layout, begun, form, merged, cursor, best, taken }
    }

    fn store(&self, key: &[u8]) {
        let mut value = Vec::new();
        value.bytes(&self.layout).uint(self.begun.into()).uint(self.merged.into());
        state::put(key, value.bytes(&self.cursor).bytes(&self.best).uint(self.taken).uint(self.form as u64));
    }

    /// Reports whether a group is among the best so far. Groups come in the order that breaks their ties.
    fn offer(&mut self, order: &[u8], top: &Top<Measure>) -> bool {
        let (width, full) = (order.len(), top.n * order.len());
        if self.best.len() == full && order >= &self.best[full - width..] {
            return top.ties && order == &self.best[full - width..];
        }
        let (place, length) = (count_better(&self.best, order) * width, self.best.len());
        self.best.extend_from_slice(order);
        self.best.copy_within(place..length, place + width);
        self.best[place..place + width].copy_from_slice(order);
        self.best.truncate(full);
        true
    }
}

/// The number of orders in `Progress::best` that precede an order.
fn count_better(best: &[u8], order: &[u8]) -> usize {
    let (mut low, mut high) = (0, best.len() / order.len());
    while low < high {
        let middle = (low + high) / 2;
        if &best[middle * order.len()..][..order.len()] < order {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}

pub fn fire(timer: &Timer, out: &mut Output) {
    let series = timer.series;
    let (from, to) = (key_at(series, WINDOW, timer.earliest_end()), key_at(series, WINDOW, i64::MAX));
    let Some((key, stored)) = state::range(&from, &to).next() else { return };
    let end = Reader(&key[key.len() - 8..]).time();
    if timer.postponed(end) {
        return;
    }
    let mut progress = Progress::decode(&stored);
    let layout = match timer.layout {
        Some(current) if !progress.begun || current.text == progress.layout => current.clone(),
        _ => Rc::new(Layout::stored(&progress.layout)),
    };
    (progress.layout, progress.begun) = (layout.text.clone(), true);
    let top = layout.top_groups.as_ref().expect(FOREIGN);
    let mut closing = Closing { series, end, layout: &layout, top, progress, step: Step::default() };
    closing.progress.merged = closing.progress.merged || closing.merge_panes();
    if closing.progress.merged && closing.emit_best(out) {
        state::delete(&key);
        sets::delete_all(&key_at(series, SET, end - series.length), timer.at);
    } else {
        closing.progress.store(&key);
    }
    timer.repeat();
}

/// The next entry of a pane.
struct Head {
    pane: i64,
    key: Vec<u8>,
    totals: Vec<u8>,
    /// The first key after the pane.
    end: Vec<u8>,
}

struct Closing<'a> {
    series: Series,
    end: i64,
    layout: &'a Rc<Layout>,
    top: &'a Top<Measure>,
    progress: Progress,
    step: Step,
}

impl Closing<'_> {
    /// The entries at which the window's panes continue. It skips empty panes without a search of their own.
    fn heads(&self) -> Vec<Head> {
        let (mut heads, mut pane) = (Vec::new(), self.end - self.series.length);
        let to = key_at(self.series, PANE, self.end);
        loop {
            let from = [&key_at(self.series, PANE, pane)[..], &self.progress.cursor].concat();
            let Some((key, totals)) = state::range(&from, &to).next() else { return heads };
            let found = Reader(&key[to.len() - 8..]).time();
            if found == pane || self.progress.cursor.is_empty() {
                heads.push(Head { pane: found, key, totals, end: key_at(self.series, PANE, found + 1) });
                pane = found + self.series.advance;
            } else {
                pane = found;
            }
        }
    }

    /// Compares further groups, and reports whether the step has sufficed. No later window needs the first pane.
    fn merge_panes(&mut self) -> bool {
        let (series, start, mut heads) = (self.series, self.end - self.series.length, self.heads());
        if heads.iter().any(|head| head.pane > start) {
            open(series, self.end + series.advance, self.layout);
        }
        let skip = key_at(series, PANE, start).len();
        let (mut totals, mut part) = (Totals::new(self.layout), Totals::new(self.layout));
        let (mut group, mut buffer) = (Vec::new(), Vec::new());
        while let Some(least) = heads.iter().map(|head| &head.key[skip..]).min() {
            assign(least, &mut group);
            if self.step.is_over() {
                self.progress.cursor = group;
                return false;
            }
            totals.clear();
            heads.retain_mut(|head| {
                if !equal(&head.key[skip..], &group) {
                    return true;
                }
                self.step.spend(head.key.len() + head.totals.len());
                part.read(&head.totals);
                totals.merge(&part);
                if head.pane == start {
                    state::delete(&head.key);
                }
                head.key.push(0);
                let Some((key, stored)) = state::first(&head.key, &head.end, &mut buffer) else { return false };
                assign(key, &mut head.key);
                assign(stored, &mut head.totals);
                true
            });
            self.consider(&group, &totals, &mut buffer);
        }
        self.progress.cursor.clear();
        true
    }

    fn consider(&mut self, group: &[u8], totals: &Totals, order: &mut Vec<u8>) {
        order.clear();
        for term in &self.top.terms {
            self.progress.form.total(totals.measure(term.of), term.ascending, order);
        }
        if self.progress.offer(order, self.top) {
            let mut result = Vec::new();
            totals.render(Some((self.end - self.series.length, self.end)), &mut result);
            state::put(&[&key_at(self.series, CANDIDATE, self.end), &order[..], group].concat(), &result);
            self.step.spend(result.len() + self.progress.best.len());
        }
    }

    /// Emits or discards further candidates, and reports whether the step has sufficed.
    fn emit_best(&mut self, out: &mut Output) -> bool {
        let width = self.top.terms.len() * self.progress.form.bytes();
        let (top, end, Progress { cursor, best, taken, .. }) = (self.top, self.end, &mut self.progress);
        self.step.walk(&key_at(self.series, CANDIDATE, end), cursor, |key, rest, mut result| {
            let (order, group) = rest.split_at(width);
            *taken += 1;
            let rank = if top.ties { count_better(best, order) as u64 + 1 } else { *taken };
            if rank <= top.n as u64 {
                totals::extend(&mut result, &format!(r#""rank":{rank}"#));
                emit(group, &result, Some(end), out);
            }
            state::delete(key);
        })
    }
}
