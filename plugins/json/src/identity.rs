//! What makes records the same to a plugin that counts or compares them.

use crate::field::strip_root;
use crate::{
    key_value, plain_value, several_reason, Field, Fields, OnInvalid, Settings, Spelled, Spelling, CODE_NOT_JSON,
    CODE_SEVERAL,
};
use std::borrow::Cow;
use wasmill::json::{kind, Invalid, Kind};
use wasmill::{Output, Record};

/// A part of a record: its key, its whole value, or a field of it.
pub enum Identity {
    Key,
    Value,
    Field(Fields, Field),
}

/// Why a record has no single identity.
#[derive(Clone, Copy)]
pub enum Unusable {
    NotJson(Invalid),
    /// The path leads through an array and has several matches.
    Several,
}

impl From<Invalid> for Unusable {
    fn from(why: Invalid) -> Self {
        Self::NotJson(why)
    }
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
            _ => Err(settings
                .error("by", format!("is {by:?}; it can be \"key\", \"value\" or a field such as \"value.user.id\""))),
        }
    }

    /// The "by" setting, with one spelling for each field.
    pub fn name(&self) -> String {
        match self {
            Self::Key => "key".into(),
            Self::Value => "value".into(),
            Self::Field(_, field) => format!("value.{}", field.alternative.as_ref().unwrap_or(&field.path)),
        }
    }

    /// The code and the reason for a rejection.
    #[cold]
    pub fn explain(&self, why: Unusable) -> (u16, String) {
        match (why, self) {
            (Unusable::NotJson(why), _) => (CODE_NOT_JSON, format!("the value is {why}")),
            (Unusable::Several, Self::Field(_, field)) => (CODE_SEVERAL, several_reason(field)),
            (Unusable::Several, _) => unreachable!("only a field can have several matches"),
        }
    }

    /// Applies a policy to a record that has no single identity.
    #[cold]
    #[inline(never)]
    pub fn refuse(&self, why: Unusable, policy: OnInvalid, out: &mut Output) {
        let (code, reason) = if policy == OnInvalid::Reject { self.explain(why) } else { Default::default() };
        policy.refuse(code, &reason, out);
    }

    /// The parts of a record that it is in.
    pub fn fields(&self) -> u32 {
        match self {
            Self::Key => wasmill::KEY,
            _ => wasmill::VALUE,
        }
    }

    /// The text of the part: the value of a key, or the plain form of a field. `None` when the record has none.
    #[inline(always)]
    pub fn of<'a>(&mut self, r: &Record<'a>) -> Result<Option<Spelled<'a>>, Unusable> {
        match self {
            Self::Key => Ok(r.key().map(|key| (key_value(key.into()), Spelling::Respelled(key)))),
            _ => self.part(r, |_| true),
        }
    }

    /// Like `non_null`, but a key is its value.
    #[inline(always)]
    pub fn compared<'a>(&mut self, r: &Record<'a>) -> Result<Option<Cow<'a, [u8]>>, Unusable> {
        match self {
            Self::Key => Ok(r.key().map(|key| key_value(key.into()))),
            _ => self.non_null(r),
        }
    }

    /// Like `of`, but a JSON null counts as missing: it does not identify a record. A key keeps its bytes, because the
    /// broker gives equal keys one spelling for a stateful stage.
    #[inline(always)]
    pub fn spelled<'a>(&mut self, r: &Record<'a>) -> Result<Option<Spelled<'a>>, Unusable> {
        self.part(r, |field| kind(field) != Kind::Null)
    }

    /// The text that `spelled` returns.
    pub fn non_null<'a>(&mut self, r: &Record<'a>) -> Result<Option<Cow<'a, [u8]>>, Unusable> {
        Ok(self.spelled(r)?.map(|(text, _)| text))
    }

    #[inline(always)]
    fn part<'a>(&mut self, r: &Record<'a>, accept: fn(&[u8]) -> bool) -> Result<Option<Spelled<'a>>, Unusable> {
        let unchanged = |part| (Cow::Borrowed(part), Spelling::Unchanged);
        match self {
            Self::Key => Ok(r.key().map(unchanged)),
            Self::Value => Ok(r.value().map(unchanged)),
            Self::Field(paths, _) => {
                let Some(value) = r.value() else { return Ok(None) };
                match paths.find(value)? {
                    [] => Ok(None),
                    [f] => Ok(Some(&value[f.start..f.end]).filter(|v| accept(v)).map(plain_value)),
                    _ => Err(Unusable::Several),
                }
            }
        }
    }
}
