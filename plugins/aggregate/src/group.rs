//! The totals of one group of rows. Each can be taken back exactly.

use crate::counted::{self, within};
use crate::exact::Exact;
use crate::extremes::{Extremes, Number, invert};
use crate::input::Input;
use crate::layout::Layout;
use crate::rows::{Change, Fault};
use crate::sorted::{Item, Limit, Sorted};
use crate::stats::Stats;
use crate::sum::Sum;
use crate::top;
use crate::totals::Totals;
use crate::wire::{Reader, Writer};
use sha2::{Digest, Sha256};

/// The kinds of the group's entries.
const NUMBER: u8 = b'n';
const DISTINCT: u8 = b'd';
const PICK: u8 = b'p';
const TOP: u8 = b't';

const ONLY_THE_BEST: Limit = Limit { n: 1, ties: false };
/// For "first" and "last", records with the same timestamp and this many bytes in common are ordered by their SHA-256.
const COMPARED: usize = 512;

/// The numbers of one field.
#[derive(Clone, Default)]
struct Field {
    count: u64,
    decimals: Sum,
    /// How many are not decimals, and their sum.
    inexact: u64,
    floats: Exact,
    /// Empty unless the layout has them.
    extremes: Extremes,
}

impl Field {
    #[inline(always)]
    fn change(&mut self, change: Change, n: Number) -> Result<(), Fault> {
        let adds = change == Change::Add;
        if let Some(n) = n.inexact {
            self.floats.add(if adds { n } else { n.negated() });
            change.apply(&mut self.inexact)?;
        } else {
            self.decimals.add(Sum::from(if adds { n.floor } else { -n.floor }));
        }
        change.apply(&mut self.count)
    }

    #[inline(always)]
    fn stats(&self) -> Stats {
        let (min, max) = (self.extremes.min(), self.extremes.max());
        match self.inexact {
            0 => Stats::of_decimals(self.count, self.decimals, min.floor, max.floor),
            _ => Stats::of_floats(self.count, [self.floats.plus(self.decimals), min.float(), max.float()]),
        }
    }

    fn encode(&self, has_extremes: bool, to: &mut Vec<u8>) {
        to.uints([self.count, self.inexact, self.decimals.wraps as u64]).wide(self.decimals.low);
        if self.inexact > 0 {
            self.floats.encode(to);
        }
        if has_extremes {
            self.extremes.encode(to);
        }
    }

    fn decode(r: &mut Reader, has_extremes: bool) -> Self {
        let [count, inexact, wraps] = r.uints();
        let decimals = Sum { wraps: wraps as i64, low: r.wide() };
        let floats = if inexact > 0 { Exact::decode(r) } else { Exact::default() };
        let extremes = if has_extremes { Extremes::decode(r) } else { Extremes::default() };
        Field { count, decimals, inexact, floats, extremes }
    }
}

/// Each list follows that of the layout.
pub struct Group {
    count: u64,
    subtotals: Vec<u64>,
    fields: Vec<Field>,
    distinct: Vec<u64>,
    /// One for each first or last value, or only that of the top records.
    sorted: Vec<Sorted>,
}

