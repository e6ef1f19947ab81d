//! Finds the decimals and times in a schema of Kafka Connect, and converts them in its payload.

use crate::{decimal, time};
use json::{Kind, elements, kind, members, quote, text};
use std::io::Write;

/// Schemas that are nested deeper are refused.
const MAX_DEPTH: usize = 32;
/// A topic can have the events of several tables or versions.
const MAX_CACHED: usize = 8;
const MAX_CACHED_BYTES: usize = 256 << 10;

/// What happens to values whose meaning is in the schema.
#[derive(Clone, Copy, PartialEq)]
pub enum Mode {
    /// Leave them, and list the scales of the decimals.
    Keep,
    Convert,
}

/// The parts of a value that the mode concerns.
enum Type {
    Decimal(Option<i32>),
    /// An object of "scale" and "value".
    VariableDecimal,
    Date,
    /// With the number of decimal places of a second.
    Time(u32),
    Timestamp(u32),
    Struct(Vec<(Vec<u8>, Type)>),
    Array(Box<Type>),
    Map(Option<Box<Type>>, Option<Box<Type>>),
    TooDeep,
}

/// The member of an object with a name.
fn member<'a>(object: &'a [u8], name: &[u8]) -> Option<&'a [u8]> {
    let mut found = None;
    members(object, |m| {
        if *text(&object[m.key]) == *name {
            found = Some(&object[m.value]);
        }
    })
    .ok()?;
    found
}

fn integer<T: std::str::FromStr>(value: &[u8]) -> Option<T> {
    std::str::from_utf8(&text(value)).ok()?.parse().ok()
}

impl Type {
    /// Returns `None` if the mode concerns no part of the schema's values.
    fn read(schema: &[u8], mode: Mode, depth: usize) -> Option<Self> {
        let Some(depth) = depth.checked_sub(1) else { return Some(Self::TooDeep) };
        let [mut name, mut parameters, mut fields, mut items, mut keys, mut values] = [None; 6];
        members(schema, |m| {
            let slot = match &schema[m.key] {
                b"\"name\"" => &mut name,
                b"\"parameters\"" => &mut parameters,
                b"\"fields\"" => &mut fields,
                b"\"items\"" => &mut items,
                b"\"keys\"" => &mut keys,
                b"\"values\"" => &mut values,
                _ => return,
            };
            *slot = Some(&schema[m.value]);
        })
        .ok()?;
        let name = name.map(text).unwrap_or_default();
        if *name == *b"org.apache.kafka.connect.data.Decimal" {
            return Some(Self::Decimal(parameters.and_then(|p| integer(member(p, b"scale")?))));
        }
        if let Some(named) = Self::named(&name) {
            return (mode == Mode::Convert).then_some(named);
        }
        let inner = |schema: Option<&[u8]>| Self::read(schema?, mode, depth).map(Box::new);
        if let Some(fields) = fields {
            let mut found = Vec::new();
            elements(fields, |at| {
                let field = &fields[at];
                found.extend(
                    Self::read(field, mode, depth).and_then(|t| Some((text(member(field, b"field")?).into(), t))),
                );
            })
            .ok()?;
            return (!found.is_empty()).then_some(Self::Struct(found));
        }
        match (inner(items), inner(keys), inner(values)) {
            (Some(items), ..) => Some(Self::Array(items)),
            (None, None, None) => None,
            (None, keys, values) => Some(Self::Map(keys, values)),
        }
    }

    fn named(name: &[u8]) -> Option<Self> {
        if name == b"io.debezium.data.VariableScaleDecimal" {
            return Some(Self::VariableDecimal);
        }
        Some(match name.strip_prefix(b"io.debezium.time.").or(name.strip_prefix(b"org.apache.kafka.connect.data."))? {
            b"Date" => Self::Date,
            b"Time" => Self::Time(3),
            b"MicroTime" => Self::Time(6),
            b"NanoTime" => Self::Time(9),
            b"Timestamp" => Self::Timestamp(3),
            b"MicroTimestamp" => Self::Timestamp(6),
            b"NanoTimestamp" => Self::Timestamp(9),
            _ => return None,
        })
    }

