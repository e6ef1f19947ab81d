//! Finds out whether a condition holds for a record.

use crate::numeral::{self, NOT_COMPARABLE};
use crate::scope::Facts;
use crate::short::Short;
use crate::term::{Case, Term};
use crate::{Expr, Literal, Subject, Test, Truth};
use json::{Kind, compare_numbers, digits, elements, is_plain_key, key_value, kind, plain_text, text};
use std::borrow::Cow;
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
            Expr::Test(Subject::Key, test) => self.key_passes(test),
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
        cases.iter().find(|case| !self.any_is(false, &case.conditions, holds)).map(|case| &case.result)
    }

    #[inline(never)]
    pub(crate) fn evaluate(&self, e: &'a Expr) -> bool {
        match e {
            Expr::Any(list) => self.any_is(true, list, |e| self.hold(e)),
            Expr::All(list) => !self.any_is(false, list, |e| self.hold(e)),
            Expr::Not(e) => !self.hold(e),
            Expr::Test(subject, test) => self.passes(subject, test),
            Expr::Computed(comparison) => self.relates(comparison),
        }
    }

    /// Whether one of the conditions has the result that decides an `or` (true) or an `and` (false). The faults of the others
    /// then do not count, whatever their order.
    #[inline(always)]
    fn any_is(&self, decisive: bool, list: &'a [Expr], holds: impl Fn(&'a Expr) -> bool) -> bool {
        let fault = &self.scratch.fault;
        let mut rest = if fault.get().is_none() { list } else { &[] };
        while let Some(e) = rest.split_off_first() {
            let result = holds(e);
            if fault.get().is_some() {
                return self.any_is_despite_fault(decisive, rest);
            }
            if result == decisive {
                return true;
            }
        }
        false
    }

    #[cold]
    #[inline(never)]
    fn any_is_despite_fault(&self, decisive: bool, rest: &'a [Expr]) -> bool {
        let fault = &self.scratch.fault;
        let first = fault.take();
        let decided = rest.iter().any(|e| (self.evaluate(e), fault.take()) == (decisive, None));
        fault.set(first.filter(|_| !decided));
        decided
    }

    /// Whether one of the values that the subject has passes the test.
    #[inline(never)]
    fn passes(&self, subject: &Subject, test: &Test) -> bool {
        let part = |part: Option<&[u8]>| self.part_passes(part, test);
        match subject {
            Subject::Field(path) => self.field_passes(*path, test),
            Subject::Value => part(self.record.value()),
            Subject::Key => self.key_passes(test),
            Subject::Header(name) => part(self.record.header(name).flatten()),
            Subject::Topic => part(Some(self.record.batch.topic())),
            Subject::Partition => part(Some(self.record.batch.partition().to_string().as_bytes())),
            Subject::Timestamp => part(Some(self.record.timestamp().to_string().as_bytes())),
        }
    }

    #[inline(always)]
    fn field_passes(&self, path: usize, test: &Test) -> bool {
        let mut result = Truth::False;
        for f in self.found {
            if f.path == path {
                match passes(Seen::Json(&self.value[f.start..f.end]), test) {
                    Truth::True => return true,
                    Truth::Unknown => result = Truth::Unknown,
                    Truth::False => (),
                }
            }
        }
        self.decide(result)
    }

    /// Tests the operand `key`. It must not use the scratch memory, which plain tests do not reset.
    #[inline(always)]
    fn key_passes(&self, test: &Test) -> bool {
        match self.record.key() {
            Some(key) if !is_plain_key(key) => self.decide(key_value_passes(key, test)),
            plain => self.part_passes(plain, test),
        }
    }

    #[inline(always)]
    fn part_passes(&self, part: Option<&[u8]>, test: &Test) -> bool {
        matches!(part, Some(p) if self.decide(passes(Seen::Text(p), test)))
    }

    /// Raises a fault for a comparison without a result.
    #[inline(always)]
    pub(crate) fn decide(&self, result: Truth) -> bool {
        if result == Truth::Unknown {
            self.scratch.fail::<()>(NOT_COMPARABLE);
        }
        result == Truth::True
    }
}

/// The cheapest tests are inlined. The result is unknown if a number is compared with text that is not a number.
#[inline(always)]
fn passes(seen: Seen, test: &Test) -> Truth {
    match (test, seen) {
        (Test::Whole(range, exact), Seen::Json(v)) => {
            digits::whole(v).map_or_else(|| json_passes(v, exact), |n| range.contains(&n).into())
        }
        (Test::In(list), _) if list.len() == 1 => equal(seen, &list[0]),
        (Test::StartsWith(start), Seen::Text(t)) => bytes::starts_with(t, start).into(),
        (_, Seen::Json(v)) => json_passes(v, test),
        _ => passes_any_test(seen, test),
    }
}

/// Its arguments stay in registers. The caller of `passes_any_test` stores a `Seen`, even if the call is not needed.
#[inline(never)]
fn json_passes(json: &[u8], test: &Test) -> Truth {
    passes_any_test(Seen::Json(json), test)
}

#[inline(never)]
fn key_value_passes(key: &[u8], test: &Test) -> Truth {
    passes_any_test(Seen::Text(&key_value(key.into())), test)
}

