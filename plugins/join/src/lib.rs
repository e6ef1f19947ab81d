//! Joins the records of a derivation's two inputs by key, within an interval of event time.
//!
//! Each record is stored, and is paired with the stored records of the other input. A pair is thus emitted once, by the
//! record that has the greater offset. A record that has found its partner in a "unique" input is not stored.

mod config;
mod input;
mod results;
mod run;
mod search;
mod store;
mod timer;

use config::{Config, Late};
use json::OnInvalid;
use results::Results;
use run::{Member, Position, Status};
use search::{Cursor, Found, Search};
use store::{Horizon, Id, MAX_JOIN_KEY, MAX_VALUE, Store};
use timer::Timer;
use wasmill::{Bulk, Output, Part, Record, Transform, bytes::equal, metric_add, state};

const CODE_UNUSABLE: u16 = 2;
const CODE_LATE: u16 = 3;
const CODE_NO_KEY: u16 = 4;
/// The broker pauses the derivation at this code, whatever the stage's on_error is.
const CODE_HOT_KEY: u16 = 5;
const CODE_REPEATED: u16 = 6;

/// The end of the year 9999. The broker's watermarks ignore greater timestamps.
const MAX_TIMESTAMP: i64 = 253_402_300_799_999;

/// The time of the timers that continue a search. They are due at once, before any partner can close.
const AT_ONCE: i64 = 0;

struct Join {
    config: Config,
    store: Store,
    results: Results,
    found: Found,
    /// Of `pair_with_open_run`.
    partners: Vec<Member>,
    /// For each run in `found`, whether a partner in it has had its first match.
    changed: Vec<bool>,
    /// Added to the metric "matched" in `finish`.
    matched: i64,
    buffer: Vec<u8>,
}

impl Transform for Join {
    const FIELDS: u32 = wasmill::KEY | wasmill::VALUE | wasmill::TIMESTAMP;

    fn new(config: &str) -> Result<Self, String> {
        let (store, found, partners, changed, buffer) = Default::default();
        let config = Config::new(config)?;
        let results = Results::new(&config.inputs);
        Ok(Join { results, config, store, found, partners, changed, matched: 0, buffer })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.is_timer() {
            match Timer::read(r.key().unwrap_or_default()) {
                (Timer::Close, id) => self.close(id, r.timestamp(), out),
                (Timer::Remove, id) => self.remove(id, r.timestamp(), out),
                (Timer::Search(cursor), id) => self.resume(id, cursor, out),
            }
        } else if let Some(Err((code, why))) = r.value().map(|value| self.accept(r, value, state::time(), out)) {
            self.config.on_invalid.refuse(code, &why, out);
        }
        self.finish();
    }
}

impl Bulk for Join {
    fn take(&mut self, r: &Record, time: i64, out: &mut Output) -> bool {
        if self.store.is_full() {
            self.store.finish();
        }
        matches!(r.value().map(|value| self.accept(r, value, time, out)), Some(Ok(true)))
    }

    fn finish(&mut self) {
        self.store.finish();
        if self.matched > 0 {
            metric_add("matched", std::mem::take(&mut self.matched));
        }
    }
}

