//! One of the two inputs: its name in results, and the key of its records.

use json::{Identity, Settings, Unusable, key_value, leaves, plain_value, text};
use std::borrow::Cow;
use wasmill::{Record, bytes::find};

pub struct Input {
    pub topic: String,
    identity: Identity,
    /// False for state from release 0.5.0 or earlier, which is stored under the results of `spelled_key`.
    by_value: bool,
}

impl Input {
    /// Reads an element of "inputs", which the broker adds to the configuration.
    pub fn new(mut settings: Settings) -> Result<Self, String> {
        let topic = settings.string("topic")?.unwrap_or_default();
        let identity = Identity::new(&mut settings)?;
        let by_value = settings.choice("keys", &[("values", true), ("spellings", false)])?;
        settings.finish()?;
        Ok(Input { topic, identity, by_value })
    }

    /// The name of the key in messages.
    pub fn key_name(&self) -> String {
        self.identity.name()
    }

    /// Returns the key by which a record is joined, or `None` if it is missing or null. It fails unless the value is JSON.
    pub fn key<'a>(&mut self, r: &Record<'a>, value: &[u8]) -> Result<Option<Cow<'a, [u8]>>, (u16, String)> {
        if find(value, 0, [(0x80, 0xff)]) < value.len() && std::str::from_utf8(value).is_err() {
            return Err((json::CODE_NOT_JSON, "the value is not UTF-8".into()));
        }
        let key = match self.identity {
            Identity::Key => leaves(value, |_| ()).map(|()| r.key().map(Cow::from)).map_err(Unusable::from),
            _ => self.identity.non_null(r),
        };
        Ok(match key.map_err(|why| self.identity.explain(why))? {
            Some(key) if self.by_value => Some(key_value(key)),
            Some(_) if matches!(self.identity, Identity::Key) => r.key().map(spelled_key),
            other => other,
        })
    }
}

/// Gives a record key that is a JSON string, array or object the form that a field has. The broker's `shuffle.JoinGroup`
/// must put equal results into one partition.
#[inline(never)]
fn spelled_key(key: &[u8]) -> Cow<'_, [u8]> {
    match key {
        [b'"', .., b'"'] if leaves(key, |_| ()).is_ok() => text(key),
        [b'{' | b'[', ..] => plain_value(key).0,
        _ => key.into(), // an id such as 12e45 is no number
    }
}
