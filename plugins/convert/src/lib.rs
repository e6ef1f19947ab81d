//! Converts values between JSON and CSV.

mod header;
mod rows;
mod to_csv;
mod to_json;

use json::{OnInvalid, Settings};
use to_csv::{Error, ToCsv};
use to_json::ToJson;
use wasmill::{Output, Record, Transform};

/// The code of rejections for values that do not have the configured rows and columns.
const CODE_NOT_A_TABLE: u16 = 2;

struct Convert {
    direction: Direction,
    on_invalid: OnInvalid,
    value: Vec<u8>, // the new one; reused
}

enum Direction {
    ToCsv(ToCsv),
    ToJson(Box<ToJson>),
}

impl Transform for Convert {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        if s.string("to")?.is_none() {
            return Err(r#"there is no "to": it can be "csv" or "json""#.into());
        }
        let to_csv = s.choice("to", &[("csv", true), ("json", false)])?;
        let columns = s.strings("columns")?;
        if columns.is_empty() {
            return Err(r#"there are no "columns": give the names of fields in their order"#.into());
        }
        let separator = match s.string("separator")?.as_deref().map(str::as_bytes) {
            None => None,
            Some(&[c]) if to_csv || c != b'"' => Some(c),
            _ => return Err(r#""separator" must be one character of ASCII, not a quote"#.into()),
        };
        let numbers = s.bool("numbers")?.unwrap_or(false);
        let direction = if to_csv {
            Direction::ToCsv(ToCsv::new(&mut s, separator.unwrap_or(b','))?)
        } else {
            Direction::ToJson(ToJson::new(&mut s, columns, separator, numbers)?.into())
        };
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        Ok(Convert { direction, on_invalid, value: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else { return out.keep() };
        self.value.clear();
        match &mut self.direction {
            Direction::ToCsv(converter) => match converter.convert(value, &mut self.value) {
                Ok(()) => out.keep_value(&self.value),
                Err(Error::Invalid(why)) => self.on_invalid.settle(why, out),
                Err(Error::Several(why)) => self.on_invalid.refuse(json::CODE_SEVERAL, &why, out),
                Err(Error::NotAnObject) => {
                    self.on_invalid.refuse(CODE_NOT_A_TABLE, "each row must be a JSON object", out)
                }
            },
            Direction::ToJson(converter) => match converter.convert(value, &mut self.value) {
                Ok(()) if self.value.is_empty() => (), // only a header or blank lines
                Ok(()) => out.keep_value(&self.value),
                Err(why) => out.reject(CODE_NOT_A_TABLE, &why),
            },
        }
    }
}

wasmill::transform!(Convert);
