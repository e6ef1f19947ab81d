//! Evaluates terms on the text of a record, many times faster than the interpreter.
//!
//! Every result equals the interpreter's. `None` leaves the record to it, as for every error and every conversion.

use crate::patterns;
use crate::term::{Binary, Member, Term, Unary};
use json::{Found, Paths, digits, elements, members};
use std::borrow::Cow;
use std::cell::Cell;
use std::cmp::Ordering;
use wasmill::Record;
use wasmill::bytes::{equal, find, only, starts_with};

/// Each access to a member reads its object again. The interpreter takes over after this many times the value's size.
const MAX_READS: usize = 32;

#[derive(Clone, Copy)]
enum Value<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Double(f64),
    Text(&'a [u8]),
    /// An object or an array.
    Json(&'a [u8]),
}

/// The variable of a macro.
struct Bound<'s, 'a> {
    value: Value<'a>,
    outer: Scope<'s, 'a>,
}

type Scope<'s, 'a> = Option<&'s Bound<'s, 'a>>;

pub struct Direct<'a> {
    record: &'a Record<'a>,
    value: &'a [u8],
    found: &'a [Found],
    bytes_left: Cell<usize>,
}

impl<'a> Direct<'a> {
    /// `paths` are those of the terms, if they read the value. It must then be an object.
    #[inline(always)]
    pub fn new(record: &'a Record<'a>, paths: Option<&'a mut Paths>) -> Option<Self> {
        let value = record.value().unwrap_or_default();
        let found = paths.map_or(Some(&[][..]), |paths| value.starts_with(b"{").then(|| paths.find(value).ok())?)?;
        Some(Direct { record, value, found, bytes_left: value.len().saturating_mul(MAX_READS).into() })
    }

    pub fn holds(&self, term: &'a Term) -> Option<bool> {
        self.test(term, None)
    }

    #[inline(always)]
    fn test(&self, term: &'a Term, scope: Scope<'_, 'a>) -> Option<bool> {
        let Value::Bool(result) = self.evaluate(term, scope)? else { return None };
        Some(result)
    }

