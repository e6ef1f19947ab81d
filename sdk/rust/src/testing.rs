//! Runs transforms natively and without a broker, so that `cargo test` and a debugger are all that they need:
//!
//! ```
//! # use wasmill::{Output, Record, Transform};
//! # struct Filter(String);
//! # impl Transform for Filter {
//! #     fn new(_: &str) -> Result<Self, String> {
//! #         wasmill::config("prefix").map(Filter).ok_or("the configuration needs a \"prefix\"".to_string())
//! #     }
//! #     fn record(&mut self, r: &Record, out: &mut Output) {
//! #         if r.key().unwrap_or_default().starts_with(self.0.as_bytes()) {
//! #             out.keep();
//! #         }
//! #     }
//! # }
//! use wasmill::testing::{Input, Runner, Verdict};
//!
//! let mut filter = Runner::<Filter>::new(r#"{"prefix":"eu-"}"#).unwrap();
//! let got = filter.run([Input::new("eu-1", "a"), Input::new("us-1", "b")]);
//! assert_eq!(got.verdicts, [Verdict::Kept, Verdict::Dropped]);
//!
//! assert!(Runner::<Filter>::new("{}").is_err());
//! ```
//!
//! Records go through the same encoding as in a broker. A transform that breaks the rules of the ABI fails the test.

use crate::batch::{i64_at, u32_at, Headers};
use crate::fields::{Fields, Frame, NewFrame};
use crate::{json, Batch, Level, Output, Place, Transform, HEADERS, KEY, NULL, TIMESTAMP, VALUE};
use alloc::{borrow::ToOwned, string::String, vec, vec::Vec};
use core::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

type Bytes = Vec<u8>;

/// A record that goes in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Input {
    /// `None` is null.
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    pub headers: Vec<(Bytes, Option<Bytes>)>,
    /// Milliseconds since 1970.
    pub timestamp: i64,
    /// Not seen in a write pipeline, where it is not known yet.
    pub offset: i64,
}

impl Input {
    pub fn new(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Input { key: Some(key.as_ref().to_owned()), value: Some(value.as_ref().to_owned()), ..Default::default() }
    }

    pub fn value(value: impl AsRef<[u8]>) -> Self {
        Input { value: Some(value.as_ref().to_owned()), ..Default::default() }
    }

    /// A record for an `Each`, whose value has these fields.
    pub fn fields(value: &impl Fields) -> Self {
        Input::value(NewFrame::default().of(value))
    }

    /// The fields of a record that an `Each` has passed on.
    pub fn to_fields<T: Fields>(&self) -> T {
        let mut value = T::empty();
        value.read(Frame(self.value.as_ref().expect("the record has a value")), 0);
        value
    }

    /// Adds a header.
    pub fn header(mut self, name: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        self.headers.push((name.as_ref().to_owned(), Some(value.as_ref().to_owned())));
        self
    }
}

/// What became of a record in its own topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Kept,
    Changed,
    /// It is only in other topics.
    Routed,
    Dropped,
    Rejected {
        code: u16,
        message: String,
    },
}

/// A record that comes out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    /// The place of the record that it was made of.
    pub index: usize,
    pub topic: String,
    /// `None`: the key decides.
    pub partition: Option<i32>,
    /// The record; its offset means nothing.
    pub record: Input,
}

/// What a transform made of a batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outcome {
    pub verdicts: Vec<Verdict>,
    pub written: Vec<Written>,
}

/// One instance of a transform, with what the broker offers to it.
pub struct Runner<T> {
    transform: T,
    output: Output,
    /// What is being processed.
    pub topic: String,
    pub partition: i32,
    pub place: Place,
    pub broker: Broker,
}

/// The broker's functions as they are set up for a test, and what the transform has done with them.
#[derive(Clone, Debug, Default)]
pub struct Broker {
    pub config: String,
    /// Milliseconds since 1970.
    pub now: i64,
    /// Of the random numbers.
    pub seed: u64,
    /// The producer, such as "User:alice". Leave it empty to test a view or derivation.
    pub principal: String,
    pub logs: Vec<(Level, String)>,
    pub metrics: BTreeMap<String, i64>,
    pub store: Store,
    /// The rows of each lookup table, by key.
    pub tables: BTreeMap<String, BTreeMap<Bytes, Bytes>>,
}

