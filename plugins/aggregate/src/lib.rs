//! Counts records and sums their fields, per group and event-time window.

mod closed;
mod decimal;
mod groups;
mod stamp;
mod totals;

use groups::Siblings;
use json::{kind, respelled_value, Field, Fields, Identity, Kind, OnInvalid, Settings, Spelling};
use stamp::Stamp;
use std::io::Write;
use totals::Totals;
use wasmill::{state, Emission, Output, Part, Record, Transform};

const CODE_UNUSABLE: u16 = 2;
const CODE_LATE: u16 = 3;
const CODE_REGROUPED: u16 = 4;
/// Windows that one record can be in.
const MAX_OVERLAP: i64 = 1000;
/// Leaves room for the window in the state's key.
const MAX_GROUP: usize = state::MAX_KEY - 64;

#[derive(Clone, Copy)]
struct Windows {
    size: i64,
    advance: i64,
    grace: i64,
}

enum Late {
    Reject,
    Drop,
    Route(String),
}

/// What an attempt to add a record to a window came to.
#[derive(Clone, Copy, PartialEq)]
enum Update {
    Added,
    /// The window closed under a shorter grace period.
    Closed,
    /// The window holds unreported totals of a group that has the same name under another "by".
    Regrouped,
}

struct Aggregate {
    identity: Identity,
    paths: Vec<Field>,
    fields: Fields,
    siblings: Option<Siblings>,
    stamp: Stamp,
    windows: Option<Windows>,
    updates: bool,
    late: Late,
    on_invalid: OnInvalid,
    totals: Totals,
    numbers: Vec<(usize, i128)>,
    key: Vec<u8>,
    value: Vec<u8>,
}

