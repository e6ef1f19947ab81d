//! Takes from a record what its totals need, in one pass over the value.

use crate::groups::Siblings;
use crate::layout::{Column, Layout};
use crate::subtotals::Subtotals;
use crate::{CODE_UNUSABLE, Refusal, decimal, distinct, order, top};
use float::Float;
use json::{CODE_NOT_JSON, CODE_SEVERAL, Field, Fields, Found, Identity, Kind, kind, several_reason};
use std::ops::Range;
use std::rc::Rc;
use wasmill::Record;

/// The first and last values of a window share this size, so that any merge of totals fits in the state.
const MAX_PICKED: usize = 256 << 10;

/// What a match is needed for, with the index of its column or term.
#[derive(Clone, Copy)]
enum Use {
    Number(usize),
    /// See `Member::columns`.
    Distinct([usize; 2]),
    Pick(usize),
    Term(usize),
    /// The field that selects the subtotal, or a field of a subtotal that the record is not in.
    Nothing,
}

/// The parts of one record. Each has the index of its column.
#[derive(Default)]
pub struct Parts {
    pub numbers: Vec<(usize, i128)>,
    /// The numbers that no decimal holds exactly.
    pub floats: Vec<(usize, Float)>,
    pub distinct: Vec<distinct::Member>,
    /// The places in the value.
    pub picks: Vec<(usize, Range<usize>)>,
    terms: Vec<(usize, Range<usize>)>,
    pub subtotal: Option<usize>,
    /// The record's place among the top records.
    pub order: Vec<u8>,
}

pub struct Input<'a> {
    pub at: i64,
    /// The source partition. The records of one lane arrive in the order of its log.
    pub lane: u32,
    /// Stream time. Totals that never end do not use it.
    pub now: i64,
    /// When the record was appended to the source. Only a stage with "keep_from":"arrival" gets this time.
    pub arrived: i64,
    pub value: &'a [u8],
    pub parts: &'a Parts,
}

pub struct Extractor {
    layout: Rc<Layout>,
    paths: Vec<Field>,
    /// For each path: first for a record that is in no subtotal, then for those of each subtotal.
    uses: Vec<Use>,
    /// For each path, where its last match ended, counting the bytes of all values so far. No value has to reset them.
    ends: Vec<u64>,
    read: u64,
    /// Of the whole value.
    whole: Vec<Use>,
    fields: Fields,
    siblings: Option<Siblings>,
    selector: Option<Selector>,
    parses: bool,
    /// The greatest magnitude of a timestamp.
    max_time: u64,
    parts: Parts,
}

impl Extractor {
    pub fn new(layout: &Rc<Layout>, by: &Identity, max_time: u64) -> Self {
        let (mut paths, mut uses, mut whole) = (Vec::new(), Vec::new(), Vec::new());
        let mut add = |columns: &[Column], usage: fn(usize) -> Use| {
            for (i, column) in columns.iter().enumerate() {
                paths.extend(column.field.clone());
                if column.field.is_some() { &mut uses } else { &mut whole }.push(usage(i));
            }
        };
        add(&layout.fields[..layout.own_fields], Use::Number);
        add(&layout.distinct[..layout.own_distinct], |i| Use::Distinct([i; 2]));
        add(&layout.picks, Use::Pick);
        for (i, term) in layout.top_records.iter().flat_map(|top| &top.terms).enumerate() {
            paths.extend(term.of.clone());
            uses.extend(term.of.as_ref().map(|_| Use::Term(i)));
        }
        let selector =
            layout.subtotals.as_ref().map(|subtotals| Selector::new(layout, subtotals, &mut paths, &mut uses));
        let siblings = match by {
            Identity::Field(_, by) if !paths.is_empty() => Some(Siblings::new(by, &paths)),
            _ => None,
        };
        let (fields, parses) = (Fields::new(&paths), !paths.is_empty() || !layout.is_plain());
        let (layout, parts, ends) = (layout.clone(), Parts::default(), vec![0; paths.len()]);
        Extractor { layout, paths, uses, ends, read: 0, whole, fields, siblings, selector, parses, max_time, parts }
    }

