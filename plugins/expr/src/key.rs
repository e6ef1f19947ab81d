//! Reads the record's key by its value, and builds keys from expressions.

use crate::scope::{Expression, Facts, MAX_BYTES, TOO_LARGE};
use crate::{Literal, Test};
use json::{append_key_part, key_value};
use std::borrow::Cow;

const SEPARATOR: u8 = b':';

/// The index of the part that keeps a key from being built, and its fault. A part without a fault is null.
pub type BadPart = (usize, Option<&'static str>);

impl<'a> Facts<'a> {
    /// The operand `key`.
    pub(crate) fn key(&self) -> Option<&'a [u8]> {
        match key_value(self.record.key()?.into()) {
            Cow::Borrowed(plain) => Some(plain),
            Cow::Owned(value) => self.scratch.copy(&value),
        }
    }

    /// Builds the key of a list of expressions, in the spelling of the plugin rekey. Several parts are written to `joined`.
    #[inline(always)]
    pub fn build_key(
        &self,
        parts: impl ExactSizeIterator<Item = &'a Expression>,
        joined: &'a mut Vec<u8>,
    ) -> Result<&'a [u8], BadPart> {
        let is_single = parts.len() == 1;
        joined.clear();
        for (index, part) in parts.enumerate() {
            let text = self.text(part).map_err(|why| (index, Some(why)))?.ok_or((index, None))?;
            if is_single {
                return Ok(text);
            } else if joined.len() + text.len() > MAX_BYTES {
                return Err((index, Some(TOO_LARGE)));
            }
            append_key_part(text, SEPARATOR, joined);
            joined.push(SEPARATOR);
        }
        Ok(&joined[..joined.len() - 1])
    }
}

/// Makes a test for equality with the key accept any spelling of a key as its literal.
pub(crate) fn by_value(mut test: Test) -> Test {
    if let Test::In(list) = &mut test {
        for literal in list {
            if let Literal::String(text) = literal {
                *text = key_value(std::mem::take(text).into()).into_owned();
            }
        }
    }
    test
}
