//! Converts the parts of a record to CEL values.

use crate::compare;
use interpreter::common::types::{CelBool, CelInt, CelList, CelMap, CelMapKey, CelNull, CelString};
use interpreter::common::value::Val;
use json::{elements, kind, leaves, members, text, Kind};
use std::borrow::Cow;
use std::collections::HashMap;
use wasmill::Record;

pub const NAMES: [&str; 6] = ["value", "key", "headers", "topic", "partition", "timestamp"];

/// The conversion is recursive.
const MAX_DEPTH: usize = 64;

type Value<'a> = Box<dyn Val + 'a>;

pub fn of<'a>(r: &Record<'a>, name: &str) -> Result<Value<'a>, String> {
    Ok(match name {
        "value" => parse(r.value().unwrap_or(b"null"))?,
        "key" => match r.key() {
            Some(key) => Box::new(string(json::key_value(key.into()))),
            None => Box::new(CelNull),
        },
        "headers" => {
            let headers =
                r.headers().map(|(name, value)| (CelMapKey::String(string(name.into())), text_or_null(value)));
            Box::new(CelMap::from(headers.collect::<HashMap<_, _>>()))
        }
        "topic" => text_or_null(Some(r.batch.topic())),
        "partition" => Box::new(CelInt::from(i64::from(r.batch.partition()))),
        _ => Box::new(CelInt::from(r.timestamp())),
    })
}

fn string(bytes: Cow<[u8]>) -> CelString {
    match bytes {
        Cow::Borrowed(bytes) => String::from_utf8_lossy(bytes).into(),
        Cow::Owned(bytes) => String::from_utf8_lossy(&bytes).into_owned().into(),
    }
}

fn text_or_null(bytes: Option<&[u8]>) -> Value<'_> {
    bytes.map_or(Box::new(CelNull), |bytes| Box::new(string(bytes.into())))
}

fn parse(value: &[u8]) -> Result<Value<'_>, String> {
    leaves(value, |_| ()).map_err(|why| format!("the value is {why}"))?;
    convert(value.trim_ascii(), MAX_DEPTH)
        .ok_or_else(|| format!("the value is nested more than {MAX_DEPTH} levels deep"))
}

/// Converts valid JSON.
fn convert(value: &[u8], depth: usize) -> Option<Value<'_>> {
    Some(match kind(value) {
        Kind::Null => Box::new(CelNull),
        Kind::Bool => Box::new(CelBool::from(value == b"true")),
        Kind::String => Box::new(string(text(value))),
        Kind::Number => compare::number(std::str::from_utf8(value).ok()?)?,
        Kind::Array => {
            let (depth, mut list) = (depth.checked_sub(1)?, Vec::new());
            elements(value, |element| list.push(element)).ok()?;
            let converted = list.into_iter().map(|element| convert(&value[element], depth));
            Box::new(CelList::from(converted.collect::<Option<Vec<_>>>()?))
        }
        Kind::Object => {
            let (depth, mut list) = (depth.checked_sub(1)?, Vec::new());
            members(value, |member| list.push(member)).ok()?;
            let entry = |m: json::Member| {
                Some((CelMapKey::String(string(text(&value[m.key]))), convert(&value[m.value], depth)?))
            };
            Box::new(CelMap::from(list.into_iter().map(entry).collect::<Option<HashMap<_, _>>>()?))
        }
    })
}
