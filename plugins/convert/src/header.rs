//! Recognises a header row by the configured column names.

use crate::rows::Row;

/// The place of each configured column in a row.
#[derive(PartialEq)]
pub struct Layout {
    pub cells: Vec<usize>,
    pub width: usize,
}

pub struct Columns {
    names: Vec<String>,
    normalized: Vec<Vec<u8>>,
    /// The bytes with which a cell can start if it matches a name.
    initials: [bool; 256],
}

/// Names are compared without ASCII case, spaces, underscores and hyphens.
fn normalize(name: &[u8]) -> impl Iterator<Item = u8> + '_ {
    name.iter().filter(|c| !matches!(c, b' ' | b'\t' | b'\r' | b'\n' | b'_' | b'-')).map(u8::to_ascii_lowercase)
}

impl Columns {
    pub fn new(names: Vec<String>) -> Self {
        let normalized: Vec<Vec<u8>> = names.iter().map(|name| normalize(name.as_bytes()).collect()).collect();
        let starts_name = |c: u8| normalized.iter().any(|name| name.first() == Some(&c));
        let initials = std::array::from_fn(|c| normalize(&[c as u8]).all(starts_name));
        Columns { names, normalized, initials }
    }

    /// Returns the layout if the row names every column. With `strict`, a row that names half of them is an error,
    /// unless a number shows that it is data.
    #[inline(never)]
    pub fn header(&self, row: &Row, strict: bool) -> Result<Option<Layout>, String> {
        let plausible = row.cells().filter(|cell| cell.first().is_some_and(|&c| self.initials[usize::from(c)])).count();
        if plausible < if strict { self.names.len().div_ceil(2) } else { self.names.len() } {
            return Ok(None);
        }
        let places: Vec<_> = (0..self.names.len()).map(|column| self.place(row, column)).collect();
        let Some(missing) = places.iter().position(Option::is_none) else {
            let cells: Vec<_> = places.into_iter().flatten().collect();
            if let Some(column) = cells.iter().position(|&at| row.cells().skip(at + 1).any(|c| c == row.cell(at))) {
                return Err(format!("the header has the column {:?} twice", self.names[column]));
            }
            return Ok(Some(Layout { cells, width: row.len() }));
        };
        let named = places.iter().flatten().count();
        let in_place = places.iter().enumerate().any(|(column, place)| *place == Some(column));
        if strict && 2 * named >= places.len() && (named > 1 || in_place) && !row.cells().any(json::is_number) {
            let remedy = r#"correct "columns", or set "header" to "skip" or "none""#;
            return Err(format!("the header has no column {:?}; {remedy}", self.names[missing]));
        }
        Ok(None)
    }

    #[inline(never)]
    fn place(&self, row: &Row, column: usize) -> Option<usize> {
        let similar = row.cells().position(|cell| normalize(cell).eq(self.normalized[column].iter().copied()))?;
        row.cells().position(|cell| cell == self.names[column].as_bytes()).or(Some(similar))
    }
}
