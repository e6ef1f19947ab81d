//! Finds out whether a condition holds for a record.

use crate::scope::Facts;
use crate::short::Short;
use crate::term::{Case, Term};
use crate::{Expr, Literal, Subject, Test};
use json::{compare_numbers, digits, elements, is_number, kind, text, Kind};
use std::cmp::Ordering;
use wasmill::bytes;

/// Something that a subject has in a record.
#[derive(Clone, Copy)]
enum Seen<'a> {
    Json(&'a [u8]),
    Text(&'a [u8]), // not of JSON: a key, a header
}

impl<'a> Facts<'a> {
    /// Most conditions are one test of a field or of the key. Those take no call, which costs a guest more than such a test.
    #[inline(always)]
    pub(crate) fn hold(&self, e: &'a Expr) -> bool {
        let (e, negated) = if let Expr::Not(inner) = e { (&**inner, true) } else { (e, false) };
        let holds = match e {
            Expr::Test(Subject::Field(path), test) => self.field_passes(*path, test),
            Expr::Test(Subject::Key, test) => part_passes(self.record.key(), test),
            Expr::Computed(comparison) => self.relates(comparison),
            _ => self.evaluate(e),
        };
        holds != negated
    }

    /// Returns the result for the first condition that holds.
    #[inline(always)]
    pub(crate) fn choose(&self, cases: &'a [Case]) -> Option<&'a Term> {
        let holds = |e: &'a Expr| match e {
            Expr::Test(Subject::Field(path), Test::Whole(range, _)) => {
                match self.short_field(*path).map(Short::parts) {
                    Some((n @ 0.., 0)) => range.contains(&(n as u64)),
                    _ => self.evaluate(e),
                }
            }
            Expr::Computed(comparison) => self.relates(comparison),
            _ => self.evaluate(e),
        };
        cases.iter().find(|case| case.conditions.iter().all(holds)).map(|case| &case.result)
    }

    #[inline(never)]
    pub(crate) fn evaluate(&self, e: &'a Expr) -> bool {
        match e {
            Expr::Any(list) => list.iter().any(|e| self.hold(e)),
            Expr::All(list) => list.iter().all(|e| self.hold(e)),
            Expr::Not(e) => !self.hold(e),
            Expr::Test(subject, test) => self.passes(subject, test),
            Expr::Computed(comparison) => self.relates(comparison),
        }
    }

    /// Whether one of the values that the subject has passes the test.
    #[inline(never)]
    fn passes(&self, subject: &Subject, test: &Test) -> bool {
        let part = |part: Option<&[u8]>| part_passes(part, test);
        match subject {
            Subject::Field(path) => self.field_passes(*path, test),
            Subject::Value => part(self.record.value()),
            Subject::Key => part(self.record.key()),
            Subject::Header(name) => part(self.record.header(name).flatten()),
            Subject::Topic => part(Some(self.record.batch.topic())),
            Subject::Partition => part(Some(self.record.batch.partition().to_string().as_bytes())),
            Subject::Timestamp => part(Some(self.record.timestamp().to_string().as_bytes())),
        }
    }

    #[inline(always)]
    fn field_passes(&self, path: usize, test: &Test) -> bool {
        for f in self.found {
            if f.path == path && passes(Seen::Json(&self.value[f.start..f.end]), test) {
                return true;
            }
        }
        false
    }
}

#[inline(always)]
fn part_passes(part: Option<&[u8]>, test: &Test) -> bool {
    matches!(part, Some(p) if passes(Seen::Text(p), test))
}

/// The cheapest tests are inlined.
#[inline(always)]
fn passes(seen: Seen, test: &Test) -> bool {
    match (test, seen) {
        (Test::Whole(range, exact), Seen::Json(v)) => {
            digits::whole(v).map_or_else(|| json_passes(v, exact), |n| range.contains(&n))
        }
        (Test::In(list), _) if list.len() == 1 => equal(seen, &list[0]),
        (Test::StartsWith(start), Seen::Text(t)) => bytes::starts_with(t, start),
        (_, Seen::Json(v)) => json_passes(v, test),
        _ => passes_any_test(seen, test),
    }
}

/// Its arguments stay in registers. The caller of `passes_any_test` stores a `Seen`, even if the call is not needed.
#[inline(never)]
fn json_passes(json: &[u8], test: &Test) -> bool {
    passes_any_test(Seen::Json(json), test)
}

#[inline(never)]
fn passes_any_test(seen: Seen, test: &Test) -> bool {
    match test {
        Test::Exists => true,
        Test::In(list) => list.iter().any(|l| equal(seen, l)),
        Test::Compare(wanted, literal) => compare(seen, literal).is_some_and(|o| wanted.contains(&o)),
        Test::Whole(_, exact) => passes_any_test(seen, exact),
        Test::Contains(literal) => contains(seen, literal),
        Test::StartsWith(start) => with_text(seen, |t| bytes::starts_with(t, start)),
        Test::EndsWith(end) => with_text(seen, |t| t.ends_with(end)),
        Test::Matches(pattern) => with_text(seen, |t| pattern.is_match(&String::from_utf8_lossy(t))),
    }
}

/// Whether the text of a string, of a key or of a header passes; other values have none.
fn with_text(seen: Seen, passes: impl Fn(&[u8]) -> bool) -> bool {
    match seen {
        Seen::Text(t) => passes(t),
        Seen::Json(v) => kind(v) == Kind::String && passes(&text(v)),
    }
}

#[inline(always)]
fn equal(seen: Seen, literal: &Literal) -> bool {
    match (literal, seen) {
        (Literal::String(s), Seen::Json(v)) => match v.len().cmp(&(s.len() + 2)) {
            Ordering::Less => false,
            Ordering::Equal => v[0] == b'"' && bytes::equal(&v[1..v.len() - 1], s),
            // Only escapes can make up for the difference, and the first character usually decides without decoding.
            Ordering::Greater => (v[1] == b'\\' || s.first() == Some(&v[1])) && v[0] == b'"' && text(v)[..] == s[..],
        },
        (Literal::String(s), Seen::Text(t)) => bytes::equal(t, s),
        (Literal::Number(_), _) => compare(seen, literal) == Some(Ordering::Equal),
        (Literal::Bool(b), Seen::Json(v) | Seen::Text(v)) => bytes::equal(v, if *b { b"true" } else { b"false" }),
        (Literal::Null, Seen::Json(v)) => v == b"null",
        (Literal::Null, Seen::Text(_)) => false,
    }
}

/// Compares numbers with numbers and texts with texts; others have no order.
fn compare(seen: Seen, literal: &Literal) -> Option<Ordering> {
    match (literal, seen) {
        (Literal::Number(n), Seen::Json(v)) => (kind(v) == Kind::Number).then(|| compare_numbers(v, n)),
        (Literal::Number(n), Seen::Text(t)) => is_number(t).then(|| compare_numbers(t, n)),
        (Literal::String(s), Seen::Json(v)) => (kind(v) == Kind::String).then(|| text(v)[..].cmp(s)),
        (Literal::String(s), Seen::Text(t)) => Some(t.cmp(s)),
        _ => None,
    }
}

/// Whether a text has a part that is the literal, or an array an element.
fn contains(seen: Seen, literal: &Literal) -> bool {
    if let Seen::Json(array @ [b'[', ..]) = seen {
        let mut found = false;
        return elements(array, |at| found |= equal(Seen::Json(&array[at]), literal)).is_ok() && found;
    }
    match literal {
        Literal::String(part) => with_text(seen, |t| json::contains(t, part)),
        _ => false,
    }
}
