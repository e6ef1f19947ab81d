//! Reads CSV rows with csv-core, and rejects the malformed quoting that csv-core tolerates.

use csv_core::{ReadRecordResult, Reader, ReaderBuilder};
use wasmill::bytes::{find, only};

/// A reader and the row that it read last.
pub struct Row {
    pub separator: u8,
    reader: Reader,
    /// The cells, back to back, and the end of each.
    text: Vec<u8>,
    ends: Vec<usize>,
}

impl Row {
    pub fn new(separator: u8) -> Self {
        Row { separator, reader: ReaderBuilder::new().delimiter(separator).build(), text: Vec::new(), ends: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.ends.len()
    }

    pub fn cell(&self, index: usize) -> &[u8] {
        &self.text[index.checked_sub(1).map_or(0, |previous| self.ends[previous])..self.ends[index]]
    }

    pub fn cells(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.len()).map(|index| self.cell(index))
    }

    /// Reads the first row and returns the rest of the input. A row without quotes is split by a vectorised search,
    /// which takes a fraction of the fuel of csv-core's state machine.
    #[inline(never)]
    pub fn read<'a>(&mut self, input: &'a [u8]) -> Result<&'a [u8], String> {
        self.text.clear();
        self.ends.clear();
        let mut start = 0;
        let end = loop {
            if input.get(start) == Some(&b'"') {
                break start + self.read_quoted(&input[start..])?;
            }
            let end = find(input, start, [self.separator, b'\r', b'\n'].map(only));
            self.text.extend_from_slice(&input[start..end]);
            self.ends.push(self.text.len());
            if input.get(end) != Some(&self.separator) {
                break end;
            }
            start = end + 1;
        };
        match &input[end..] {
            [b'\r', b'\n', rest @ ..] | [_, rest @ ..] | rest @ [] => Ok(rest),
        }
    }

    /// Reads the rest of a row from its first quoted cell and returns its length without the line end.
    #[inline(never)]
    fn read_quoted(&mut self, input: &[u8]) -> Result<usize, String> {
        let (first, base) = (self.len(), self.text.len());
        let (mut rest, mut text, mut ends) = (input, [0; 256], [0; 16]);
        self.reader.reset();
        loop {
            let (result, read, written, cells) = self.reader.read_record(rest, &mut text, &mut ends);
            rest = &rest[read..];
            self.text.extend_from_slice(&text[..written]);
            self.ends.extend(ends[..cells].iter().map(|end| base + end));
            if matches!(result, ReadRecordResult::Record | ReadRecordResult::End) {
                return self.check_quotes(&input[..input.len() - rest.len()], first);
            }
        }
    }

    /// Checks that each quoted cell ends at its closing quote. Otherwise a stray quote would merge rows silently.
    #[inline(never)]
    fn check_quotes(&self, raw: &[u8], first: usize) -> Result<usize, String> {
        let mut at = 0;
        for index in first..self.len() {
            if raw.get(at) != Some(&b'"') {
                at += self.cell(index).len();
            }
            while raw.get(at) == Some(&b'"') {
                at = find(raw, at + 1, [only(b'"')]) + 1;
            }
            match raw.get(at..) {
                None => return Err("a quote is not closed".into()),
                Some([c, ..]) if ![self.separator, b'\r', b'\n'].contains(c) => {
                    return Err(format!("cell {} goes on behind its closing quote", index + 1));
                }
                _ => at += 1,
            }
        }
        Ok(at - 1)
    }
}
