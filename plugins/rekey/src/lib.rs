//! Sets the key of a record from fields of its JSON value.

use json::{
    Connect, Field, Fields, Found, Invalid, Kind, OnInvalid, Settings, append_key_part, kind, plain_text, text,
};
use wasmill::{Emission, Output, Part, Record, Transform};

const CODE_NOT_A_SCALAR: u16 = 2;
const CODE_MISSING: u16 = 3;

#[derive(Clone, Copy)]
enum Tombstones {
    Rekey,
    Keep,
    Drop,
}

struct Rekey {
    paths: Vec<Field>,
    fields: Fields,
    separator: u8,
    plain_numbers: bool,
    tombstones: Tombstones,
    on_invalid: OnInvalid,
    on_missing: OnInvalid,
    key: Vec<u8>,
}

impl Transform for Rekey {
    const FIELDS: u32 = wasmill::KEY | wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let paths = s.paths("fields")?;
        let separator = match s.string("separator")?.as_deref().map(str::as_bytes) {
            None => b':',
            Some(&[c]) if c != b'\\' => c,
            _ => return Err(r#""separator" must be one ASCII character, not a backslash"#.into()),
        };
        let plain_numbers = s.choice("numbers", &[("plain", true), ("verbatim", false)])?;
        let choices = [("rekey", Tombstones::Rekey), ("keep", Tombstones::Keep), ("drop", Tombstones::Drop)];
        let tombstones = s.choice("tombstones", &choices)?;
        let (on_invalid, on_missing) = (OnInvalid::new(&mut s)?, OnInvalid::named(&mut s, "on_missing")?);
        s.finish()?;
        if paths.is_empty() {
            return Err(r#"give "fields", such as ["user.id"]"#.into());
        }
        let fields = Fields::new(&paths);
        Ok(Rekey { paths, fields, separator, plain_numbers, tombstones, on_invalid, on_missing, key: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else {
            return self.tombstone(r.key().unwrap_or_default(), out);
        };
        match self.make_key(value) {
            Ok(()) => out.emit(&Emission { key: Part::Bytes(&self.key), ..Default::default() }),
            Err(Fault::Invalid(why)) => self.on_invalid.settle(why, out),
            Err(Fault::Field { index, code, why }) => {
                let policy = if code == CODE_MISSING { self.on_missing } else { self.on_invalid };
                policy.refuse(code, &format!("{} {why}", self.paths[index].text), out)
            }
        }
    }
}

enum Fault {
    Invalid(Invalid),
    Field { index: usize, code: u16, why: &'static str },
}

impl Rekey {
    /// A tombstone must follow its row, so it gets the key of that row if its old key has the fields.
    fn tombstone(&mut self, old: &[u8], out: &mut Output) {
        let policy = self.tombstones;
        match policy {
            Tombstones::Drop => (),
            Tombstones::Rekey if self.make_key(Connect::of_key(old).map_or(old, |e| e.payload)).is_ok() => {
                out.emit(&Emission { key: Part::Bytes(&self.key), ..Default::default() })
            }
            _ => out.keep(),
        }
    }

    fn make_key(&mut self, value: &[u8]) -> Result<(), Fault> {
        let found = self.fields.find(value).map_err(Fault::Invalid)?;
        self.key.clear();
        for index in 0..self.paths.len() {
            let part = scalar(value, found, index).map_err(|(code, why)| Fault::Field { index, code, why })?;
            let part = if self.plain_numbers { plain_text(part).0 } else { text(part) };
            if index > 0 {
                self.key.push(self.separator);
            }
            if self.paths.len() > 1 {
                append_key_part(&part, self.separator, &mut self.key);
            } else {
                self.key.extend_from_slice(&part);
            }
        }
        Ok(())
    }
}

/// Returns the only match of a path, or the rejection code and reason.
fn scalar<'a>(value: &'a [u8], found: &[Found], path: usize) -> Result<&'a [u8], (u16, &'static str)> {
    let mut matches = found.iter().filter(|f| f.path == path).map(|f| &value[f.start..f.end]);
    let first = matches.next().unwrap_or(b"null");
    match kind(first) {
        _ if matches.next().is_some() => Err((CODE_NOT_A_SCALAR, "matches several fields; split the array first")),
        Kind::Null => Err((CODE_MISSING, "is missing or null")),
        Kind::Array | Kind::Object => Err((CODE_NOT_A_SCALAR, "is not a string, number or boolean")),
        _ => Ok(first),
    }
}

wasmill::transform!(Rekey);
