//! Converts fields of JSON values to other types. Numbers are converted as text, so no digit is lost.

mod number;

use json::{Field, Fields, Kind, OnInvalid, Settings, elements, kind, quote, text};
use number::Number;
use wasmill::{Output, Record, Transform};

const CODE_NOT_CONVERTIBLE: u16 = 2;

/// Arrays that are nested deeper are not converted.
const MAX_DEPTH: usize = 32;

#[derive(Clone, Copy, PartialEq)]
enum Type {
    String,
    Integer,
    Number,
    Boolean,
}

struct Cast {
    paths: Vec<Field>,
    types: Vec<(Type, String)>,
    fields: Fields,
    on_invalid: OnInvalid,
    value: Vec<u8>,
}

impl Transform for Cast {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (paths, names) = s.path_pairs("fields")?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if paths.is_empty() {
            return Err(r#"give "fields", such as {"id": "string"}"#.into());
        }
        let types = names.into_iter().map(|name| match &name[..] {
            "string" => Ok((Type::String, name)),
            "integer" => Ok((Type::Integer, name)),
            "number" => Ok((Type::Number, name)),
            "boolean" => Ok((Type::Boolean, name)),
            _ => Err(format!(r#"unknown type {name:?}; use "string", "integer", "number" or "boolean""#)),
        });
        let types = types.collect::<Result<_, _>>()?;
        Ok(Cast { fields: Fields::new(&paths), paths, types, on_invalid, value: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else { return out.keep() };
        let found = match self.fields.find_all(value) {
            Ok(found) => found,
            Err(why) => return self.on_invalid.settle(why, out),
        };
        self.value.clear();
        let mut done = 0;
        for f in found {
            if f.start < done {
                continue;
            }
            self.value.extend_from_slice(&value[done..f.start]);
            let (to, name) = &self.types[f.path];
            if convert(&value[f.start..f.end], *to, MAX_DEPTH, &mut self.value).is_none() {
                let message = format!("{} cannot be converted to {name} exactly", self.paths[f.path].text);
                return self.on_invalid.refuse(CODE_NOT_CONVERTIBLE, &message, out);
            }
            done = f.end;
        }
        if self.value == value[..done] {
            return out.keep();
        }
        self.value.extend_from_slice(&value[done..]);
        out.keep_value(&self.value);
    }
}

/// Appends a valid JSON value as another type. Returns `None` if that type cannot hold it.
fn convert(value: &[u8], to: Type, depth: usize, out: &mut Vec<u8>) -> Option<()> {
    match (kind(value), to) {
        (Kind::Object, _) => return None,
        (Kind::Array, _) => return convert_elements(value, to, depth.checked_sub(1)?, out),
        (Kind::Null, _) | (Kind::String, Type::String) | (Kind::Number, Type::Number) => out.extend_from_slice(value),
        (_, Type::String) => quote(value, out),
        (Kind::Bool, Type::Integer | Type::Number) => out.push(if value == b"true" { b'1' } else { b'0' }),
        _ => return convert_text(text(value).trim_ascii(), to, out),
    }
    Some(())
}

fn convert_elements(array: &[u8], to: Type, depth: usize, out: &mut Vec<u8>) -> Option<()> {
    let (mut done, mut result) = (0, Some(()));
    elements(array, |element| {
        out.extend_from_slice(&array[done..element.start]);
        done = element.end;
        result = result.and_then(|()| convert(&array[element], to, depth, out));
    })
    .ok()?;
    out.extend_from_slice(&array[done..]);
    result
}

fn convert_text(text: &[u8], to: Type, out: &mut Vec<u8>) -> Option<()> {
    match to {
        _ if text.is_empty() => out.extend_from_slice(b"null"),
        Type::Boolean if text == b"1" || text.eq_ignore_ascii_case(b"true") => out.extend_from_slice(b"true"),
        Type::Boolean if text == b"0" || text.eq_ignore_ascii_case(b"false") => out.extend_from_slice(b"false"),
        Type::Integer => Number::parse(text)?.write_integer(out)?,
        Type::Number => Number::parse(text)?.write(out),
        Type::Boolean | Type::String => return None,
    }
    Some(())
}

wasmill::transform!(Cast);