#[inline(never)]
fn passes_any_test(seen: Seen, test: &Test) -> Truth {
    match test {
        Test::Exists => Truth::True,
        Test::In(list) => match any(list.iter().map(|literal| equal(seen, literal))) {
            Truth::Unknown if list.iter().any(|literal| matches!(literal, Literal::String(_))) => Truth::False,
            result => result,
        },
        Test::Compare(wanted, literal) => compare(seen, literal, wanted),
        Test::Whole(_, exact) => passes_any_test(seen, exact),
        Test::Contains(literal) => contains(seen, literal),
        Test::StartsWith(start) => with_text(seen, |t| bytes::starts_with(t, start)),
        Test::EndsWith(end) => with_text(seen, |t| t.ends_with(end)),
        Test::Matches(pattern) => with_text(seen, |t| pattern.is_match(t)),
    }
}

/// The maximum of the results, up to the first that is true.
#[inline(always)]
pub(crate) fn any(results: impl Iterator<Item = Truth>) -> Truth {
    let mut most = Truth::False;
    for result in results {
        match result {
            Truth::True => return result,
            Truth::Unknown => most = result,
            Truth::False => (),
        }
    }
    most
}

/// Whether the text of a value passes. A number has its plain form. Null, objects and arrays have no text.
fn with_text(seen: Seen, passes: impl Fn(&[u8]) -> bool) -> Truth {
    match seen {
        Seen::Text(t) => passes(t).into(),
        Seen::Json([b'n' | b'{' | b'[', ..]) => Truth::False,
        Seen::Json(v) => passes(&plain_text(v).0).into(),
    }
}

#[inline(always)]
fn equal(seen: Seen, literal: &Literal) -> Truth {
    match (literal, seen) {
        (Literal::String(s), Seen::Json(v @ [b'"', ..])) => Truth::from(match v.len().cmp(&(s.len() + 2)) {
            Ordering::Less => false,
            Ordering::Equal => bytes::equal(&v[1..v.len() - 1], s),
            // Only escapes can make up for the difference, and the first character usually decides without decoding.
            Ordering::Greater => (v[1] == b'\\' || s.first() == Some(&v[1])) && text(v)[..] == s[..],
        }),
        (Literal::String(s), Seen::Text(t)) => bytes::equal(t, s).into(),
        (Literal::String(s), Seen::Json(v)) => spells(s, v).into(),
        (Literal::Number(_), _) => compare(seen, literal, &[Ordering::Equal]),
        (Literal::Bool(b), Seen::Json([first @ (b't' | b'f'), ..])) => (*b == (*first == b't')).into(),
        (Literal::Bool(b), _) => with_text(seen, |t| t.eq_ignore_ascii_case(if *b { b"true" } else { b"false" })),
        (Literal::Null, Seen::Json(v)) => (v == b"null").into(),
        (Literal::Null, Seen::Text(_)) => Truth::False,
    }
}

/// Whether a literal in quotes spells a JSON number or boolean. Any other literal is known to differ, so that
/// `value.total != 'n/a'` can guard a comparison.
#[inline(never)]
fn spells(literal: &[u8], json: &[u8]) -> bool {
    match kind(json) {
        Kind::Number => numeral::parse(literal).is_some_and(|n| compare_numbers(json, &n).is_eq()),
        Kind::Bool => literal.eq_ignore_ascii_case(json),
        _ => false,
    }
}

/// Whether the order of a value and a literal is a wanted one. Only numbers and texts have an order.
fn compare(seen: Seen, literal: &Literal, wanted: &[Ordering]) -> Truth {
    let text = match seen {
        Seen::Text(t) => Some(Cow::Borrowed(t)),
        Seen::Json(v @ [b'"', ..]) => Some(text(v)),
        Seen::Json(v) if kind(v) == Kind::Number => None,
        Seen::Json(_) => return Truth::False,
    };
    let (Seen::Json(v) | Seen::Text(v)) = seen;
    let order = match (text, literal) {
        (None, Literal::Number(n)) => Some(compare_numbers(v, n)),
        (None, Literal::String(s)) => numeral::parse(s).map(|n| compare_numbers(v, &n)),
        (Some(t), Literal::Number(n)) => numeral::parse(&t).map(|t| compare_numbers(&t, n)),
        (Some(t), Literal::String(s)) => Some(t[..].cmp(s)),
        _ => return Truth::False,
    };
    order.map_or(Truth::Unknown, |order| wanted.contains(&order).into())
}

/// Whether a text has a part that is the literal, or an array an element.
fn contains(seen: Seen, literal: &Literal) -> Truth {
    if let Seen::Json(array @ [b'[', ..]) = seen {
        let mut found = Truth::False;
        let valid = elements(array, |at| found = found.max(equal(Seen::Json(&array[at]), literal)));
        return valid.map_or(Truth::False, |_| found);
    }
    match literal {
        Literal::String(part) => with_text(seen, |t| json::contains(t, part)),
        Literal::Number(n) => with_text(seen, |t| json::contains(t, &plain_text(n).0)),
        _ => Truth::False,
    }
}
