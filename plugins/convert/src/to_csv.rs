//! Writes JSON objects as CSV rows (RFC 4180).

use json::{Field, Fields, Invalid, Kind, Settings, elements, is_number, kind, leaves, repeated, several_reason, text};
use wasmill::bytes::{find, only};

pub enum Error {
    Invalid(Invalid),
    NotAnObject,
    /// A column has several matches; the reason names it.
    Several(String),
}

impl From<Invalid> for Error {
    fn from(why: Invalid) -> Self {
        Error::Invalid(why)
    }
}

pub struct ToCsv {
    fields: Fields,
    columns: Vec<Field>,
    /// Whether a path with several matches yields the first.
    first_match: bool,
    separator: u8,
    /// By default, only cells that compute something are escaped.
    escape_formulas: Option<bool>,
}

impl ToCsv {
    pub fn new(s: &mut Settings, separator: u8) -> Result<Self, String> {
        let columns = s.paths("columns")?;
        let escape_formulas = s.bool("escape_formulas")?;
        let first_match = s.bool("first_match")?.unwrap_or(false);
        Ok(ToCsv { fields: Fields::new(&columns), columns, first_match, separator, escape_formulas })
    }

    /// Converts a sequence of objects and arrays of objects.
    pub fn convert(&mut self, value: &[u8], to: &mut Vec<u8>) -> Result<(), Error> {
        let mut rest = value.strip_prefix("\u{feff}".as_bytes()).unwrap_or(value).trim_ascii_start();
        while !rest.is_empty() {
            let mut end = find(rest, 0, [only(b'\n')]);
            if self.row(&rest[..end], to).is_err() {
                end = self.document(rest, value.len() - rest.len(), to)?;
            }
            rest = rest[end..].trim_ascii_start();
        }
        to.pop(); // the last line feed
        Ok(())
    }

    /// Converts the first JSON text, which can span lines, and returns its length. `offset` is its place in the value.
    #[inline(never)]
    fn document(&mut self, rest: &[u8], offset: usize, to: &mut Vec<u8>) -> Result<usize, Error> {
        // If another text follows, the scanner reports its start as the error position.
        let end = leaves(rest, |_| ()).map_or_else(|Invalid(at)| at.min(rest.len()), |()| rest.len());
        let document = &rest[..end];
        if end < rest.len() && !matches!(rest[end], b'{' | b'[') || leaves(document, |_| ()).is_err() {
            return Err(Invalid(offset + end).into());
        }
        let mut objects = Vec::new();
        match kind(document) {
            Kind::Array => elements(document, |at| objects.push(&document[at]))?,
            _ => objects.push(document),
        }
        objects.into_iter().try_for_each(|object| self.row(object, to))?;
        Ok(end)
    }

    /// Writes strings as their text, null and missing fields as empty cells, and other values as JSON.
    #[inline(never)]
    fn row(&mut self, object: &[u8], to: &mut Vec<u8>) -> Result<(), Error> {
        if kind(object) != Kind::Object {
            return Err(Error::NotAnObject);
        }
        let found = self.fields.find(object)?;
        if let Some(column) = repeated(found).filter(|_| !self.first_match) {
            return Err(Error::Several(several_reason(&self.columns[column])));
        }
        for column in 0..self.columns.len() {
            match found.iter().find(|f| f.path == column).map(|f| &object[f.start..f.end]) {
                Some([b'"', cell @ .., b'"']) if is_plain(cell, self.separator) => json::append(cell, to),
                Some(value) if kind(value) != Kind::Null => {
                    write_value(value, self.escape_formulas, self.separator, to)
                }
                _ => (),
            }
            to.push(if column + 1 < self.columns.len() { self.separator } else { b'\n' });
        }
        Ok(())
    }
}

/// Whether the content of a JSON string is a cell as it stands. A quote or a line break in it has a backslash.
#[inline(always)]
fn is_plain(content: &[u8], separator: u8) -> bool {
    find(content, 0, [only(separator), only(b'\\')]) == content.len() && !is_formula(content)
}

#[inline(never)]
fn write_value(value: &[u8], escape_formulas: Option<bool>, separator: u8, to: &mut Vec<u8>) {
    let cell = text(value);
    let escape = is_formula(&cell) && escape_formulas.unwrap_or_else(|| computes(&cell));
    write_cell(&cell, escape, separator, to);
}

/// Whether a spreadsheet might evaluate the cell.
fn is_formula(cell: &[u8]) -> bool {
    match cell.first() {
        Some(b'=' | b'+' | b'@' | b'\t' | b'\r') => true,
        Some(b'-') => !is_number(cell),
        Some(b' ' | b'\n') => matches!(cell.trim_ascii_start(), [b'=' | b'+' | b'-' | b'@', ..]),
        _ => false,
    }
}

/// Whether a possible formula has an operator, a call or a link, unlike `+1 (555) 123-4567`, `@ann` and `- note`.
#[inline(never)]
fn computes(cell: &[u8]) -> bool {
    let [first, rest @ ..] = cell.trim_ascii_start() else { return false };
    let call = rest.contains(&b'(') && rest.iter().any(|&c| c >= b'A');
    *first == b'=' || call || rest.iter().any(|c| b"=+*^&|!#[".contains(c))
}

/// Quotes the cell if necessary. `as_text` adds the apostrophe that stops a spreadsheet from evaluating it.
fn write_cell(cell: &[u8], as_text: bool, separator: u8, to: &mut Vec<u8>) {
    let quoted = find(cell, 0, [separator, b'"', b'\n', b'\r'].map(only)) < cell.len();
    if quoted || as_text {
        write_escaped(cell, quoted, as_text, to);
    } else {
        json::append(cell, to);
    }
}

#[inline(never)]
fn write_escaped(cell: &[u8], quoted: bool, as_text: bool, to: &mut Vec<u8>) {
    to.extend(quoted.then_some(b'"'));
    to.extend(as_text.then_some(b'\''));
    let start = to.len();
    to.resize(start + 2 * cell.len(), 0);
    let (_, _, written) = csv_core::quote(cell, &mut to[start..], b'"', b'"', true);
    to.truncate(start + written);
    to.extend(quoted.then_some(b'"'));
}
