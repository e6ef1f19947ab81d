//! Builds the key that is looked up for a record.

use crate::Fault;
use crate::value::not_json;
use expr::{CODE_FAULT, Expression, Scope};
use json::{Field, Kind, Path, Settings, compact, elements, kind, quote, text};
use std::borrow::Cow;
use std::fmt;
use std::ops::Range;
use wasmill::Record;

pub struct Key {
    source: Source,
    /// The fields of the value that the key is made of.
    fields: Vec<Field>,
    /// The setting, for messages.
    name: String,
    buffer: Vec<u8>,
}

enum Source {
    Key,
    Value,
    Header(Vec<u8>),
    Field,
    /// For each field, what precedes its value in the object: a brace or comma, the quoted name and a colon.
    Object(Vec<Vec<u8>>),
    List(Box<List>),
}

/// Expressions that make a key as they do in the plugin compute.
struct List {
    scope: Scope,
    parts: Vec<Expression>,
}

impl List {
    #[inline(never)]
    fn key<'a>(&'a mut self, r: &'a Record<'a>, joined: &'a mut Vec<u8>) -> Result<Option<&'a [u8]>, Fault> {
        let (facts, _) = self.scope.read(r, r.value(), false).map_err(not_json)?;
        match facts.build_key(self.parts.iter(), joined) {
            Ok(key) => Ok(Some(key)),
            Err((_, None)) => Ok(None),
            Err((index, Some(why))) => Err(Fault(CODE_FAULT, format!("key[{index}]: {why}"))),
        }
    }
}

/// Reads a field as the "by" of other plugins does: the root is mandatory.
fn field(path: &str) -> Option<Result<Field, String>> {
    let rest = path.strip_prefix("value").or(path.strip_prefix('$'))?;
    rest.starts_with(['.', '[']).then(|| Field::with_literal(path, path.strip_prefix("value.")))
}

fn header(path: &str) -> Option<Vec<u8>> {
    if let Some(name) = path.strip_prefix("headers.") {
        return Some(name.into()).filter(|name: &Vec<u8>| !name.is_empty());
    }
    match &Field::with_literal(path, None).ok()?.path.0[..] {
        [root, name] if root == b"headers" => Some(name.clone()),
        _ => None,
    }
}

impl Key {
    /// Reads "key": a part of the record, a list of expressions, or an object that maps names to fields.
    pub fn new(s: &mut Settings) -> Result<Self, String> {
        let setting = s.raw("key").unwrap_or(b"\"key\"");
        let key = match kind(setting) {
            Kind::String => Self::named(String::from_utf8_lossy(&text(setting)).into_owned()),
            Kind::Object => Self::object(setting),
            Kind::Array => Self::list(setting),
            _ => Err("must be a string, a list or an object".into()),
        };
        key.map_err(|why| s.error("key", why))
    }

    fn named(name: String) -> Result<Self, String> {
        let (source, fields) = match (name.as_str(), field(&name), header(&name)) {
            ("key", ..) => (Source::Key, vec![]),
            ("value", ..) => (Source::Value, vec![]),
            (_, Some(field), _) => (Source::Field, vec![field.map_err(|e| format!("has a mistake: {e}"))?]),
            (.., Some(header)) => (Source::Header(header), vec![]),
            _ => {
                return Err(format!(
                    r#"is {name:?}; it can be "key", "value", a field such as "value.user.id", or "headers.NAME""#
                ));
            }
        };
        Ok(Key { source, fields, name, buffer: Vec::new() })
    }

    fn object(setting: &[u8]) -> Result<Self, String> {
        const USAGE: &str = r#"must map names to fields, such as {"id": "value.customer_id"}"#;
        let (mut prefixes, mut fields) = (Vec::new(), Vec::new());
        for (name, path) in crate::row::string_pairs(setting).ok_or(USAGE)? {
            fields.push(field(&path).ok_or(USAGE)?.map_err(|e| format!("has a mistake: {e}"))?);
            let mut prefix = vec![if prefixes.is_empty() { b'{' } else { b',' }];
            quote(&name, &mut prefix);
            prefix.push(b':');
            prefixes.push(prefix);
        }
        let name = fields.iter().map(|f| f.text.as_str()).collect::<Vec<_>>().join(" and ");
        Ok(Key { source: Source::Object(prefixes), fields, name, buffer: Vec::new() })
    }

