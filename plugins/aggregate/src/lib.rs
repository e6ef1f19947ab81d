//! Computes totals and rankings per group and event-time window.
//!
//! `input` takes from a record what the `layout` needs, and one kind of window adds that to its `totals`: `fixed`,
//! `sessions`, `sliding` or `ranking`. Timers name their kind, so open windows still close after the settings change.
//! Records that can be taken back go to `rows` instead.

mod calendar;
mod closed;
mod config;
mod counted;
mod counts;
mod decimal;
mod distinct;
mod entries;
mod exact;
mod extremes;
mod fixed;
mod grid;
mod group;
mod groups;
mod horizon;
mod input;
mod kept;
mod keys;
mod late;
mod layout;
mod open;
mod order;
mod panes;
mod queue;
mod ranking;
mod rendered;
mod rows;
mod sessions;
mod sets;
mod sliding;
mod sorted;
mod stamp;
mod stats;
mod step;
mod subtotals;
mod sum;
mod timer;
mod top;
mod totals;
mod wire;

use config::{Config, Windows};
use fixed::{Emits, Fixed};
use grid::Grid;
use input::Extractor;
use json::{Identity, OnInvalid, Spelling, digits};
use keys::{Mode, Series};
use late::Late;
use layout::Layout;
use ranking::Ranking;
use rows::Rows;
use sessions::Sessions;
use sliding::Sliding;
use std::rc::Rc;
use timer::Timer;
use wasmill::{Bulk, Emission, Output, Part, Record, Transform, state};

const CODE_UNUSABLE: u16 = 2;
const CODE_LATE: u16 = 3;
const CODE_REGROUPED: u16 = 4;
/// The derivation pauses, whatever its "on_error" is.
const CODE_PAUSE: u16 = 5;

/// The code and the reason for a record that cannot be used.
type Refusal = (u16, String);

/// A window's start and end, if there is a window.
type Bounds = Option<(i64, i64)>;

/// The result of adding a record to its windows.
enum Outcome {
    Added,
    /// Its last window ended at this time.
    Late(i64),
    /// Only a rejection undoes the changes to other windows, so "on_invalid" does not apply.
    Rejected(u16, &'static str),
}

/// The windows that take records.
enum Active {
    Fixed,
    Sessions(Sessions),
    Sliding(Box<Sliding>),
    Ranking(Ranking),
    Rows(Box<Rows>),
}

struct Aggregate {
    identity: Identity,
    max_group: usize,
    uses_time: bool,
    extractor: Extractor,
    layout: Rc<Layout>,
    active: Active,
    /// Also closes the fixed windows of earlier settings.
    fixed: Fixed,
    /// Of the active windows, unless they are fixed.
    series: Option<Series>,
    grace: i64,
    late: Late,
    on_invalid: OnInvalid,
}

impl Transform for Aggregate {
    fn new(config: &str) -> Result<Self, String> {
        let Config { identity, layout, windows, rows, grace, kept, updates, late, on_invalid } = Config::new(config)?;
        let (by, layout) = (identity.name(), Rc::new(layout));
        let max_time = match windows {
            Windows::Endless => u64::MAX,
            Windows::Fixed(Grid::Calendar(_)) => calendar::MAX_TIME,
            _ => 1 << 62,
        };
        let uses_time = !rows && !matches!(windows, Windows::Endless);
        let (active, series, grid) = match windows {
            Windows::Endless if rows => (Active::Rows(Box::new(Rows::new(&by, None, &layout))), None, None),
            Windows::Fixed(grid) if rows => (Active::Rows(Box::new(Rows::new(&by, Some(grid), &layout))), None, None),
            Windows::Endless => (Active::Fixed, None, None),
            Windows::Fixed(grid) if layout.top_groups.is_none() => (Active::Fixed, None, Some(grid)),
            Windows::Fixed(grid) => {
                let ranking = Ranking::new(&by, grid, grace, &layout);
                let series = ranking.series;
                (Active::Ranking(ranking), Some(series), None)
            }
            Windows::Sessions { gap, max_length } => {
                let series = Series::new(Mode::Sessions, &by, gap, 0);
                (Active::Sessions(Sessions::new(series, grace, max_length, &layout)), Some(series), None)
            }
            Windows::Sliding(size) => {
                let series = Series::new(Mode::Sliding, &by, size, 0);
                (Active::Sliding(Box::new(Sliding::new(series, grace, &layout))), Some(series), None)
            }
        };
        let emits = kept.filter(|_| !rows).map_or(if updates { Emits::Updates } else { Emits::Final }, Emits::Rows);
        Ok(Aggregate {
            uses_time,
            max_group: match &layout.top_groups {
                Some(top) if rows => keys::MAX_GROUP.min(top::MAX_BYTES / top.n),
                _ if series.is_none() && layout.is_plain() => fixed::MAX_GROUP,
                _ => keys::MAX_GROUP,
            },
            extractor: Extractor::new(&layout, &identity, max_time),
            fixed: Fixed::new(&by, grid, grace, emits, &layout),
            identity,
            layout,
            active,
            series,
            grace,
            late,
            on_invalid,
        })
    }

