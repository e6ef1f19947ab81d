//! Rewrites JSON and plain text without the personal data in it.

use crate::cursor::digits_end;
use crate::detect::{Detector, Kind, any_clue, clue};
use crate::names::{Names, is_key};
use crate::{binary, encoded};
use json::{Fields, Invalid, MatchCounters, append, leaves, quote, text};
use std::borrow::Cow;
use std::mem::take;
use std::ops::Range;
use wasmill::bytes::{find, matches, only};

/// Random bytes often contain a shorter match, such as "::1".
const SIGNIFICANT_BYTES: usize = 6;

/// The fields to which a search is limited.
pub struct Scope {
    pub fields: Fields,
    pub counters: MatchCounters,
}

/// The first personal data in a value.
#[derive(Clone, Copy)]
pub struct Finding {
    pub kind: Kind,
    /// The value is not text, so masking may have corrupted it.
    pub binary: bool,
    /// All matches are so short that the bytes of a binary number can spell them.
    pub slight: bool,
}

/// How much of a value has been written, in bytes of the old one, and what was found first.
#[derive(Default)]
struct Progress {
    done: usize,
    first: Option<Kind>,
}

/// Writes values without personal data.
pub struct Masker {
    detector: Detector,
    replacements: [String; 4], // by kind
    escaped: [Vec<u8>; 4],     // the same, for JSON strings
    // Reused for every record.
    found: Vec<(Range<usize>, Kind)>,
    plain: Vec<u8>,
    value: Vec<u8>,
    /// The part of the value that is being searched, and its masked keys, if any.
    part: Range<usize>,
    names: Option<Box<Names>>,
    /// The value may have Base64 strings, which need not contain a clue.
    has_encoded: bool,
    /// The name of the header that is being searched, as the start of a JSON member. Otherwise it is empty.
    label: Vec<u8>,
}

impl Masker {
    pub fn new(detector: Detector, replacement: Option<String>) -> Self {
        let replacements = Kind::ALL.map(|kind| replacement.clone().unwrap_or_else(|| format!("[{}]", kind.name())));
        let escaped = replacements.each_ref().map(|replacement| {
            let mut quoted = Vec::new();
            quote(replacement.as_bytes(), &mut quoted);
            quoted[1..quoted.len() - 1].to_vec()
        });
        let (found, plain, value, part, names, has_encoded, label) = Default::default();
        Masker { detector, replacements, escaped, found, plain, value, part, names, has_encoded, label }
    }

    /// The masked value, after `mask` has returned a finding.
    pub fn output(&self) -> &[u8] {
        &self.value
    }

    /// False if `mask` is certain to find nothing in a key or header, as in "user-1234".
    #[inline(always)]
    pub fn may_match(&self, value: &[u8]) -> bool {
        let (plain, digits) = count_plain(value, 0);
        if plain == value.len() { digits >= Kind::Phone.digits() } else { self.may_match_long(value) }
    }

    /// Is `may_match` for a value with more than sixteen bytes, or with other characters.
    #[inline(never)]
    fn may_match_long(&self, value: &[u8]) -> bool {
        let counts = (0..value.len()).step_by(16).map(|at| count_plain(value, at));
        match counts.fold((0, 0), |sum, count| (sum.0 + count.0, sum.1 + count.1)) {
            (plain, digits) if plain == value.len() => digits >= Kind::Phone.digits(),
            _ => encoded::may_occur(value, 0) || self.detector.first_clue(value, 0).is_some(),
        }
    }

    /// Searches the value of a header, whose name labels it as a key does in JSON.
    pub fn mask_labelled(&mut self, name: &[u8], value: &[u8]) -> Option<Finding> {
        self.may_match(value).then_some(())?;
        quote(name, &mut self.label);
        self.label.push(b':');
        // As JSON, a masked number would get quotes.
        let finding = if json::is_number(value) { self.text(value) } else { self.mask(value, None) };
        self.label.clear();
        finding
    }

