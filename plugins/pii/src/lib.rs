//! Masks personal data in values, keys and headers.

mod binary;
mod card;
mod cursor;
mod decode;
mod detect;
mod email;
mod encoded;
mod ip;
mod label;
mod mask;
mod message;
mod names;
mod phone;
mod position;
mod remote;
mod version;

use detect::{Detector, Kind};
use hmac::{Hmac, KeyInit, Mac};
use json::{binary_reason, is_binary, is_framed, Fields, MatchCounters, Settings};
use mask::{Finding, Masker, Scope};
use sha2::Sha256;
use wasmill::{Emission, Output, Part, Record, Transform};

/// The code of rejections for records with personal data.
const CODE_FOUND: u16 = 2;

/// The code of rejections for binary content, which can be neither searched reliably nor masked.
const CODE_BINARY: u16 = 3;

/// Headers up to this length may be numbers or UUIDs that only look like Confluent's wire format.
const MAX_SCALAR_HEADER: usize = 16;

/// A shorter secret can be found by brute force.
const MIN_SECRET_BYTES: usize = 16;

#[derive(Clone, Copy, PartialEq)]
enum Action {
    Mask,
    Reject,
    Drop,
    /// For binary data: search it as text, and reject it if something is found.
    Search,
}

/// Which keys or headers are searched.
#[derive(Clone, Copy, PartialEq)]
enum Cover {
    None,
    /// Binary data passes unchanged.
    Text,
    /// `on_binary` applies to binary data.
    All,
}

impl Cover {
    fn new(setting: Option<bool>) -> Self {
        setting.map_or(Cover::Text, |on| if on { Cover::All } else { Cover::None })
    }

    fn includes(self, data: &[u8], finding: &Finding) -> bool {
        self == Cover::All || !finding.slight && !is_binary(data)
    }
}

struct Pii {
    fields: Option<Scope>,
    on_found: Action,
    on_binary: Action,
    keys: Cover,
    /// Keys are hashed, because compaction would merge all keys that had the same mask. Without a secret, a hash could be
    /// reversed by guessing, so the record is rejected, unless its value shows that the key is an id.
    key_hash: Option<Hmac<Sha256>>,
    headers: Cover,
    masker: Masker,
}

/// The record was rejected or dropped.
struct Refused;

