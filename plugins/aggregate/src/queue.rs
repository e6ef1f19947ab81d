//! The cells of a group's latest sliding window, oldest first.
//!
//! A minimum cannot be subtracted when its cell leaves the window, so the queue consists of two stacks. An entry in
//! `front..middle` holds the totals from itself up to `middle`. An entry in `middle..end` holds its own, and `back`
//! those of all. Each entry moves to the first stack once, so the work per cell does not grow with the window.

use crate::distinct;
use crate::keys::Series;
use crate::layout::Layout;
use crate::sliding::{ENTRY, HEAD, SEEN, SET};
use crate::step::Step;
use crate::timer::Timer;
use crate::totals::Totals;
use crate::wire::{self, FOREIGN, Reader, Writer};
use std::rc::Rc;
use wasmill::state;

pub struct Queue<'a> {
    series: Series,
    group: &'a [u8],
    /// The timestamp of the last entry.
    newest: i64,
    /// The last timestamp at which the threshold was reached.
    reached: i64,
    front: i64,
    middle: i64,
    end: i64,
    /// While the second stack moves to the first, the number of entries that have moved. `back` holds their totals.
    moved: i64,
    /// Where the removal of the first entry's distinct values continues.
    cursor: Vec<u8>,
    /// The number of distinct values for each column's id.
    counts: Vec<(u32, u64)>,
    back: Totals,
}

impl<'a> Queue<'a> {
    pub fn key(series: Series, group: &[u8]) -> Vec<u8> {
        let mut key = series.key(HEAD);
        key.bytes(group);
        key
    }

    pub fn newest(head: &[u8]) -> i64 {
        Reader(head).time()
    }

    /// Reads a queue, or creates one for a cell with this timestamp.
    pub fn open(timer: &Timer, group: &'a [u8], head: Option<&[u8]>, layout: &Rc<Layout>, at: i64) -> Self {
        let series = timer.series;
        if let Some(head) = head {
            return Self::decode(series, group, head, |back| Totals::converted(layout, back));
        }
        timer.set(&Self::key(series, group), at + series.length + 1);
        let (newest, reached, back) = (at - 1, i64::MIN, Totals::new(layout));
        let (front, middle, end, moved, cursor, counts) = Default::default();
        Queue { series, group, newest, reached, front, middle, end, moved, cursor, counts, back }
    }

    fn decode(series: Series, group: &'a [u8], head: &[u8], totals: impl Fn(&[u8]) -> Totals) -> Self {
        let mut r = Reader(head);
        let (newest, reached) = (r.time(), r.time());
        let [front, middle, end, moved] = std::array::from_fn(|_| r.uint() as i64);
        let cursor = r.bytes().to_vec();
        let counts = (0..r.uint()).map(|_| (r.uint() as u32, r.uint())).collect();
        Queue { series, group, newest, reached, front, middle, end, moved, cursor, counts, back: totals(r.0) }
    }

    pub fn store(&self) {
        let mut head = Vec::with_capacity(256);
        head.time(self.newest).time(self.reached);
        for n in [self.front, self.middle, self.end, self.moved] {
            head.uint(n as u64);
        }
        head.bytes(&self.cursor).uint(self.counts.len() as u64);
        for &(column, count) in &self.counts {
            head.uint(column.into()).uint(count);
        }
        self.back.encode(&mut head);
        state::put(&Self::key(self.series, self.group), &head);
    }

    /// Does one step of deleting a queue whose entries have all left the window, and reports whether that is complete.
    pub fn expire(timer: &Timer, group: &'a [u8], head: &[u8]) -> bool {
        let mut queue = Self::decode(timer.series, group, head, |back| timer.totals(back));
        let done = queue.evict(queue.newest, &mut Step::default());
        if done {
            state::delete(&Self::key(timer.series, group));
        } else {
            queue.store();
        }
        done
    }

    fn entry_key(&self, number: i64) -> Vec<u8> {
        self.series.key_at(ENTRY, self.group, number)
    }

