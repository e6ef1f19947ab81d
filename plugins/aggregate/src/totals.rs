//! The totals of some records of one group. They depend only on the order of the records that have the same timestamp
//! and lane. Totals that are merged have no timestamp in common.

use crate::counts::Counts;
use crate::input::Input;
use crate::layout::{Column, Layout, Measure};
use crate::rendered::Rendered;
use crate::sets::{Set, Sets, Values};
use crate::stats::{Stats, each};
use crate::subtotals::Subtotals;
use crate::wire::{FOREIGN, Reader, Writer, equal_long};
use crate::{digits, top};
use float::Float;
use std::rc::Rc;

/// The first byte of encoded totals. Totals that are stored as their result begin with a brace.
const VERSION: u8 = 2;
/// Totals with pending distinct values have this version, so that earlier plugins do not overlook those.
const PENDING_VERSION: u8 = 3;
/// Totals with subtotals have this version, because earlier plugins would ignore that setting in the stored layout.
const SUBTOTALS_VERSION: u8 = 4;
/// Totals of this version also have the counts of removed subtotals.
const REMOVED_VERSION: u8 = 5;
/// Added to the version of totals that may hold a lane, which earlier plugins would emit as a part of the value.
const LANED: u8 = 0x10;
/// Added to the version of totals with floating-point numbers, which earlier plugins would misread.
const FLOATING: u8 = 0x20;
/// Totals of this version have no `Values`.
const KEYED_VERSION: u8 = 1;

/// A first or last value. It is empty if no record has one.
#[derive(Clone, Default)]
pub struct Pick {
    at: i64,
    lane: u32,
    pub value: Vec<u8>,
}

pub struct Totals {
    pub layout: Rc<Layout>,
    /// With top records, it omits the records that were not among them.
    pub count: u64,
    pub counts: Counts,
    pub stats: Vec<Stats>,
    pub distinct: Vec<Set>,
    /// Empty in sessions and sliding windows.
    pub values: Values,
    pub picks: Vec<Pick>,
    pub top: Vec<u8>,
    /// Some records were added before the settings asked for one of the totals, other than a numeric field.
    partial: bool,
    /// The greatest epoch so far, or 0 if no distinct values have been stored.
    epoch: u64,
}

impl Totals {
    pub fn new(layout: &Rc<Layout>) -> Self {
        let mut totals = Totals {
            layout: layout.clone(),
            count: 0,
            counts: Counts::new(&layout.counts),
            stats: vec![Stats::default(); layout.fields.len()],
            distinct: vec![Set::default(); layout.distinct.len()],
            values: Values::default(),
            picks: vec![Pick::default(); layout.picks.len()],
            top: Vec::new(),
            partial: false,
            epoch: 0,
        };
        totals.clear();
        totals
    }

    /// Reads encoded totals in their own layout.
    pub fn stored(stored: &[u8]) -> Self {
        Self::converted(&Rc::new(Layout::stored(Reader(&stored[1..]).bytes())), stored)
    }

    /// Is `stored` without allocations, unless the layout changes.
    pub fn read_with_layout(&mut self, stored: &[u8]) {
        if equal_long(Reader(&stored[1..]).bytes(), &self.layout.text) {
            self.read(stored);
        } else {
            *self = Self::stored(stored);
        }
    }

    /// Reads totals of any layout into this one.
    pub fn converted(layout: &Rc<Layout>, stored: &[u8]) -> Self {
        let mut totals = Self::new(layout);
        totals.read(stored);
        totals
    }

    #[inline(always)]
    pub fn clear(&mut self) {
        self.epoch = 0;
        self.values.clear();
        self.restart();
    }

    /// Like `clear`, for totals whose distinct values are still in the state.
    #[inline(always)]
    pub fn restart(&mut self) {
        (self.count, self.partial) = (0, false);
        self.epoch += u64::from(!self.distinct.is_empty());
        self.counts.clear();
        self.stats.fill(Stats::default());
        self.distinct.iter_mut().zip(0..).for_each(|(set, index)| *set = Set { count: 0, epoch: self.epoch, index });
        for pick in &mut self.picks {
            (pick.at, pick.lane) = (0, 0);
            pick.value.clear();
        }
        self.top.clear();
    }

    /// Whether the state may hold distinct values for these totals.
    pub fn has_sets(&self) -> bool {
        self.epoch > 0
    }

    /// Whether the result says all that later records need.
    #[inline(always)]
    pub fn is_plain(&self) -> bool {
        self.epoch == 0 && !self.partial && self.layout.is_plain()
    }

    /// The size of the parts of records that the totals hold.
    pub fn kept_bytes(&self) -> usize {
        self.top.len() + self.picks.iter().map(|pick| pick.value.len()).sum::<usize>()
    }