    /// Whether a key has no personal data besides long numbers that the value labels as ids, and so reveals anyway.
    #[cold]
    pub fn has_only_ids(&mut self, key: &[u8], value: Option<&[u8]>) -> bool {
        let mut rest = Vec::new();
        for run in key.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
            let id = run[0].is_ascii_digit() && value.is_some_and(|value| self.detector.is_labelled_id(run, value));
            rest.extend(run.iter().map(|&c| if id { b'1' } else { c })); // no card number starts with 1
        }
        self.mask(&rest, None).is_none()
    }

    /// Searches a value. A value that is not JSON is searched as a whole even if there are fields, so it cannot leak.
    #[inline(always)]
    pub fn mask(&mut self, value: &[u8], fields: Option<&mut Scope>) -> Option<Finding> {
        self.search(value, any_clue(value)?, fields)
    }

    /// Is `mask` for a value that has no clue before an index.
    #[inline(never)]
    fn search(&mut self, value: &[u8], from: usize, fields: Option<&mut Scope>) -> Option<Finding> {
        self.has_encoded = encoded::may_occur(value, from);
        let first_clue = if self.has_encoded { 0 } else { self.detector.first_clue(value, from)? };
        self.value.clear();
        let mut progress = Progress::default();
        let json = match fields {
            None => self.json(value, 0..value.len(), first_clue, &mut progress),
            Some(Scope { fields, counters }) => fields.find_all(value).and_then(|found| {
                found.iter().try_for_each(|f| {
                    counters.add(f.path);
                    self.json(value, f.start..f.end, 0, &mut progress)
                })
            }),
        };
        if json.is_err() && !self.json_lines(value, &mut progress) {
            return self.text(value);
        }
        let kind = progress.first?;
        append(&value[progress.done..], &mut self.value);
        Some(Finding { kind, binary: false, slight: false })
    }

    /// Masks a value with one JSON object or array per line. Returns false if it has any other line.
    #[inline(never)]
    fn json_lines(&mut self, value: &[u8], progress: &mut Progress) -> bool {
        self.value.clear();
        *progress = Progress::default();
        let mut rest = value.trim_ascii_start();
        while let [b'{' | b'[', ..] = rest {
            let (start, length) = (value.len() - rest.len(), find(rest, 0, [only(b'\n')]));
            if self.json(value, start..start + length, 0, progress).is_err() {
                return false;
            }
            rest = rest[length..].trim_ascii_start();
        }
        rest.is_empty()
    }

    /// Masks a value that is not JSON.
    #[inline(never)]
    fn text(&mut self, value: &[u8]) -> Option<Finding> {
        self.value.clear();
        self.detector.find(value, &self.label, &mut self.found);
        replace(value, &self.found, &self.replacements, &mut self.value);
        if self.found.is_empty() && value[0] >= b' ' || !binary::may_be_binary(value) {
            let slight = significant(&self.found).is_none();
            return self.found.first().map(|f| Finding { kind: f.1, binary: false, slight });
        }
        let kind = significant(&self.found).or_else(|| {
            binary::search_fields(value, 0, &mut |field| {
                self.detector.find(field, &[], &mut self.found);
                significant(&self.found)
            })
        })?;
        Some(Finding { kind, binary: true, slight: false })
    }

    /// Looks at the strings and numbers in a part of the value, skipping the first `next` bytes of the part.
    fn json(
        &mut self,
        value: &[u8],
        part: Range<usize>,
        mut next: usize,
        progress: &mut Progress,
    ) -> Result<(), Invalid> {
        if part.start < progress.done {
            return Ok(()); // a field within a field
        }
        let json = &value[part.clone()];
        (self.part, self.names) = (part.clone(), None);
        leaves(json, |at| {
            if at.end <= next {
                return;
            }
            let (done, leaf) = (&mut progress.done, part.start + at.start..part.start + at.end);
            let kind = if self.has_encoded {
                self.encoded_leaf(value, done, leaf.clone()).or_else(|| self.leaf(value, done, leaf))
            } else {
                next = clue(json, at.end);
                self.leaf(value, done, leaf)
            };
            if let Some(kind) = kind {
                progress.first.get_or_insert(kind);
            }
        })
    }

    /// Looks at a string or a number. When something is found, the value is written past it and `done` advances.
    // Not inlined, as a round of a loop is charged for all that stands in it.
    #[inline(never)]
    fn leaf(&mut self, value: &[u8], done: &mut usize, leaf: Range<usize>) -> Option<Kind> {
        if value[leaf.start] != b'"' && (leaf.len() < 9 || digits_end(value, leaf.start) + ".0".len() < leaf.end) {
            return None; // a short, negative or fractional number
        }
        let plain = text(&value[leaf.clone()]);
        self.detector.find(&plain, &value[..leaf.start], &mut self.found);
        let first = self.found.first()?.1;
        // A field that the configuration names is searched whatever its name.
        if first != Kind::Email && leaf != self.part && self.detector.is_position(&plain, &value[..leaf.start]) {
            return None;
        }
        let key = is_key(value, leaf.end);
        if value[leaf.start] != b'"' {
            if self.detector.is_long_id(&plain, &value[..leaf.start]) {
                return None;
            }
        } else if let (Cow::Borrowed(_), false) = (&plain, key) {
            // Without escapes, the text around each match is copied from the value, in as few pieces as possible.
            for (at, kind) in &self.found {
                append(&value[*done..leaf.start + 1 + at.start], &mut self.value);
                append(&self.escaped[*kind as usize], &mut self.value);
                *done = leaf.start + 1 + at.end;
            }
            return Some(first);
        }
        self.write(value, *done..leaf.start, &plain, key);
        *done = leaf.end;
        Some(first)
    }

    /// Like `leaf`, for the content of a Base64 string.
    #[inline(never)]
    fn encoded_leaf(&mut self, value: &[u8], done: &mut usize, leaf: Range<usize>) -> Option<Kind> {
        if value[leaf.start] != b'"' || is_key(value, leaf.end) {
            return None;
        }
        let (masked, kind) = encoded::mask(&text(&value[leaf.clone()]), &mut |plain| {
            if let [b'{' | b'[', ..] = plain.trim_ascii_start() {
                return self.document(plain);
            }
            self.detector.find(plain, &value[..leaf.start], &mut self.found);
            let (kind, mut masked) = (significant(&self.found)?, Vec::new());
            replace(plain, &self.found, &self.replacements, &mut masked);
            Some((masked, kind))
        })?;
        self.value.extend_from_slice(&value[*done..leaf.start]);
        quote(&masked, &mut self.value);
        *done = leaf.end;
        Some(kind)
    }

    /// Masks JSON from a Base64 string of the value, as a value of its own.
    #[inline(never)]
    fn document(&mut self, json: &[u8]) -> Option<encoded::Masked> {
        let outer = (take(&mut self.value), self.part.clone(), self.names.take(), self.has_encoded);
        let masked = self.mask(json, None).map(|finding| (take(&mut self.value), finding.kind));
        (self.value, self.part, self.names, self.has_encoded) = outer;
        masked
    }

    /// Writes what precedes a leaf, and then its text without what was found.
    #[inline(never)]
    fn write(&mut self, value: &[u8], before: Range<usize>, plain: &[u8], key: bool) {
        self.plain.clear();
        replace(plain, &self.found, &self.replacements, &mut self.plain);
        if key {
            self.names.get_or_insert_default().distinguish(&value[self.part.clone()], plain, &mut self.plain);
        }
        self.value.extend_from_slice(&value[before]);
        quote(&self.plain, &mut self.value);
    }
}

/// Counts the letters, digits, hyphens and underscores among the sixteen bytes from an index on, and the digits alone.
#[inline(always)]
fn count_plain(text: &[u8], at: usize) -> (usize, u32) {
    let digits = matches(text, at, [(b'0', b'9')]);
    let others = matches(text, at, [(b'a', b'z'), (b'A', b'Z'), only(b'-'), only(b'_')]);
    ((digits | others).count_ones() as usize, digits.count_ones())
}

/// The kind of the first match that is unlikely to be an accident.
fn significant(found: &[(Range<usize>, Kind)]) -> Option<Kind> {
    found.iter().find(|f| f.0.len() >= SIGNIFICANT_BYTES).map(|f| f.1)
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
