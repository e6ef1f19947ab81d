//! Evaluates conditions for tombstones.
//!
//! A tombstone must reach every topic that earlier records with its key reached, but it lacks the value, and often the
//! headers, that selected those records. Tests of the missing parts are unknown, as in SQL's three-valued logic.

use crate::scope::Facts;
use crate::{Conditions, Expr, Subject, Test, Truth};
use json::Settings;
use wasmill::Record;

impl Conditions {
    /// Reads the "tombstones" setting.
    pub fn new(settings: &mut Settings) -> Result<Self, String> {
        let keep_tombstones = settings.choice("tombstones", &[("keep", true), ("evaluate", false)])?;
        Ok(Conditions { keep_tombstones, ..Default::default() })
    }

    /// Whether the record must be evaluated with `for_tombstone` instead of `first`.
    #[inline(always)]
    pub fn is_tombstone(&self, r: &Record) -> bool {
        self.detect_tombstones && r.value().is_none()
    }

    /// Evaluates the condition with this index for a tombstone.
    #[cold]
    #[inline(never)]
    pub fn for_tombstone(&mut self, index: usize, r: &Record) -> Truth {
        self.scope.scratch.begin(&[]);
        evaluate(&self.all[index], &Facts::new(r, &[], &[], &self.scope.scratch))
    }
}

fn evaluate<'a>(e: &'a Expr, facts: &Facts<'a>) -> Truth {
    match e {
        Expr::Any(list) => list.iter().map(|e| evaluate(e, facts)).fold(Truth::False, Truth::max),
        Expr::All(list) => list.iter().map(|e| evaluate(e, facts)).fold(Truth::True, Truth::min),
        Expr::Not(e) => match evaluate(e, facts) {
            Truth::False => Truth::True,
            Truth::Unknown => Truth::Unknown,
            Truth::True => Truth::False,
        },
        Expr::Test(Subject::Value, Test::Exists) => Truth::False,
        Expr::Test(Subject::Value | Subject::Field(_), _) => Truth::Unknown,
        Expr::Test(Subject::Header(name), _) if facts.record.header(name).is_none() => Truth::Unknown,
        Expr::Computed(c) if c.parts & (wasmill::VALUE | wasmill::HEADERS) != 0 => Truth::Unknown,
        Expr::Test(..) | Expr::Computed(_) => match (facts.evaluate(e), facts.scratch.fault.take()) {
            (_, Some(_)) => Truth::Unknown,
            (holds, None) => holds.into(),
        },
    }
}
