//! Sliding windows: one for each timestamp of a group, which ends with that timestamp.
//!
//! The records of one timestamp wait in a *cell* until the grace period ends. The timers then append the cells to the
//! group's `Queue` in time order.
//!
//! | Kind | Rest of the key | Content |
//! |---|---|---|
//! | `CELL` | The group, the timestamp | A cursor in its set, and totals. Also the timer |
//! | `SET` | The same, a `distinct::Member` | A distinct value of a cell |
//! | `HEAD` | The group | The `Queue`. Also the timer that deletes it, which sorts after those of the cells |
//! | `ENTRY` | The group, a sequence number | A timestamp and totals |
//! | `SEEN` | The group, a `distinct::Member` | The last timestamp of a value in the queue |

use crate::horizon::Closed;
use crate::input::Input;
use crate::keys::Series;
use crate::layout::Layout;
use crate::queue::Queue;
use crate::step::Step;
use crate::timer::Timer;
use crate::totals::Totals;
use crate::wire::{self, Reader, Writer};
use crate::{Outcome, distinct, emit};
use std::rc::Rc;
use wasmill::{Output, state};

const CELL: u8 = b'c';
pub const SET: u8 = b'v';
pub const HEAD: u8 = b'h';
pub const ENTRY: u8 = b'e';
pub const SEEN: u8 = b'w';

pub struct Sliding {
    series: Series,
    closed: Closed,
    totals: Totals,
    key: Vec<u8>,
    value: Vec<u8>,
}

impl Sliding {
    pub fn new(series: Series, grace: i64, layout: &Rc<Layout>) -> Self {
        Sliding { series, closed: Closed::new(grace), totals: Totals::new(layout), key: Vec::new(), value: Vec::new() }
    }

    #[inline(never)]
    pub fn add(&mut self, group: &[u8], input: &Input) -> Outcome {
        let at = input.at;
        if at < self.closed.at(input.now) {
            return Outcome::Late(at + 1);
        }
        if state::get_into(self.series.begin(CELL, &mut self.key).bytes(group).time(at), &mut self.value) {
            self.totals.read(decode_cell(&self.value).1);
        } else {
            state::set_timer(&self.key, at + 1 + self.closed.grace);
            self.totals.clear();
        }
        self.totals.add(input);
        store_cell(&self.key, b"", &self.totals, &mut self.value);
        if !input.parts.distinct.is_empty() {
            let scope = self.series.begin(SET, &mut self.key).bytes(group).time(at);
            distinct::collect(scope, &self.totals.layout.distinct, input);
        }
        Outcome::Added
    }

    /// It must run before a call returns.
    pub fn finish(&mut self) {
        self.closed.forget();
    }
}

fn decode_cell(stored: &[u8]) -> (&[u8], &[u8]) {
    let mut r = Reader(stored);
    (r.bytes(), r.0)
}

fn store_cell(key: &[u8], cursor: &[u8], totals: &Totals, value: &mut Vec<u8>) {
    value.clear();
    totals.encode(value.bytes(cursor));
    state::put(key, value);
}

pub fn fire(timer: &Timer, out: &mut Output) {
    let mut r = Reader(timer.rest);
    let group = r.bytes();
    let head = wire::get(&Queue::key(timer.series, group));
    let newest = head.as_deref().map_or(i64::MIN, Queue::newest);
    let own = if timer.kind == CELL { r.time() } else { newest + timer.series.length };
    if timer.postponed(own + 1) {
        return;
    }
    let earlier = timer.overtaken(CELL, group, (timer.earliest_end() - 1).max(newest + 1), own);
    let done = match (earlier, head) {
        (None, Some(head)) if timer.kind == HEAD => Queue::expire(timer, group, &head),
        (None, None) if timer.kind == HEAD => true,
        (_, head) => close(timer, group, earlier.unwrap_or(own), head.as_deref(), out),
    };
    if !done || earlier.is_some() {
        timer.repeat();
    }
}

/// Does one step of moving a cell to the queue, and reports whether that is complete.
fn close(timer: &Timer, group: &[u8], at: i64, head: Option<&[u8]>, out: &mut Output) -> bool {
    let (key, size) = (timer.series.key_at(CELL, group, at), timer.series.length);
    let Some(mut value) = wire::get(&key) else { return true };
    let (cursor, totals) = decode_cell(&value);
    let (mut cursor, totals, mut step) = (cursor.to_vec(), timer.totals(totals), Step::default());
    let mut queue = Queue::open(timer, group, head, &totals.layout, at);
    let ready = queue.evict(at - size, &mut step) && (!totals.has_sets() || queue.count(at, &mut cursor, &mut step));
    if ready {
        let window = queue.push(at, &totals);
        let report = match window.layout.threshold {
            None => true,
            Some((measure, limit)) => window.measure(measure) >= Some(limit) && queue.begins_episode(at),
        };
        if report {
            window.render(Some((at + 1 - size, at + 1)), &mut value);
            emit(group, &value, Some(at + 1), out);
        }
        state::delete(&key);
    } else {
        store_cell(&key, &cursor, &totals, &mut value);
    }
    queue.store();
    ready
}
