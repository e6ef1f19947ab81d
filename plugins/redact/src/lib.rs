//! Removes, masks or hashes fields of JSON values. All other bytes of a value stay as they are.

use hmac::{Hmac, KeyInit, Mac};
use json::{binary_reason, is_binary, is_framed, plain_text, quote, text, CODE_NOT_JSON};
use json::{Field, Fields, Found, Invalid, MatchCounters, OnInvalid, Settings};
use sha2::Sha256;
use wasmill::{NewValue, Output, Record, Transform};

/// Shorter keys can be found by trying them out.
const MIN_KEY: usize = 16;

#[derive(Clone, Copy, PartialEq)]
enum Action {
    Remove,
    Mask,
    Hash,
}

struct Redact {
    paths: Fields,
    counters: MatchCounters,
    rules: Rules,
    on_invalid: OnInvalid,
}

struct Rules {
    actions: Vec<Action>, // one for each path
    replacement: String,
    quoted: Vec<u8>, // the replacement as JSON
    keep_last: usize,
    hash: Hmac<Sha256>,
    computed: Vec<u8>, // the last partial mask or hash, as JSON; reused
}

impl Transform for Redact {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (mut paths, mut actions) = (Vec::new(), Vec::new());
        for (key, action) in [("remove", Action::Remove), ("mask", Action::Mask), ("hash", Action::Hash)] {
            for path in s.paths(key)? {
                if paths.iter().any(|other: &Field| other.path == path.path) {
                    return Err(s.error(key, format!("has the field {}, which is named before", path.text)));
                }
                paths.push(path);
                actions.push(action);
            }
        }
        let replacement = s.string("replacement")?.unwrap_or_else(|| "[redacted]".into());
        let keep_last = s.count("keep_last")?.unwrap_or(0);
        let key = s.string("key")?.unwrap_or_default();
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if paths.is_empty() {
            return Err(r#"no field is named: give "remove", "mask" or "hash" a list of them"#.into());
        }
        if actions.contains(&Action::Hash) && key.len() < MIN_KEY {
            return Err(format!(r#""hash" needs a secret "key" of at least {MIN_KEY} bytes: without one, texts can be guessed"#));
        }
        let hash = Hmac::new_from_slice(key.as_bytes()).map_err(|e| e.to_string())?;
        let mut quoted = Vec::new();
        quote(replacement.as_bytes(), &mut quoted);
        let rules = Rules { actions, replacement, quoted, keep_last, hash, computed: Vec::new() };
        let counters = MatchCounters::new(&paths);
        Ok(Redact { paths: Fields::new(&paths), counters, rules, on_invalid })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        self.redact(r, out);
        self.counters.finish(r);
    }
}

impl Redact {
    fn redact(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else { return out.keep() };
        match self.paths.find_all(value) {
            Err(why) => refuse(value, why, self.on_invalid, out),
            Ok([]) => out.keep(),
            Ok(found) => {
                found.iter().for_each(|f| self.counters.add(f.path));
                let mut new = out.new_value();
                self.rules.apply(value, found, &mut new);
                new.keep();
            }
        }
    }
}

/// Binary data is never kept, as it may hold the fields. Nor is data with a schema id dropped: the stage lacks decode=true.
#[cold]
#[inline(never)]
fn refuse(value: &[u8], why: Invalid, policy: OnInvalid, out: &mut Output) {
    if is_framed(value) || policy != OnInvalid::Drop && is_binary(value) {
        return out.reject(CODE_NOT_JSON, &binary_reason("the value", value));
    }
    policy.settle(why, out);
}

impl Rules {
    #[inline(always)]
    fn apply(&mut self, value: &[u8], found: &[Found], to: &mut NewValue) {
        let mut done = 0; // how much of the value has been dealt with
        for f in found.iter() {
            if f.key < done {
                continue; // it is in a field that is gone
            }
            let action = self.actions[f.path];
            to.append(&value[done..if action == Action::Remove { f.key } else { f.start }]);
            done = f.end;
            match action {
                Action::Remove => done = remove(value, f.end, to),
                Action::Mask if self.keep_last == 0 || value[f.start] == b'n' => to.append(&self.quoted),
                Action::Mask => to.append(self.mask(&value[f.start..f.end])),
                // A pseudonym for null would make one person of all records that have none.
                Action::Hash if value[f.start] == b'n' => to.append(b"null"),
                Action::Hash => to.append(self.hash(&value[f.start..f.end])),
            }
        }
        to.append(&value[done..]);
    }

    /// Returns the replacement, and behind it the last characters of the old value where they are at most half of it.
    // Not inlined, as a round of a loop is charged for all that stands in it.
    #[inline(never)]
    fn mask(&mut self, old: &[u8]) -> &[u8] {
        let old = text(old);
        let old: Vec<char> = String::from_utf8_lossy(&old).chars().collect();
        let kept = if old.len() / 2 >= self.keep_last { &old[old.len() - self.keep_last..] } else { &[] };
        let new = self.replacement.chars().chain(kept.iter().copied()).collect::<String>();
        self.computed.clear();
        quote(new.as_bytes(), &mut self.computed);
        &self.computed
    }

    #[inline(never)]
    fn hash(&mut self, old: &[u8]) -> &[u8] {
        let mut hash = self.hash.clone();
        hash.update(&plain_text(old).0);
        self.computed.clear();
        self.computed.push(b'"');
        for byte in hash.finalize().into_bytes() {
            self.computed.extend([byte >> 4, byte & 15].map(|digit| b"0123456789abcdef"[digit as usize]));
        }
        self.computed.push(b'"');
        &self.computed
    }
}

/// Leaves out a member that ends at `end` and is not written yet, with one of the commas beside it. Returns where what
/// follows begins.
#[inline(always)]
fn remove(value: &[u8], end: usize, to: &mut NewValue) -> usize {
    if let [b',', rest @ ..] = value[end..].trim_ascii_start() {
        return value.len() - rest.trim_ascii_start().len();
    }
    // It was the last one: the comma before it goes, if there is one.
    if let [before @ .., b','] = to.bytes().trim_ascii_end() {
        to.truncate(before.len());
    }
    end
}

/// Lets a stage without the `metrics` capability run this module. The match counters are then discarded.
#[unsafe(no_mangle)]
extern "C" fn wasmill_optional_metrics_v1() {}

wasmill::transform!(Redact);
