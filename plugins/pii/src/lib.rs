//! Masks personal data in values, wherever it stands in them.

mod detect;
mod email;

use detect::{clue, Detector, Kind};
use json::{leaves, quote, text, Invalid, Paths, Settings};
use std::ops::Range;
use wasmill::{Output, Record, Transform};

/// The code of rejections for records with personal data.
const CODE_FOUND: u16 = 2;

#[derive(Clone, Copy)]
enum OnFound {
    Mask,
    Reject,
    Drop,
}

struct Pii {
    fields: Option<Paths>,
    on_found: OnFound,
    masker: Masker,
}

/// How much of a value has been written, in bytes of the old one, and what was found first.
#[derive(Default)]
struct Progress {
    done: usize,
    first: Option<Kind>,
}

/// Writes values without personal data.
struct Masker {
    detector: Detector,
    replacements: [String; 4], // by kind
    // Reused for every record.
    found: Vec<(Range<usize>, Kind)>,
    plain: Vec<u8>,
    value: Vec<u8>,
}

impl Transform for Pii {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let mut kinds = Vec::new();
        for name in s.strings("detect")? {
            let known = Kind::ALL.into_iter().find(|k| k.name() == name);
            kinds.push(known.ok_or_else(|| s.error("detect", format!("has {name:?}; it can have \"email\", \"card\", \"phone\", \"ip\"")))?);
        }
        if kinds.is_empty() {
            kinds.extend(Kind::ALL);
        }
        let fields = s.paths("fields")?;
        let on_found = s.choice("on_found", &[("mask", OnFound::Mask), ("reject", OnFound::Reject), ("drop", OnFound::Drop)])?;
        let replacement = s.string("replacement")?;
        let replacements = Kind::ALL.map(|kind| replacement.clone().unwrap_or_else(|| format!("[{}]", kind.name())));
        s.finish()?;
        let fields = if fields.is_empty() { None } else { Some(Paths::new(&fields)) };
        let masker = Masker { detector: Detector::new(&kinds), replacements, found: Vec::new(), plain: Vec::new(), value: Vec::new() };
        Ok(Pii { fields, on_found, masker })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let value = r.value().unwrap_or_default();
        let found = if self.masker.detector.possible(value) { self.mask(value) } else { None };
        match (found, self.on_found) {
            (None, _) => out.keep(),
            (Some(_), OnFound::Mask) => out.keep_value(&self.masker.value),
            (Some(kind), OnFound::Reject) => out.reject(CODE_FOUND, &format!("the value has {}", kind.described())),
            (Some(_), OnFound::Drop) => (),
        }
    }
}

impl Pii {
    /// Writes the value without personal data and returns the kind that was found first; `None` when there is none. What is
    /// not JSON is searched as plain text, also when there are fields: what cannot be understood must not leak.
    fn mask(&mut self, value: &[u8]) -> Option<Kind> {
        self.masker.value.clear();
        let mut progress = Progress::default();
        let json = match &mut self.fields {
            None => self.masker.json(value, 0..value.len(), &mut progress),
            Some(paths) => paths.find_all(value).and_then(|found| {
                found.iter().try_for_each(|f| self.masker.json(value, f.start..f.end, &mut progress))
            }),
        };
        if json.is_err() {
            return self.masker.text(value);
        }
        self.masker.value.extend_from_slice(&value[progress.done..]);
        progress.first
    }
}

impl Masker {
    /// Writes a whole value as plain text, in the place of what was written of it.
    fn text(&mut self, value: &[u8]) -> Option<Kind> {
        self.value.clear();
        self.detector.find(value, &mut self.found);
        replace(value, &self.found, &self.replacements, &mut self.value);
        self.found.first().map(|f| f.1)
    }

    /// Looks at the strings and numbers in a part of the value.
    fn json(&mut self, value: &[u8], part: Range<usize>, progress: &mut Progress) -> Result<(), Invalid> {
        if part.start < progress.done {
            return Ok(()); // a field within a field
        }
        let json = &value[part.clone()];
        let mut next = clue(json, 0);
        leaves(json, |at| {
            if at.end <= next {
                return;
            }
            next = clue(json, at.end);
            if let Some(kind) = self.leaf(value, progress.done, part.start + at.start..part.start + at.end) {
                progress.first.get_or_insert(kind);
                progress.done = part.start + at.end;
            }
        })
    }

    /// Looks at a string or a number. When something is found, all from `done` on to its end is written.
    // Not inlined, as a round of a loop is charged for all that stands in it.
    #[inline(never)]
    fn leaf(&mut self, value: &[u8], done: usize, leaf: Range<usize>) -> Option<Kind> {
        let plain = text(&value[leaf.clone()]);
        self.detector.find(&plain, &mut self.found);
        let first = self.found.first()?.1;
        self.write(&value[done..leaf.start], &plain);
        Some(first)
    }

    /// Writes what precedes a leaf, and then its text without what was found.
    #[inline(never)]
    fn write(&mut self, before: &[u8], plain: &[u8]) {
        self.plain.clear();
        replace(plain, &self.found, &self.replacements, &mut self.plain);
        self.value.extend_from_slice(before);
        quote(&self.plain, &mut self.value);
    }
}

/// Writes a text with something else in the place of what was found.
fn replace(text: &[u8], found: &[(Range<usize>, Kind)], replacements: &[String; 4], to: &mut Vec<u8>) {
    let mut done = 0;
    for (at, kind) in found {
        to.extend_from_slice(&text[done..at.start]);
        to.extend_from_slice(replacements[*kind as usize].as_bytes());
        done = at.end;
    }
    to.extend_from_slice(&text[done..]);
}

wasmill::transform!(Pii);