    #[inline(always)]
    pub fn extract<'a>(&'a mut self, value: &'a [u8], r: &Record, now: i64) -> Result<Input<'a>, Refusal> {
        let at = r.timestamp();
        if self.parses {
            self.parse(value, at)?;
        }
        if at.unsigned_abs() > self.max_time {
            return Err((CODE_UNUSABLE, "the timestamp is out of range".into()));
        }
        Ok(Input {
            at,
            lane: r.batch.partition() as u32,
            now,
            arrived: r.batch.base_timestamp(),
            value,
            parts: &self.parts,
        })
    }

    #[inline(never)]
    fn parse(&mut self, value: &[u8], at: i64) -> Result<(), Refusal> {
        self.parts.clear();
        let all = self.fields.find(value).map_err(|why| (CODE_NOT_JSON, format!("the value is {why}")))?;
        if self.siblings.as_mut().is_some_and(|siblings| siblings.has_stray(value, all)) {
            let why = "a field is in another array element than the group; split the array first";
            return Err((CODE_UNUSABLE, why.into()));
        }
        let mut uses = &self.uses[..];
        if let (Some(selector), Some(subtotals)) = (&mut self.selector, &self.layout.subtotals) {
            self.parts.subtotal = selector.select(subtotals, value, all)?;
            uses = &uses[self.parts.subtotal.map_or(0, |i| (i + 1) * self.paths.len())..];
        }
        let before = self.read;
        self.read += value.len() as u64;
        for found in all {
            if value[found.start] == b'n' {
                continue; // null counts as missing
            }
            if before + (found.start as u64) < self.ends[found.path] {
                continue; // an element of the array that was found, because another path leads into it
            }
            self.ends[found.path] = before + found.end as u64;
            let path = &self.paths[found.path];
            self.parts.take(&self.layout, uses[found.path], Some(path), value, found.start..found.end)?;
        }
        for &usage in &self.whole {
            let start = value.len() - value.trim_ascii_start().len();
            self.parts.take(&self.layout, usage, None, value, start..value.trim_ascii_end().len())?;
        }
        self.parts.rank(&self.layout, value, at)
    }
}

/// Finds the subtotal of a record.
struct Selector {
    /// The index of its field among the paths.
    path: usize,
    siblings: Siblings,
}

impl Selector {
    /// Adds the paths of the subtotals, and the uses of all paths for each subtotal.
    fn new(layout: &Layout, subtotals: &Subtotals, paths: &mut Vec<Field>, uses: &mut Vec<Use>) -> Self {
        let (path, Subtotals { by, values, fields, distinct }) = (paths.len(), subtotals);
        let all: Vec<_> = fields.iter().chain(distinct).filter_map(|column| column.field.clone()).collect();
        let shared: Vec<_> = distinct.iter().map(|column| find_own(layout, uses, column)).collect();
        let apart = distinct.iter().zip(&shared).filter(|(_, own)| own.is_none()).map(|(column, _)| column);
        paths.push(by.clone());
        paths.extend(fields.iter().chain(apart).filter_map(|column| column.field.clone()));
        uses.resize(paths.len(), Use::Nothing);
        for i in 0..values.len() {
            let first = uses.len();
            uses.extend_from_within(..=path);
            uses.extend((layout.own_fields + i * fields.len()..).take(fields.len()).map(Use::Number));
            for (column, shared) in (layout.own_distinct + i * distinct.len()..).zip(&shared) {
                match *shared {
                    Some((at, own)) => uses[first + at] = Use::Distinct([own, column]),
                    None => uses.push(Use::Distinct([column; 2])),
                }
            }
        }
        Selector { path, siblings: Siblings::new(by, &all) }
    }