impl Transform for Pii {
    fn new(config: &str) -> Result<Self, String> {
        let (mask, reject, drop) = (("mask", Action::Mask), ("reject", Action::Reject), ("drop", Action::Drop));
        let mut s = Settings::new(config)?;
        let kinds = kinds(&mut s)?;
        let fields = s.paths("fields")?;
        let on_found = s.choice("on_found", &[mask, reject, drop])?;
        let on_binary = s.choice("on_binary", &[reject, drop, ("search", Action::Search), mask])?;
        let replacement = s.string("replacement")?;
        let trust_labels = s.bool("trust_labels")?.unwrap_or(fields.is_empty());
        let (keys, headers) = (Cover::new(s.bool("keys")?), Cover::new(s.bool("headers")?));
        let secret = s.string("secret")?;
        s.finish()?;
        if secret.as_ref().is_some_and(|secret| secret.len() < MIN_SECRET_BYTES) {
            return Err(format!(r#""secret" is too short; give it at least {MIN_SECRET_BYTES} bytes"#));
        }
        let key_hash = secret.map(|s| Hmac::new_from_slice(s.as_bytes())).transpose().map_err(|e| e.to_string())?;
        let fields =
            (!fields.is_empty()).then(|| Scope { fields: Fields::new(&fields), counters: MatchCounters::new(&fields) });
        let masker = Masker::new(Detector::new(&kinds, trust_labels), replacement);
        Ok(Pii { fields, on_found, on_binary, keys, key_hash, headers, masker })
    }

    fn fields(&self) -> u32 {
        let part = |cover, bit| if cover == Cover::None { 0 } else { bit };
        wasmill::VALUE | part(self.keys, wasmill::KEY) | part(self.headers, wasmill::HEADERS)
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if self.needs_more_than_value(r) {
            let (Ok(()) | Err(Refused)) = self.whole_record(r, out);
        } else {
            match self.value(r, out) {
                Ok(None) => out.keep(),
                Ok(Some(masked)) => out.keep_value(masked),
                Err(Refused) => (),
            }
        }
        if let Some(scope) = &mut self.fields {
            scope.counters.finish(r);
        }
    }
}

fn kinds(s: &mut Settings) -> Result<Vec<Kind>, String> {
    let names = s.strings("detect")?;
    if names.is_empty() {
        return Ok(Kind::ALL.into());
    }
    let unknown = |name| s.error("detect", format!(r#"has {name:?}; it can have "email", "card", "phone", "ip""#));
    names.iter().map(|name| Kind::ALL.into_iter().find(|k| k.name() == name).ok_or_else(|| unknown(name))).collect()
}

impl Pii {
    /// A quick scan rules out most keys.
    #[inline(always)]
    fn needs_more_than_value(&self, r: &Record) -> bool {
        r.headers().next().is_some() || r.key().is_some_and(|key| self.keys == Cover::All || self.masker.may_match(key))
    }

    /// Returns the masked value, or `None` if it is unchanged.
    #[inline(always)]
    fn value(&mut self, r: &Record, out: &mut Output) -> Result<Option<&[u8]>, Refused> {
        let value = r.value().unwrap_or_default();
        if !matches!(value, [b'{' | b'[', .., b'}' | b']' | b'\n']) {
            self.screen(value, "the value", out)?;
        }
        let Some(finding) = self.masker.mask(value, self.fields.as_mut()) else { return Ok(None) };
        if finding.binary || self.on_found != Action::Mask {
            self.admit(finding, "the value", out)?;
        }
        Ok(Some(self.masker.output()))
    }

    /// Returns the hashed key, or `None` if it is unchanged.
    fn key(&mut self, r: &Record, out: &mut Output) -> Result<Option<Vec<u8>>, Refused> {
        let Some(key) = r.key().filter(|_| self.keys != Cover::None) else { return Ok(None) };
        if self.keys == Cover::All {
            self.screen(key, "the key", out)?;
        }
        let Some(finding) = self.masker.mask(key, None).filter(|f| self.keys.includes(key, f)) else { return Ok(None) };
        if self.key_hash.is_none() && self.on_found == Action::Mask && self.masker.has_only_ids(key, r.value()) {
            return Ok(None);
        }
        self.admit(finding, "the key", out)?;
        let Some(hash) = &self.key_hash else {
            let remedy = r#"give pii a "secret" to hash such keys, or set "keys": false to keep them readable"#;
            out.reject(CODE_FOUND, &format!("the key has {}; {remedy}", finding.kind.described()));
            return Err(Refused);
        };
        let digest = hash.clone().chain_update(key).finalize().into_bytes();
        Ok(Some(digest.iter().flat_map(|b| [b >> 4, b & 15]).map(|d| b"0123456789abcdef"[usize::from(d)]).collect()))
    }

    /// Returns the masked name or value of a header, or `None` if it is unchanged.
    #[inline(never)]
    fn header(&mut self, r: &Record, label: &[u8], data: &[u8], out: &mut Output) -> Result<Option<Vec<u8>>, Refused> {
        if self.headers == Cover::All && data.len() > MAX_SCALAR_HEADER && is_framed(data) {
            out.reject(CODE_BINARY, "a header is binary, in Confluent's wire format, and cannot be inspected");
            return Err(Refused);
        }
        let Some(finding) = self.masker.mask_labelled(label, data).filter(|f| self.headers.includes(data, f)) else {
            return Ok(None);
        };
        // A tombstone is masked in any case, because its row may have passed with other headers.
        if r.value().is_some() {
            self.admit(finding, "a header", out)?;
        }
        Ok(Some(self.masker.output().to_vec()))
    }

    #[inline(never)]
    fn whole_record(&mut self, r: &Record, out: &mut Output) -> Result<(), Refused> {
        let key = self.key(r, out)?;
        let mut masked = Vec::new();
        let searched = self.headers != Cover::None;
        for (index, (name, value)) in r.headers().filter(|_| searched).enumerate() {
            match (self.header(r, b"", name, out)?, self.header(r, name, value.unwrap_or_default(), out)?) {
                (None, None) => (),
                (name, value) => masked.push((index, name, value)),
            }
        }
        let mut headers: Vec<_> = if masked.is_empty() { Vec::new() } else { r.headers().collect() };
        for (index, name, value) in &masked {
            let old = headers[*index];
            headers[*index] = (name.as_deref().unwrap_or(old.0), value.as_deref().or(old.1));
        }
        match (key.as_deref(), self.value(r, out)?, (!masked.is_empty()).then_some(&headers[..])) {
            (None, None, None) => out.keep(),
            (key, value, headers) => {
                let [key, value] = [key, value].map(|part| part.map_or(Part::Inherit, Part::Bytes));
                out.emit(&Emission { key, value, headers, ..Default::default() });
            }
        }
        Ok(())
    }

    /// Refuses binary data before it is searched. Data with a schema id is never searched as text.
    #[inline(never)]
    fn screen(&self, data: &[u8], part: &str, out: &mut Output) -> Result<(), Refused> {
        match if is_framed(data) { Action::Reject } else { self.on_binary } {
            Action::Reject if is_binary(data) => out.reject(CODE_BINARY, &binary_reason(part, data)),
            Action::Drop if is_binary(data) => (),
            _ => return Ok(()),
        }
        Err(Refused)
    }

    /// Applies `on_found` and `on_binary`. Succeeds if the masked part may be stored.
    #[inline(never)]
    fn admit(&self, finding: Finding, part: &str, out: &mut Output) -> Result<(), Refused> {
        let kind = finding.kind.described();
        match (self.on_found, if finding.binary { self.on_binary } else { Action::Mask }) {
            (Action::Mask, Action::Mask) => return Ok(()),
            (Action::Reject, _) => out.reject(CODE_FOUND, &format!("{part} has {kind}")),
            (Action::Mask, Action::Reject | Action::Search) => {
                let remedy = "send JSON or UTF-8 text, or use a registered schema and decode=true";
                out.reject(CODE_BINARY, &format!("{part} is binary and has {kind} that cannot be masked; {remedy}"));
            }
            _ => (),
        }
        Err(Refused)
    }
}

/// Lets a stage without the `metrics` capability run this module. The match counters are then discarded.
#[unsafe(no_mangle)]
extern "C" fn wasmill_optional_metrics_v1() {}

wasmill::transform!(Pii);
