//! Tumbling and hopping windows, and totals that never end.
//!
//! The key of the totals and of their timer is `GROUP@START/END`, or only the group. Plain totals are stored as their
//! result, and others encoded. Both end with a `stamp`.

use crate::config::Hops;
use crate::input::Input;
use crate::layout::Layout;
use crate::sets::Values;
use crate::stamp::Stamp;
use crate::totals::Totals;
use crate::wire::Writer;
use crate::{closed, digits, emit, keys, Outcome, CODE_REGROUPED, CODE_TOO_MANY_TIES};
use json::{respelled_value, Spelling};
use std::rc::Rc;
use wasmill::{state, Output};

/// For plain totals. It leaves room for the window in the state's key.
pub const MAX_GROUP: usize = state::MAX_KEY - 64;
/// Follows encoded totals. A stamp replaces the brace; the zero keeps them from looking stamped without one.
const ENDING: &[u8] = b"\0}";
const REGROUPED: &str =
    r#"the window has totals for this group from another "by"; restore it, or replay the derivation"#;
const TOO_MANY_TIES: &str =
    r#"the top records and their ties exceed 512 KiB; add a term to "rank_by", or remove "ties""#;

/// An open window's start and end.
type Bounds = Option<(i64, i64)>;

pub struct Fixed {
    hops: Option<Hops>,
    grace: i64,
    updates: bool,
    stamp: Stamp,
    totals: Totals,
    key: Vec<u8>,
    value: Vec<u8>,
    scope: Vec<u8>,
}

impl Fixed {
    pub fn new(by: &str, hops: Option<Hops>, grace: i64, updates: bool, layout: &Rc<Layout>) -> Self {
        let only_counts = hops.is_none() && layout.fields.is_empty() && layout.is_plain();
        let stamp = Stamp::new(by, hops.is_some() && updates, only_counts);
        let (key, value, scope) = Default::default();
        Fixed { hops, grace, updates, stamp, totals: Totals::new(layout), key, value, scope }
    }

    #[inline(always)]
    pub fn add(&mut self, group: &[u8], spelling: Spelling, input: &Input, out: &mut Output) -> Outcome {
        let Some(Hops { size, advance }) = self.hops else { return self.update(group, spelling, None, input, out) };
        let (now, grace, last) = (state::time(), self.grace, input.at - input.at.rem_euclid(advance));
        let starts = (0..=(last + size - 1 - input.at) / advance).rev().map(|i| last - i * advance);
        let mut outcome = Outcome::Late(last + size);
        for start in starts.filter(|start| start + size + grace > now) {
            match self.update(group, spelling, Some((start, start + size, now)), input, out) {
                Outcome::Added => outcome = Outcome::Added,
                Outcome::Late(_) => (),
                rejected => return rejected,
            }
        }
        outcome
    }

    #[inline(always)]
    fn set_key(&mut self, group: &[u8], bounds: Bounds) {
        self.key.clear();
        self.key.extend_from_slice(group);
        if let Some((start, end)) = bounds {
            self.key.push(b'@');
            digits::write_signed(start, &mut self.key);
            self.key.push(b'/');
            digits::write_signed(end, &mut self.key);
        }
    }

    /// Whether an earlier release has begun totals under a field's own spelling. Those continue.
    #[inline(never)]
    fn has_totals_as(&mut self, spelling: &[u8], bounds: Bounds) -> bool {
        self.set_key(spelling, bounds);
        if spelling.len() > MAX_GROUP || !state::get_into(&self.key, &mut self.value) {
            return false;
        }
        let origin = self.stamp.remove(&mut self.value);
        !origin.other_by && !origin.is_text
    }

