//! The totals of one group in one window. The stored value is the JSON that is emitted.

use crate::decimal;
use json::members;
use std::io::Write;

#[derive(Clone, Copy, Default)]
struct Stats {
    count: u64,
    sum: i128,
    min: i128,
    max: i128,
    /// The field was added to the configuration after the first record was counted.
    partial: bool,
}

pub struct Totals {
    /// Of the fields, quoted.
    names: Vec<Vec<u8>>,
    count: u64,
    stats: Vec<Stats>,
}

fn whole(text: &[u8]) -> u64 {
    text.iter().fold(0, |n, digit| n * 10 + u64::from(digit - b'0'))
}

impl Totals {
    pub fn new<'a>(fields: impl Iterator<Item = &'a str>) -> Self {
        let quoted = |field: &str| {
            let mut name = Vec::new();
            json::quote(field.as_bytes(), &mut name);
            name
        };
        let names: Vec<_> = fields.map(quoted).collect();
        Totals { stats: vec![Stats::default(); names.len()], names, count: 0 }
    }

    /// Reads what `write` wrote, possibly for other fields.
    pub fn read(&mut self, stored: Option<&[u8]>) {
        self.count = 0;
        self.stats.fill(Stats { partial: stored.is_some(), ..Stats::default() });
        let Some(stored) = stored else { return };
        each(stored, |name, value| match name {
            br#""count""# => self.count = whole(value),
            br#""fields""# => each(value, |field, stats| {
                if let Some(i) = self.names.iter().position(|name| name == field) {
                    self.stats[i].read(stats);
                }
            }),
            _ => (),
        });
    }

    /// Adds a record with these numbers, each with the index of its field. `None` if a sum overflows.
    pub fn add(&mut self, numbers: &[(usize, i128)]) -> Option<()> {
        self.count += 1;
        for &(field, n) in numbers {
            let s = &mut self.stats[field];
            (s.min, s.max) = if s.count == 0 { (n, n) } else { (s.min.min(n), s.max.max(n)) };
            (s.count, s.sum) = (s.count + 1, s.sum.checked_add(n).filter(|&sum| sum > i128::MIN)?);
        }
        Some(())
    }

    pub fn write(&self, window: Option<(i64, i64)>, to: &mut Vec<u8>) {
        to.clear();
        let _ = match window {
            Some((start, end)) => write!(to, r#"{{"start":{start},"end":{end},"count":{}"#, self.count),
            None => write!(to, r#"{{"count":{}"#, self.count),
        }; // a Vec takes every write
        for (i, (name, stats)) in self.names.iter().zip(&self.stats).enumerate() {
            to.extend_from_slice(if i == 0 { br#","fields":{"# } else { b"," });
            to.extend_from_slice(name);
            to.push(b':');
            stats.write(to);
        }
        to.extend_from_slice(if self.names.is_empty() { b"}" } else { b"}}" });
    }
}

fn each(object: &[u8], mut visit: impl FnMut(&[u8], &[u8])) {
    members(object, |m| visit(&object[m.key], &object[m.value]))
        .expect("the state is not from this plugin; reset the derivation");
}

impl Stats {
    fn read(&mut self, stored: &[u8]) {
        self.partial = false;
        each(stored, |name, value| match name {
            br#""count""# => self.count = whole(value),
            br#""sum""# => self.sum = decimal::parse(value).unwrap_or(0),
            br#""min""# => self.min = decimal::parse(value).unwrap_or(0),
            br#""max""# => self.max = decimal::parse(value).unwrap_or(0),
            br#""partial""# => self.partial = true,
            _ => (),
        });
    }

    fn write(&self, to: &mut Vec<u8>) {
        let _ = write!(to, r#"{{"count":{}"#, self.count);
        if self.count > 0 {
            for (name, n) in
                [("sum", self.sum), ("min", self.min), ("max", self.max), ("avg", self.sum / i128::from(self.count))]
            {
                let _ = write!(to, r#","{name}":"#);
                decimal::write(n, to);
            }
        }
        if self.partial {
            to.extend_from_slice(br#","partial":true"#);
        }
        to.push(b'}');
    }
}
