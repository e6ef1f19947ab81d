//! Joins the records of a derivation's two inputs by key, within an interval of event time.
//!
//! Each record is stored, and is paired with the stored records of the other input. A pair is thus emitted once, by the
//! record that has the greater offset.

mod config;
mod input;
mod store;
mod timer;

use config::{Config, Late};
use json::OnInvalid;
use store::{Id, Position, Store, MAX_JOIN_KEY, MAX_VALUE};
use timer::{Search, Timer};
use wasmill::{metric_add, state, Emission, Output, Part, Record, Transform};

const CODE_UNUSABLE: u16 = 2;
const CODE_LATE: u16 = 3;
const CODE_NO_KEY: u16 = 4;
/// The broker pauses the derivation at this code, whatever the stage's on_error is.
const CODE_HOT_KEY: u16 = 5;

/// The end of the year 9999. The broker's watermarks ignore greater timestamps.
const MAX_TIMESTAMP: i64 = 253_402_300_799_999;

/// One call visits at most this many partners, and ends its search after reading or emitting this many bytes.
const STEP_RECORDS: usize = 256;
const STEP_BYTES: usize = 2 << 20;
/// The time of the timers that continue a search. They are due at once, before any partner can close.
const AT_ONCE: i64 = 0;

struct Join {
    config: Config,
    store: Store,
    buffer: Vec<u8>,
}

/// The result of one step of a search.
struct Step {
    found: bool,
    /// The partners for which this was the first match.
    newly_matched: i64,
}

impl Transform for Join {
    const FIELDS: u32 = wasmill::KEY | wasmill::VALUE | wasmill::TIMESTAMP;

