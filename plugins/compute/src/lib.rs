//! Sets the value, key, headers and timestamp of a record from expressions. All of them read the input record.

mod key;
mod setting;
mod shape;

use expr::{CODE_FAULT, Facts, MAX_BYTES, Scope, TOO_LARGE};
use json::{Connect, OnInvalid, Settings};
use key::Key;
use setting::{CODE_MISSING, Refusal, Setting};
use shape::Shape;
use wasmill::{Emission, Output, Part, Record, Transform};

/// A record that is kept without its key, timestamp or removals would be wrong, so there is no "keep".
const POLICIES: [(&str, OnInvalid); 2] = [("reject", OnInvalid::Reject), ("drop", OnInvalid::Drop)];

type Header<'a> = (&'a [u8], Option<&'a [u8]>);

#[derive(Clone, Copy)]
enum Tombstones {
    /// Their own time could be far ahead of the computed ones, and close all windows.
    Reject,
    Rekey,
    Keep,
    Drop,
}

/// An hour, which is also what topics accept by default.
const DEFAULT_MAX_AHEAD: i64 = 3_600_000;

struct Compute {
    scope: Scope,
    shape: Shape,
    key: Option<Key>,
    headers: Vec<(String, Setting)>,
    timestamp: Option<Setting>,
    /// How far the computed time may be after the record's timestamp.
    max_ahead: i64,
    tombstones: Tombstones,
    on_invalid: OnInvalid,
    on_missing: OnInvalid,
    new_key: Vec<u8>,
    new_value: Vec<u8>,
}

