//! Conditions on records, such as `value.size >= 1000 and not key startsWith 'test-'`. docs/ready-made.md describes the
//! language.

mod eval;
mod lexer;
mod parser;
mod tombstone;

pub use tombstone::Truth;

use json::{Found, Invalid, Path, Paths};
use regex_lite::Regex;
use std::cmp::Ordering;
use wasmill::Record;

/// A condition, or a part of one.
enum Expr {
    Any(Vec<Expr>),
    All(Vec<Expr>),
    Not(Box<Expr>),
    Test(Subject, Test),
}

/// What a test looks at.
#[derive(Clone, Debug, PartialEq)]
enum Subject {
    Field(usize), // of the JSON value, by its number among the paths of all conditions
    Value,
    Key,
    Header(Vec<u8>),
    Topic,
    Partition,
    Timestamp,
}

enum Test {
    Exists,
    In(Vec<Literal>),
    /// Which outcomes of a comparison pass.
    Compare(&'static [Ordering], Literal),
    Contains(Literal),
    StartsWith(Vec<u8>),
    EndsWith(Vec<u8>),
    Matches(Regex),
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
    names: Vec<Path>,
    paths: Paths,
    parts: u32,
    keep_tombstones: bool,
    detect_tombstones: bool, // they are kept, and a condition can be unknown for them
}

impl Conditions {
    /// Reads the condition that comes next. The error says what is wrong, and at which character.
    pub fn add(&mut self, text: &str) -> Result<(), String> {
        let (expr, parts) = parser::parse(text, &mut self.names)?;
        self.all.push(expr);
        self.parts |= parts;
        if self.keep_tombstones && parts & (wasmill::VALUE | wasmill::HEADERS) != 0 {
            self.detect_tombstones = true;
            self.parts |= wasmill::VALUE; // a value that is not requested looks null
        }
        self.paths = Paths::new(&self.names);
        Ok(())
    }

    /// The parts of a record that the conditions look at.
    pub fn fields(&self) -> u32 {
        self.parts
    }

    /// Which condition is the first that holds. The record's value must be JSON when a condition asks for a field of it.
    pub fn first(&mut self, r: &Record) -> Result<Option<usize>, Invalid> {
        let mut found: &[Found] = &[];
        let value = r.value().unwrap_or_default();
        if !self.names.is_empty() && r.value().is_some() {
            found = self.paths.find(value)?;
        }
        let facts = eval::Facts { record: r, value, found };
        Ok(self.all.iter().position(|e| facts.hold(e)))
    }
}
