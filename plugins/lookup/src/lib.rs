//! Adds to JSON values the row that a lookup table has for them, or filters records by whether it has one.

mod key;
mod row;
mod value;

use json::{CODE_NOT_JSON, OnInvalid, Settings, binary_reason, is_framed};
use key::Key;
use row::Join;
use value::Scanner;
use wasmill::{Output, Record, Transform, table};

const CODE_MISSING: u16 = 3;
const CODE_ROW: u16 = 4;
const CODE_FOUND: u16 = 5;

/// Why a record cannot be processed: the rejection code and reason. `on_invalid` applies.
struct Fault(u16, String);

/// What becomes of the records that have a row, or of those that have none.
struct Verdict {
    policy: OnInvalid,
    code: u16,
    reason: String,
}

struct Lookup {
    table: String,
    key: Key,
    join: Option<Join>,
    /// `None` if no value is parsed.
    scanner: Option<Scanner>,
    found: Verdict,
    missing: Verdict,
    keep_tombstones: bool,
    on_invalid: OnInvalid,
}

impl Transform for Lookup {
    fn new(config: &str) -> Result<Self, String> {
        const POLICIES: [(&str, OnInvalid); 3] =
            [("keep", OnInvalid::Keep), ("drop", OnInvalid::Drop), ("reject", OnInvalid::Reject)];
        let mut s = Settings::new(config)?;
        let table = s.string("table")?.unwrap_or_default();
        let key = Key::new(&mut s)?;
        let join = Join::new(&mut s)?;
        let (missing, found) = (s.choice("missing", &POLICIES)?, s.choice("found", &POLICIES)?);
        let keep_tombstones = s.choice("tombstones", &[("keep", true), ("evaluate", false)])?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if table.is_empty() {
            return Err(r#"give "table", the name of a compacted topic"#.into());
        }
        match (&join, found == OnInvalid::Keep, missing == OnInvalid::Keep) {
            (Some(_), false, _) => return Err(r#""into" and "fields" have no effect unless "found" is "keep""#.into()),
            (None, true, true) => {
                return Err(r#"nothing would change; give "into" or "fields", or set "missing" or "found""#.into());
            }
            (None, false, false) => return Err(r#"no record would be kept; set "missing" or "found" to "keep""#.into()),
            _ => (),
        }
        let added = join.as_ref().map_or(&[][..], Join::added);
        if let Some(field) = key.field_within(added).filter(|_| [missing, on_invalid].contains(&OnInvalid::Keep)) {
            return Err(format!(
                "the row replaces the key {}, so a record that is kept without a row would lose it; add the row under \
                 another name, or set \"missing\" and \"on_invalid\" to \"drop\" or \"reject\"",
                field.text
            ));
        }
        Ok(Lookup {
            scanner: Scanner::new(key.fields(), added),
            found: Verdict { policy: found, code: CODE_FOUND, reason: format!("table {table:?} has a row for {key}") },
            missing: Verdict {
                policy: missing,
                code: CODE_MISSING,
                reason: format!("table {table:?} has no row for {key}"),
            },
            table,
            key,
            join,
            keep_tombstones,
            on_invalid,
        })
    }

    fn fields(&self) -> u32 {
        self.key.parts() | if self.scanner.is_some() || self.keep_tombstones { wasmill::VALUE } else { 0 }
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        match r.value() {
            None if self.keep_tombstones => return out.keep(),
            // Whatever on_invalid says: without decode=true, every record would be dropped or pass unchecked.
            Some(value) if is_framed(value) && (self.scanner.is_some() || self.key.parts() & wasmill::VALUE != 0) => {
                return out.reject(CODE_NOT_JSON, &binary_reason("the value", value));
            }
            _ => (),
        }
        if let Err(Fault(code, reason)) = self.look_up(r, out) {
            self.settle(self.on_invalid, code, &reason, r, out);
        }
    }
}

impl Lookup {
    #[inline(always)]
    fn look_up(&mut self, r: &Record, out: &mut Output) -> Result<(), Fault> {
        if let Some(scanner) = &mut self.scanner {
            scanner.scan(r.value())?;
        }
        let places = self.scanner.as_ref().map_or(&[][..], Scanner::key_places);
        let found = match (self.key.of(r, places)?, &mut self.join, &self.scanner, r.value()) {
            (None, ..) => false,
            (Some(key), Some(join), Some(scanner), Some(value)) => {
                if join.load(&self.table, key) {
                    scanner.rewrite(value, join.members()?, out);
                    return Ok(());
                }
                false
            }
            (Some(key), ..) => table::contains(&self.table, key),
        };
        let respelled = !found && self.key.is_field() && self.find_number(r, out)?;
        if respelled && self.join.is_some() {
            return Ok(());
        }
        let verdict = if found || respelled { &self.found } else { &self.missing };
        self.settle(verdict.policy, verdict.code, &verdict.reason, r, out);
        Ok(())
    }

    /// Looks up a key that is a number in its plain spelling, and adds the row. The broker cannot do that, because it
    /// gets the same bytes for the number 1.10 and the string "1.10".
    #[inline(always)]
    fn find_number(&mut self, r: &Record, out: &mut Output) -> Result<bool, Fault> {
        let (Some(scanner), Some(value)) = (&self.scanner, r.value()) else { return Ok(false) };
        let field = &value[scanner.key_places()[0].clone()];
        let Some(key) = json::respelled(field) else { return Ok(false) };
        let Some(join) = &mut self.join else { return Ok(table::contains(&self.table, &key)) };
        let found = join.load(&self.table, &key);
        if found {
            scanner.rewrite(value, join.members()?, out);
        }
        Ok(found)
    }

    /// Applies a policy to a record that gets no row. A kept value loses the members that the row would have set, so
    /// that a producer cannot forge them.
    #[inline(always)]
    fn settle(&self, policy: OnInvalid, code: u16, reason: &str, r: &Record, out: &mut Output) {
        match (&self.scanner, r.value()) {
            (Some(scanner), Some(value)) if policy == OnInvalid::Keep && scanner.has_added() => {
                scanner.rewrite(value, b"", out)
            }
            _ => policy.refuse(code, reason, out),
        }
    }
}

wasmill::transform!(Lookup);
