//! Makes one record of each element of a JSON array, or of each line of a text.

use json::{Field, Fields, Found, Invalid, Kind, OnInvalid, Settings, elements, kind, leaves};
use wasmill::{Output, Record, Transform};

const CODE_NOT_AN_ARRAY: u16 = 2;
const CODE_MISSING: u16 = 3;

struct Split {
    source: Source,
    keep_parent: bool,
    on_invalid: OnInvalid,
    on_missing: OnInvalid,
    /// The arrays of the current value, and the value being written.
    arrays: Vec<Found>,
    value: Vec<u8>,
}

enum Source {
    Lines,
    Value,
    Field(String, Box<Fields>),
}

impl Transform for Split {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let field = s.string("field")?;
        let lines = s.bool("lines")?.unwrap_or(false);
        let keep_parent = s.bool("keep_parent")?.unwrap_or(false);
        let source = match (field, lines) {
            (Some(_), true) => return Err(r#"give either "field" or "lines""#.into()),
            (Some(path), false) => {
                let field = Field::new(&path).map_err(|e| s.error("field", format!("has a mistake: {e}")))?;
                Source::Field(path, Fields::new(&[field]).into())
            }
            (None, _) if keep_parent => return Err(r#""keep_parent" needs a "field""#.into()),
            (None, true) => Source::Lines,
            (None, false) => Source::Value,
        };
        let (on_invalid, on_missing) = (OnInvalid::new(&mut s)?, OnInvalid::named(&mut s, "on_missing")?);
        s.finish()?;
        Ok(Split { source, keep_parent, on_invalid, on_missing, arrays: Vec::new(), value: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else { return out.keep() };
        let done = match self.source {
            Source::Lines => {
                let lines = value.split(|&c| c == b'\n').map(|line| line.strip_suffix(b"\r").unwrap_or(line));
                return lines.filter(|line| !line.is_empty()).for_each(|line| out.keep_value(line));
            }
            _ => self.split(value, out),
        };
        if let Err(why) = done {
            self.on_invalid.settle(why, out);
        }
    }
}

impl Split {
    /// Checks the whole value before it emits a record: a record cannot be both split and rejected.
    fn split(&mut self, value: &[u8], out: &mut Output) -> Result<(), Invalid> {
        self.arrays.clear();
        let name = if let Source::Field(name, fields) = &mut self.source {
            self.arrays.extend(fields.find(value)?);
            &name[..]
        } else {
            leaves(value, |_| ())?;
            let start = value.len() - value.trim_ascii_start().len();
            self.arrays.push(Found { path: 0, key: start, start, end: value.len() });
            "the value"
        };
        let matches = self.arrays.len();
        self.arrays.retain(|f| kind(&value[f.start..]) != Kind::Null);
        if self.arrays.is_empty() {
            self.on_missing.refuse(CODE_MISSING, &format!("{name} is missing or null"), out);
        } else if self.arrays.iter().any(|f| kind(&value[f.start..]) != Kind::Array) {
            self.on_invalid.refuse(CODE_NOT_AN_ARRAY, &format!("{name} is not an array"), out);
        } else if self.keep_parent && matches > 1 {
            let message = format!("{name} matches several fields; split the outer array first");
            self.on_invalid.refuse(CODE_NOT_AN_ARRAY, &message, out);
        } else {
            for f in &self.arrays {
                let array = &value[f.start..f.end];
                elements(array, |element| {
                    if !self.keep_parent {
                        return out.keep_value(&array[element]);
                    }
                    self.value.clear();
                    for part in [&value[..f.start], &array[element], &value[f.end..]] {
                        self.value.extend_from_slice(part);
                    }
                    out.keep_value(&self.value);
                })?;
            }
        }
        Ok(())
    }
}

wasmill::transform!(Split);
