//! The results of expressions, and conversions between their types. `None` is null, or the result after a fault.

use crate::decimal::Decimal;
use crate::scope::{Expression, Facts};
use crate::{Truth, numeral, text, time};
use json::{compare_numbers, is_number, plain_value, respelled, unquote};
use std::cmp::Ordering;
use wasmill::bytes::equal;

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
            (_, Some(digits)) => Some(Decimal::parse(digits)),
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
            _ if value.is_number() => Some(self.to_number(value)?.floor()).filter(|time| time::RANGE.contains(time)),
            _ if value.is_text() => time::parse_standard(self.to_text(value)?),
            _ => None,
        };
        time.or_else(|| self.scratch.fail(NOT_A_TIME))
    }

    /// Compares two texts by their bytes, and a number with a number or a text by value. Other values have no order. The error
    /// is the result of every test of the two.
    #[inline(never)]
    pub(crate) fn order(&self, a: &Value<'a>, b: &Value<'a>) -> Result<Ordering, Truth> {
        let text = |value: &Value<'a>| self.to_text(value).ok_or(Truth::False);
        if a.is_text() && b.is_text() {
            return Ok(text(a)?.cmp(text(b)?));
        }
        if let (Some(a), Some(b)) = (a.exact(), b.exact()) {
            return Ok(a.compare(b));
        }
        if ![a, b].iter().all(|value| value.is_text() || value.is_number()) {
            return Err(Truth::False);
        }
        let number = |value: &Value<'a>| match value.digits() {
            Some(digits) => Ok(digits.into()),
            None => numeral::parse(self.to_text(value).ok_or(Truth::False)?).ok_or(Truth::Unknown),
        };
        Ok(compare_numbers(&number(a)?, &number(b)?))
    }

    #[inline(never)]
    pub(crate) fn equal(&self, a: &Value<'a>, b: &Value<'a>) -> Truth {
        let texts =
            |same: fn(&[u8], &[u8]) -> bool| self.to_text(a).zip(self.to_text(b)).is_some_and(|(a, b)| same(a, b));
        Truth::from(match (a, b) {
            _ if a.is_text() && b.is_text() => texts(equal),
            (Value::Bool(a), Value::Bool(b)) => a == b,
            (Value::Bool(_), other) | (other, Value::Bool(_)) => other.is_text() && texts(<[u8]>::eq_ignore_ascii_case),
            (Value::Json(a @ [b'{' | b'[', ..]), Value::Json(b @ [b'{' | b'[', ..])) => {
                plain_value(a).0 == plain_value(b).0
            }
            _ => return self.order(a, b).map_or_else(|result| result, |order| order.is_eq().into()),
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
