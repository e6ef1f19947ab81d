//! Adds to JSON values, or to headers, what a table says about one of their fields.

use json::{kind, members, quote, text, Identity, Kind, OnInvalid, Settings};
use std::collections::HashMap;
use wasmill::{Emission, Output, Record, Transform};

struct Enrich {
    identity: Identity,
    table: HashMap<Vec<u8>, Vec<u8>>, // to JSON
    otherwise: Option<Vec<u8>>,
    target: Target,
    on_invalid: OnInvalid,
    value: Vec<u8>, // the new one; reused
}

enum Target {
    Field(Vec<u8>),
    Header(Vec<u8>),
}

impl Transform for Enrich {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let identity = Identity::new(&mut s)?;
        let table: HashMap<_, _> = s.pairs("table")?.into_iter().map(|(key, value)| (key.into_bytes(), value.to_vec())).collect();
        let otherwise = s.raw("otherwise").map(<[u8]>::to_vec);
        let (field, header) = (s.string("field")?, s.string("header")?);
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        let target = match (field, header) {
            (Some(field), None) => Target::Field(field.into_bytes()),
            (None, Some(header)) => Target::Header(header.into_bytes()),
            _ => return Err(r#"give either "field" or "header": the name of what is added"#.into()),
        };
        if table.is_empty() {
            return Err(r#"there is no "table", such as {"fr": "Europe", "jp": "Asia"}"#.into());
        }
        Ok(Enrich { identity, table, otherwise, target, on_invalid, value: Vec::new() })
    }

    fn fields(&self) -> u32 {
        let target = if let Target::Field(_) = self.target { wasmill::VALUE } else { wasmill::HEADERS };
        self.identity.fields() | target
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let part = match self.identity.of(r) {
            Err(why) => return self.on_invalid.settle(why, out),
            Ok(part) => part.unwrap_or_default(),
        };
        let Some(new) = self.table.get(&part[..]).or(self.otherwise.as_ref()) else { return out.keep() };
        match &self.target {
            Target::Header(name) => {
                let mut headers: Vec<_> = r.headers().filter(|(key, _)| key != name).collect();
                let new = text(new);
                headers.push((name, Some(&new)));
                out.emit(&Emission { headers: Some(&headers), ..Default::default() });
            }
            Target::Field(name) => {
                let Some(value) = r.value() else { return out.keep() };
                self.value.clear();
                match with_member(value, name, new, &mut self.value) {
                    Err(why) => self.on_invalid.settle(why, out),
                    Ok(false) => out.keep(),
                    Ok(true) => out.keep_value(&self.value),
                }
            }
        }
    }
}

/// Writes an object with a member more, in the place of one of that name if there is one. Other values cannot have members:
/// false.
fn with_member(object: &[u8], name: &[u8], new: &[u8], to: &mut Vec<u8>) -> Result<bool, json::Invalid> {
    let start = object.iter().take_while(|c| c.is_ascii_whitespace()).count();
    if start == object.len() || kind(&object[start..]) != Kind::Object {
        return json::leaves(object, |_| ()).map(|()| false);
    }
    let (mut old, mut last) = (None, None);
    members(object, |m| {
        last = Some(m.value.end);
        if text(&object[m.key.clone()])[..] == *name {
            old = Some(m.value);
        }
    })?;
    if let Some(old) = old {
        to.extend_from_slice(&object[..old.start]);
        to.extend_from_slice(new);
        to.extend_from_slice(&object[old.end..]);
        return Ok(true);
    }
    let end = last.unwrap_or(start + 1);
    to.extend_from_slice(&object[..end]);
    if last.is_some() {
        to.push(b',');
    }
    quote(name, to);
    to.push(b':');
    to.extend_from_slice(new);
    to.extend_from_slice(&object[end..]);
    Ok(true)
}

wasmill::transform!(Enrich);