    /// Appends `,"PATH":SCALE` for each decimal. Paths traverse arrays, and `*` stands for the entries of a map.
    fn list_scales(&self, path: &[u8], to: &mut Vec<u8>) {
        match self {
            Self::Decimal(Some(scale)) => {
                to.push(b',');
                quote(path, to);
                let _ = write!(to, ":{scale}"); // a Vec takes every write
            }
            Self::Struct(fields) => fields.iter().for_each(|(name, t)| t.list_scales(&[path, b".", name].concat(), to)),
            Self::Array(items) => items.list_scales(path, to),
            Self::Map(keys, values) => {
                for (t, step) in [(keys, &b".*key"[..]), (values, b".*")] {
                    t.iter().for_each(|t| t.list_scales(&[path, step].concat(), to));
                }
            }
            _ => (),
        }
    }

    fn field(&self, name: &[u8]) -> Option<&Self> {
        let Self::Struct(fields) = self else { return None };
        fields.iter().find(|(own, _)| own == name).map(|(_, t)| t)
    }
}

/// Why a value is refused. The path is empty for the whole value.
pub struct Refusal {
    pub path: String,
    pub why: &'static str,
}

/// Copies a payload and replaces the values of the types in it.
struct Rewriter<'a> {
    payload: &'a [u8],
    /// How much of the payload is in `to`.
    done: usize,
    to: &'a mut Vec<u8>,
}

impl Rewriter<'_> {
    fn value(&mut self, t: Option<&Type>, start: usize, end: usize) -> Result<(), Refusal> {
        let (value, mut result) = (&self.payload[start..end], Ok(()));
        let Some(t) = t else { return result };
        let refuse = |why| Err(Refusal { path: String::new(), why });
        let valid = match (t, kind(value)) {
            (Type::TooDeep, _) => return refuse("has a schema that is nested too deeply"),
            (_, Kind::Null) | (Type::Decimal(_), Kind::Number) => return result,
            (Type::Struct(_), Kind::Object) => members(value, |m| {
                let name = text(&value[m.key]);
                if result.is_ok() {
                    result = self.value(t.field(&name), start + m.value.start, start + m.value.end).map_err(|mut r| {
                        let dot = if r.path.is_empty() { "" } else { "." };
                        r.path = format!("{}{dot}{}", String::from_utf8_lossy(&name), r.path);
                        r
                    });
                }
            }),
            (Type::Map(_, values), Kind::Object) => members(value, |m| {
                if result.is_ok() {
                    result = self.value(values.as_deref(), start + m.value.start, start + m.value.end);
                }
            }),
            (Type::Array(items), Kind::Array) => elements(value, |at| {
                if result.is_ok() {
                    result = self.value(Some(items), start + at.start, start + at.end);
                }
            }),
            // A map whose keys are not strings is a list of pairs.
            (Type::Map(keys, values), Kind::Array) => elements(value, |pair| {
                let (from, mut types) = (start + pair.start, [keys, values].into_iter());
                let _ = elements(&value[pair], |at| {
                    if let (Ok(()), Some(t)) = (&result, types.next()) {
                        result = self.value(t.as_deref(), from + at.start, from + at.end);
                    }
                });
            }),
            _ => {
                return self
                    .replace(t, start, end)
                    .map_or(refuse("is not a valid value of its type, or is out of range"), Ok);
            }
        };
        debug_assert!(valid.is_ok(), "the envelope was checked");
        result
    }

    fn replace(&mut self, t: &Type, start: usize, end: usize) -> Option<()> {
        let value = &self.payload[start..end];
        self.to.extend_from_slice(&self.payload[self.done..start]);
        self.done = end;
        match *t {
            Type::Decimal(scale) => decimal::write(value, scale?, self.to),
            Type::VariableDecimal => {
                decimal::write(member(value, b"value")?, integer(member(value, b"scale")?)?, self.to)
            }
            Type::Date => time::date(integer(value)?, self.to),
            Type::Time(places) => time::time(integer(value)?, places, self.to),
            Type::Timestamp(places) => time::timestamp(integer(value)?, places, self.to),
            _ => None,
        }
    }
}