impl Join {
    /// Reports whether the record is accepted and its search is complete.
    fn accept(&mut self, r: &Record, value: &[u8], now: i64, out: &mut Output) -> Result<bool, (u16, String)> {
        let side = self.config.inputs.iter().position(|input| equal(input.topic.as_bytes(), r.batch.topic()));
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
            return Ok(false);
        };
        if key.len() > MAX_JOIN_KEY || value.len() > MAX_VALUE {
            let why = format!("the join key is longer than {MAX_JOIN_KEY} bytes, or the value than {MAX_VALUE}");
            return Err((CODE_UNUSABLE, why));
        }
        let offset = r.offset().unwrap_or(r.index() as i64);
        let id = Id { key: &key, side, position: Position { at, offset } };
        let interval = self.config.interval;
        if let Some(why) = self.lateness(id, now) {
            self.refuse_late(why, now, out);
        } else if interval.unique == Some(side) && search::is_repeated(id, interval, &mut self.store) {
            self.refuse_repeated(side, out);
        } else {
            return Ok(self.add(id, value, out));
        }
        Ok(false)
    }

    /// The partners of the record may be gone, so "on_invalid" cannot drop it unnoticed.
    #[inline(never)]
    fn refuse_repeated(&self, side: usize, out: &mut Output) {
        let topic = &self.config.inputs[side].topic;
        let why = format!("{topic} has another record with this join key within the length of the interval");
        out.reject(
            CODE_REPEATED,
            &format!(r#"{why}; remove repetitions from that topic, or remove "unique" and replay"#),
        );
    }

    #[inline(never)]
    fn refuse_keyless(&mut self, side: usize, value: &[u8], at: i64, out: &mut Output) {
        if self.config.on_missing != OnInvalid::Keep {
            let input = &self.config.inputs[side];
            let why = format!("the join key of {}, {}, is missing or null", input.topic, input.key_name());
            return self.config.on_missing.refuse(CODE_NO_KEY, &why, out);
        }
        if self.config.outer[side] {
            self.results.emit(Part::Null, side, value, b"null", at, out);
        }
        metric_add("unmatched", 1);
    }

    /// Says why the results of a record would be incomplete or would contradict earlier ones, and what prevents that.
    fn lateness(&mut self, id: Id, now: i64) -> Option<&'static str> {
        let (interval, at) = (self.config.interval, id.position.at);
        if at >= now {
            return None;
        }
        let ((earliest, latest), horizon) = (interval.partners(id.side, at), self.store.horizon());
        if interval.max_lag.is_some_and(|lag| at < now - lag) || at < horizon.at {
            return Some(r#"it is more than "max_lag" behind; raise that"#);
        }
        if interval.closes(id.side, at) <= now || latest < horizon.end {
            return Some(r#"its interval is closed; raise "grace""#);
        }
        self.store
            .has_reported(id.opposite(earliest), latest)
            .then_some(r#"its partner was emitted as unmatched; raise "grace""#)
    }

    #[inline(never)]
    fn refuse_late(&self, why: &str, now: i64, out: &mut Output) {
        match &self.config.late {
            Late::Reject => {
                out.reject(CODE_LATE, &format!(r#"the record is late at stream time {now}: {why} or set "late""#));
            }
            Late::Drop => (),
            Late::Route(topic) => out.route(topic),
        }
        metric_add("late", 1);
    }

    /// Its result is that of `accept`.
    fn add(&mut self, id: Id, value: &[u8], out: &mut Output) -> bool {
        let (interval, at) = (self.config.interval, id.position.at);
        let search = Search::new(id, value, interval, &mut self.store);
        let Some((status, is_complete)) = self
            .pair_with_open_run(&search, id, value, out)
            .map(|status| (status, true))
            .or_else(|| self.begin_search(&search, id, value, out))
        else {
            return false;
        };
        if status == Status::Matched && is_complete && interval.unique == Some(1 - id.side) {
            return true;
        }
        let spread = is_complete.then(|| interval.spread()); // a further step needs a run with the record's id
        let run = self.store.add(id, status, value, spread);
        if status == Status::Unmatched && self.config.outer[id.side] {
            Timer::Close.set(run, interval.closes(id.side, at), &mut self.buffer);
        }
        if run.position == id.position {
            Timer::Remove.set(run, interval.expires(id.side, at), &mut self.buffer);
        }
        is_complete
    }

    /// Emits all pairs of a new record and returns its status, unless that needs `begin_search`. It copies no run.
    #[inline(always)]
    fn pair_with_open_run(&mut self, search: &Search, id: Id, value: &[u8], out: &mut Output) -> Option<Status> {
        let open = search.in_open_run(&mut self.store, &mut self.partners)?;
        match self.partners.len() as u64 {
            0 => return Some(Status::Unmatched),
            matches if matches > self.config.max_matches => return None,
            _ => self.matched += 1,
        }
        for partner in &self.partners {
            let at = id.position.at.max(partner.position.at);
            self.results.emit(Part::Bytes(id.key), id.side, value, partner.value(&open.bytes), at, out);
            if partner.status == Status::Unmatched {
                partner.set_matched(&mut open.bytes);
                (open.changed, self.matched) = (true, self.matched + 1);
            }
        }
        Some(Status::Matched)
    }

    /// Emits the first pairs of a new record. It returns the record's status and whether those were all, or `None` after a
    /// rejection.
    #[inline(never)]
    fn begin_search(&mut self, search: &Search, id: Id, value: &[u8], out: &mut Output) -> Option<(Status, bool)> {
        search.begin(&mut self.store, &mut self.found);
        let status = if self.found.partners.is_empty() { Status::Unmatched } else { Status::Matched };
        let is_complete = self.found.rest.is_none();
        self.pair(id, value, Status::Unmatched, out).then_some((status, is_complete))
    }

    fn resume(&mut self, id: Id, cursor: Cursor, out: &mut Output) {
        let mut stored = self.store.get(id).expect("a search ends before its record is removed");
        let own = stored.run.members().next().expect("a run has a record");
        let value = own.value(&stored.run.bytes);
        Search::new(id, value, self.config.interval, &mut self.store).step(cursor, &mut self.store, &mut self.found);
        let is_first_match = own.status == Status::Unmatched && !self.found.partners.is_empty();
        if self.pair(id, value, own.status, out) && is_first_match {
            own.set_matched(&mut stored.run.bytes);
            self.store.put(id, stored);
        }
    }

    /// Emits and forgets the pairs of one step, and sets a timer if there may be more. It returns false after a rejection.
    fn pair(&mut self, id: Id, value: &[u8], status: Status, out: &mut Output) -> bool {
        let found = &mut self.found;
        if found.matches > self.config.max_matches {
            let (topic, limit) = (&self.config.inputs[id.side].topic, self.config.max_matches);
            let at = id.position.at; // a later step runs in a timer, whose pause does not name the record
            let why = format!("a record of {topic} with timestamp {at} has more than {limit} partners with its key");
            out.reject(CODE_HOT_KEY, &format!(r#"{why}; raise "max_matches", or filter that key out and replay"#));
            *found = Found::default();
            return false;
        }
        if let Some(cursor) = found.rest {
            Timer::Search(cursor).set(id, AT_ONCE, &mut self.buffer);
        }
        self.matched += i64::from(status == Status::Unmatched && !found.partners.is_empty());
        self.changed.clear();
        self.changed.resize(found.runs.len(), false);
        for (partner, index) in found.partners.drain(..) {
            let (run, at) = (&mut found.runs[index].run, id.position.at.max(partner.position.at));
            self.results.emit(Part::Bytes(id.key), id.side, value, partner.value(&run.bytes), at, out);
            if partner.status == Status::Unmatched {
                partner.set_matched(&mut run.bytes);
                (self.changed[index], self.matched) = (true, self.matched + 1);
            }
        }
        for (stored, &changed) in found.runs.drain(..).zip(&self.changed) {
            if changed {
                self.store.put(id.opposite(0), stored);
            } else {
                self.store.recycle(stored.run);
            }
        }
        true
    }

    /// The settings may have changed since the timer was set for the time `due`.
    fn close(&mut self, id: Id, due: i64, out: &mut Output) {
        let Some(mut stored) = self.store.get(id).filter(|_| self.config.outer[id.side]) else { return };
        let interval = self.config.interval;
        let closes = |m: Member| (m.status == Status::Unmatched).then(|| interval.closes(id.side, m.position.at));
        if let Some(next) = stored.run.members().filter_map(closes).filter(|&at| at > due).min() {
            Timer::Close.set(id, next, &mut self.buffer);
        }
        let (is_due, mut reported) = (|m: Member| closes(m).is_some_and(|at| at <= due), 0);
        for member in stored.run.members().filter(|&member| is_due(member)) {
            self.results.emit(Part::Bytes(id.key), id.side, member.value(&stored.run.bytes), b"null", due, out);
            self.store.put_mark(id.with(member.position));
            reported += 1;
        }
        if reported > 0 {
            stored.run.set_reported(is_due);
            self.store.put(id, stored);
            metric_add("unmatched", reported);
        }
    }

    fn remove(&mut self, id: Id, due: i64, out: &mut Output) {
        let (interval, outer, stored) = (self.config.interval, self.config.outer[id.side], self.store.get(id));
        let last = stored.as_ref().and_then(|stored| stored.run.members().map(|member| member.position.at).max());
        let expires = interval.expires(id.side, last.unwrap_or(id.position.at));
        // The timers that close records of the run must fire first.
        let now = state::time();
        if expires > if outer { due } else { now } {
            return Timer::Remove.set(id, expires, &mut self.buffer);
        }
        self.store
            .raise_horizon(Horizon { end: now - interval.grace, at: interval.max_lag.map_or(0, |lag| now - lag) });
        // An earlier version of the plugin replaced a reported record with its mark.
        let Some(stored) = stored else { return self.store.delete_mark(id) };
        self.store.delete(id, &stored);
        let mut unmatched = 0;
        for member in stored.run.members() {
            match member.status {
                Status::Matched => (),
                Status::Reported => self.store.delete_mark(id.with(member.position)),
                Status::Unmatched => {
                    if outer {
                        // The settings have changed since the record arrived.
                        self.results.emit(
                            Part::Bytes(id.key),
                            id.side,
                            member.value(&stored.run.bytes),
                            b"null",
                            due,
                            out,
                        );
                    }
                    unmatched += 1;
                }
            }
        }
        if unmatched > 0 {
            metric_add("unmatched", unmatched);
        }
        self.store.recycle(stored.run);
    }
}

/// A pair does not fit the schema of either input.
#[unsafe(no_mangle)]
extern "C" fn wasmill_plain_outputs_v1() {}

wasmill::transform!(Join);
wasmill::bulk!();
