//! Converts values between JSON and CSV, line by line.

mod csv;

use json::{is_number, kind, quote, text, Kind, OnInvalid, Paths, Settings};
use wasmill::bytes::{find, only};
use wasmill::{Output, Record, Transform};

/// The code of rejections for lines that are not CSV as it was announced.
const CODE_NOT_CSV: u16 = 2;

struct Convert {
    to_csv: bool,
    columns: Vec<String>,
    paths: Paths,
    separator: u8,
    numbers: bool,
    on_invalid: OnInvalid,
    value: Vec<u8>, // the new one; reused
}

impl Transform for Convert {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        if s.string("to")?.is_none() {
            return Err(r#"there is no "to": it can be "csv" or "json""#.into());
        }
        let to_csv = s.choice("to", &[("csv", true), ("json", false)])?;
        let (columns, paths) = (s.strings("columns")?, s.paths("columns")?);
        let separator = s.string("separator")?.unwrap_or_else(|| ",".into());
        let numbers = s.bool("numbers")?.unwrap_or(false);
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if columns.is_empty() {
            return Err(r#"there are no "columns": give the names of fields in their order"#.into());
        }
        let &[separator] = separator.as_bytes() else { return Err(r#""separator" must be one character of ASCII"#.into()) };
        Ok(Convert { to_csv, columns, paths: Paths::new(&paths), separator, numbers, on_invalid, value: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else { return out.keep() };
        self.value.clear();
        if !self.to_csv {
            return match self.json(value) {
                Ok(()) => out.keep_value(&self.value),
                Err(why) => out.reject(CODE_NOT_CSV, &why),
            };
        }
        let lines = lines(value).filter(|line| !line.iter().all(u8::is_ascii_whitespace));
        for (n, line) in lines.enumerate() {
            if n > 0 {
                self.value.push(b'\n');
            }
            if let Err(why) = self.csv(line) {
                return self.on_invalid.settle(why, out);
            }
        }
        out.keep_value(&self.value);
    }
}

impl Convert {
    /// Writes a JSON text as a line: strings as their text, null and what is missing as nothing, anything else as JSON.
    fn csv(&mut self, line: &[u8]) -> Result<(), json::Invalid> {
        let found = self.paths.find(line)?;
        for path in 0..self.columns.len() {
            if path > 0 {
                self.value.push(self.separator);
            }
            match found.iter().find(|f| f.path == path).map(|f| &line[f.start..f.end]) {
                Some(value) if kind(value) != Kind::Null => csv::write(&text(value), self.separator, &mut self.value),
                _ => (),
            }
        }
        Ok(())
    }

    /// Writes lines as JSON objects, a line each.
    fn json(&mut self, mut rest: &[u8]) -> Result<(), String> {
        let mut cells = Vec::new();
        for line in 1.. {
            rest = csv::read(rest, self.separator, &mut cells).map_err(|e| format!("line {line}: {e}"))?;
            if cells.len() != self.columns.len() {
                return Err(format!("line {line}: there are {} cells for {} columns", cells.len(), self.columns.len()));
            }
            for (n, (name, cell)) in self.columns.iter().zip(&cells).enumerate() {
                self.value.push(if n == 0 { b'{' } else { b',' });
                quote(name.as_bytes(), &mut self.value);
                self.value.push(b':');
                if self.numbers && is_number(cell) {
                    self.value.extend_from_slice(cell);
                } else {
                    quote(cell, &mut self.value);
                }
            }
            self.value.push(b'}');
            if rest.is_empty() {
                break;
            }
            self.value.push(b'\n');
        }
        Ok(())
    }
}

/// The lines of a text, without their line feeds.
fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut start = 0;
    std::iter::from_fn(move || {
        let line = text.get(start..find(text, start, [only(b'\n')]))?;
        start += line.len() + 1;
        Some(line)
    })
}

wasmill::transform!(Convert);
