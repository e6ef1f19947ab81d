//! The results of expressions, and conversions between their types. `None` is null, or the result after a fault.

use crate::decimal::Decimal;
use crate::scope::{Expression, Facts};
use crate::{text, time};
use json::{compare_numbers, is_number, plain_value, respelled, unquote};
use std::cmp::Ordering;
use wasmill::bytes::equal;

pub const OUT_OF_RANGE: &str = "a number has more than 20 digits before its point";
pub const NOT_A_TIME: &str = "a time is neither Unix milliseconds nor RFC 3339 text in the years 1 to 9999";

#[derive(Clone, Copy)]
pub(crate) enum Value<'a> {
    Bool(bool),
    Number(Decimal),
    Text(&'a [u8]),
    /// A key, header or whole value. It is text, which can also be a number.
    Bytes(&'a [u8]),
    /// A string, number, array or object as the input spells it.
    Json(&'a [u8]),
}

impl<'a> Value<'a> {
    /// The JSON must be valid, without space around it.
    #[inline(always)]
    pub fn of_json(json: &'a [u8]) -> Option<Self> {
        match json[0] {
            b'n' => None,
            first @ (b't' | b'f') => Some(Value::Bool(first == b't')),
            _ => Some(Value::Json(json)),
        }
    }

    pub fn integer(n: i64) -> Option<Self> {
        Some(Value::Number(n.into()))
    }

    pub fn is_text(&self) -> bool {
        matches!(self, Value::Text(_) | Value::Bytes(_) | Value::Json([b'"', ..]))
    }

    /// The spelling of a number that was not computed.
    #[inline(always)]
    pub fn digits(&self) -> Option<&'a [u8]> {
        match *self {
            Value::Json(json @ [b'-' | b'0'..=b'9', ..]) => Some(json),
            Value::Bytes(bytes) if is_number(bytes) => Some(bytes),
            _ => None,
        }
    }

    fn is_number(&self) -> bool {
        matches!(self, Value::Number(_)) || self.digits().is_some()
    }

    #[inline(always)]
    fn exact(&self) -> Option<Decimal> {
        match self {
            Value::Number(n) => Some(*n),
            _ => Decimal::parse_short(self.digits()?),
        }
    }
}

impl<'a> Facts<'a> {
    #[inline(always)]
    pub(crate) fn to_number(&self, value: &Value) -> Option<Decimal> {
        match (value, value.digits()) {
            (Value::Number(n), _) => Some(*n),
            (_, Some(digits)) => Decimal::parse(digits).or_else(|| self.scratch.fail(OUT_OF_RANGE)),
            _ => self.scratch.fail("an operand is not a number; convert text with number()"),
        }
    }

    /// Numbers get their plain form.
    #[inline(never)]
    pub(crate) fn to_text(&self, value: &Value<'a>) -> Option<&'a [u8]> {
        match *value {
            Value::Text(text) | Value::Bytes(text) => Some(text),
            Value::Json(json @ [b'"', ..]) => {
                text::unescaped(json).or_else(|| self.scratch.written(|to| unquote(json, to)))
            }
            Value::Json([b'{' | b'[', ..]) => {
                self.scratch.fail("an object or array is not text; convert it with string()")
            }
            Value::Json(number) => respelled(number).map_or(Some(number), |n| self.scratch.written(|to| to.extend(n))),
            Value::Number(n) => self.scratch.written(|to| n.write(to)),
            Value::Bool(b) => Some(if b { b"true" } else { b"false" }),
        }
    }

    pub(crate) fn to_unicode(&self, text: &'a [u8]) -> Option<&'a str> {
        if text::is_ascii(text) {
            return Some(unsafe { std::str::from_utf8_unchecked(text) }); // ASCII is UTF-8
        }
        std::str::from_utf8(text).ok().or_else(|| self.scratch.fail("a text is not UTF-8"))
    }

    #[inline(never)]
    pub(crate) fn to_time(&self, value: &Value<'a>) -> Option<i64> {
        let time = match value {
            _ if value.is_number() => self.to_number(value)?.floor().filter(|time| time::RANGE.contains(time)),
            _ if value.is_text() => time::parse_standard(self.to_text(value)?),
            _ => None,
        };
        time.or_else(|| self.scratch.fail(NOT_A_TIME))
    }

    /// Compares texts with texts and numbers with numbers. Other values have no order.
    #[inline(never)]
    pub(crate) fn order(&self, a: &Value<'a>, b: &Value<'a>) -> Option<Ordering> {
        if a.is_text() && b.is_text() {
            return Some(self.to_text(a)?.cmp(self.to_text(b)?));
        }
        if let (Some(a), Some(b)) = (a.exact(), b.exact()) {
            return Some(a.compare(b));
        }
        let digits =
            |value: &Value<'a>| if let Value::Number(_) = value { self.to_text(value) } else { value.digits() };
        Some(compare_numbers(digits(a)?, digits(b)?))
    }

    #[inline(never)]
    pub(crate) fn equal(&self, a: &Value<'a>, b: &Value<'a>) -> Option<bool> {
        Some(match (a, b) {
            _ if a.is_text() && b.is_text() => equal(self.to_text(a)?, self.to_text(b)?),
            (Value::Bool(_), Value::Bool(_) | Value::Bytes(_)) | (Value::Bytes(_), Value::Bool(_)) => {
                self.to_text(a) == self.to_text(b)
            }
            (Value::Json(a @ [b'{' | b'[', ..]), Value::Json(b @ [b'{' | b'[', ..])) => {
                plain_value(a).0 == plain_value(b).0
            }
            _ => self.order(a, b)? == Ordering::Equal,
        })
    }

    pub(crate) fn checked<T>(&self, result: T) -> Result<T, &'static str> {
        self.scratch.fault.get().map_or(Ok(result), Err)
    }

    /// The result of an expression as text.
    pub fn text(&self, e: &'a Expression) -> Result<Option<&'a [u8]>, &'static str> {
        self.checked(self.text_of(&e.term))
    }

    /// The result of an expression as Unix milliseconds.
    pub fn time(&self, e: &'a Expression) -> Result<Option<i64>, &'static str> {
        self.checked(self.time_of(&e.term))
    }
}
