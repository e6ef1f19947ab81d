//! What the expressions of a plugin share: one search for their fields, and memory for their results.

use crate::parser;
use crate::term::Term;
use bumpalo::Bump;
use json::{Found, Invalid, OnInvalid, Path, Paths};
use std::cell::{Cell, RefCell};
use wasmill::{Output, Record};

/// The most text that the expressions may compute for one record.
pub const MAX_BYTES: usize = 8 << 20;

pub const TOO_LARGE: &str = "the result exceeds 8 MiB";

/// The code of rejections for an expression that cannot be evaluated.
pub const CODE_FAULT: u16 = 2;

/// Why a record has no result.
pub enum Failure {
    Invalid(Invalid),
    Fault(&'static str),
}

impl Failure {
    #[cold]
    #[inline(never)]
    pub fn settle(self, policy: OnInvalid, out: &mut Output) {
        match self {
            Failure::Invalid(why) => policy.settle(why, out),
            Failure::Fault(why) => policy.refuse(CODE_FAULT, &["the condition failed: ", why].concat(), out),
        }
    }
}

/// What an expression reads.
#[derive(Default)]
pub struct Reads {
    /// As in `Transform::FIELDS`.
    pub parts: u32,
    /// The numbers of the value's fields.
    pub fields: Vec<usize>,
    pub whole_value: bool,
    pub partition: bool,
}

pub struct Expression {
    pub(crate) term: Term,
    pub reads: Reads,
}

/// Where the value has a field.
#[derive(Clone, Copy)]
pub(crate) struct Slot {
    pub start: usize,
    pub end: usize,
}

impl Slot {
    // No field starts at 0.
    const MISSING: Slot = Slot { start: 0, end: 0 };
    const SEVERAL: Slot = Slot { start: 0, end: 1 };
}

/// The state of the evaluation of one record. Its memory is reused.
#[derive(Default)]
pub(crate) struct Scratch {
    pub slots: Vec<Slot>,
    /// The first fault. Evaluation continues after it with null.
    pub fault: Cell<Option<&'static str>>,
    /// The field that was last read as a whole number, and that number.
    pub whole: Cell<Option<(usize, u64)>>,
    results: Bump,
    used: Cell<usize>,
    /// A stack of unfinished texts.
    draft: RefCell<Vec<u8>>,
}

impl Scratch {
    /// Prepares for a record, and reports whether a field has several matches.
    #[inline(never)]
    pub fn begin(&mut self, found: &[Found]) -> bool {
        self.results.reset();
        (self.used, self.fault, self.whole) = (0.into(), None.into(), None.into());
        self.slots.fill(Slot::MISSING);
        let mut several = false;
        for f in found {
            let slot = &mut self.slots[f.path];
            if f.start < slot.end {
                continue; // an element of the array that was found, because another path leads into it
            }
            several |= slot.end != 0;
            *slot = if slot.end == 0 { Slot { start: f.start, end: f.end } } else { Slot::SEVERAL };
        }
        several
    }

    pub fn fail<T>(&self, why: &'static str) -> Option<T> {
        self.fault.set(self.fault.get().or(Some(why)));
        None
    }

    /// Returns what `pieces` appends.
    #[inline(always)]
    pub fn build(&self, pieces: impl FnOnce() -> Option<()>) -> Option<&[u8]> {
        let start = self.draft.borrow().len();
        let complete = pieces().is_some();
        self.finish(start, complete)
    }

    /// Returns what `write` appends, which must be proportional to its input.
    #[inline(always)]
    pub fn written(&self, write: impl FnOnce(&mut Vec<u8>)) -> Option<&[u8]> {
        self.build(|| {
            write(&mut self.draft.borrow_mut());
            Some(())
        })
    }

    #[inline(never)]
    pub fn append(&self, piece: &[u8]) -> Option<()> {
        let mut draft = self.draft.borrow_mut();
        if self.used.get() + draft.len() + piece.len() > MAX_BYTES {
            return self.fail(TOO_LARGE);
        }
        draft.extend_from_slice(piece);
        Some(())
    }

    #[inline(never)]
    fn finish(&self, start: usize, complete: bool) -> Option<&[u8]> {
        let mut draft = self.draft.borrow_mut();
        let used = self.used.get() + draft.len() - start;
        let text = if used > MAX_BYTES {
            self.fail(TOO_LARGE)
        } else if complete {
            self.used.set(used);
            Some(&*self.results.alloc_slice_copy(&draft[start..]))
        } else {
            None
        };
        draft.truncate(start);
        text
    }
}

/// A record, and the fields that were found in its value.
pub struct Facts<'a> {
    pub(crate) record: &'a Record<'a>,
    pub(crate) value: &'a [u8],
    pub(crate) found: &'a [Found],
    pub(crate) scratch: &'a Scratch,
}

impl<'a> Facts<'a> {
    /// A list that lasts as long as the results of the expressions.
    pub fn list<T: Copy>(&self, length: usize, fill: T) -> &'a mut [T] {
        self.scratch.results.alloc_slice_fill_copy(length, fill)
    }

    #[inline(always)]
    pub fn has(&self, field: usize) -> bool {
        self.scratch.slots[field].end != 0
    }

    /// Whether a field has one match, which is a string, number or boolean.
    pub fn has_scalar(&self, field: usize) -> bool {
        let start = self.scratch.slots[field].start;
        start != 0 && !matches!(self.value[start], b'n' | b'{' | b'[')
    }
}

/// Expressions that are evaluated for the same records.
#[derive(Default)]
pub struct Scope {
    pub(crate) names: Vec<Path>,
    pub(crate) paths: Paths,
    pub(crate) scratch: Scratch,
    /// Finds the last of repeated keys, while the result of `paths` is still in use.
    last: Paths,
}

impl Scope {
    /// Reads an expression. The error says what is wrong, and at which character.
    pub fn add(&mut self, text: &str) -> Result<Expression, String> {
        parser::expression(text, &mut self.names)
    }

    /// Adds a top-level member to the search, and returns its number.
    pub fn add_member(&mut self, name: &str) -> usize {
        parser::number_of(Path(vec![name.into()]), &mut self.names)
    }

    /// Call this after the last addition.
    pub fn prepare(&mut self) {
        (self.paths, self.last) = (Paths::new(&self.names), Paths::new(&self.names));
        self.scratch.slots.resize(self.names.len(), Slot::MISSING);
    }

    /// Searches a value, which must be JSON if there are fields. It also returns all matches, including those of repeated
    /// keys if `all` is set. Without a value, all fields are missing.
    #[inline(always)]
    pub fn read<'a>(
        &'a mut self,
        record: &'a Record<'a>,
        value: Option<&'a [u8]>,
        all: bool,
    ) -> Result<(Facts<'a>, &'a [Found]), Invalid> {
        let matches = match value {
            Some(value) if all => self.paths.find_all(value)?,
            Some(value) if !self.names.is_empty() => self.paths.find(value)?,
            _ => &[],
        };
        let (value, mut found) = (value.unwrap_or_default(), matches);
        if self.scratch.begin(found) && all {
            found = self.last.find(value)?;
            self.scratch.begin(found);
        }
        Ok((Facts { record, value, found, scratch: &self.scratch }, matches))
    }
}