/// The state of a stage in a test.
#[derive(Clone, Debug, Default)]
pub struct Store {
    /// Stream time; `None` before the first record.
    pub time: Option<i64>,
    /// Values, each with the time at which it expires.
    pub values: BTreeMap<Bytes, (Bytes, Option<i64>)>,
    pub timers: BTreeSet<(i64, Bytes)>,
}

std::thread_local! {
    /// That of the transform which this thread is calling.
    static BROKER: RefCell<Broker> = RefCell::default();
}

impl Broker {
    /// Creates or replaces a lookup table with rows, each a key and a value.
    pub fn set_table(&mut self, name: &str, rows: impl IntoIterator<Item = (impl AsRef<[u8]>, impl AsRef<[u8]>)>) {
        let rows = rows.into_iter().map(|(key, value)| (key.as_ref().to_owned(), value.as_ref().to_owned()));
        self.tables.insert(name.into(), rows.collect());
    }

    /// Lets the functions of `host` reach this broker while f runs.
    fn during<R>(&mut self, f: impl FnOnce() -> R) -> R {
        BROKER.with(|b| core::mem::swap(&mut *b.borrow_mut(), self));
        let result = f();
        BROKER.with(|b| core::mem::swap(&mut *b.borrow_mut(), self));
        result
    }
}

impl<T: Transform> Runner<T> {
    /// Configures a transform with a JSON object. The error is why it refuses that.
    pub fn new(config: &str) -> Result<Self, String> {
        let mut broker = Broker { config: config.into(), seed: 1, ..Default::default() };
        let transform = broker.during(|| T::new(config))?;
        Ok(Runner { transform, output: Output::new(), topic: "test".into(), partition: 0, place: Place::Write, broker })
    }

    /// Takes a batch through the transform.
    pub fn run(&mut self, records: impl AsRef<[Input]>) -> Outcome {
        self.call(records.as_ref(), false)
    }

    /// Runs a transform that uses `state` as a derivation does: record by record, each followed by the timers that are
    /// due. Returns what it writes.
    pub fn run_stateful(&mut self, records: impl AsRef<[Input]>) -> Vec<Written> {
        self.place = Place::Derivation;
        let mut written = Vec::new();
        for (index, r) in records.as_ref().iter().enumerate() {
            self.step(r.clone(), false, index, &mut written);
            while let Some(due) = self.broker.store.timers.iter().next().filter(|t| Some(t.0) <= self.broker.store.time).cloned() {
                self.broker.store.timers.remove(&due);
                self.step(Input { key: Some(due.1), timestamp: due.0, offset: -1, ..Default::default() }, true, index, &mut written);
            }
        }
        written
    }

    fn step(&mut self, r: Input, timer: bool, index: usize, written: &mut Vec<Written>) {
        let before = self.broker.store.clone();
        self.broker.store.time = before.time.max(Some(r.timestamp));
        let got = self.call(&[r], timer);
        if matches!(got.verdicts[0], Verdict::Rejected { .. }) {
            self.broker.store = before;
        }
        written.extend(got.written.into_iter().map(|w| Written { index, ..w }));
    }

    fn call(&mut self, records: &[Input], timer: bool) -> Outcome {
        let input = self.encode(records, timer);
        let (transform, output) = (&mut self.transform, &mut self.output);
        self.broker.during(|| crate::run(transform, Batch::new(&input), output));
        self.outcome(records)
    }

    /// Writes a batch as a broker does.
    fn encode(&self, records: &[Input], timer: bool) -> Bytes {
        let fields = self.transform.fields() | if timer { KEY | TIMESTAMP } else { 0 };
        let mut b = vec![0; 48 + 48 * records.len()];
        let (header, topic) = ([48, 48, records.len() as u32, fields, self.partition as u32, self.place as u32], b.len() as u32);
        header.iter().enumerate().for_each(|(i, v)| put(&mut b, 4 * i, *v));
        b[24..32].copy_from_slice(&self.broker.now.to_le_bytes());
        put(&mut b, 32, topic);
        put(&mut b, 36, self.topic.len() as u32);
        b.extend_from_slice(self.topic.as_bytes());
        for (i, r) in records.iter().enumerate() {
            let at = 48 + 48 * i;
            part(&mut b, at, r.key.as_deref().filter(|_| fields & KEY != 0));
            part(&mut b, at + 8, r.value.as_deref().filter(|_| fields & VALUE != 0));
            let headers = encode_headers(&r.headers);
            part(&mut b, at + 16, Some(&headers[..]).filter(|_| fields & HEADERS != 0));
            if fields & HEADERS != 0 {
                put(&mut b, at + 24, r.headers.len() as u32);
            }
            if fields & TIMESTAMP != 0 {
                b[at + 32..at + 40].copy_from_slice(&r.timestamp.to_le_bytes());
            }
            put(&mut b, at + 28, timer.into());
            let offset = if self.place == Place::Write { -1 } else { r.offset };
            b[at + 40..at + 48].copy_from_slice(&offset.to_le_bytes());
        }
        b
    }