/// Applies a mode to the keys or to the values of a stage.
pub struct Types {
    mode: Mode,
    /// "key" or "value".
    part: &'static str,
    /// The member of the payload that is taken, if not all of it.
    field: Option<&'static [u8]>,
    /// Recent schemas, the newest last.
    cache: Vec<Known>,
    converted: Vec<u8>,
}

struct Known {
    schema: Vec<u8>,
    types: Option<Type>,
    /// See `Type::list_scales`.
    scales: Vec<u8>,
}

/// Compares eight bytes at a time, which the library does not in WebAssembly.
fn equal(a: &[u8], b: &[u8]) -> bool {
    let ((a_words, a_rest), (b_words, b_rest)) = (a.as_chunks::<8>(), b.as_chunks::<8>());
    a.len() == b.len()
        && a_words.iter().zip(b_words).all(|(a, b)| u64::from_ne_bytes(*a) == u64::from_ne_bytes(*b))
        && a_rest == b_rest
}

impl Types {
    pub fn new(mode: Mode, part: &'static str, field: Option<&'static [u8]>) -> Self {
        Types { mode, part, field, cache: Vec::new(), converted: Vec::new() }
    }

    /// Returns a value of a schema with its types converted, or else appends the scales of its decimals to `scales`.
    #[inline(always)]
    pub fn apply<'a>(
        &'a mut self,
        schema: Option<&[u8]>,
        value: &'a [u8],
        scales: &mut Vec<u8>,
    ) -> Result<&'a [u8], Refusal> {
        match (self.mode, schema.filter(|schema| kind(schema) == Kind::Object)) {
            (Mode::Keep, None) => Ok(value),
            (Mode::Keep, Some(schema)) => {
                let at = self.find(schema);
                scales.extend_from_slice(&self.cache[at].scales);
                Ok(value)
            }
            (Mode::Convert, None) => Err(Refusal {
                path: String::new(),
                why: r#"has no schema to convert it with; set schemas.enable=true in the converter, or use Avro"#,
            }),
            (Mode::Convert, Some(schema)) => self.rewrite(schema, value),
        }
    }

    /// Returns the index of a schema in the cache.
    #[inline(never)]
    fn find(&mut self, schema: &[u8]) -> usize {
        if let Some(at) = self.cache.iter().rposition(|known| equal(&known.schema, schema)) {
            return at;
        }
        let bytes: usize = self.cache.iter().map(|known| known.schema.len() + known.scales.len()).sum();
        if self.cache.len() == MAX_CACHED || bytes > MAX_CACHED_BYTES {
            self.cache.clear();
        }
        let types = match (Type::read(schema, self.mode, MAX_DEPTH), self.field) {
            (Some(Type::Struct(fields)), Some(name)) => fields.into_iter().find(|(own, _)| own == name).map(|(_, t)| t),
            (_, Some(_)) => None,
            (whole, None) => whole,
        };
        let mut scales = Vec::new();
        if let (Mode::Keep, Some(types)) = (self.mode, &types) {
            types.list_scales(self.part.as_bytes(), &mut scales);
        }
        self.cache.push(Known { schema: schema.into(), types, scales });
        self.cache.len() - 1
    }

    #[inline(never)]
    fn rewrite<'a>(&'a mut self, schema: &[u8], value: &'a [u8]) -> Result<&'a [u8], Refusal> {
        let at = self.find(schema);
        self.converted.clear();
        let mut rewriter = Rewriter { payload: value, done: 0, to: &mut self.converted };
        rewriter.value(self.cache[at].types.as_ref(), 0, value.len())?;
        let done = rewriter.done;
        if done == 0 {
            return Ok(value);
        }
        self.converted.extend_from_slice(&value[done..]);
        Ok(&self.converted)
    }
}
