//! Counts records and sums their fields, per group and event-time window.

mod decimal;
mod totals;

use json::{kind, Field, Fields, Identity, Kind, OnInvalid, Settings};
use std::io::Write;
use totals::Totals;
use wasmill::{state, Emission, Output, Part, Record, Transform};

const CODE_UNUSABLE: u16 = 2;
const CODE_LATE: u16 = 3;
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

struct Aggregate {
    identity: Identity,
    paths: Vec<Field>,
    fields: Fields,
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
        let (numbers, key, value) = Default::default();
        Ok(Aggregate { identity, paths, fields, windows, updates, late, on_invalid, totals, numbers, key, value })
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
        let group = self.identity.non_null(r).map_err(not_json)?.unwrap_or_default();
        if group.len() > MAX_GROUP {
            return Err((CODE_UNUSABLE, format!("the group is longer than {MAX_GROUP} bytes")));
        }
        self.read_numbers(value)?;
        let Some(w) = self.windows else {
            self.update(&group, None, out);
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
            late = false;
            if self.update(&group, Some((end - w.size, end)), out) {
                state::set_timer(&self.key, end + w.grace);
            }
        }
        if late {
            wasmill::metric_add("late", 1);
            match &self.late {
                Late::Reject => out.reject(
                    CODE_LATE,
                    &format!("the record is late: its window closed at stream time {}", last + w.size + w.grace),
                ),
                Late::Drop => (),
                Late::Route(topic) => out.route(topic),
            }
        }
        Ok(())
    }

    fn read_numbers(&mut self, value: &[u8]) -> Result<(), (u16, String)> {
        self.numbers.clear();
        if self.paths.is_empty() {
            return Ok(());
        }
        for found in self.fields.find(value).map_err(not_json)? {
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

    /// Adds the record to one window, whose key it leaves in `self.key`. Returns whether the window is new.
    fn update(&mut self, group: &[u8], window: Option<(i64, i64)>, out: &mut Output) -> bool {
        self.key.clear();
        self.key.extend_from_slice(group);
        if let Some((start, end)) = window {
            let _ = write!(self.key, "@{start}/{end}"); // a Vec takes every write
        }
        let found = state::get_into(&self.key, &mut self.value);
        self.totals.read(found.then_some(&self.value));
        // A failure also undoes what the record has added to other windows.
        self.totals.add(&self.numbers).expect("a sum is above 1.7e20");
        self.totals.write(window, &mut self.value);
        state::put(&self.key, &self.value);
        if self.updates {
            emit(group, &self.value, None, out);
        }
        !found
    }

    fn close(&mut self, key: &[u8], out: &mut Output) {
        if !self.updates && state::get_into(key, &mut self.value) {
            let at = key.iter().rposition(|&c| c == b'@').unwrap_or(0);
            let end = String::from_utf8_lossy(&key[at..]).rsplit('/').next().and_then(|end| end.parse::<i64>().ok());
            emit(&key[..at], &self.value, end.map(|end| (end - 1).max(0)), out);
        }
        state::delete(key);
    }
}

fn not_json(why: json::Invalid) -> (u16, String) {
    (json::CODE_NOT_JSON, format!("the value is {why}"))
}

fn emit(group: &[u8], value: &[u8], timestamp: Option<i64>, out: &mut Output) {
    let key = if group.is_empty() { Part::Null } else { Part::Bytes(group) };
    out.emit(&Emission { key, value: Part::Bytes(value), headers: Some(&[]), timestamp, ..Default::default() });
}

/// Totals do not fit the schema of decoded input, so they stay JSON.
#[no_mangle]
extern "C" fn wasmill_plain_outputs_v1() {}

wasmill::transform!(Aggregate);
