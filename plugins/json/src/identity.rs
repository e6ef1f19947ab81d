//! What makes records the same to a plugin that counts or compares them.

use crate::field::strip_root;
use crate::{Field, Fields, Settings};
use std::borrow::Cow;
use wasmill::json::{kind, text, Invalid, Kind};
use wasmill::Record;

/// A part of a record: its key, its whole value, or a field of it.
pub enum Identity {
    Key,
    Value,
    Field(Fields, Field),
}

impl Identity {
    /// Reads "by": "key", which is also what counts when nothing is said, "value", or a field such as "value.user.id".
    pub fn new(settings: &mut Settings) -> Result<Self, String> {
        let by = settings.string("by")?.unwrap_or_else(|| "key".into());
        match (by.as_str(), strip_root(&by)) {
            ("key", _) => Ok(Self::Key),
            ("value", _) => Ok(Self::Value),
            (_, Some(_)) => {
                let field = Field::with_literal(&by, by.strip_prefix("value.")).map_err(|e| settings.error("by", e))?;
                Ok(Self::Field(Fields::new(std::slice::from_ref(&field)), field))
            }
            _ => Err(settings.error("by", format!("is {by:?}; it can be \"key\", \"value\" or a field such as \"value.user.id\""))),
        }
    }

    /// The parts of a record that it is in.
    pub fn fields(&self) -> u32 {
        match self {
            Self::Key => wasmill::KEY,
            _ => wasmill::VALUE,
        }
    }

    /// The text of the part; `None` when the record has none.
    pub fn of<'a>(&mut self, r: &Record<'a>) -> Result<Option<Cow<'a, [u8]>>, Invalid> {
        self.part(r, |_| true)
    }

    /// Like `of`, but a JSON null counts as missing: it does not identify a record.
    pub fn non_null<'a>(&mut self, r: &Record<'a>) -> Result<Option<Cow<'a, [u8]>>, Invalid> {
        self.part(r, |field| kind(field) != Kind::Null)
    }

    #[inline(always)]
    fn part<'a>(&mut self, r: &Record<'a>, accept: fn(&[u8]) -> bool) -> Result<Option<Cow<'a, [u8]>>, Invalid> {
        match self {
            Self::Key => Ok(r.key().map(Cow::Borrowed)),
            Self::Value => Ok(r.value().map(Cow::Borrowed)),
            Self::Field(paths, _) => {
                let Some(value) = r.value() else { return Ok(None) };
                Ok(paths.find(value)?.last().map(|f| &value[f.start..f.end]).filter(|v| accept(v)).map(text))
            }
        }
    }
}