fn windows(s: &mut Settings) -> Result<Option<Windows>, String> {
    let (size, advance, grace) = (s.duration("size")?, s.duration("advance")?, s.duration("grace")?);
    let Some(size) = size else {
        return advance.or(grace).map_or(Ok(None), |_| Err(r#""advance" and "grace" need "size""#.into()));
    };
    let advance = advance.unwrap_or(size);
    if advance == 0 || advance > size || size / advance > MAX_OVERLAP {
        return Err(format!(r#""size" must be above zero, and 1 to {MAX_OVERLAP} times "advance""#));
    }
    Ok(Some(Windows { size, advance, grace: grace.unwrap_or(0) }))
}

impl Transform for Aggregate {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (identity, paths, windows) = (Identity::new(&mut s)?, s.paths("fields")?, windows(&mut s)?);
        let emit: &[_] = if windows.is_some() { &[("final", false), ("updates", true)] } else { &[("updates", true)] };
        let updates = s.choice("emit", emit)?;
        let late = match (s.choice("late", &[("reject", 0), ("drop", 1), ("route", 2)])?, s.string("late_topic")?) {
            (0, None) => Late::Reject,
            (1, None) => Late::Drop,
            (2, Some(topic)) if !topic.is_empty() => Late::Route(topic),
            _ => return Err(r#"give "late":"route" and "late_topic" together"#.into()),
        };
        let on_invalid = s.choice("on_invalid", &[("reject", OnInvalid::Reject), ("drop", OnInvalid::Drop)])?;
        s.finish()?;
        let (fields, totals) = (Fields::new(&paths), Totals::new(paths.iter().map(|p| p.text.as_str())));
        let siblings = match &identity {
            Identity::Field(_, by) if !paths.is_empty() => Some(Siblings::new(by, &paths)),
            _ => None,
        };
        let stamp = Stamp::new(&identity.name(), windows.is_some() && updates, windows.is_none() && paths.is_empty());
        let (numbers, key, value) = Default::default();
        Ok(Aggregate {
            identity,
            paths,
            fields,
            siblings,
            stamp,
            windows,
            updates,
            late,
            on_invalid,
            totals,
            numbers,
            key,
            value,
        })
    }

    fn fields(&self) -> u32 {
        self.identity.fields() | wasmill::VALUE | wasmill::TIMESTAMP
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.is_timer() {
            return self.close(r.key().unwrap_or_default(), out);
        }
        let Some(value) = r.value() else { return };
        if let Err((code, why)) = self.add(r, value, out) {
            self.on_invalid.refuse(code, &why, out);
        }
    }
}

impl Aggregate {
    fn add(&mut self, r: &Record, value: &[u8], out: &mut Output) -> Result<(), (u16, String)> {
        let group = self.identity.spelled(r).map_err(|why| self.identity.explain(why))?;
        let (group, spelling) = group.unwrap_or((Default::default(), Spelling::Unchanged));
        if group.len() > MAX_GROUP {
            return Err((CODE_UNUSABLE, format!("the group is longer than {MAX_GROUP} bytes")));
        }
        self.read_numbers(value)?;
        let Some(w) = self.windows else {
            self.update(&group, spelling, None, out);
            return Ok(());
        };
        let (at, now) = (r.timestamp(), state::time());
        if at.unsigned_abs() > 1 << 62 {
            return Err((CODE_UNUSABLE, "the timestamp is out of range".into()));
        }
        let last = at - at.rem_euclid(w.advance);
        let starts = (0..=(last + w.size - 1 - at) / w.advance).rev().map(|i| last - i * w.advance);
        let mut late = true;
        for end in starts.map(|start| start + w.size).filter(|end| end + w.grace > now) {
            match self.update(&group, spelling, Some((w, end, now)), out) {
                Update::Added => late = false,
                Update::Closed => (),
                Update::Regrouped => {
                    let why = r#"the window has totals for this group from another "by"; restore it, or replay the derivation"#;
                    out.reject(CODE_REGROUPED, why); // only a rejection undoes the changes to other windows
                    return Ok(());
                }
            }
        }
        if late {
            self.refuse_late(last + w.size, now, out);
        }
        Ok(())
    }

    #[inline(never)]
    fn refuse_late(&self, end: i64, now: i64, out: &mut Output) {
        wasmill::metric_add("late", 1);
        match &self.late {
            Late::Reject => {
                let remedy = r#"raise "grace" or set "late""#;
                let why = format!("the record is late: its window ended at {end} and is closed at stream time {now}");
                out.reject(CODE_LATE, &format!("{why}; {remedy}"));
            }
            Late::Drop => (),
            Late::Route(topic) => out.route(topic),
        }
    }

    fn read_numbers(&mut self, value: &[u8]) -> Result<(), (u16, String)> {
        self.numbers.clear();
        if self.paths.is_empty() {
            return Ok(());
        }
        let all = self.fields.find(value).map_err(|why| self.identity.explain(why.into()))?;
        if self.siblings.as_mut().is_some_and(|siblings| siblings.has_stray(value, all)) {
            let why = "a number is in another array element than the group; split the array first";
            return Err((CODE_UNUSABLE, why.into()));
        }
        for found in all {
            let text = &value[found.start..found.end];
            let number = match kind(text) {
                Kind::Null => continue,
                Kind::Number => decimal::parse(text).ok_or("is above 1.7e20"),
                _ => Err("is not a number"),
            };
            let number = number.map_err(|why| (CODE_UNUSABLE, format!("{} {why}", self.paths[found.path].text)))?;
            self.numbers.push((found.path, number));
        }
        Ok(())
    }

    #[inline(always)]
    fn set_key(&mut self, group: &[u8], bounds: Option<(i64, i64)>) {
        self.key.clear();
        self.key.extend_from_slice(group);
        if let Some((start, end)) = bounds {
            let _ = write!(self.key, "@{start}/{end}"); // a Vec takes every write
        }
    }

    /// Whether an earlier release has begun totals under a field's own spelling. Those continue.
    #[inline(never)]
    fn has_totals_as(&mut self, spelling: &[u8], bounds: Option<(i64, i64)>) -> bool {
        self.set_key(spelling, bounds);
        if spelling.len() > MAX_GROUP || !state::get_into(&self.key, &mut self.value) {
            return false;
        }
        let origin = self.stamp.remove(&mut self.value);
        !origin.other_by && !origin.is_text
    }

    /// Adds the record to the group's totals. `window` is the settings, the window's end and stream time.
    fn update(
        &mut self,
        group: &[u8],
        spelling: Spelling,
        window: Option<(Windows, i64, i64)>,
        out: &mut Output,
    ) -> Update {
        let bounds = window.map(|(w, end, _)| (end - w.size, end));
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
                        return Update::Regrouped;
                    }
                    emit(group, &self.value, None, out);
                }
            }
            (found, is_text) = (!origin.other_by, origin.is_text);
        } else if let Some((w, end, now)) = window {
            if end <= now && end <= closed::through(None) {
                return Update::Closed;
            }
            state::set_timer(&self.key, end + w.grace);
        }
        self.totals.read(found.then_some(&self.value));
        // A failure also undoes what the record has added to other windows.
        self.totals.add(&self.numbers).expect("a sum is above 1.7e20");
        self.totals.write(bounds, &mut self.value);
        if self.updates {
            emit(group, &self.value, None, out);
        }
        is_text |= !found && matches!(spelling, Spelling::Quoted) && respelled_value(group).is_some();
        self.stamp.add(&mut self.value, is_text);
        state::put(&self.key, &self.value);
        Update::Added
    }

    /// Handles a window's timer. The settings may have changed since it was set.
    #[inline(never)]
    fn close(&mut self, key: &[u8], out: &mut Output) {
        let Some((group, end)) = closed::split_key(key) else { return };
        if let Some(due) = self.windows.map(|w| end + w.grace).filter(|&due| due > state::time()) {
            return state::set_timer(key, due);
        }
        if state::get_into(key, &mut self.value) && !(self.stamp.remove(&mut self.value).emitted && self.updates) {
            emit(group, &self.value, Some((end - 1).max(0)), out);
        }
        state::delete(key);
        closed::advance(end, &mut self.value);
    }
}

fn emit(group: &[u8], value: &[u8], timestamp: Option<i64>, out: &mut Output) {
    let key = if group.is_empty() { Part::Null } else { Part::Bytes(group) };
    out.emit(&Emission { key, value: Part::Bytes(value), headers: Some(&[]), timestamp, ..Default::default() });
}

/// Totals do not fit the schema of decoded input, so they stay JSON.
#[no_mangle]
extern "C" fn wasmill_plain_outputs_v1() {}

wasmill::transform!(Aggregate);
