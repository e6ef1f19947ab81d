//! A timer of a `Series` that has fired. The settings may have changed since it was set.

use crate::horizon::Horizon;
use crate::keys::Series;
use crate::layout::Layout;
use crate::totals::Totals;
use crate::wire::Reader;
use std::rc::Rc;
use wasmill::state;

pub struct Timer<'a> {
    key: &'a [u8],
    pub at: i64,
    pub series: Series,
    pub kind: u8,
    /// Of the key, after the series.
    pub rest: &'a [u8],
    horizon: Horizon,
    /// The current layout, if the series is the current one.
    pub layout: Option<&'a Rc<Layout>>,
}

impl<'a> Timer<'a> {
    pub fn new(key: &'a [u8], at: i64, grace: i64, current: Option<Series>, layout: &'a Rc<Layout>) -> Self {
        let (series, kind, rest) = Series::parse(key);
        let horizon = Horizon::load(grace, state::time());
        Timer { key, at, series, kind, rest, horizon, layout: (current == Some(series)).then_some(layout) }
    }

    /// Sets the timer again if a window that ends at this time is not due yet. It compares with the timer's own time:
    /// stream time may have passed other timers, whose results must come first.
    pub fn postponed(&self, end: i64) -> bool {
        let due = end + self.horizon.grace;
        if due > self.at {
            state::set_timer(self.key, due);
        }
        due > self.at
    }

    /// Sets another timer, for a window that ends at this time.
    pub fn set(&self, key: &[u8], end: i64) {
        state::set_timer(key, end + self.horizon.grace);
    }

    /// Makes the timer fire again before any later one.
    pub fn repeat(&self) {
        state::set_timer(self.key, self.at);
    }

    /// No window that ends before this time is still open.
    pub fn earliest_end(&self) -> i64 {
        self.at - self.horizon.longest
    }

    /// The first time in `from..to` at which a group has an entry of a kind. Such an entry can only be left if its
    /// timer is from a longer grace period.
    pub fn overtaken(&self, kind: u8, group: &[u8], from: i64, to: i64) -> Option<i64> {
        if self.horizon.longest == self.horizon.grace {
            return None;
        }
        let (from, to) = (self.series.key_at(kind, group, from), self.series.key_at(kind, group, to));
        let (key, _) = state::range(&from, &to).next()?;
        Some(Reader(&key[key.len() - 8..]).time())
    }

    /// Reads totals in the current layout, or in their own if the series is an earlier one.
    pub fn totals(&self, stored: &[u8]) -> Totals {
        self.layout.map_or_else(|| Totals::stored(stored), |layout| Totals::converted(layout, stored))
    }
}
