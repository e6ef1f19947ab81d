//! The settings that say what a result contains.

use crate::keys;
use crate::sorted::Limit;
use crate::subtotals::Subtotals;
use crate::wire::Writer;
use float::Float;
use json::{Field, Kind, Settings, elements, kind, members, text};

const SETTINGS: [&str; 12] = [
    "fields",
    "extremes",
    "distinct",
    "first",
    "last",
    "subtotals",
    "top_records",
    "top_groups",
    "rank_by",
    "ties",
    "threshold",
    "threshold_of",
];
const MAX_TOP: usize = 1000;
const MAX_TERMS: usize = 4;
const MAX_DISTINCT: usize = 64;
const MAX_PICKS: usize = 16;

/// A part of the value that a total is made from.
pub struct Column {
    pub text: String,
    /// The text as a JSON string.
    pub name: Vec<u8>,
    /// `None` stands for the whole value.
    pub field: Option<Field>,
    /// Identifies the column in the keys of distinct values.
    pub id: u32,
}

/// A total, with the index of its column.
#[derive(Clone, Copy)]
pub enum Measure {
    Count,
    Sum(usize),
    Min(usize),
    Max(usize),
    Avg(usize),
    Distinct(usize),
}

pub struct Term<T> {
    pub of: T,
    pub ascending: bool,
}

pub struct Top<T> {
    pub n: usize,
    pub ties: bool,
    pub terms: Vec<Term<T>>,
    /// The terms as they are configured.
    pub texts: Vec<String>,
}

pub struct Layout {
    /// These settings as a JSON object. Stored totals include it, so that they can be read under any later settings.
    pub text: Vec<u8>,
    /// Those of the whole group, then those of each subtotal.
    pub fields: Vec<Column>,
    pub distinct: Vec<Column>,
    /// Whether results have the minimum and the maximum of each field.
    pub extremes: bool,
    /// How many are those of the whole group.
    pub own_fields: usize,
    pub own_distinct: usize,
    pub subtotals: Option<Subtotals>,
    /// One for each subtotal.
    pub counts: Vec<Column>,
    /// Those of "first", then those of "last".
    pub picks: Vec<Column>,
    pub firsts: usize,
    /// A term without a field is the timestamp.
    pub top_records: Option<Top<Option<Field>>>,
    pub top_groups: Option<Top<Measure>>,
    pub threshold: Option<(Measure, Float)>,
}