    fn evaluate(&self, term: &'a Term, scope: Scope<'_, 'a>) -> Option<Value<'a>> {
        Some(match term {
            Term::Null => Value::Null,
            Term::Bool(b) => Value::Bool(*b),
            Term::Int(n) => Value::Int(*n),
            Term::Double(n) => Value::Double(*n),
            Term::Text(text) => Value::Text(text),
            Term::Key => match self.record.key().map(|key| json::key_value(key.into())) {
                Some(Cow::Borrowed(key)) => text(key)?,
                Some(Cow::Owned(_)) => return None,
                None => Value::Null,
            },
            Term::Topic => text(self.record.batch.topic())?,
            Term::Partition => Value::Int(self.record.batch.partition().into()),
            Term::Timestamp => Value::Int(self.record.timestamp()),
            Term::Variable(depth) => std::iter::successors(scope, |bound| bound.outer).nth(*depth)?.value,
            Term::Get(member) => self.member(member, scope)??,
            Term::Has(member) => Value::Bool(self.member(member, scope)?.is_some()),
            Term::Element(list, index) => self.element(self.evaluate(list, scope)?, *index)?,
            Term::Unary(operator, operand) => self.unary(*operator, self.evaluate(operand, scope)?)?,
            Term::Binary(operator, pair) => {
                self.binary(*operator, self.evaluate(&pair[0], scope)?, self.evaluate(&pair[1], scope)?)?
            }
            Term::Either(decisive, pair) if self.test(&pair[0], scope)? == *decisive => Value::Bool(*decisive),
            Term::Either(_, pair) => Value::Bool(self.test(&pair[1], scope)?),
            Term::Any(decisive, pair) => {
                let decides =
                    &mut |value| Some(self.test(&pair[1], Some(&Bound { value, outer: scope }))? == *decisive);
                Value::Bool(self.any(self.evaluate(&pair[0], scope)?, decides)? == *decisive)
            }
            Term::If(parts) => self.evaluate(&parts[if self.test(&parts[0], scope)? { 1 } else { 2 }], scope)?,
            Term::Among(wanted, choices) => {
                let wanted = self.evaluate(wanted, scope)?;
                let is_wanted = |choice| is_equal(wanted, self.evaluate(choice, scope)?);
                Value::Bool(choices.iter().try_fold(false, |found, choice| Some(found | is_wanted(choice)?))?)
            }
        })
    }

    /// The inner `None` is for a missing member. Of several with one name, the last counts.
    #[inline(never)]
    fn member(&self, member: &'a Member, scope: Scope<'_, 'a>) -> Option<Option<Value<'a>>> {
        let mut json = None;
        match member {
            Member::OfValue(path) => {
                json = self.found.iter().find(|found| found.path == *path).map(|f| &self.value[f.start..f.end]);
            }
            Member::Header(name) => {
                let header = self.record.headers().filter(|header| equal(header.0, name)).last();
                return header.map_or(Some(None), |header| header.1.map_or(Some(Value::Null), text).map(Some));
            }
            Member::Of(object, name) => {
                let object = self.container(self.evaluate(object, scope)?)?;
                let visit = |m: json::Member| {
                    if equal(&json::text(&object[m.key]), name) {
                        json = Some(&object[m.value]);
                    }
                };
                members(object, visit).ok()?;
            }
        }
        json.map_or(Some(None), |json| decode(json).map(Some))
    }

    #[inline(always)]
    fn container(&self, value: Value<'a>) -> Option<&'a [u8]> {
        let Value::Json(json) = value else { return None };
        self.bytes_left.set(self.bytes_left.get().checked_sub(json.len())?);
        Some(json)
    }

    /// Tests the elements of an array until one passes.
    #[inline(never)]
    fn any(&self, list: Value<'a>, test: &mut dyn FnMut(Value<'a>) -> Option<bool>) -> Option<bool> {
        let (list, mut result) = (self.container(list)?, Some(false));
        let visit = |at| {
            if result == Some(false) {
                result = decode(&list[at]).and_then(&mut *test);
            }
        };
        elements(list, visit).ok()?;
        result
    }

    #[inline(never)]
    fn element(&self, list: Value<'a>, index: usize) -> Option<Value<'a>> {
        let (mut last, mut count) = (Value::Null, 0);
        let reaches = &mut |element| {
            (last, count) = (element, count + 1);
            Some(count > index)
        };
        self.any(list, reaches)?.then_some(last)
    }

    #[inline(never)]
    fn unary(&self, operator: Unary, operand: Value<'a>) -> Option<Value<'a>> {
        Some(match (operator, operand) {
            (Unary::Not, Value::Bool(b)) => Value::Bool(!b),
            (Unary::Size, Value::Text(text)) if pattern::is_ascii(text) => Value::Int(text.len() as i64),
            (Unary::Size, _) => {
                let mut count = 0;
                elements(self.container(operand)?, |_| count += 1).ok()?;
                Value::Int(count)
            }
            (Unary::Double, Value::Int(n)) => Value::Double(n as f64),
            (Unary::Double, Value::Double(_)) | (Unary::Int, Value::Int(_)) => operand,
            _ => return None,
        })
    }

    #[inline(never)]
    fn binary(&self, operator: Binary, a: Value<'a>, b: Value<'a>) -> Option<Value<'a>> {
        Some(Value::Bool(match (operator, a, b) {
            (Binary::Equal(wanted), ..) => is_equal(a, b)? == wanted,
            (Binary::Order(ordering, wanted), ..) => (order(a, b)? == ordering) == wanted,
            (Binary::In, ..) => self.any(b, &mut |element| is_equal(a, element))?,
            (Binary::Arithmetic(apply, _), Value::Int(a), Value::Int(b)) => return apply(a, b).map(Value::Int),
            (Binary::Arithmetic(_, apply), Value::Double(a), Value::Double(b)) => {
                return Some(apply(a, b)).filter(|n| n.is_finite()).map(Value::Double);
            }
            (Binary::StartsWith, Value::Text(a), Value::Text(b)) => starts_with(a, b),
            (Binary::EndsWith, Value::Text(a), Value::Text(b)) => a.ends_with(b),
            (Binary::Contains, Value::Text(a), Value::Text(b)) => json::contains(a, b),
            (Binary::Matches, Value::Text(a), Value::Text(b)) => patterns::is_match(a, b).ok()?,
            _ => return None,
        }))
    }
}

#[inline(never)]
fn decode(json: &[u8]) -> Option<Value<'_>> {
    match json {
        [b'"', inner @ .., _] => text(inner).filter(|_| find(inner, 0, [only(b'\\')]) == inner.len()),
        [b'{' | b'[', ..] => Some(Value::Json(json)),
        [b'n', ..] => Some(Value::Null),
        [first @ (b't' | b'f'), ..] => Some(Value::Bool(*first == b't')),
        _ => digits::whole(json).map(|n| Value::Int(n as i64)).or_else(|| {
            let number = std::str::from_utf8(json).ok()?;
            let is_double = json.iter().any(|c| matches!(c, b'.' | b'e' | b'E'));
            if is_double { number.parse().ok().map(Value::Double) } else { number.parse().ok().map(Value::Int) }
        }),
    }
}

fn text(bytes: &[u8]) -> Option<Value<'_>> {
    (pattern::is_ascii(bytes) || std::str::from_utf8(bytes).is_ok()).then_some(Value::Text(bytes))
}

fn is_equal(a: Value, b: Value) -> Option<bool> {
    match (a, b) {
        (Value::Text(a), Value::Text(b)) => Some(equal(a, b)),
        (Value::Bool(a), Value::Bool(b)) => Some(a == b),
        (Value::Null, other) | (other, Value::Null) => Some(matches!(other, Value::Null)),
        _ => order(a, b).map(Ordering::is_eq),
    }
}

fn order(a: Value, b: Value) -> Option<Ordering> {
    let exactly = |value| match value {
        Value::Double(n) => Some(n),
        Value::Int(n) if n.unsigned_abs() < 1 << f64::MANTISSA_DIGITS => Some(n as f64),
        _ => None,
    };
    match (a, b) {
        (Value::Int(a), Value::Int(b)) => Some(a.cmp(&b)),
        (Value::Text(a), Value::Text(b)) => Some(a.cmp(b)),
        _ => exactly(a)?.partial_cmp(&exactly(b)?),
    }
}
