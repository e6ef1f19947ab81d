//! What a transform reads: the records of a batch, as the broker wrote them.

use crate::NULL;

/// Where in the broker a batch is being transformed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    Write,
    View,
    Derivation,
}

/// One batch, as the broker wrote it.
#[derive(Clone, Copy)]
pub struct Batch<'a> {
    input: &'a [u8],
}

#[inline(always)]
pub(crate) fn u32_at(b: &[u8], at: usize) -> u32 {
    let b = &b[at..at + 4];
    u32::from_le_bytes([b[0], b[1], b[2], b[3]])
}

#[inline(always)]
pub(crate) fn i64_at(b: &[u8], at: usize) -> i64 {
    let mut v = [0; 8];
    v.copy_from_slice(&b[at..at + 8]);
    i64::from_le_bytes(v)
}

#[inline(always)]
fn part(b: &[u8], off: u32, len: u32) -> Option<&[u8]> {
    if len == NULL {
        None
    } else {
        Some(&b[off as usize..off as usize + len as usize])
    }
}

impl<'a> Batch<'a> {
    pub(crate) fn new(input: &'a [u8]) -> Self {
        Batch { input }
    }

    /// The topic being processed.
    pub fn topic(&self) -> &'a [u8] {
        part(self.input, u32_at(self.input, 32), u32_at(self.input, 36)).unwrap_or(&[])
    }

    pub fn partition(&self) -> i32 {
        u32_at(self.input, 16) as i32
    }

    pub fn place(&self) -> Place {
        match u32_at(self.input, 20) {
            1 => Place::View,
            2 => Place::Derivation,
            _ => Place::Write,
        }
    }

    /// Milliseconds since 1970.
    pub fn base_timestamp(&self) -> i64 {
        i64_at(self.input, 24)
    }

    /// The parts of the records that were really copied in.
    pub fn fields(&self) -> u32 {
        u32_at(self.input, 12)
    }

    pub fn len(&self) -> usize {
        u32_at(self.input, 8) as usize
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// All records, for transforms that compare them with each other.
    pub fn records(self) -> impl Iterator<Item = Record<'a>> {
        let (first, step) = (u32_at(self.input, 0) as usize, u32_at(self.input, 4) as usize);
        (0..self.len()).map(move |index| Record { batch: self, descriptor: &self.input[first + index * step..][..48], index })
    }
}

/// One record of a batch.
#[derive(Clone, Copy)]
pub struct Record<'a> {
    pub batch: Batch<'a>,
    descriptor: &'a [u8],
    index: usize,
}

impl<'a> Record<'a> {
    /// The place in the batch, from 0.
    pub fn index(&self) -> usize {
        self.index
    }

    #[inline(always)]
    fn part(&self, at: usize) -> Option<&'a [u8]> {
        let both = i64_at(self.descriptor, at); // offset and length in one load
        part(self.batch.input, both as u32, (both >> 32) as u32)
    }

    /// The key; `None` when it is null or not asked for.
    #[inline(always)]
    pub fn key(&self) -> Option<&'a [u8]> {
        self.part(0)
    }

    /// The value; `None` when it is null or not asked for.
    #[inline(always)]
    pub fn value(&self) -> Option<&'a [u8]> {
        self.part(8)
    }

    /// Milliseconds since 1970; 0 when not asked for.
    pub fn timestamp(&self) -> i64 {
        i64_at(self.descriptor, 32)
    }

    /// Whether this is a timer that has fired: see `state::set_timer`.
    pub fn is_timer(&self) -> bool {
        u32_at(self.descriptor, 28) & 1 != 0
    }

    /// The offset, where there is one yet: not on write.
    pub fn offset(&self) -> Option<i64> {
        Some(i64_at(self.descriptor, 40)).filter(|&o| o >= 0)
    }

    /// The headers in order, each with its value or `None` for null.
    #[inline(always)]
    pub fn headers(&self) -> Headers<'a> {
        Headers { rest: self.part(16).unwrap_or(&[]) }
    }

    /// The last header of that name: `None` when there is none, `Some(None)` when it is null.
    pub fn header(&self, name: &[u8]) -> Option<Option<&'a [u8]>> {
        self.headers().filter(|(key, _)| *key == name).last().map(|(_, value)| value)
    }
}

/// Iterates over the headers of a record.
pub struct Headers<'a> {
    pub(crate) rest: &'a [u8],
}

impl<'a> Iterator for Headers<'a> {
    type Item = (&'a [u8], Option<&'a [u8]>);

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.len() < 8 {
            return None;
        }
        let (key_len, value_len) = (u32_at(self.rest, 0) as usize, u32_at(self.rest, 4));
        let (key, rest) = self.rest[8..].split_at(key_len);
        let (value, rest) = if value_len == NULL {
            (None, rest)
        } else {
            let (value, rest) = rest.split_at(value_len as usize);
            (Some(value), rest)
        };
        self.rest = rest;
        Some((key, value))
    }
}