    fn new(config: &str) -> Result<Self, String> {
        Ok(Join { config: Config::new(config)?, store: Store::default(), buffer: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.is_timer() {
            return match Timer::read(r.key().unwrap_or_default()) {
                (Timer::Close, id) => self.close(id, r.timestamp(), out),
                (Timer::Remove, id) => self.remove(id, r.timestamp(), out),
                (Timer::Search(search), id) => self.resume(id, search, out),
            };
        }
        let Some(value) = r.value() else { return };
        if let Err((code, why)) = self.accept(r, value, out) {
            self.config.on_invalid.refuse(code, &why, out);
        }
    }
}

impl Join {
    fn accept(&mut self, r: &Record, value: &[u8], out: &mut Output) -> Result<(), (u16, String)> {
        let side = self.config.inputs.iter().position(|input| input.topic.as_bytes() == r.batch.topic());
        let side = side.expect("the record is from neither input");
        let key = self.config.inputs[side].key(r, value)?;
        let at = r.timestamp();
        if !(0..=MAX_TIMESTAMP).contains(&at) {
            return Err((
                CODE_UNUSABLE,
                "the timestamp is not in the years 1970 to 9999; it must be in milliseconds".into(),
            ));
        }
        let Some(key) = key else {
            self.refuse_keyless(side, value, at, out);
            return Ok(());
        };
        if key.len() > MAX_JOIN_KEY || value.len() > MAX_VALUE {
            let why = format!("the join key is longer than {MAX_JOIN_KEY} bytes, or the value than {MAX_VALUE}");
            return Err((CODE_UNUSABLE, why));
        }
        let offset = r.offset().unwrap_or(r.index() as i64);
        let id = Id { key: &key, side, position: Position { at, offset } };
        match self.lateness(id) {
            Some(why) => self.refuse_late(why, out),
            None => self.add(id, value, out),
        }
        Ok(())
    }

    #[inline(never)]
    fn refuse_keyless(&mut self, side: usize, value: &[u8], at: i64, out: &mut Output) {
        if self.config.on_missing != OnInvalid::Keep {
            let input = &self.config.inputs[side];
            let why = format!("the join key of {}, {}, is missing or null", input.topic, input.key_name());
            return self.config.on_missing.refuse(CODE_NO_KEY, &why, out);
        }
        if self.config.outer[side] {
            self.emit(Part::Null, side, value, b"null", at, out);
        }
        metric_add("unmatched", 1);
    }

    /// Says why the results of a record would be incomplete or would contradict earlier ones.
    fn lateness(&mut self, id: Id) -> Option<&'static str> {
        let (interval, at, now) = (self.config.interval, id.position.at, state::time());
        if at >= now {
            return None;
        }
        let (earliest, latest) = interval.partners(id.side, at);
        if interval.closes(id.side, at) <= now || latest < self.store.horizon() {
            return Some("its interval is closed");
        }
        self.store.has_reported(id.opposite(earliest), latest).then_some("its partner was emitted as unmatched")
    }

    #[inline(never)]
    fn refuse_late(&self, why: &str, out: &mut Output) {
        match &self.config.late {
            Late::Reject => {
                let (now, remedy) = (state::time(), r#"raise "grace" or set "late""#);
                out.reject(CODE_LATE, &format!("the record is late at stream time {now}: {why}; {remedy}"));
            }
            Late::Drop => (),
            Late::Route(topic) => out.route(topic),
        }
        metric_add("late", 1);
    }

    fn add(&mut self, id: Id, value: &[u8], out: &mut Output) {
        let (interval, at) = (self.config.interval, id.position.at);
        let search = Search { next: id.opposite(interval.partners(id.side, at).0).position, matches: 0 };
        let Some(step) = self.search(id, value, search, out) else { return };
        self.store.put(id, step.found, value);
        if !step.found && self.config.outer[id.side] {
            Timer::Close.set(id, interval.closes(id.side, at), &mut self.buffer);
        }
        Timer::Remove.set(id, interval.expires(at), &mut self.buffer);
        if step.found {
            metric_add("matched", step.newly_matched + 1);
        }
    }

    fn resume(&mut self, id: Id, search: Search, out: &mut Output) {
        let stored = self.store.get(id).expect("a search ends before its record is removed");
        if let Some(step) = self.search(id, stored.value(), search, out) {
            metric_add("matched", step.newly_matched);
        }
    }

    /// Emits the next pairs of a record, and sets a timer if there are more. It returns `None` after a rejection.
    fn search(&mut self, id: Id, value: &[u8], mut search: Search, out: &mut Output) -> Option<Step> {
        let latest = self.config.interval.partners(id.side, id.position.at).1;
        let (mut partners, mut visited, mut bytes) = (Vec::new(), 0, 0);
        while let Some((position, stored)) = self.store.first(Id { position: search.next, ..id.opposite(0) }, latest) {
            if visited == STEP_RECORDS || bytes >= STEP_BYTES {
                Timer::Search(search).set(id, AT_ONCE, &mut self.buffer);
                break;
            }
            (visited, bytes) = (visited + 1, bytes + 2 * id.key.len() + value.len() + stored.value().len());
            search.next = Position { offset: position.offset + 1, ..position };
            if position.offset < id.position.offset {
                search.matches += 1;
                partners.push((position, stored));
            }
        }
        if search.matches > self.config.max_matches {
            let (topic, limit) = (&self.config.inputs[id.side].topic, self.config.max_matches);
            let why = format!("a record of {topic} has more than {limit} partners with its key");
            out.reject(CODE_HOT_KEY, &format!(r#"{why}; raise "max_matches", or filter that key out and replay"#));
            return None;
        }
        let mut step = Step { found: !partners.is_empty(), newly_matched: 0 };
        for (position, stored) in partners {
            self.emit(Part::Bytes(id.key), id.side, value, stored.value(), id.position.at.max(position.at), out);
            if !stored.is_matched() {
                self.store.put(Id { position, ..id.opposite(0) }, true, stored.value());
                step.newly_matched += 1;
            }
        }
        Some(step)
    }

    /// The settings may have changed since the timer was set for the time `due`.
    fn close(&mut self, id: Id, due: i64, out: &mut Output) {
        let closes = self.config.interval.closes(id.side, id.position.at);
        if closes > due {
            return Timer::Close.set(id, closes, &mut self.buffer);
        }
        if let Some(stored) = self.store.get(id).filter(|stored| !stored.is_matched() && self.config.outer[id.side]) {
            self.emit(Part::Bytes(id.key), id.side, stored.value(), b"null", due, out);
            self.store.mark_reported(id);
            metric_add("unmatched", 1);
        }
    }

    fn remove(&mut self, id: Id, due: i64, out: &mut Output) {
        let interval = self.config.interval;
        if interval.expires(id.position.at) > due {
            return Timer::Remove.set(id, interval.expires(id.position.at), &mut self.buffer);
        }
        self.store.raise_horizon(state::time() - interval.grace);
        let Some(stored) = self.store.get(id) else { return self.store.delete_mark(id) };
        self.store.delete(id);
        if !stored.is_matched() {
            if self.config.outer[id.side] {
                // The settings have changed since the record arrived.
                self.emit(Part::Bytes(id.key), id.side, stored.value(), b"null", due, out);
            }
            metric_add("unmatched", 1);
        }
    }

    /// Emits the value of one side and that of the other, in the order of the inputs.
    fn emit(&mut self, key: Part, side: usize, own: &[u8], other: &[u8], at: i64, out: &mut Output) {
        let values = if side == 0 { [own, other] } else { [other, own] };
        self.buffer.clear();
        for ((input, value), separator) in self.config.inputs.iter().zip(values).zip(*b"{,") {
            self.buffer.push(separator);
            self.buffer.extend_from_slice(&input.member);
            self.buffer.extend_from_slice(value.strip_prefix(b"\xef\xbb\xbf").unwrap_or(value).trim_ascii());
        }
        self.buffer.push(b'}');
        let (value, headers) = (Part::Bytes(&self.buffer), Some(&[][..]));
        out.emit(&Emission { key, value, headers, timestamp: Some(at), ..Default::default() });
    }
}

/// A pair does not fit the schema of either input.
#[no_mangle]
extern "C" fn wasmill_plain_outputs_v1() {}

wasmill::transform!(Join);