    fn fields(&self) -> u32 {
        let mark = if matches!(self.active, Active::Rows(_)) { wasmill::HEADERS } else { 0 };
        self.identity.fields() | wasmill::VALUE | wasmill::TIMESTAMP | mark
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.is_timer() {
            return self.fire(r.key().unwrap_or_default(), r.timestamp(), out);
        }
        let now = if self.uses_time && r.value().is_some() { state::time() } else { 0 };
        let Some(outcome) = self.apply(r, now, out) else { return };
        self.finish();
        match outcome {
            Ok(Outcome::Added) => (),
            Ok(Outcome::Late(end)) => self.late.refuse(end, now, self.fixed.lateness_setting(), out),
            Ok(Outcome::Rejected(code, why)) => out.reject(code, why),
            Err((code, why)) => self.on_invalid.refuse(code, &why, out),
        }
    }
}

impl Bulk for Aggregate {
    #[inline(always)]
    fn take(&mut self, r: &Record, time: i64, out: &mut Output) -> bool {
        let now = if self.uses_time { time } else { 0 };
        matches!(self.apply(r, now, out), Some(Ok(Outcome::Added)))
    }

    #[inline(always)]
    fn finish(&mut self) {
        match &mut self.active {
            Active::Fixed => self.fixed.finish(),
            Active::Sessions(sessions) => sessions.finish(),
            Active::Sliding(sliding) => sliding.finish(),
            Active::Ranking(ranking) => ranking.finish(),
            Active::Rows(rows) => rows.finish(),
        }
    }
}

impl Aggregate {
    /// Returns `None` for a tombstone that has no effect. Otherwise `finish` must follow, to store the totals.
    #[inline(always)]
    fn apply(&mut self, r: &Record, now: i64, out: &mut Output) -> Option<Result<Outcome, Refusal>> {
        match (r.value(), &mut self.active) {
            (Some(value), _) => Some(self.add(r, value, now, out)),
            (None, Active::Rows(rows)) => rows.answer(r, out).map(Ok),
            (None, _) => None,
        }
    }

    #[inline(always)]
    fn add(&mut self, r: &Record, value: &[u8], now: i64, out: &mut Output) -> Result<Outcome, Refusal> {
        let group = self.identity.spelled(r).map_err(|why| self.identity.explain(why))?;
        let (group, spelling) = group.unwrap_or((Default::default(), Spelling::Unchanged));
        if group.len() > self.max_group {
            return Err((CODE_UNUSABLE, format!("the group is longer than {} bytes", self.max_group)));
        }
        if keys::is_reserved(&group) {
            return Err((CODE_UNUSABLE, "the group begins with bytes that are reserved for the state".into()));
        }
        let input = self.extractor.extract(value, r, now)?;
        Ok(match &mut self.active {
            Active::Fixed => self.fixed.add(&group, spelling, &input, out),
            Active::Sessions(sessions) => sessions.add(&group, &input),
            Active::Sliding(sliding) => sliding.add(&group, &input),
            Active::Ranking(ranking) => ranking.add(&group, &input),
            Active::Rows(rows) => rows.apply(&group, r, &input, out),
        })
    }

    #[inline(never)]
    fn fire(&mut self, key: &[u8], at: i64, out: &mut Output) {
        if !keys::is_reserved(key) {
            return self.fixed.close(key, at, out);
        }
        if kept::is_sweep(key) {
            return self.fixed.sweep(at);
        }
        if distinct::resume_sweep(key, at) {
            return;
        }
        let timer = Timer::new(key, at, self.grace, self.series, &self.layout);
        match timer.series.mode {
            Mode::Sessions => sessions::fire(&timer, out),
            Mode::Sliding => sliding::fire(&timer, out),
            Mode::Ranking => ranking::fire(&timer, out),
        }
    }
}

/// A final result has the last timestamp of its window, which ends at `end`. An update has that of its record.
#[inline(never)]
fn emit(group: &[u8], value: &[u8], end: Option<i64>, out: &mut Output) {
    let key = if group.is_empty() { Part::Null } else { Part::Bytes(group) };
    let timestamp = end.map(|end| (end - 1).max(0));
    out.emit(&Emission { key, value: Part::Bytes(value), headers: Some(&[]), timestamp, ..Default::default() });
}

/// Totals do not fit the schema of decoded input, so they stay JSON.
#[unsafe(no_mangle)]
extern "C" fn wasmill_plain_outputs_v1() {}

wasmill::transform!(Aggregate);
wasmill::bulk!();
