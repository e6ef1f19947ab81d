//! Expressions on records, such as `value.price * 0.908`, and conditions, such as `value.size >= 1000 and not key
//! startsWith 'test-'`. docs/ready-made.md describes the language. The broker finds the operands of an expression itself,
//! in core/stream/builtin, and must agree with the lexer.

mod calls;
mod comparisons;
mod decimal;
mod eval;
mod functions;
mod key;
mod lexer;
mod numeral;
mod operands;
mod parser;
mod relation;
mod scope;
mod short;
mod term;
mod text;
mod time;
mod tombstone;
mod value;
mod write;

pub use scope::{CODE_FAULT, Expression, Facts, Failure, MAX_BYTES, Reads, Scope, TOO_LARGE};

use json::Found;
use pattern::Pattern;
use relation::Comparison;
use std::cmp::Ordering;
use std::ops::Range;
use wasmill::Record;

/// The result of a test that may lack a value, or be unable to compare it. In this order, `and` is the minimum and `or` is
/// the maximum.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Truth {
    False,
    Unknown,
    True,
}

impl From<bool> for Truth {
    #[inline(always)]
    fn from(holds: bool) -> Self {
        if holds { Truth::True } else { Truth::False }
    }
}

/// A condition, or a part of one.
#[repr(u32)] // see `Term`
enum Expr {
    Any(Vec<Expr>),
    All(Vec<Expr>),
    Not(Box<Expr>),
    Test(Subject, Test),
    Computed(Box<Comparison>),
}

/// What a test looks at.
#[derive(Clone, Debug, PartialEq)]
#[repr(u32)]
enum Subject {
    Field(usize), // of the JSON value, by its number among the paths of all conditions
    Value,
    Key,
    Header(Vec<u8>),
    Topic,
    Partition,
    Timestamp,
}

#[repr(u32)]
enum Test {
    Exists,
    In(Vec<Literal>),
    /// Which outcomes of a comparison pass.
    Compare(&'static [Ordering], Literal),
    /// A faster form of the inner test, which a JSON number of up to 16 digits passes if it is in the range.
    Whole(Range<u64>, Box<Test>),
    Contains(Literal),
    StartsWith(Vec<u8>),
    EndsWith(Vec<u8>),
    Matches(Box<Pattern>),
}

#[derive(Clone, Debug, PartialEq)]
enum Literal {
    Null,
    Bool(bool),
    Number(Vec<u8>),
    String(Vec<u8>),
}

/// Conditions that are tried on the same records. The fields that all of them need are found in one pass.
#[derive(Default)]
pub struct Conditions {
    all: Vec<Expr>,
    scope: Scope,
    parts: u32,
    computes: bool, // a condition has an Expr::Computed
    keep_tombstones: bool,
    detect_tombstones: bool, // they are kept, and a condition can be unknown for them
}

impl Conditions {
    /// Reads the condition that comes next. The error says what is wrong, and at which character.
    pub fn add(&mut self, text: &str) -> Result<(), String> {
        let (expr, parts, computes) = parser::condition(text, &mut self.scope.names)?;
        self.all.push(expr);
        self.parts |= parts;
        self.computes |= computes;
        if self.keep_tombstones && parts & (wasmill::VALUE | wasmill::HEADERS) != 0 {
            self.detect_tombstones = true;
            self.parts |= wasmill::VALUE; // a value that is not requested looks null
        }
        self.scope.prepare();
        Ok(())
    }

    /// The parts of a record that the conditions look at.
    pub fn fields(&self) -> u32 {
        self.parts
    }

    /// Which condition is the first that holds. The record's value must be JSON when a condition asks for a field of it.
    pub fn first(&mut self, r: &Record) -> Result<Option<usize>, Failure> {
        let mut found: &[Found] = &[];
        let value = r.value().unwrap_or_default();
        if !self.scope.names.is_empty() && r.value().is_some() {
            found = self.scope.paths.find(value).map_err(Failure::Invalid)?;
        }
        if self.computes {
            self.scope.scratch.begin(found);
        }
        let facts = Facts::new(r, value, found, &self.scope.scratch);
        let first = self.all.iter().position(|e| facts.hold(e));
        match self.scope.scratch.fault.get() {
            None => Ok(first),
            Some(why) => self.after_fault(why, r),
        }
    }

    /// A tombstone does not fail, because its row may have passed with the value that it lacks.
    #[cold]
    #[inline(never)]
    fn after_fault(&mut self, why: &'static str, r: &Record) -> Result<Option<usize>, Failure> {
        self.scope.scratch.fault.set(None);
        if !self.is_tombstone(r) {
            return Err(Failure::Fault(why));
        }
        Ok((0..self.all.len()).find(|&index| self.for_tombstone(index, r) == Truth::True))
    }
}