    /// The memory for those parts.
    #[inline(always)]
    pub fn capacity(&self) -> usize {
        self.top.capacity() + self.picks.iter().map(|pick| pick.value.capacity()).sum::<usize>()
    }

    /// Estimates the memory that totals allocate besides `capacity`.
    pub fn base_capacity(layout: &Layout) -> usize {
        let values = if layout.distinct.is_empty() { 0 } else { 4 << 10 };
        values + layout.fields.len() * size_of::<Stats>() + layout.distinct.len() * size_of::<Set>()
    }

    pub fn has_too_many_ties(&self) -> bool {
        self.layout.top_records.as_ref().is_some_and(|top| top::overflows(&self.top, top))
    }

    /// Adds a record, except its distinct values, and reports whether that has changed the totals.
    #[inline(always)]
    pub fn add(&mut self, input: &Input) -> bool {
        if let Some(top) = &self.layout.top_records {
            let entry = top::Entry { order: &input.parts.order, at: input.at, lane: input.lane, value: input.value };
            let latest = top.terms.iter().any(|term| term.of.is_none() && !term.ascending);
            if !top::offer(&mut self.top, entry, top, Some(latest)) {
                return false;
            }
        }
        self.count += 1;
        if let Some(i) = input.parts.subtotal {
            self.counts.current[i] += 1;
        }
        for &(i, n) in &input.parts.numbers {
            self.stats[i].add(n);
        }
        for (i, n) in &input.parts.floats {
            self.stats[*i].add_float(n);
        }
        for (i, place) in &input.parts.picks {
            self.picks[*i].offer(input.at, input.lane, &input.value[place.clone()], *i < self.layout.firsts);
        }
        true
    }

    /// Adds a record's values to the sets in a scope. `settle` or `conclude` must precede any use of their counts.
    pub fn add_distinct(&mut self, scope: &[u8], input: &Input) {
        let mut sets = Sets { scope, columns: &self.layout.distinct, all: &mut self.distinct };
        self.values.add(&mut sets, &input.parts.distinct);
    }

    /// Counts and stores the pending distinct values.
    #[inline(always)]
    pub fn settle(&mut self, scope: &[u8]) {
        self.count_pending(scope, true);
    }

    /// Is `settle` for totals that are not stored again.
    pub fn conclude(&mut self, scope: &[u8]) {
        self.count_pending(scope, false);
    }

    #[inline(always)]
    fn count_pending(&mut self, scope: &[u8], stores: bool) {
        if self.values.has_pending() {
            self.values.settle(&mut Sets { scope, columns: &self.layout.distinct, all: &mut self.distinct }, stores);
        }
    }

    /// Counts distinct values of the column with an id, if the layout still has it.
    pub fn count_distinct(&mut self, column: u32, values: u64) {
        if let Some(i) = self.layout.distinct.iter().position(|other| other.id == column) {
            self.distinct[i].count += values;
        }
    }

    /// Adds totals of the same layout. Their sets of distinct values must be disjoint, or not be counted yet.
    pub fn merge(&mut self, other: &Totals) {
        self.count += other.count;
        self.counts.merge(&other.counts);
        (self.partial, self.epoch) = (self.partial || other.partial, self.epoch.max(other.epoch));
        self.stats.iter_mut().zip(&other.stats).for_each(|(own, other)| own.merge(other));
        self.distinct.iter_mut().zip(&other.distinct).for_each(|(own, other)| own.count += other.count);
        for (i, pick) in other.picks.iter().enumerate().filter(|(_, pick)| !pick.value.is_empty()) {
            self.picks[i].offer(pick.at, pick.lane, &pick.value, i < self.layout.firsts);
        }
        if let Some(top) = &self.layout.top_records {
            top::entries(&other.top).all(|(entry, _)| top::offer(&mut self.top, entry, top, None));
        }
    }

    /// Returns a total, unless no record has its field.
    pub fn measure(&self, measure: Measure) -> Option<Float> {
        match measure {
            Measure::Count => Some(Float::new(self.count.into(), 0)),
            Measure::Sum(i) => self.stats[i].sum(),
            Measure::Min(i) => self.stats[i].min(),
            Measure::Max(i) => self.stats[i].max(),
            Measure::Avg(i) => self.stats[i].avg(),
            Measure::Distinct(i) => Some(Float::new(self.distinct[i].count.into(), 0)),
        }
    }

    pub fn encode(&self, to: &mut Vec<u8>) {
        let version = match self.layout.subtotals {
            _ if self.counts.has_removed() => REMOVED_VERSION,
            Some(_) => SUBTOTALS_VERSION,
            None if self.values.has_pending() => PENDING_VERSION,
            None => VERSION,
        };
        let version = if self.stats.iter().any(Stats::is_floating) { version | FLOATING } else { version };
        to.push(if self.picks.is_empty() && self.top.is_empty() { version } else { version | LANED });
        to.bytes(&self.layout.text).uints([self.count, self.partial.into(), self.epoch]);
        self.counts.encode(to);
        self.stats.iter().for_each(|stats| stats.encode(to));
        for set in &self.distinct {
            to.uints([set.count, set.epoch, set.index]);
        }
        for pick in &self.picks {
            to.time(pick.at).laned(pick.lane, &pick.value);
        }
        to.bytes(&self.top);
        if self.has_sets() {
            self.values.encode(to);
        }
    }

