//! Counts matches per path, so that a path that hides nothing shows up as a metric that stays at zero.

use crate::Field;
use wasmill::Record;

/// The broker ignores longer metric names.
const MAX_NAME_BYTES: usize = 64;

pub struct MatchCounters {
    names: Vec<String>,
    counts: Vec<i64>,
}

impl MatchCounters {
    /// Creates a metric for each field, such as `matches_users_mail`.
    pub fn new(fields: &[Field]) -> Self {
        let mut names = Vec::new();
        for (index, field) in fields.iter().enumerate() {
            let words = field.text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
            let mut name = words.fold("matches".to_string(), |name, word| name + "_" + &word.to_ascii_lowercase());
            name.truncate(MAX_NAME_BYTES - "_999".len());
            if names.contains(&name) {
                name = format!("{name}_{index}");
            }
            wasmill::metric_add(&name, 0);
            names.push(name);
        }
        MatchCounters { names, counts: vec![0; fields.len()] }
    }

    #[inline(always)]
    pub fn add(&mut self, field: usize) {
        self.counts[field] += 1;
    }

    /// Reports the counts after the last record of a batch.
    #[inline(always)]
    pub fn finish(&mut self, r: &Record) {
        if r.index() + 1 == r.batch.len() {
            self.report();
        }
    }

    #[inline(never)]
    fn report(&mut self) {
        for (name, count) in self.names.iter().zip(&mut self.counts).filter(|(_, count)| **count > 0) {
            wasmill::metric_add(name, std::mem::take(count));
        }
    }
}