    /// Reads the decisions, and holds them to the rules.
    fn outcome(&self, records: &[Input]) -> Outcome {
        let mut done = Outcome { verdicts: vec![Verdict::Dropped; records.len()], written: Vec::new() };
        let mut decisions = vec![0; records.len()];
        for a in self.output.actions() {
            let a = &a[..];
            let (kind, index) = (a[0], u32_at(a, 4) as usize);
            decisions[index] += 1;
            let verdict = &mut done.verdicts[index];
            assert!(!matches!(verdict, Verdict::Rejected { .. }) && (kind != 4 || decisions[index] == 1), "record {index} is rejected, and something else too");
            assert!(kind != 1 || *verdict != Verdict::Kept, "record {index} is kept twice");
            if kind == 4 {
                let message = String::from_utf8_lossy(self.bytes(a, 56)).into_owned();
                *verdict = Verdict::Rejected { code: u16::from_le_bytes([a[2], a[3]]), message };
                continue;
            }
            let written = self.written(a, &records[index]);
            let here = written.topic == self.topic && written.partition.map_or(true, |p| p == self.partition);
            assert!(kind != 2 || !here, "record {index} is routed to where it is");
            let unchanged = a[1] & 32 != 0 && Input { offset: 0, ..records[index].clone() } == written.record;
            match verdict {
                _ if kind == 1 || here && unchanged => *verdict = Verdict::Kept,
                Verdict::Dropped | Verdict::Routed if here => *verdict = Verdict::Changed,
                Verdict::Dropped => *verdict = Verdict::Routed,
                _ => (),
            }
            done.written.push(written);
        }
        done
    }

    /// The bytes whose address and length are at a place of an action.
    fn bytes(&self, action: &[u8], at: usize) -> &[u8] {
        self.output.bytes_at(u32_at(action, at), u32_at(action, at + 4))
    }

    /// The record that an action leaves behind.
    fn written(&self, a: &[u8], of: &Input) -> Written {
        let flags = if a[0] == 3 { a[1] } else { a[1] | 4 | 8 | 16 };
        let part = |at, flag, inherited: &Option<Bytes>| match u32_at(a, at + 4) {
            _ if flags & flag != 0 => inherited.clone(),
            NULL => None,
            _ => Some(self.bytes(a, at).to_owned()),
        };
        let topic = String::from_utf8_lossy(self.bytes(a, 8)).into_owned();
        let headers = Headers { rest: self.bytes(a, 36) };
        Written {
            index: u32_at(a, 4) as usize,
            topic: if topic.is_empty() { self.topic.clone() } else { topic },
            partition: (flags & 1 != 0).then(|| u32_at(a, 16) as i32),
            record: Input {
                key: part(20, 4, &of.key),
                value: part(28, 8, &of.value),
                headers: if flags & 16 != 0 { of.headers.clone() } else { headers.map(|(k, v)| (k.to_owned(), v.map(<[u8]>::to_owned))).collect() },
                timestamp: if flags & 2 != 0 { i64_at(a, 48) } else { of.timestamp },
                offset: 0,
            },
        }
    }
}

fn put(b: &mut [u8], at: usize, v: u32) {
    b[at..at + 4].copy_from_slice(&v.to_le_bytes());
}

/// Appends a part of a record, and notes where it is.
fn part(b: &mut Bytes, at: usize, bytes: Option<&[u8]>) {
    let end = b.len() as u32;
    put(b, at, if bytes.map_or(true, <[u8]>::is_empty) { 0 } else { end });
    put(b, at + 4, bytes.map_or(NULL, |v| v.len() as u32));
    b.extend_from_slice(bytes.unwrap_or_default());
}

fn encode_headers(headers: &[(Bytes, Option<Bytes>)]) -> Bytes {
    let mut b = Vec::new();
    for (name, value) in headers {
        b.extend_from_slice(&(name.len() as u32).to_le_bytes());
        b.extend_from_slice(&value.as_ref().map_or(NULL, |v| v.len() as u32).to_le_bytes());
        b.extend_from_slice(name);
        b.extend_from_slice(value.as_deref().unwrap_or_default());
    }
    b
}