impl Transform for Compute {
    fn new(config: &str) -> Result<Self, String> {
        let (mut s, mut scope) = (Settings::new(config)?, Scope::default());
        let (shape, key) = (Shape::new(&mut s, &mut scope)?, Key::new(&mut s, &mut scope)?);
        let headers = Setting::map(&mut s, "headers", &mut scope)?;
        let timestamp =
            s.raw("timestamp").map(|json| Setting::not_null("timestamp".into(), json, &mut scope)).transpose()?;
        let max_ahead = match s.duration("max_ahead")? {
            Some(_) if timestamp.is_none() => return Err(s.error("max_ahead", r#"needs "timestamp""#)),
            limit => limit.unwrap_or(DEFAULT_MAX_AHEAD),
        };
        let tombstones = match s.string("tombstones")?.as_deref() {
            None if timestamp.is_some() => Tombstones::Reject,
            None | Some("rekey") => Tombstones::Rekey,
            Some("keep") => Tombstones::Keep,
            Some("drop") => Tombstones::Drop,
            Some(word) => {
                return Err(s.error("tombstones", format!(r#"is {word:?}; it can be "rekey", "keep", "drop""#)));
            }
        };
        let (on_invalid, on_missing) = (s.choice("on_invalid", &POLICIES)?, s.choice("on_missing", &POLICIES)?);
        s.finish()?;
        if matches!(shape, Shape::Unchanged) && key.is_none() && headers.is_empty() && timestamp.is_none() {
            return Err(r#"give "set", "remove", "value", "key", "headers" or "timestamp""#.into());
        }
        scope.prepare();
        let (new_key, new_value) = (Vec::new(), Vec::new());
        Ok(Compute {
            scope,
            shape,
            key,
            headers,
            timestamp,
            max_ahead,
            tombstones,
            on_invalid,
            on_missing,
            new_key,
            new_value,
        })
    }

    fn fields(&self) -> u32 {
        let headers = self.headers.iter().map(|(_, setting)| setting.expression.reads.parts | wasmill::HEADERS);
        let key = self.key.iter().flat_map(Key::reads).map(|reads| reads.parts | wasmill::KEY);
        let timestamp = self.timestamp.iter().map(|setting| setting.expression.reads.parts | wasmill::TIMESTAMP);
        // A value that is not requested looks like a tombstone.
        headers.chain(key).chain(timestamp).fold(wasmill::VALUE | self.shape.parts(), |all, parts| all | parts)
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let result = match r.value() {
            Some(value) => self.row(r, value, out),
            None => self.tombstone(r, out),
        };
        match result {
            Ok(()) => (),
            Err(Refusal::Invalid(why)) => self.on_invalid.settle(why, out),
            Err(Refusal::Reason(CODE_MISSING, why)) => self.on_missing.refuse(CODE_MISSING, &why, out),
            Err(Refusal::Reason(code, why)) => self.on_invalid.refuse(code, &why, out),
        }
    }
}

impl Compute {
    #[inline(always)]
    fn row(&mut self, r: &Record, value: &[u8], out: &mut Output) -> Result<(), Refusal> {
        let edits = matches!(self.shape, Shape::Edited(_));
        let (facts, matches) = self.scope.read(r, Some(value), edits).map_err(Refusal::Invalid)?;
        let mut new = Emission::default();
        if let Some(key) = &self.key {
            new.key = Part::Bytes(key.of(&facts, &mut self.new_key)?);
        }
        if let Some(setting) = &self.timestamp {
            match setting.required(facts.time(&setting.expression))? {
                ..0 => return Err(setting.fault("the time is before 1970")),
                time if time > r.timestamp().saturating_add(self.max_ahead) => {
                    return Err(setting.fault(r#"the time is more than "max_ahead" after the record's timestamp"#));
                }
                time => new.timestamp = Some(time),
            }
        }
        if !self.headers.is_empty() {
            new.headers = Some(headers(&self.headers, r, &facts)?);
        }
        if let Some(value) = self.shape.write(&facts, (value, matches), &mut self.new_value)? {
            new.value = Part::Bytes(value);
        }
        out.emit(&new);
        Ok(())
    }

    /// A tombstone gets the key of its row if its old key determines that. Otherwise it keeps the old key, and the broker
    /// fails it if it could miss its row.
    #[cold]
    #[inline(never)]
    fn tombstone(&mut self, r: &Record, out: &mut Output) -> Result<(), Refusal> {
        let new_key = match (self.tombstones, &self.key, r.key()) {
            (Tombstones::Drop, ..) => return Ok(()),
            (Tombstones::Reject, ..) => {
                let remedy = r#"set "tombstones" to "drop", or to "keep" or "rekey" to pass it with its own timestamp"#;
                out.reject(CODE_FAULT, &format!("a tombstone gets no computed timestamp; {remedy}"));
                return Ok(());
            }
            (Tombstones::Rekey, Some(key), Some(_)) if key.follows_from_key() => {
                let (facts, _) = self.scope.read(r, None, false).map_err(Refusal::Invalid)?;
                Some(key.of(&facts, &mut self.new_key)?)
            }
            (Tombstones::Rekey, Some(key), Some(old)) => {
                match self.scope.read(r, Some(Connect::of_key(old).map_or(old, |e| e.payload)), false) {
                    Ok((facts, _)) if key.follows_from_fields(&facts) => key.of(&facts, &mut self.new_key).ok(),
                    _ => None,
                }
            }
            _ => None,
        };
        match new_key {
            Some(key) => out.emit(&Emission { key: Part::Bytes(key), ..Default::default() }),
            None => out.keep(),
        }
        Ok(())
    }
}

/// Returns the record's other headers, followed by the computed ones that are not null.
#[inline(never)]
fn headers<'a>(set: &'a [(String, Setting)], r: &Record<'a>, facts: &Facts<'a>) -> Result<&'a [Header<'a>], Refusal> {
    let list = facts.list::<Header>(r.headers().count() + set.len(), (&[], None));
    let (mut length, mut bytes) = (0, 0);
    for header in r.headers().filter(|(old, _)| !set.iter().any(|(name, _)| name.as_bytes() == *old)) {
        list[length] = header;
        length += 1;
    }
    for (name, setting) in set {
        let Some(text) = facts.text(&setting.expression).map_err(|why| setting.fault(why))? else {
            continue;
        };
        bytes += text.len();
        if bytes > MAX_BYTES {
            return Err(setting.fault(TOO_LARGE));
        }
        list[length] = (name.as_bytes(), Some(text));
        length += 1;
    }
    Ok(&list[..length])
}

wasmill::transform!(Compute);
