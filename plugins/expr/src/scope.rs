//! What the expressions of a plugin share: one search for their fields, and memory for their results.

use crate::parser;
use crate::short::Short;
use crate::term::Term;
use bumpalo::Bump;
use json::{Found, Invalid, OnInvalid, Path, Paths};
use std::cell::{Cell, RefCell};
use std::ops::Range;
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

/// Where the value has a field: the start in the lower half, and the end in the upper. One load reads both.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Slot(u64);

impl Slot {
    // No field starts at 0.
    const MISSING: Slot = Slot::new(0, 0);
    const SEVERAL: Slot = Slot::new(0, 1);

    const fn new(start: usize, end: usize) -> Self {
        Slot((end as u64) << 32 | start as u64)
    }

    fn end(self) -> usize {
        (self.0 >> 32) as usize
    }

    /// The field's only match.
    #[inline(always)]
    pub fn range(self) -> Option<Range<usize>> {
        Some(self.0 as u32 as usize..self.end()).filter(|range| range.start != 0)
    }
}

/// The state of the evaluation of one record. Its memory is reused.
#[derive(Default)]
pub(crate) struct Scratch {
    pub slots: Vec<Slot>,
    /// The first fault. Evaluation continues after it with null.
    pub fault: Cell<Option<&'static str>>,
    results: Bump,
    /// Whether `results` has been used for this record.
    allocated: Cell<bool>,
    used: Cell<usize>,
    /// A stack of unfinished texts.
    draft: RefCell<Vec<u8>>,
}

impl Scratch {
    /// Prepares for a record, and reports whether a field has several matches.
    #[inline(always)]
    pub fn begin(&mut self, found: &[Found]) -> bool {
        if self.allocated.get() {
            self.release();
        }
        self.fault = None.into();
        !place_single(found, &mut self.slots) && place_any(found, &mut self.slots)
    }

    #[inline(never)]
    fn release(&mut self) {
        self.results.reset();
        (self.used, self.allocated) = Default::default();
    }

    fn allocator(&self) -> &Bump {
        self.allocated.set(true);
        &self.results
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
        json::append(piece, &mut draft);
        Some(())
    }

    #[inline(never)]
    fn finish(&self, start: usize, complete: bool) -> Option<&[u8]> {
        let mut draft = self.draft.borrow_mut();
        let text = if complete { self.copy(&draft[start..]) } else { self.room(draft.len() - start).and(None) };
        draft.truncate(start);
        text
    }

    /// Returns what `used` becomes with a further text.
    fn room(&self, length: usize) -> Option<usize> {
        Some(self.used.get() + length).filter(|&used| used <= MAX_BYTES).or_else(|| self.fail(TOO_LARGE))
    }

    /// Returns a copy that lasts until the next record.
    #[inline(never)]
    pub fn copy(&self, text: &[u8]) -> Option<&[u8]> {
        self.used.set(self.room(text.len())?);
        Some(self.allocator().alloc_slice_copy(text))
    }
}

/// Fills the slots, and reports success, if each of up to 64 fields has at most one match.
#[inline(always)]
fn place_single(found: &[Found], slots: &mut [Slot]) -> bool {
    if !(1..=64).contains(&slots.len()) {
        return false;
    }
    let mut missing = u64::MAX >> (64 - slots.len());
    for f in found {
        slots[f.path] = Slot::new(f.start, f.end);
        missing &= !(1 << f.path);
    }
    let single = missing.count_ones() as usize + found.len() == slots.len();
    while missing != 0 {
        slots[missing.trailing_zeros() as usize] = Slot::MISSING;
        missing &= missing - 1;
    }
    single
}

/// Fills the slots, and reports whether a field has several matches.
#[inline(never)]
fn place_any(found: &[Found], slots: &mut [Slot]) -> bool {
    slots.fill(Slot::MISSING);
    let mut several = false;
    for f in found {
        let slot = &mut slots[f.path];
        if f.start < slot.end() {
            continue; // an element of the array that was found, because another path leads into it
        }
        several |= *slot != Slot::MISSING;
        *slot = if *slot == Slot::MISSING { Slot::new(f.start, f.end) } else { Slot::SEVERAL };
    }
    several
}

/// A record, and the fields that were found in its value.
pub struct Facts<'a> {
    pub(crate) record: &'a Record<'a>,
    pub(crate) value: &'a [u8],
    pub(crate) found: &'a [Found],
    pub(crate) scratch: &'a Scratch,
    /// Those of `scratch`, one load closer.
    pub(crate) slots: &'a [Slot],
    /// The field that was last read as a number. Conditions often compare one field with several limits.
    pub(crate) number: Cell<Option<(usize, Short)>>,
    /// The field that was last read as a string without escapes.
    pub(crate) string: Cell<Option<(usize, &'a [u8])>>,
}

impl<'a> Facts<'a> {
    #[inline(always)]
    pub(crate) fn new(record: &'a Record<'a>, value: &'a [u8], found: &'a [Found], scratch: &'a Scratch) -> Self {
        Facts { record, value, found, scratch, slots: &scratch.slots, number: None.into(), string: None.into() }
    }

    /// A list that lasts as long as the results of the expressions.
    pub fn list<T: Copy>(&self, length: usize, fill: T) -> &'a mut [T] {
        self.scratch.allocator().alloc_slice_fill_copy(length, fill)
    }

    /// The JSON of a field's only match.
    #[inline(always)]
    pub(crate) fn field(&self, field: usize) -> Option<&'a [u8]> {
        self.value.get(self.slots[field].range()?)
    }

    #[inline(always)]
    pub fn has(&self, field: usize) -> bool {
        self.slots[field] != Slot::MISSING
    }

    /// Whether a field has one match, which is a string, number or boolean.
    pub fn has_scalar(&self, field: usize) -> bool {
        self.field(field).is_some_and(|json| !matches!(json[0], b'n' | b'{' | b'['))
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

    /// The fields of the value that the expressions read.
    pub fn fields(&self) -> &[Path] {
        &self.names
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
        Ok((Facts::new(record, value, found, &self.scratch), matches))
    }
}
