//! Converts the parts of a record to CEL values.

use crate::compare;
use crate::needs::{Need, Needs};
use interpreter::common::types::{CelBool, CelInt, CelList, CelMap, CelMapKey, CelNull, CelString};
use interpreter::common::value::Val;
use json::{Kind, Path, Paths, digits, elements, kind, leaves, members, text};
use std::borrow::Cow;
use std::collections::HashMap;
use wasmill::Record;
use wasmill::bytes::equal;

pub const NAMES: [&str; 6] = ["value", "key", "headers", "topic", "partition", "timestamp"];

/// The conversion is recursive.
const MAX_DEPTH: usize = 64;

type Value<'a> = Box<dyn Val + 'a>;

/// The need of every part within one that is needed whole.
static WHOLE: Need = Need { whole: true, members: Vec::new(), elements: None };

pub struct Variables {
    needs: Vec<Need>,
    /// Finds the needed members of the value, unless all are.
    members: Option<Paths>,
}

impl Variables {
    pub fn new(Needs { all: needs, .. }: Needs) -> Self {
        let paths: Vec<_> = needs[0].members.iter().map(|(name, _)| Path(vec![name.clone().into()])).collect();
        Variables { members: (!needs[0].has_all_members()).then(|| Paths::new(&paths)), needs }
    }

    pub fn of<'a>(&mut self, r: &Record<'a>, name: &str) -> Result<Value<'a>, String> {
        Ok(match name {
            "value" => self.parse(r.value().unwrap_or(b"null"))?,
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

    fn parse<'a>(&mut self, value: &'a [u8]) -> Result<Value<'a>, String> {
        let (needs, invalid) = (&self.needs, |why| format!("the value is {why}"));
        let converted = match &mut self.members {
            Some(paths) if value.starts_with(b"{") => {
                let found = paths.find(value).map_err(invalid)?;
                let mut map = HashMap::with_capacity(found.len());
                let complete = found.iter().try_for_each(|found| {
                    let (name, need) = &needs[0].members[found.path];
                    let member = convert(&value[found.start..found.end], &needs[*need], needs, MAX_DEPTH - 1)?;
                    map.insert(CelMapKey::String(name.clone().into()), member);
                    Some(())
                });
                complete.map(|()| Box::new(CelMap::from(map)) as Value)
            }
            _ => {
                leaves(value, |_| ()).map_err(invalid)?;
                convert(value.trim_ascii(), &needs[0], needs, MAX_DEPTH)
            }
        };
        converted.ok_or_else(|| format!("the value is nested more than {MAX_DEPTH} levels deep"))
    }
}

fn string(bytes: Cow<[u8]>) -> CelString {
    match bytes {
        Cow::Borrowed(bytes) => {
            std::str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Cow::from).into()
        }
        Cow::Owned(bytes) => String::from_utf8_lossy(&bytes).into_owned().into(),
    }
}

fn text_or_null(bytes: Option<&[u8]>) -> Value<'_> {
    bytes.map_or(Box::new(CelNull), |bytes| Box::new(string(bytes.into())))
}

/// Converts what is needed of valid JSON.
fn convert<'a>(value: &'a [u8], need: &Need, needs: &[Need], depth: usize) -> Option<Value<'a>> {
    Some(match kind(value) {
        Kind::Null => Box::new(CelNull),
        Kind::Bool => Box::new(CelBool::from(value == b"true")),
        Kind::String => Box::new(string(text(value))),
        Kind::Number => match digits::whole(value) {
            Some(whole) => Box::new(CelInt::from(whole as i64)),
            None => compare::number(std::str::from_utf8(value).ok()?)?,
        },
        Kind::Array => {
            let (depth, mut list, mut complete) = (depth.checked_sub(1)?, Vec::new(), true);
            if let Some(need) = if need.whole { Some(&WHOLE) } else { need.elements.map(|i| &needs[i]) } {
                elements(value, |at| match convert(&value[at], need, needs, depth) {
                    Some(element) => list.push(element),
                    None => complete = false,
                })
                .ok()?;
            }
            Box::new(CelList::from(complete.then_some(list)?))
        }
        Kind::Object => {
            let (depth, mut map, mut complete) = (depth.checked_sub(1)?, HashMap::new(), true);
            members(value, |m| {
                let name = text(&value[m.key]);
                let named = || need.members.iter().find(|known| equal(known.0.as_bytes(), &name));
                let Some(need) =
                    (if need.has_all_members() { Some(&WHOLE) } else { named().map(|known| &needs[known.1]) })
                else {
                    return;
                };
                match convert(&value[m.value], need, needs, depth) {
                    Some(member) => _ = map.insert(CelMapKey::String(string(name)), member),
                    None => complete = false,
                }
            })
            .ok()?;
            Box::new(CelMap::from(complete.then_some(map)?))
        }
    })
}