    #[inline(never)]
    fn select(&mut self, subtotals: &Subtotals, value: &[u8], all: &[Found]) -> Result<Option<usize>, Refusal> {
        let mut place = 0..0;
        for found in all.iter().filter(|found| found.path == self.path) {
            match found.start {
                _ if place.is_empty() => place = found.start..found.end,
                start if start < place.end => (), // an element of the array that was found
                _ => return Err((CODE_SEVERAL, several_reason(&subtotals.by))),
            }
        }
        if self.siblings.has_stray(value, all) {
            return Err(unusable(
                Some(&subtotals.by),
                "is in another array element than a field; split the array first",
            ));
        }
        Ok(value.get(place).filter(|json| !matches!(json, [] | [b'n', ..])).and_then(|json| subtotals.index_of(json)))
    }
}

/// The indexes of the path and the column with which the whole group counts the distinct values of a subtotal's column.
fn find_own(layout: &Layout, uses: &[Use], column: &Column) -> Option<(usize, usize)> {
    uses.iter().enumerate().find_map(|(path, usage)| match *usage {
        Use::Distinct([own, _]) if layout.distinct[own].text == column.text => Some((path, own)),
        _ => None,
    })
}

#[cold]
fn unusable(path: Option<&Field>, why: &str) -> Refusal {
    (CODE_UNUSABLE, format!("{} {why}", path.map_or("the value", |path| &path.text)))
}

impl Parts {
    fn clear(&mut self) {
        self.numbers.clear();
        self.floats.clear();
        self.distinct.clear();
        self.picks.clear();
        self.terms.clear();
    }

    #[inline(always)]
    fn take(
        &mut self,
        layout: &Layout,
        usage: Use,
        path: Option<&Field>,
        value: &[u8],
        place: Range<usize>,
    ) -> Result<(), Refusal> {
        let text = &value[place.clone()];
        let (list, i) = match (usage, kind(text)) {
            (Use::Nothing, _) | (_, Kind::Null) => return Ok(()),
            (Use::Number(i), Kind::Number) => {
                match decimal::parse(text) {
                    Some(number) => self.numbers.push((i, number)),
                    None => self.floats.push((i, Float::parse(text))),
                }
                return Ok(());
            }
            (Use::Number(_), _) => return Err(unusable(path, "is not a number")),
            (Use::Distinct(columns), _) => {
                self.distinct.push(distinct::Member::new(columns));
                self.distinct.last_mut().expect("it was just added").set(value, place);
                return Ok(());
            }
            (Use::Pick(_), _) if text.len() > MAX_PICKED / layout.picks.len() => {
                return Err(unusable(path, &format!("is longer than {} bytes", MAX_PICKED / layout.picks.len())));
            }
            (Use::Pick(i), _) => (&mut self.picks, i),
            (Use::Term(i), _) => (&mut self.terms, i),
        };
        if let Some(path) = path.filter(|_| list.iter().any(|(other, _)| *other == i)) {
            return Err((CODE_SEVERAL, several_reason(path)));
        }
        list.push((i, place));
        Ok(())
    }

    #[inline(always)]
    fn rank(&mut self, layout: &Layout, value: &[u8], at: i64) -> Result<(), Refusal> {
        let Some(top) = &layout.top_records else {
            return Ok(());
        };
        self.order.clear();
        for (i, term) in top.terms.iter().enumerate() {
            let path = term.of.as_ref();
            let text = self.terms.iter().find(|(other, _)| *other == i).map(|(_, place)| &value[place.clone()]);
            match text.map(|text| (text, kind(text))) {
                None if path.is_none() => order::decimal(Some(at.into()), term.ascending, &mut self.order),
                None => return Err(unusable(path, "is missing or null")),
                Some((text, Kind::Number)) => match decimal::parse(text) {
                    None => order::float(Float::parse(text), term.ascending, &mut self.order),
                    number => order::decimal(number, term.ascending, &mut self.order),
                },
                Some((text, Kind::String)) => order::string(&json::text(text), term.ascending, &mut self.order),
                Some(_) => return Err(unusable(path, "is neither a number nor a string")),
            }
        }
        let limit = top::MAX_BYTES / top.n;
        if self.order.len() + value.len() > limit {
            let why =
                format!(r#"and its "rank_by" are longer than {limit} bytes; remove fields or lower "top_records""#);
            return Err(unusable(None, &why));
        }
        Ok(())
    }
}