    fn entry(&self, number: i64, step: &mut Step) -> (i64, Totals) {
        let value = wire::get(&self.entry_key(number)).expect(FOREIGN);
        step.spend(self.group.len() + value.len());
        let mut r = Reader(&value);
        (r.time(), Totals::converted(&self.back.layout, r.0))
    }

    fn store_entry(&self, number: i64, at: i64, totals: &Totals) {
        let mut value = Vec::with_capacity(256);
        totals.encode(value.time(at));
        state::put(&self.entry_key(number), &value);
    }

    /// Removes the entries up to a timestamp, and reports whether the step has sufficed.
    pub fn evict(&mut self, through: i64, step: &mut Step) -> bool {
        while self.front < self.end {
            if step.is_over() {
                return false;
            }
            let (at, totals) = self.entry(self.front, step);
            if at > through {
                break;
            }
            if totals.has_sets() && !self.uncount(at, step) {
                return false;
            }
            state::delete(&self.entry_key(self.front));
            self.front += 1;
        }
        self.front <= self.middle || self.move_back(step)
    }

    /// Moves the second stack to the first, after `back` has lost an entry.
    fn move_back(&mut self, step: &mut Step) -> bool {
        if self.moved == 0 {
            self.back.clear();
        }
        while self.end - self.moved > self.front {
            self.moved += 1;
            let (at, totals) = self.entry(self.end - self.moved, step);
            self.back.merge(&totals);
            self.store_entry(self.end - self.moved, at, &self.back);
            step.spend(self.back.kept_bytes());
            if step.is_over() {
                return false;
            }
        }
        (self.middle, self.moved) = (self.end, 0);
        self.back.clear();
        true
    }

    /// Counts the distinct values of the cell at a timestamp, and reports whether the step has sufficed.
    pub fn count(&mut self, at: i64, cursor: &mut Vec<u8>, step: &mut Step) -> bool {
        let (series, group) = (self.series, self.group);
        step.walk(&series.key_at(SET, group, at), cursor, |_, member, _| {
            let seen = seen_key(series, group, member);
            if wire::get(&seen).is_none() {
                *count_of(&mut self.counts, member) += 1;
            }
            state::put(&seen, Vec::new().time(at));
        })
    }

    fn uncount(&mut self, at: i64, step: &mut Step) -> bool {
        let (series, group) = (self.series, self.group);
        step.walk(&series.key_at(SET, group, at), &mut self.cursor, |key, member, _| {
            let seen = seen_key(series, group, member);
            if wire::get(&seen).is_some_and(|last| Reader(&last).time() == at) {
                *count_of(&mut self.counts, member) -= 1;
                state::delete(&seen);
            }
            state::delete(key);
        })
    }

    /// Appends a cell, and returns the totals of the whole queue.
    pub fn push(&mut self, at: i64, cell: &Totals) -> Totals {
        self.store_entry(self.end, at, cell);
        self.back.merge(cell);
        (self.newest, self.end) = (at, self.end + 1);
        let mut all = if self.front < self.middle {
            self.entry(self.front, &mut Step::default()).1
        } else {
            Totals::new(&self.back.layout)
        };
        all.merge(&self.back);
        self.counts.iter().for_each(|&(column, count)| all.count_distinct(column, count));
        all
    }

    /// Notes that a window has reached the threshold. An episode ends when none has for a window's length.
    pub fn begins_episode(&mut self, at: i64) -> bool {
        std::mem::replace(&mut self.reached, at) <= at - self.series.length
    }
}

fn seen_key(series: Series, group: &[u8], member: &[u8]) -> Vec<u8> {
    let mut key = series.key(SEEN);
    key.bytes(group).extend_from_slice(member);
    key
}

fn count_of<'a>(counts: &'a mut Vec<(u32, u64)>, member: &[u8]) -> &'a mut u64 {
    let column = distinct::column_of(member);
    let index = counts.iter().position(|&(other, _)| other == column).unwrap_or_else(|| {
        counts.push((column, 0));
        counts.len() - 1
    });
    &mut counts[index].1
}