impl Group {
    pub fn new(layout: &Layout) -> Self {
        let sets = layout.picks.len() + usize::from(layout.top_records.is_some());
        Group {
            count: 0,
            subtotals: vec![0; layout.counts.len()],
            fields: vec![Field::default(); layout.fields.len()],
            distinct: vec![0; layout.distinct.len()],
            sorted: (0..sets).map(|_| Sorted::default()).collect(),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    pub fn clear(&mut self) {
        self.count = 0;
        self.subtotals.fill(0);
        self.fields.fill_with(Field::default);
        self.distinct.fill(0);
        self.release();
    }

    /// Frees the `held_bytes`.
    pub fn release(&mut self) {
        self.sorted.fill_with(Sorted::default);
    }

    /// The memory for parts of records.
    pub fn held_bytes(&self) -> usize {
        self.sorted.iter().map(Sorted::held_bytes).sum()
    }

    /// Estimates the other memory.
    pub fn base_bytes(layout: &Layout) -> usize {
        layout.fields.len() * size_of::<Field>()
    }

    /// Adds a record or takes it back. `scope` is the group's key.
    pub fn apply(&mut self, change: Change, layout: &Layout, input: &Input, scope: &mut Vec<u8>) -> Result<(), Fault> {
        let parts = input.parts;
        change.apply(&mut self.count)?;
        if let Some(i) = parts.subtotal {
            change.apply(&mut self.subtotals[i])?;
        }
        let decimals = parts.numbers.iter().map(|&(i, n)| (i, Number::from(n)));
        for (i, n) in decimals.chain(parts.floats.iter().map(|&(i, n)| (i, Number::from(n)))) {
            self.fields[i].change(change, n)?;
            if layout.extremes {
                in_column(scope, NUMBER, i, |scope| self.fields[i].extremes.change(change, n, scope))?;
            }
        }
        for member in &parts.distinct {
            let [first, second] = member.columns;
            for &i in &member.columns[..1 + usize::from(first != second)] {
                let is_new_or_gone = in_column(scope, DISTINCT, i, |key| {
                    member.append_text(key);
                    counted::change(change, key, b"")
                })?;
                if is_new_or_gone {
                    change.apply(&mut self.distinct[i])?;
                }
            }
        }
        if self.sorted.is_empty() { Ok(()) } else { self.sort(change, layout, input, scope) }
    }

    #[inline(never)]
    fn sort(&mut self, change: Change, layout: &Layout, input: &Input, scope: &mut Vec<u8>) -> Result<(), Fault> {
        let mut apply = |kind, i: usize, item, limit| {
            in_column(scope, kind, i, |scope| {
                self.sorted[i].change(change, item, limit, scope)?;
                self.sorted[i].balance(limit, scope)
            })
        };
        if let Some(top) = &layout.top_records {
            let mut content = Vec::with_capacity(8 + input.value.len());
            content.time(input.at).extend_from_slice(input.value);
            // The zero ends an order that a longer one would otherwise begin with.
            return apply(TOP, 0, Item::new([&input.parts.order[..], &[0]].concat(), &content), top.limit());
        }
        let age = age(input);
        input.parts.picks.iter().try_for_each(|(i, place)| {
            let mut order = age.clone();
            if *i >= layout.firsts {
                invert(&mut order);
            }
            apply(PICK, *i, Item::new(order, &input.value[place.clone()]), ONLY_THE_BEST)
        })
    }

    /// Replaces totals of the same layout, so that they have the group's result.
    pub fn summarize(&self, totals: &mut Totals) {
        totals.count = self.count;
        totals.counts.current.copy_from_slice(&self.subtotals);
        totals.stats.iter_mut().zip(&self.fields).for_each(|(stats, field)| *stats = field.stats());
        totals.distinct.iter_mut().zip(&self.distinct).for_each(|(set, &count)| set.count = count);
        for (pick, sorted) in totals.picks.iter_mut().zip(&self.sorted) {
            json::assign(&sorted.best().next().map(Item::content).unwrap_or_default(), &mut pick.value);
        }
        if let Some(top) = &totals.layout.top_records {
            totals.top.clear();
            for item in self.sorted[0].best().take(if top.ties { usize::MAX } else { top.n }) {
                top::push(&mut totals.top, &item.content()[8..]);
            }
        }
    }

    pub fn encode(&self, layout: &Layout, to: &mut Vec<u8>) {
        to.uint(self.count);
        for &count in self.subtotals.iter().chain(&self.distinct) {
            to.uint(count);
        }
        self.fields.iter().for_each(|field| field.encode(layout.extremes, to));
        self.sorted.iter().for_each(|sorted| sorted.encode(to));
    }

    pub fn decode(&mut self, r: &mut Reader, layout: &Layout) {
        self.count = r.uint();
        self.subtotals.iter_mut().chain(&mut self.distinct).for_each(|count| *count = r.uint());
        self.fields.fill_with(|| Field::decode(r, layout.extremes));
        self.sorted.iter_mut().for_each(|sorted| sorted.decode(r));
    }
}

#[inline(always)]
fn in_column<T>(scope: &mut Vec<u8>, kind: u8, column: usize, work: impl FnOnce(&mut Vec<u8>) -> T) -> T {
    within(scope, &[kind], |scope| work(scope.uint(column as u64)))
}

/// Orders records by their timestamps and then by their values, so that all first or last fields come from one record.
fn age(input: &Input) -> Vec<u8> {
    let mut age = Vec::with_capacity(128);
    age.time(input.at).extend_from_slice(&input.value[..input.value.len().min(COMPARED)]);
    age.push(0); // JSON has no such byte
    if input.value.len() >= COMPARED {
        age.extend_from_slice(&Sha256::digest(input.value));
    }
    age
}
