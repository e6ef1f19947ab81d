//! Converts CSV, as spreadsheets save it, to one JSON object per line.

use crate::header::{Columns, Layout};
use crate::rows::Row;
use encoding_rs::{Encoding, UTF_8};
use json::{Settings, is_number, quote};
use std::borrow::Cow;
use wasmill::bytes::find;

/// The header must be within this many rows of the start.
const MAX_TITLE_ROWS: usize = 20;

#[derive(Clone, Copy, PartialEq)]
enum Header {
    Auto,
    Skip,
    None,
}

pub struct ToJson {
    encoding: &'static Encoding,
    /// A reader for the configured separator, or one for each common separator.
    readers: Vec<Row>,
    table: Table,
}

struct Table {
    columns: Columns,
    /// For each column, the JSON that precedes its value.
    prefixes: Vec<Vec<u8>>,
    /// The layout of rows without a header.
    in_order: Layout,
    header: Header,
    numbers: bool,
    decimal: Option<u8>,
    /// The configured or default separator.
    separator: u8,
}

/// An error, with the input from the start of its row.
type RowError<'a> = (&'a [u8], String);

impl ToJson {
    pub fn new(s: &mut Settings, names: Vec<String>, separator: Option<u8>, numbers: bool) -> Result<Self, String> {
        let header = s.choice("header", &[("auto", Header::Auto), ("skip", Header::Skip), ("none", Header::None)])?;
        let decimal = s.choice("decimal", &[("auto", None), (".", Some(b'.')), (",", Some(b','))])?;
        let label = s.string("encoding")?.unwrap_or_else(|| "utf-8".into());
        let encoding = Encoding::for_label_no_replacement(label.as_bytes())
            .ok_or_else(|| s.error("encoding", format!(r#"is {label:?}; use a name such as "windows-1252""#)))?;
        let prefix = |(index, name): (usize, &String)| {
            let mut prefix = vec![if index == 0 { b'{' } else { b',' }];
            quote(name.as_bytes(), &mut prefix);
            prefix.push(b':');
            prefix
        };
        let prefixes = names.iter().enumerate().map(prefix).collect();
        let in_order = Layout { cells: (0..names.len()).collect(), width: names.len() };
        let readers = separator.map_or_else(|| b",;\t|".map(Row::new).into(), |c| vec![Row::new(c)]);
        let separator = readers[0].separator;
        let table = Table { columns: Columns::new(names), prefixes, in_order, header, numbers, decimal, separator };
        Ok(ToJson { encoding, readers, table })
    }

    #[inline(never)]
    pub fn convert(&mut self, value: &[u8], to: &mut Vec<u8>) -> Result<(), String> {
        let decoded = decode(value, self.encoding)?;
        // Old Windows programs end a file with Ctrl-Z.
        let text = &decoded[..decoded.iter().rposition(|c| !matches!(c, b'\r' | b'\n' | 0x1a)).map_or(0, |i| i + 1)];
        let result = match text {
            [b's', b'e', b'p', b'=', separator, b'\r', b'\n', rest @ ..]
            | [b's', b'e', b'p', b'=', separator, b'\n', rest @ ..]
                if separator.is_ascii_punctuation() && *separator != b'"' || *separator == b'\t' =>
            {
                self.table.convert(&mut Row::new(*separator), rest, to)
            }
            _ => self.table.convert(&mut self.readers[0], text, to).or_else(|error| self.retry(text, error, to)),
        };
        result.map_err(|(rest, why)| {
            let line = 1 + text[..text.len() - rest.len()].iter().filter(|&&c| c == b'\n').count();
            format!("line {line}: {why}")
        })
    }

    /// Tries the other separators. Only a header proves that one of them is right.
    #[inline(never)]
    fn retry<'a>(&mut self, text: &'a [u8], error: RowError<'a>, to: &mut Vec<u8>) -> Result<(), RowError<'a>> {
        for row in self.readers[1..].iter_mut().filter(|row| text.contains(&row.separator)) {
            if self.table.header == Header::Auto && self.table.find_header(row, text)?.is_some() {
                return self.table.convert(row, text, to);
            }
            if row.read(text).is_ok() && row.len() == self.table.in_order.width {
                let separator = char::from(row.separator);
                return Err((error.0, format!(r#"{}; if the separator is {separator:?}, set "separator""#, error.1)));
            }
        }
        Err(error)
    }
}

/// Converts to UTF-8. A byte order mark overrides the configured encoding; nothing else is guessed.
fn decode<'a>(value: &'a [u8], configured: &'static Encoding) -> Result<Cow<'a, [u8]>, String> {
    let (encoding, mark) = Encoding::for_bom(value).unwrap_or((configured, 0));
    let value = &value[mark..];
    if encoding.is_ascii_compatible() {
        if matches!(value, [0, _, 0, _, ..] | [_, 0, _, 0, ..]) {
            return Err(r#"the value looks like UTF-16; set "encoding" to "utf-16le" or "utf-16be""#.into());
        }
        if encoding == UTF_8 && find(value, 0, [(0x80, 0xff)]) == value.len() {
            return Ok(value.into());
        }
    }
    match encoding.decode_without_bom_handling_and_without_replacement(value) {
        Some(Cow::Borrowed(text)) => Ok(text.as_bytes().into()),
        Some(Cow::Owned(text)) => Ok(text.into_bytes().into()),
        None => Err(format!(r#"the value is not valid {}; set "encoding", such as "windows-1252""#, encoding.name())),
    }
}

/// Whether at least `count` cells have text.
fn has_cells(row: &Row, count: usize) -> bool {
    row.cells().filter(|cell| !cell.trim_ascii_start().is_empty()).nth(count - 1).is_some()
}

impl Table {
    /// Returns the input from the header row, if only title rows precede it.
    #[inline(never)]
    fn find_header<'a>(&self, row: &mut Row, mut text: &'a [u8]) -> Result<Option<&'a [u8]>, RowError<'a>> {
        for _ in 0..MAX_TITLE_ROWS {
            let Ok(rest) = row.read(text) else { break };
            if self.columns.header(row, !rest.is_empty()).map_err(|why| (text, why))?.is_some() {
                return Ok(Some(text));
            }
            if rest.is_empty() || self.is_data(row) {
                break;
            }
            text = rest;
        }
        Ok(None)
    }

    /// A title row has too few cells, or text in only one.
    fn is_data(&self, row: &Row) -> bool {
        row.len() >= self.in_order.width && has_cells(row, self.in_order.width.min(2))
    }

    #[inline(never)]
    fn convert<'a>(&self, row: &mut Row, mut text: &'a [u8], to: &mut Vec<u8>) -> Result<(), RowError<'a>> {
        let read = |row: &mut Row, text: &'a [u8]| row.read(text).map_err(|why| (text, why));
        let mut rest = read(row, text)?;
        if self.header == Header::Skip || self.header == Header::Auto && !rest.is_empty() {
            text = if self.header == Header::Skip { rest } else { self.find_header(row, text)?.unwrap_or(text) };
            rest = read(row, text)?;
        }
        to.clear();
        let mut layout = None;
        loop {
            self.row(row, &mut layout, to).map_err(|why| (text, why))?;
            if rest.is_empty() {
                break;
            }
            (text, rest) = (rest, read(row, rest)?);
        }
        // The last line feed is removed. A header cannot apply to later records, as the plugin keeps no state.
        if to.pop().is_none() && layout.is_some_and(|layout| layout != self.in_order) {
            return Err((text, r#"the header differs from "columns"; send it in one value with its rows"#.into()));
        }
        Ok(())
    }

    /// Writes a data row, skips a blank row, or takes the layout from a header.
    #[inline(never)]
    fn row(&self, row: &Row, layout: &mut Option<Layout>, to: &mut Vec<u8>) -> Result<(), String> {
        if self.header == Header::Auto
            && (to.is_empty() || self.in_order.width > 1)
            && let Some(header) = self.columns.header(row, false)?
        {
            if layout.is_none() && !to.is_empty() {
                return Err(r#"rows with data precede the header; remove them or set "header""#.into());
            }
            *layout = Some(header);
            return Ok(());
        }
        let Layout { cells, width } = layout.as_ref().unwrap_or(&self.in_order);
        if (layout.is_some() || row.len() != *width) && !has_cells(row, 1) {
            return Ok(());
        }
        if row.len() != *width {
            return Err(format!("there are {} cells for {width} columns", row.len()));
        }
        for (prefix, &index) in self.prefixes.iter().zip(cells) {
            to.extend_from_slice(prefix);
            let cell = row.cell(index);
            let numeric = self.numbers && matches!(cell, [b' ' | b'-' | b'0'..=b'9', ..]);
            if !numeric || !self.number(cell.trim_ascii(), row.separator, to)? {
                quote(cell, to);
            }
        }
        to.extend_from_slice(b"}\n");
        Ok(())
    }

    /// Writes the cell as a number. Returns false if it is not one.
    #[inline(never)]
    fn number(&self, cell: &[u8], separator: u8, to: &mut Vec<u8>) -> Result<bool, String> {
        let with_point = || cell.iter().map(|&c| if c == b',' { b'.' } else { c }).collect::<Vec<_>>();
        let number = match self.decimal {
            Some(b',') if cell.contains(&b'.') => return Ok(false),
            Some(b',') => Cow::Owned(with_point()),
            None if separator != self.separator && cell.contains(&b',') && is_number(&with_point()) => {
                return Err(r#"a number has a comma; set "decimal" to "," or ".""#.into());
            }
            _ => Cow::Borrowed(cell),
        };
        let valid = is_number(&number);
        if valid {
            to.extend_from_slice(&number);
        }
        Ok(valid)
    }
}
