//! Totals the records of a call that have the same hopping windows, so that each window gets one addition for them all.

use crate::input::Input;
use crate::layout::Layout;
use crate::open::Open;
use json::Missing;
use std::rc::Rc;

/// Each pane has the indexes of its windows among the open totals.
pub struct Panes(Open<Vec<u16>>);

impl Panes {
    /// Returns `None` unless the totals consist of counts and numeric fields, which merge in any order and do not grow.
    pub fn new(layout: &Rc<Layout>) -> Option<Self> {
        let only_numbers = layout.distinct.is_empty() && layout.picks.is_empty() && layout.top_records.is_none();
        only_numbers.then(|| Panes(Open::new(layout)))
    }

    /// Adds a record to its pane, if that has begun.
    #[inline(always)]
    pub fn add(&mut self, group: &[u8], pane: i64, input: &Input) -> Result<(), Missing> {
        let index = self.0.find(group, pane)?;
        let entry = self.0.entry(index);
        entry.changed = entry.totals.add(input);
        Ok(())
    }

    /// Begins an empty pane, and reports whether `merge` must precede the next record.
    pub fn begin(&mut self, missing: Missing, group: &[u8], pane: i64, windows: &[u16]) -> bool {
        let index = self.0.add(missing, group, pane, &mut Vec::new());
        let entry = self.0.entry(index);
        entry.totals.clear();
        windows.clone_into(&mut entry.extra);
        self.0.is_full(index)
    }

    /// Adds the panes to their windows, and removes them.
    #[inline(never)]
    pub fn merge<T: Default>(&mut self, windows: &mut Open<T>) {
        self.0.close(|_, pane| pane.extra.iter().for_each(|&i| windows.entry(i.into()).totals.merge(&pane.totals)));
    }
}