    /// Adds the record to the group's totals. `window` is the start, the end and stream time.
    fn update(
        &mut self,
        group: &[u8],
        spelling: Spelling,
        window: Option<(i64, i64, i64)>,
        input: &Input,
        out: &mut Output,
    ) -> Outcome {
        let bounds = window.map(|(start, end, _)| (start, end));
        let group = match spelling {
            Spelling::Respelled(own) if self.has_totals_as(own, bounds) => own,
            _ => group,
        };
        self.set_key(group, bounds);
        let (mut found, mut is_text) = (state::get_into(&self.key, &mut self.value), false);
        if found {
            let origin = self.stamp.remove(&mut self.value);
            if let Some((_, end, _)) = window {
                if !origin.stamped {
                    closed::through(Some(end)); // the stamp is about to hide that the state is from release 0.3.0
                } else if origin.other_by && !origin.emitted {
                    if !self.updates {
                        return Outcome::Rejected(CODE_REGROUPED, REGROUPED);
                    }
                    emit(group, &self.result(bounds).0, None, out);
                }
            }
            self.totals.read(&self.value);
            if origin.other_by {
                self.totals.restart();
            }
            (found, is_text) = (!origin.other_by, origin.is_text);
        } else {
            if let Some((_, end, now)) = window {
                if end <= now && end <= closed::through(None) {
                    return Outcome::Late(end); // the window closed under a shorter grace period
                }
                state::set_timer(&self.key, end + self.grace);
            }
            self.totals.clear();
        }
        if !self.totals.add(input) {
            absorb(&mut self.scope);
            return Outcome::Added;
        }
        is_text |= !found && matches!(spelling, Spelling::Quoted) && respelled_value(group).is_some();
        self.store(group, bounds, is_text, input, out)
    }

    #[inline(always)]
    fn store(&mut self, group: &[u8], bounds: Bounds, is_text: bool, input: &Input, out: &mut Output) -> Outcome {
        let plain = self.totals.is_plain();
        if !plain {
            if self.totals.has_too_many_ties() {
                return Outcome::Rejected(CODE_TOO_MANY_TIES, TOO_MANY_TIES);
            }
            if !input.parts.distinct.is_empty() {
                self.totals.add_distinct(scope_of(&self.key, &mut self.scope), input, &mut self.value);
            }
        }
        if plain || self.updates {
            self.totals.render(bounds, &mut self.value);
        }
        if self.updates {
            emit(group, &self.value, None, out);
        }
        if !plain {
            self.value.clear();
            self.totals.encode(&mut self.value);
            self.value.extend_from_slice(ENDING);
        }
        self.stamp.add(&mut self.value, is_text);
        state::put(&self.key, &self.value);
        Outcome::Added
    }

    /// The result of the stored totals in `value` under their own settings, and their distinct values.
    #[inline(never)]
    fn result(&self, bounds: Bounds) -> (Vec<u8>, Values) {
        if self.value.starts_with(b"{") {
            return (self.value.clone(), Values::default());
        }
        let (totals, mut result) = (Totals::stored_like(&self.totals.layout, &self.value), Vec::with_capacity(256));
        totals.render(bounds, &mut result);
        (result, totals.values)
    }

    /// Handles a window's timer. The settings may have changed since it was set.
    pub fn close(&mut self, key: &[u8], at: i64, out: &mut Output) {
        let Some((group, start, end)) = closed::split_key(key) else { return };
        if self.hops.is_some() && end + self.grace > state::time() {
            return state::set_timer(key, end + self.grace);
        }
        if state::get_into(key, &mut self.value) {
            let emitted = self.stamp.remove(&mut self.value).emitted && self.updates;
            let (result, values) = self.result(Some((start, end)));
            if !emitted {
                emit(group, &result, Some(end), out);
            }
            values.delete(scope_of(key, &mut self.scope), at);
        }
        state::delete(key);
        closed::advance(end, &mut self.value);
    }
}

/// Makes the account count a record that has missed a top list as absorbed, which takes a write to the state. Deleting
/// an absent key is such a write, and adds nothing to the changelog.
#[inline(never)]
fn absorb(key: &mut Vec<u8>) {
    state::delete(keys::begin(b'a', key));
}

fn scope_of<'a>(key: &[u8], scope: &'a mut Vec<u8>) -> &'a mut Vec<u8> {
    keys::begin(b'v', scope).bytes(key)
}
