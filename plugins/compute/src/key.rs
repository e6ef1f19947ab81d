//! Computes keys. Their spelling is that of the plugin rekey.

use crate::setting::{Refusal, Setting};
use expr::{Facts, Reads, Scope};
use json::{Kind, Settings, elements, kind};

pub struct Key {
    parts: Vec<Setting>,
}

impl Key {
    pub fn new(s: &mut Settings, scope: &mut Scope) -> Result<Option<Self>, String> {
        let Some(json) = s.raw("key") else {
            return Ok(None);
        };
        if kind(json) != Kind::Array {
            return Ok(Some(Key { parts: vec![Setting::not_null("key".into(), json, scope)?] }));
        }
        let mut list = Vec::new();
        if elements(json, |at| list.push(&json[at])).is_err() || list.is_empty() {
            return Err(s.error("key", "must have at least one expression"));
        }
        let parts = list.iter().enumerate().map(|(i, json)| Setting::not_null(format!("key[{i}]"), json, scope));
        Ok(Some(Key { parts: parts.collect::<Result<_, _>>()? }))
    }

    pub fn reads(&self) -> impl Iterator<Item = &Reads> {
        self.parts.iter().map(|part| &part.expression.reads)
    }

    /// Whether the old key alone determines the new one. The broker's `builtin.Traits.KeyFromRow` must agree.
    pub fn follows_from_key(&self) -> bool {
        self.reads().all(|reads| reads.parts & !wasmill::KEY == 0 && !reads.partition)
    }

    /// Whether the key depends only on fields of the value, and all of them were found.
    pub fn follows_from_fields(&self, facts: &Facts) -> bool {
        self.reads().all(|reads| {
            let only_fields = reads.parts & !wasmill::VALUE == 0 && !reads.whole_value && !reads.partition;
            only_fields && reads.fields.iter().all(|&field| facts.has_scalar(field))
        })
    }

    /// A key of several parts is written to `joined`.
    pub fn of<'a>(&'a self, facts: &Facts<'a>, joined: &'a mut Vec<u8>) -> Result<&'a [u8], Refusal> {
        facts.build_key(self.parts.iter().map(|part| &part.expression), joined).map_err(|(index, fault)| {
            let part = &self.parts[index];
            fault.map_or_else(|| part.missing(), |why| part.fault(why))
        })
    }
}
