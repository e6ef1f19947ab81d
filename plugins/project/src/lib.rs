//! Makes new JSON objects of some fields of a value, or of all of them without their nesting.

use json::{elements, kind, members, quote, repeated, several_reason, text, CODE_SEVERAL};
use json::{Field, Fields, Found, Kind, OnInvalid, Settings};
use wasmill::{Output, Record, Transform};

/// Objects that are nested deeper stay as they are.
const MAX_DEPTH: usize = 32;

/// The rejection code for an array whose elements would be mixed into one object.
const CODE_ARRAY: u16 = 2;

struct Project {
    shape: Shape,
    paths: Vec<Field>,
    /// Whether a path with several matches yields the first.
    first_match: bool,
    on_invalid: OnInvalid,
    value: Vec<u8>, // the flattened one; reused
}

enum Shape {
    /// The names of the new members, quoted and followed by a colon, and the fields that they have the values of.
    Fields(Vec<Vec<u8>>, Fields),
    /// What stands between the keys of nested objects.
    Flat(String),
}

impl Transform for Project {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (mut names, mut paths) = (Vec::new(), Vec::new());
        for (name, field) in s.pairs("fields")? {
            if kind(field) != Kind::String {
                return Err(s.error("fields", format!("must hold strings, and has {}", String::from_utf8_lossy(field))));
            }
            paths.push(Field::new(&String::from_utf8_lossy(&text(field))).map_err(|e| s.error("fields", format!("has a mistake: {e}")))?);
            let mut quoted = Vec::new();
            quote(name.as_bytes(), &mut quoted);
            quoted.push(b':');
            names.push(quoted);
        }
        let flat = s.string("flatten")?;
        let first_match = s.bool("first_match")?.unwrap_or(false);
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        let shape = match (flat, names.is_empty()) {
            (Some(separator), true) => Shape::Flat(separator),
            (None, false) => Shape::Fields(names, Fields::new(&paths)),
            _ => return Err(r#"give either "fields", such as {"mail": "user.mail"}, or "flatten", such as ".""#.into()),
        };
        Ok(Project { shape, paths, first_match, on_invalid, value: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else { return out.keep() };
        let done = match &mut self.shape {
            Shape::Fields(..) if value.first() != Some(&b'{') && has_several_elements(value) => {
                let message = "the value is an array with several elements; send one object per record";
                return self.on_invalid.refuse(CODE_ARRAY, message, out);
            }
            Shape::Fields(names, paths) => paths.find(value).map(|found| match repeated(found) {
                Some(path) if !self.first_match => {
                    self.on_invalid.refuse(CODE_SEVERAL, &several_reason(&self.paths[path]), out)
                }
                _ => keep_fields(value, names, found, out),
            }),
            Shape::Flat(separator) => {
                self.value.clear();
                self.value.push(b'{');
                flatten(value, b"", separator.as_bytes(), MAX_DEPTH, &mut self.value).map(|()| {
                    self.value.push(b'}');
                    out.keep_value(&self.value);
                })
            }
        };
        if let Err(why) = done {
            self.on_invalid.settle(why, out);
        }
    }
}

/// Replaces the value with an object of the fields that were found.
#[inline(always)]
fn keep_fields(value: &[u8], names: &[Vec<u8>], found: &[Found], out: &mut Output) {
    let mut new = out.new_value();
    new.append(b"{");
    for (path, name) in names.iter().enumerate() {
        if let Some(f) = found.iter().find(|f| f.path == path) {
            new.append(name);
            new.append(&value[f.start..f.end]);
            new.append(b",");
        }
    }
    new.truncate((new.bytes().len() - 1).max(1)); // the last comma
    new.append(b"}");
    new.keep();
}

#[inline(never)]
fn has_several_elements(value: &[u8]) -> bool {
    let mut count = 0;
    elements(value, |_| count += 1).is_ok() && count > 1
}

fn member(quoted: &[u8], value: &[u8], to: &mut Vec<u8>) {
    if to.len() > 1 {
        to.push(b',');
    }
    to.extend_from_slice(quoted);
    to.push(b':');
    to.extend_from_slice(value);
}

/// Writes the members of an object, and those of objects in it with the keys around them before their own.
fn flatten(object: &[u8], around: &[u8], separator: &[u8], depth: usize, to: &mut Vec<u8>) -> Result<(), json::Invalid> {
    members(object, |m| {
        let value = &object[m.value];
        let mut key = around.to_vec();
        key.extend_from_slice(&text(&object[m.key]));
        if kind(value) == Kind::Object && depth > 0 {
            key.extend_from_slice(separator);
            let inner = flatten(value, &key, separator, depth - 1, to);
            debug_assert!(inner.is_ok(), "the object around it was checked");
        } else {
            let mut quoted = Vec::new();
            quote(&key, &mut quoted);
            member(&quoted, value, to);
        }
    })
}

wasmill::transform!(Project);