    /// Reads what `encode` wrote, or `render` for plain totals, possibly in another layout.
    #[inline(always)]
    pub fn read(&mut self, stored: &[u8]) {
        match stored {
            [b'{', ..] => self.parse(stored),
            [version, rest @ ..] if (KEYED_VERSION..=REMOVED_VERSION).contains(&(version & !(LANED | FLOATING))) => {
                self.decode(stored, Reader(rest))
            }
            _ => panic!("{FOREIGN}"),
        }
    }

    fn parse(&mut self, stored: &[u8]) {
        self.clear();
        self.partial = !self.layout.is_plain();
        if self.parse_own(Rendered::new(stored)).is_none() {
            self.parse_any(stored);
        }
    }

    /// Reads a result in one pass, if it has exactly the fields of the layout and none of them is partial.
    #[inline(always)]
    fn parse_own(&mut self, mut text: Rendered) -> Option<()> {
        if text.skip_number(br#"{"start":"#).is_some() {
            text.skip_number(br#","end":"#)?;
            self.count = text.whole(br#","count":"#)?;
        } else {
            self.count = text.whole(br#"{"count":"#)?;
        }
        for (i, (column, stats)) in self.layout.fields.iter().zip(&mut self.stats).enumerate() {
            if i == 0 { text.skip(br#","fields":{"#) } else { text.skip(b",") }?;
            text.skip(&column.name)?;
            *stats = Stats::parse_complete(&mut text)?;
        }
        Some(())
    }

    #[cold]
    fn parse_any(&mut self, stored: &[u8]) {
        self.stats.fill(Stats::PARTIAL);
        each(stored, |name, value| match name {
            br#""count""# => self.count = digits::parse(value),
            br#""fields""# => each(value, |field, stats| {
                if let Some(i) = self.layout.fields.iter().position(|column| column.name == field) {
                    self.stats[i] = Stats::parse(stats);
                }
            }),
            _ => (),
        });
    }

    #[inline(never)]
    fn decode(&mut self, stored: &[u8], mut r: Reader) {
        if !equal_long(r.bytes(), &self.layout.text) {
            return self.adopt(Self::stored(stored));
        }
        let [count, partial, epoch] = r.uints();
        (self.count, self.partial, self.epoch) = (count, partial != 0, epoch);
        self.counts.decode(&mut r, stored[0] & !(LANED | FLOATING) == REMOVED_VERSION);
        self.stats.fill_with(|| Stats::decode(&mut r));
        let keyed = stored[0] == KEYED_VERSION;
        for (set, i) in self.distinct.iter_mut().zip(0..) {
            let [count, epoch, index] = if keyed { [r.uint(), r.uint(), i] } else { r.uints() };
            *set = Set { count, epoch, index };
        }
        for pick in &mut self.picks {
            pick.at = r.time();
            let (lane, value) = r.laned();
            pick.lane = lane;
            value.clone_into(&mut pick.value);
        }
        r.bytes().clone_into(&mut self.top);
        if keyed || !self.has_sets() {
            self.values.clear();
            self.values.keyed = self.has_sets();
        } else {
            self.values.decode(&mut r);
        }
    }

    /// Takes from totals of another layout what this one has too. The rest is partial.
    #[cold]
    fn adopt(&mut self, old: Totals) {
        // Only `Values` can tell the distinct values of a removed column from those that it gets when it returns.
        let values_return = old.has_sets() && old.values.is_unused();
        (self.epoch, self.values) = (old.epoch, old.values);
        self.restart();
        if old.count == 0 {
            return;
        }
        let (from, to) = (&old.layout, &self.layout);
        let same_top = match (&from.top_records, &to.top_records) {
            (Some(a), Some(b)) => a.ranks_like(b),
            (a, b) => a.is_none() && b.is_none(),
        };
        if same_top {
            self.top = old.top;
        }
        self.stats.fill(Stats::PARTIAL);
        carry(&from.fields, &old.stats, &to.fields, &mut self.stats);
        let (firsts, lasts) = self.picks.split_at_mut(to.firsts);
        let complete = carry(&from.distinct, &old.distinct, &to.distinct, &mut self.distinct)
            & carry(&from.counts, &old.counts.current, &to.counts, &mut self.counts.current)
            & carry(&from.picks[..from.firsts], &old.picks, &to.picks[..to.firsts], firsts)
            & carry(&from.picks[from.firsts..], &old.picks[from.firsts..], &to.picks[to.firsts..], lasts);
        if values_return {
            self.counts.remember(&from.counts, &old.counts, &to.counts);
        }
        (self.count, self.partial) = (old.count, old.partial || !complete || !same_top);
    }

    /// Replaces the content of `to` with the result.
    pub fn render(&self, window: Option<(i64, i64)>, to: &mut Vec<u8>) {
        to.clear();
        to.push(b'{');
        if let Some((start, end)) = window {
            to.extend_from_slice(br#""start":"#);
            digits::write_signed(start, to);
            to.extend_from_slice(br#","end":"#);
            digits::write_signed(end, to);
            to.push(b',');
        }
        let layout = &*self.layout;
        if layout.top_records.is_some() {
            to.extend_from_slice(br#""top":["#);
            for (i, (entry, _)) in top::entries(&self.top).enumerate() {
                to.extend_from_slice(if i > 0 { b"," } else { b"" });
                to.extend_from_slice(entry.value);
            }
            to.push(b']');
        } else {
            to.extend_from_slice(br#""count":"#);
            digits::write(self.count, to);
        }
        let (fields, distinct) = (&layout.fields[..layout.own_fields], &layout.distinct[..layout.own_distinct]);
        self.render_columns((fields, &self.stats), (distinct, &self.distinct), to);
        object(br#","first":{"#, &layout.picks[..layout.firsts], &self.picks, Pick::render, to);
        object(br#","last":{"#, &layout.picks[layout.firsts..], &self.picks[layout.firsts..], Pick::render, to);
        if let Some(subtotals) = &layout.subtotals {
            self.render_subtotals(subtotals, to);
        }
        if self.partial {
            to.extend_from_slice(br#","partial":true"#);
        }
        to.push(b'}');
    }

    #[inline(never)]
    fn render_subtotals(&self, subtotals: &Subtotals, to: &mut Vec<u8>) {
        let Subtotals { fields, distinct, .. } = subtotals;
        to.extend_from_slice(br#","subtotals":"#);
        for (i, (value, &count)) in subtotals.values.iter().zip(&self.counts.current).enumerate() {
            to.push(if i == 0 { b'{' } else { b',' });
            json::append(&value.name, to);
            to.extend_from_slice(br#":{"count":"#);
            digits::write(count, to);
            let stats = &self.stats[self.layout.own_fields + i * fields.len()..];
            let sets = &self.distinct[self.layout.own_distinct + i * distinct.len()..];
            self.render_columns((fields, stats), (distinct, sets), to);
            to.push(b'}');
        }
        to.push(b'}');
    }

    /// Appends the members "fields" and "distinct". Each list of totals begins with those of its columns.
    #[inline(always)]
    fn render_columns(&self, fields: (&[Column], &[Stats]), distinct: (&[Column], &[Set]), to: &mut Vec<u8>) {
        object(br#","fields":{"#, fields.0, fields.1, |stats, to| stats.render(self.layout.extremes, to), to);
        object(br#","distinct":{"#, distinct.0, distinct.1, |set, to| digits::write(set.count, to), to);
    }
}

/// Appends a member to a result.
pub fn extend(result: &mut Vec<u8>, member: &str) {
    result.pop();
    result.push(b',');
    result.extend_from_slice(member.as_bytes());
    result.push(b'}');
}

/// Copies the totals of the columns that both lists have, and reports whether `to` has no others.
fn carry<T: Clone>(from: &[Column], old: &[T], to: &[Column], new: &mut [T]) -> bool {
    let mut complete = true;
    for (column, total) in to.iter().zip(new) {
        match from.iter().position(|other| other.name == column.name) {
            Some(i) => *total = old[i].clone(),
            None => complete = false,
        }
    }
    complete
}

#[inline(always)]
fn object<T>(opening: &[u8], columns: &[Column], totals: &[T], render: impl Fn(&T, &mut Vec<u8>), to: &mut Vec<u8>) {
    for (i, (column, total)) in columns.iter().zip(totals).enumerate() {
        if i == 0 {
            to.extend_from_slice(opening);
        } else {
            to.push(b',');
        }
        to.extend_from_slice(&column.name);
        to.push(b':');
        render(total, to);
    }
    if !columns.is_empty() {
        to.push(b'}');
    }
}

impl Pick {
    /// Among values of the same time, the lanes decide, because their order of arrival can vary. Then the arrival does.
    fn offer(&mut self, at: i64, lane: u32, value: &[u8], first: bool) {
        if self.value.is_empty() || ((at, lane) < (self.at, self.lane)) == first {
            (self.at, self.lane) = (at, lane);
            json::assign(value, &mut self.value);
        }
    }

    fn render(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(if self.value.is_empty() { b"null" } else { &self.value });
    }
}
