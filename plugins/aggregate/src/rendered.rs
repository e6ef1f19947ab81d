//! Reads a stored result whose members are known in advance. Each method takes the text that must come first.

use crate::{decimal, digits};
use wasmill::bytes::{find, only, starts_with};

pub struct Rendered<'a> {
    text: &'a [u8],
    at: usize,
}

impl<'a> Rendered<'a> {
    pub fn new(text: &'a [u8]) -> Self {
        Rendered { text, at: 0 }
    }

    #[inline(always)]
    pub fn skip(&mut self, expected: &[u8]) -> Option<()> {
        starts_with(&self.text[self.at..], expected).then(|| self.at += expected.len())
    }

    #[inline(always)]
    pub fn skip_number(&mut self, expected: &[u8]) -> Option<()> {
        self.skip(expected).map(|()| self.at = end_of_number(self.text, self.at))
    }

    #[inline(always)]
    pub fn whole(&mut self, expected: &[u8]) -> Option<u64> {
        self.skip(expected)?;
        Some(self.short().unwrap_or_else(|| digits::parse(self.number())))
    }

    #[inline(always)]
    pub fn decimal(&mut self, expected: &[u8]) -> Option<i128> {
        self.skip(expected)?;
        match self.short() {
            Some(whole) => Some(decimal::from_whole(whole)),
            None => decimal::parse(self.number()),
        }
    }

    /// Reads the next number only if it is whole and has at most eight digits.
    #[inline(always)]
    fn short(&mut self) -> Option<u64> {
        let (whole, length) = digits::at(self.text, self.at)?;
        matches!(self.text.get(self.at + length)?, b',' | b'}').then(|| self.at += length)?;
        Some(whole)
    }

    #[inline(always)]
    fn number(&mut self) -> &'a [u8] {
        let start = self.at;
        self.at = end_of_number(self.text, start);
        &self.text[start..self.at]
    }
}

#[inline(never)]
fn end_of_number(text: &[u8], start: usize) -> usize {
    find(text, start, [only(b','), only(b'}')])
}