impl Layout {
    /// `s` reads `config`.
    pub fn new(s: &mut Settings, config: &str) -> Result<Self, String> {
        let fields = Column::of_fields(s, "fields")?;
        let (distinct, mut picks) = (columns(s, "distinct")?, columns(s, "first")?);
        let firsts = picks.len();
        picks.extend(columns(s, "last")?);
        if distinct.len() > MAX_DISTINCT || picks.len() > MAX_PICKS {
            return Err(format!(
                r#""distinct" takes {MAX_DISTINCT} fields, and "first" and "last" {MAX_PICKS} together"#
            ));
        }
        let mut layout = Layout {
            text: own_settings(config.as_bytes()),
            extremes: s.bool("extremes")? != Some(false),
            own_fields: fields.len(),
            own_distinct: distinct.len(),
            fields,
            distinct,
            subtotals: None,
            counts: Vec::new(),
            picks,
            firsts,
            top_records: None,
            top_groups: None,
            threshold: None,
        };
        layout.read_subtotals(s)?;
        if !layout.extremes && layout.fields.is_empty() {
            return Err(r#""extremes" needs "fields""#.into());
        }
        layout.read_threshold(s)?;
        layout.read_top(s)?;
        Ok(layout)
    }

    /// Reads `Layout::text`.
    pub fn stored(text: &[u8]) -> Self {
        let text = String::from_utf8_lossy(text);
        Settings::new(&text).and_then(|mut s| Layout::new(&mut s, &text)).expect(crate::wire::FOREIGN)
    }

    /// Whether the totals are only a count and numeric fields, and the result has all of them.
    pub fn is_plain(&self) -> bool {
        let has_only_numbers = self.distinct.is_empty() && self.picks.is_empty() && self.top_records.is_none();
        has_only_numbers && self.counts.is_empty() && self.extremes
    }

    /// Identifies the settings that the state of `rows` depends on, however they are written.
    pub fn fingerprint(&self, by: &str) -> u32 {
        let mut text = Vec::new();
        text.bytes(by.as_bytes()).uint(self.extremes.into()).uint(self.firsts as u64);
        for columns in [&self.fields, &self.distinct, &self.counts, &self.picks] {
            columns.iter().fold(text.uint(columns.len() as u64), |text, column| text.bytes(&column.name));
        }
        self.top_records.iter().for_each(|top| top.describe(&mut text));
        self.top_groups.iter().for_each(|top| top.describe(&mut text));
        keys::hash(&text)
    }

    fn read_subtotals(&mut self, s: &mut Settings) -> Result<(), String> {
        let Some(subtotals) = Subtotals::new(s)? else { return Ok(()) };
        if self.distinct.len() + subtotals.values.len() * subtotals.distinct.len() > MAX_DISTINCT {
            return Err(format!(r#""distinct" takes {MAX_DISTINCT} fields, including those of each subtotal"#));
        }
        self.counts.extend(subtotals.counts());
        self.fields.extend(subtotals.expand(&subtotals.fields));
        for column in subtotals.expand(&subtotals.distinct) {
            if self.distinct.iter().any(|other| other.id == column.id) {
                return Err(r#""subtotals.distinct" has a field twice, or two names with the same hash"#.into());
            }
            self.distinct.push(column);
        }
        self.subtotals = Some(subtotals);
        Ok(())
    }

    fn read_threshold(&mut self, s: &mut Settings) -> Result<(), String> {
        let (limit, of) = (s.raw("threshold"), s.string("threshold_of")?);
        let Some(limit) = limit else {
            return of.map_or(Ok(()), |_| Err(r#""threshold_of" needs "threshold""#.into()));
        };
        let limit = Some(limit).filter(|limit| kind(limit) == Kind::Number).map(Float::parse);
        let limit = limit.ok_or(r#""threshold" must be a number"#)?;
        let measure = self.measure(of.as_deref().unwrap_or("count")).map_err(|why| s.error("threshold_of", why))?;
        self.threshold = Some((measure, limit));
        Ok(())
    }

    fn read_top(&mut self, s: &mut Settings) -> Result<(), String> {
        let (records, groups) = (s.count("top_records")?, s.count("top_groups")?);
        let (mut texts, ties) = (rank_by(s)?, s.bool("ties")?);
        match (records, groups) {
            (None, None) if texts.is_empty() && ties.is_none() => (),
            (None, None) => return Err(r#""rank_by" and "ties" need "top_records" or "top_groups""#.into()),
            (Some(_), Some(_)) => return Err(r#"give only one of "top_records" and "top_groups""#.into()),
            (Some(n), None) => {
                if !self.is_plain() || !self.fields.is_empty() || self.threshold.is_some() {
                    let others = r#""fields", "distinct", "first", "last", "subtotals" or "threshold""#;
                    return Err(format!(r#""top_records" does not work with {others}"#));
                }
                self.top_records = Some(Top::new(n, ties, texts, record_term)?);
            }
            (None, Some(n)) => {
                if texts.is_empty() {
                    texts.push("count".into());
                }
                self.top_groups = Some(Top::new(n, ties, texts, |text| self.measure(text))?);
            }
        }
        Ok(())
    }

    fn measure(&self, text: &str) -> Result<Measure, String> {
        let (function, name) = text.strip_suffix(')').and_then(|call| call.split_once('(')).unwrap_or(("", ""));
        let find = |columns: &[Column], setting: &str| {
            let index = columns.iter().position(|column| column.text == name);
            index.ok_or_else(|| format!("has {text:?}, but {name:?} is not in {setting:?}"))
        };
        let (fields, distinct) = (&self.fields[..self.own_fields], &self.distinct[..self.own_distinct]);
        match function {
            _ if text == "count" => Ok(Measure::Count),
            "sum" => find(fields, "fields").map(Measure::Sum),
            "min" | "max" if !self.extremes => Err(format!(r#"has {text:?}, but "extremes" is false"#)),
            "min" => find(fields, "fields").map(Measure::Min),
            "max" => find(fields, "fields").map(Measure::Max),
            "avg" => find(fields, "fields").map(Measure::Avg),
            "distinct" => find(distinct, "distinct").map(Measure::Distinct),
            _ => Err(format!(r#"has {text:?}; use "count", or sum, min, max, avg or distinct as in "sum(amount)""#)),
        }
    }
}

impl Column {
    /// Reads a setting in which every path names a field.
    pub fn of_fields(s: &mut Settings, setting: &'static str) -> Result<Vec<Self>, String> {
        Ok(s.paths(setting)?.into_iter().map(|field| Column::new(field, false)).collect())
    }

    fn new(field: Field, whole: bool) -> Self {
        let mut name = Vec::new();
        json::quote(field.text.as_bytes(), &mut name);
        Column { text: field.text.clone(), field: (!whole).then_some(field), ..Column::named(name) }
    }

    /// A column that only identifies a stored total.
    pub fn named(name: Vec<u8>) -> Self {
        Column { text: String::new(), id: keys::hash(&name), name, field: None }
    }
}

impl<T> Top<T> {
    fn new(
        n: usize,
        ties: Option<bool>,
        texts: Vec<String>,
        parse: impl Fn(&str) -> Result<T, String>,
    ) -> Result<Self, String> {
        if !(1..=MAX_TOP).contains(&n) {
            return Err(format!(r#""top_records" and "top_groups" must be 1 to {MAX_TOP}"#));
        }
        if !(1..=MAX_TERMS).contains(&texts.len()) {
            return Err(format!(r#""rank_by" needs 1 to {MAX_TERMS} terms"#));
        }
        let term = |text: &String| {
            let lowest = text.strip_suffix(" asc");
            let of = parse(lowest.or(text.strip_suffix(" desc")).unwrap_or(text));
            of.map(|of| Term { of, ascending: lowest.is_some() }).map_err(|why| format!(r#""rank_by" {why}"#))
        };
        Ok(Top { n, ties: ties == Some(true), terms: texts.iter().map(term).collect::<Result<_, _>>()?, texts })
    }

    pub fn limit(&self) -> Limit {
        Limit { n: self.n, ties: self.ties }
    }

    fn describe(&self, to: &mut Vec<u8>) {
        self.texts.iter().fold(to.uint(self.n as u64).uint(self.ties.into()), |to, text| to.bytes(text.as_bytes()));
    }

    pub fn ranks_like(&self, other: &Self) -> bool {
        (self.n, self.ties, &self.texts) == (other.n, other.ties, &other.texts)
    }
}

fn record_term(text: &str) -> Result<Option<Field>, String> {
    if text == "timestamp" {
        return Ok(None);
    }
    if !["value.", "value[", "$.", "$["].iter().any(|root| text.starts_with(root)) {
        return Err(format!(r#"has {text:?}; use "timestamp" or a field such as "value.price""#));
    }
    Field::with_literal(text, text.strip_prefix("value.")).map(Some).map_err(|why| format!("has a mistake: {why}"))
}

fn columns(s: &mut Settings, setting: &'static str) -> Result<Vec<Column>, String> {
    let mut all = Vec::<Column>::new();
    for field in s.paths(setting)? {
        let whole = field.text == "value";
        let column = Column::new(field, whole);
        if let Some(other) = all.iter().find(|other| other.id == column.id) {
            return Err(s.error(setting, format!("cannot have both {:?} and {:?}", other.text, column.text)));
        }
        all.push(column);
    }
    Ok(all)
}

/// Reads a string or a list of strings.
fn rank_by(s: &mut Settings) -> Result<Vec<String>, String> {
    let Some(setting) = s.raw("rank_by") else { return Ok(Vec::new()) };
    let mut terms = Vec::new();
    if elements(setting, |at| terms.push(&setting[at])).is_err() {
        terms = vec![setting];
    }
    if terms.iter().any(|term| kind(term) != Kind::String) {
        return Err(s.error("rank_by", "must be a string or a list of strings"));
    }
    Ok(terms.iter().map(|term| String::from_utf8_lossy(&text(term)).into_owned()).collect())
}

fn own_settings(config: &[u8]) -> Vec<u8> {
    let mut own = vec![b'{'];
    let _ = members(config, |m| {
        if SETTINGS.iter().any(|name| *text(&config[m.key.clone()]) == *name.as_bytes()) {
            own.extend_from_slice(if own.len() > 1 { b"," } else { b"" });
            json::compact(&config[m.key.start..m.value.end], &mut own);
        }
    }); // Settings has checked the syntax
    own.push(b'}');
    own
}
