//! Takes the row out of a Debezium change event, or the payload out of the JSON envelope of Kafka Connect.

mod decimal;
mod time;
mod types;

use json::{CODE_NOT_JSON, Connect, Invalid, Kind, OnInvalid, Settings, binary_reason, compact, is_framed, kind, text};
use types::{Mode, Refusal, Types};
use wasmill::{Emission, Output, Part, Record, Transform};

/// The rejection code for a JSON object that yields no record.
const CODE_NO_ROW: u16 = 2;
/// The rejection code for a decimal or time that cannot be converted.
const CODE_TYPE: u16 = 3;
/// The header with the scales of the decimals that stay Base64. Only the envelope's schema has them.
const SCALES: &[u8] = b"decimal.scales";

struct Unwrap {
    debezium: bool,
    keep_deletes: bool,
    keys: bool,
    on_invalid: OnInvalid,
    key_types: Types,
    value_types: Types,
    key: Vec<u8>,    // the unwrapped one; reused
    scales: Vec<u8>, // reused
}

/// The members of an object that the envelopes use.
#[derive(Default)]
struct Envelope<'a> {
    connect: Option<Connect<'a>>,
    op: Option<&'a [u8]>,
    after: Option<&'a [u8]>,
}

enum Fault {
    NotAnObject(Invalid),
    NoRow(&'static str),
}

impl<'a> Envelope<'a> {
    fn read(object: &'a [u8]) -> Result<Self, Fault> {
        let (mut op, mut after) = (None, None);
        let connect = Connect::read(object, |name, value| match name {
            b"op" => op = Some(value),
            b"after" => after = Some(value),
            _ => (),
        });
        Ok(Envelope { connect: connect.map_err(Fault::NotAnObject)?, op, after })
    }

    /// The row after a change; `None` for a delete.
    fn row(&self, has_key: bool, keep_deletes: bool) -> Result<Option<&'a [u8]>, Fault> {
        match (self.op.map(text).as_deref(), self.after.filter(|row| kind(row) == Kind::Object)) {
            (Some(b"c" | b"r" | b"u"), Some(row)) => Ok(Some(row)),
            (Some(b"c" | b"r" | b"u"), None) => Err(Fault::NoRow(r#"the event's "after" is not an object"#)),
            (Some(b"d"), _) if has_key || !keep_deletes => Ok(None),
            (Some(b"d"), _) => Err(Fault::NoRow(r#"the delete has no key for a tombstone; set "deletes" to "drop""#)),
            (Some(b"t"), _) => Err(Fault::NoRow("the event truncates the table, which no record can express")),
            _ => Err(Fault::NoRow(r#"the value is not a Debezium change event: its "op" is not c, r, u or d"#)),
        }
    }
}

fn non_null(value: &[u8]) -> Option<&[u8]> {
    Some(value).filter(|value| kind(value) != Kind::Null)
}

impl Transform for Unwrap {
    const FIELDS: u32 = wasmill::KEY | wasmill::VALUE | wasmill::HEADERS;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let mode = s.choice("logical_types", &[("keep", Mode::Keep), ("convert", Mode::Convert)])?;
        let debezium = s.choice("envelope", &[("debezium", true), ("connect", false)])?;
        let unwrap = Unwrap {
            debezium,
            keep_deletes: s.choice("deletes", &[("tombstone", true), ("drop", false)])?,
            keys: s.bool("keys")?.unwrap_or(false),
            on_invalid: OnInvalid::new(&mut s)?,
            key_types: Types::new(mode, "key", None),
            value_types: Types::new(mode, "value", debezium.then_some(b"after")),
            key: Vec::new(),
            scales: Vec::new(),
        };
        s.finish()?;
        Ok(unwrap)
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let new = match r.value() {
            None => Ok((None, None)),
            // Whatever on_invalid says: the stage lacks decode=true, so every record would be dropped or stay wrapped.
            Some(value) if is_framed(value) => return out.reject(CODE_NOT_JSON, &binary_reason("the value", value)),
            Some(value) => self.content(value, r.key().is_some()),
        };
        match new {
            Err(Fault::NotAnObject(Invalid(at))) => self.on_invalid.refuse(
                CODE_NOT_JSON,
                &format!("the value is not a valid JSON object at byte {at}"),
                out,
            ),
            Err(Fault::NoRow(why)) => self.on_invalid.refuse(CODE_NO_ROW, why, out),
            Ok((None, _)) if !self.keep_deletes => (),
            Ok((value, schema)) => {
                if let Err((part, Refusal { path, why })) = self.emit(r, value, schema, out) {
                    let subject = if path.is_empty() { format!("the {part}") } else { format!("{path} in the {part}") };
                    self.on_invalid.refuse(CODE_TYPE, &format!("{subject} {why}"), out);
                }
            }
        }
    }
}

/// The new value, or `None` for a delete, and the schema of Connect's envelope.
type Content<'a> = (Option<&'a [u8]>, Option<&'a [u8]>);

impl Unwrap {
    fn content<'a>(&self, value: &'a [u8], has_key: bool) -> Result<Content<'a>, Fault> {
        let outer = Envelope::read(value)?;
        let schema = outer.connect.map(|e| e.schema);
        let event = match outer.connect.map(|e| non_null(e.payload)) {
            Some(Some(payload)) if self.debezium && kind(payload) == Kind::Object => Envelope::read(payload)?,
            Some(Some(_)) if self.debezium => Envelope::default(),
            Some(payload) => return Ok((payload, schema)),
            None if self.debezium => outer,
            None => return Err(Fault::NoRow(r#"the value is not an object of "schema" and "payload""#)),
        };
        Ok((event.row(has_key, self.keep_deletes)?, schema))
    }

    /// Emits the new value. With "keys", a key with Connect's envelope becomes its payload, without white space. An
    /// error names the part of the record that it concerns.
    fn emit(
        &mut self,
        r: &Record,
        value: Option<&[u8]>,
        schema: Option<&[u8]>,
        out: &mut Output,
    ) -> Result<(), (&'static str, Refusal)> {
        self.scales.clear();
        let value = match value {
            Some(value) => Some(self.value_types.apply(schema, value, &mut self.scales).map_err(|why| ("value", why))?),
            None => None,
        };
        let envelope = r.key().filter(|_| self.keys).and_then(Connect::of_key);
        let key = match envelope.map(|e| non_null(e.payload)) {
            None if r.value().is_none() => {
                out.keep();
                return Ok(());
            }
            None => Part::Inherit,
            Some(None) => Part::Null,
            Some(Some(payload)) => {
                self.key.clear();
                compact(
                    self.key_types
                        .apply(envelope.map(|e| e.schema), payload, &mut self.scales)
                        .map_err(|why| ("key", why))?,
                    &mut self.key,
                );
                Part::Bytes(&self.key)
            }
        };
        let headers = (!self.scales.is_empty()).then(|| {
            self.scales[0] = b'{';
            self.scales.push(b'}');
            let others = r.headers().filter(|(name, _)| *name != SCALES);
            others.chain([(SCALES, Some(&self.scales[..]))]).collect::<Vec<_>>()
        });
        out.emit(&Emission { key, value: value.into(), headers: headers.as_deref(), ..Default::default() });
        Ok(())
    }
}

wasmill::transform!(Unwrap);