    fn list(setting: &[u8]) -> Result<Self, String> {
        let mut items = Vec::new();
        let valid = elements(setting, |at| items.push(&setting[at])).is_ok();
        if !valid || items.is_empty() || items.iter().any(|item| matches!(item[0], b'[' | b'{' | b'n')) {
            return Err(r#"must list expressions, such as ["value.airport", "value.hour"]"#.into());
        }
        let texts = Vec::from_iter(items.iter().map(|item| String::from_utf8_lossy(&text(item)).into_owned()));
        let mut scope = Scope::default();
        let parse = |text: &String| scope.add(text).map_err(|why| format!("has a mistake in {text:?}: {why}"));
        let parts = texts.iter().map(parse).collect::<Result<_, _>>()?;
        scope.prepare();
        let field = |path: &Path| Field { text: format!("value.{path}"), path: path.clone(), alternative: None };
        let (fields, name) = (scope.fields().iter().map(field).collect(), texts.join(" and "));
        Ok(Key { source: Source::List(List { scope, parts }.into()), fields, name, buffer: Vec::new() })
    }

    pub fn fields(&self) -> &[Field] {
        &self.fields
    }

    /// Whether the key is the text of one field.
    pub fn is_field(&self) -> bool {
        matches!(self.source, Source::Field)
    }

    /// A field of the key that lies in one of these top-level members.
    pub fn field_within(&self, members: &[Vec<u8>]) -> Option<&Field> {
        let within = |path: &Path| members.contains(&path.0[0]);
        self.fields.iter().find(|f| within(&f.path) || f.alternative.as_ref().is_some_and(within))
    }

    /// The parts of a record that the key is made of.
    pub fn parts(&self) -> u32 {
        match &self.source {
            Source::List(list) => list.parts.iter().fold(0, |all, part| all | part.reads.parts),
            Source::Key => wasmill::KEY,
            Source::Header(_) => wasmill::HEADERS,
            _ => wasmill::VALUE,
        }
    }

    /// The key of a record, or `None` if any part of it is missing or null. `places` has the place of each field in the
    /// value, and an empty range for a missing field.
    #[inline(always)]
    pub fn of<'a>(&'a mut self, r: &'a Record<'a>, places: &[Range<usize>]) -> Result<Option<&'a [u8]>, Fault> {
        match self.source {
            Source::List(ref mut list) => list.key(r, &mut self.buffer),
            _ => Ok(self.source.copy(r, places, &mut self.buffer)),
        }
    }
}

impl Source {
    /// Returns a key that needs no expressions. It may be written to `buffer`.
    #[inline(always)]
    fn copy<'a>(&self, r: &Record<'a>, places: &[Range<usize>], buffer: &'a mut Vec<u8>) -> Option<&'a [u8]> {
        let field = |index: usize| Some(&r.value()?[places[index].clone()]).filter(|f| !matches!(f, [] | [b'n', ..]));
        buffer.clear();
        match self {
            Source::List(_) => return None,
            Source::Key => return r.key(),
            Source::Value => return r.value(),
            Source::Header(name) => return r.header(name)?,
            Source::Field => match field(0)? {
                object @ [b'{', ..] => compact(object, buffer),
                scalar => match text(scalar) {
                    Cow::Borrowed(plain) => return Some(plain),
                    Cow::Owned(unescaped) => *buffer = unescaped,
                },
            },
            Source::Object(prefixes) => {
                for (index, prefix) in prefixes.iter().enumerate() {
                    buffer.extend_from_slice(prefix);
                    compact(field(index)?, buffer);
                }
                buffer.push(b'}');
            }
        }
        Some(buffer)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        f.write_str(if matches!(self.source, Source::Key) { "the record's key" } else { &self.name })
    }
}