/// The broker's functions, as `BROKER` answers them.
pub(crate) mod host {
    use super::*;

    fn with<R>(f: impl FnOnce(&mut Broker) -> R) -> R {
        BROKER.with(|b| f(&mut b.borrow_mut()))
    }

    pub fn log(level: Level, message: &str) {
        with(|b| b.logs.push((level, message.into())));
    }

    pub fn config_get(key: &str, buf: &mut [u8]) -> i32 {
        let mut found = None;
        with(|b| {
            let config = b.config.as_bytes();
            let valid = json::members(config, |m| {
                if json::text(&config[m.key]) == key.as_bytes() {
                    found = Some(json::text(&config[m.value]).into_owned());
                }
            });
            valid.unwrap_or_else(|e| panic!("the configuration is no JSON object: {e}"));
        });
        let Some(text) = found else { return -1 };
        if let Some(room) = buf.get_mut(..text.len()) {
            room.copy_from_slice(&text);
        }
        text.len() as i32
    }

    pub fn metric_add(name: &str, delta: i64) {
        with(|b| *b.metrics.entry(name.into()).or_default() += delta);
    }

    pub fn principal(buf: &mut [u8]) -> i32 {
        with(|b| {
            if let Some(room) = buf.get_mut(..b.principal.len()) {
                room.copy_from_slice(b.principal.as_bytes());
            }
            b.principal.len() as i32
        })
    }

    pub fn now() -> i64 {
        with(|b| b.now)
    }

    pub fn random(buf: &mut [u8]) {
        with(|b| {
            for byte in buf {
                b.seed = b.seed.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
                *byte = (b.seed >> 56) as u8;
            }
        });
    }
}

/// The functions of `state`, on the store of `BROKER`.
pub(crate) mod store {
    use super::*;

    fn with<R>(f: impl FnOnce(&mut Store, i64) -> R) -> R {
        BROKER.with(|b| {
            let store = &mut b.borrow_mut().store;
            let time = store.time.expect("use Runner::run_stateful: state exists only while a derivation processes a record");
            store.values.retain(|_, (_, expires)| expires.map_or(true, |at| at > time));
            f(store, time)
        })
    }

    fn give(found: Option<Bytes>, buf: &mut Bytes) -> i32 {
        let Some(found) = found else { return -1 };
        if found.len() <= buf.capacity() {
            buf.extend_from_slice(&found);
        }
        found.len() as i32
    }

    pub fn get(key: &[u8], buf: &mut Bytes) -> i32 {
        give(with(|s, _| s.values.get(key).map(|v| v.0.clone())), buf)
    }

    pub fn put(key: &[u8], value: &[u8], ttl_ms: i64) {
        assert!(key.len() <= crate::state::MAX_KEY && value.len() <= crate::state::MAX_VALUE && ttl_ms >= 0, "over a limit of the store");
        with(|s, time| s.values.insert(key.into(), (value.into(), (ttl_ms > 0).then(|| time.saturating_add(ttl_ms)))));
    }

    pub fn delete(key: &[u8]) {
        with(|s, _| s.values.remove(key));
    }

    pub fn range(from: &[u8], to: &[u8], buf: &mut Bytes) -> i32 {
        let found = with(|s, _| {
            let (key, value) = s.values.range(from.to_vec()..).next().filter(|(key, _)| to.is_empty() || key[..] < *to)?;
            Some([&(key.len() as u32).to_le_bytes()[..], key, &value.0].concat())
        });
        give(found, buf)
    }

    pub fn time() -> i64 {
        with(|_, time| time)
    }

    pub fn set_timer(key: &[u8], at: i64) {
        with(|s, _| s.timers.insert((at, key.into())));
    }

    pub fn delete_timer(key: &[u8], at: i64) {
        with(|s, _| s.timers.remove(&(at, key.into())));
    }
}

/// The function of `table`, on the tables of `BROKER`.
pub(crate) mod tables {
    use super::*;

    pub fn get(table: &str, key: &[u8], row: &mut Bytes) -> Option<usize> {
        BROKER.with(|b| {
            let broker = b.borrow();
            let rows = broker.tables.get(table).unwrap_or_else(|| panic!("there is no table {table:?}; use Broker::set_table"));
            let found = rows.get(key)?;
            if found.len() <= row.capacity() {
                row.extend_from_slice(found);
            }
            Some(found.len())
        })
    }
}
