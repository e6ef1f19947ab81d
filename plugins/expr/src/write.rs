//! Writes the results of expressions as JSON.

use crate::scope::{Expression, Facts};
use crate::term::Term;
use crate::value::Value;
use crate::{Literal, Subject};
use json::{append, append_range, quote};
use wasmill::bytes::{Class, find, only};

/// The bytes of a text that need an escape in JSON, or a check that they are UTF-8.
const NOT_PLAIN: Class<4> = [(0, 0x1f), only(b'"'), only(b'\\'), (0x80, 0xff)];

impl<'a> Facts<'a> {
    /// Appends the result of an expression.
    #[inline(always)]
    pub fn write(&self, e: &'a Expression, to: &mut Vec<u8>) -> Result<(), &'static str> {
        if self.copy_field(&e.term, to) {
            return Ok(());
        }
        self.write_term(&e.term, to);
        self.checked(())
    }

    /// Reports whether the term is a field with one match, which it then appends.
    #[inline(always)]
    fn copy_field(&self, term: &Term, to: &mut Vec<u8>) -> bool {
        let Term::Part(Subject::Field(path)) = term else { return false };
        self.slots[*path].range().map(|range| append_range(self.value, range, to)).is_some()
    }

    #[inline(never)]
    fn write_term(&self, mut term: &'a Term, to: &mut Vec<u8>) {
        if let Term::If(cases) = term {
            let Some(chosen) = self.choose(cases) else { return to.extend_from_slice(b"null") };
            if self.copy_field(chosen, to) {
                return;
            }
            term = chosen;
        }
        match term {
            Term::Literal(Literal::String(text)) => self.write_text(text, to),
            Term::Call(function, args) if function.returns_text() => match self.call_for_text(function, args) {
                Some(text) => self.write_text(text, to),
                None => to.extend_from_slice(b"null"),
            },
            _ => match self.short_of(term) {
                Some(number) => number.write(to),
                None => self.write_any(term, to),
            },
        }
    }

    #[inline(never)]
    fn write_any(&self, term: &'a Term, to: &mut Vec<u8>) {
        match &self.any_of(term) {
            None => to.extend_from_slice(b"null"),
            Some(Value::Bool(b)) => append(if *b { b"true" } else { b"false" }, to),
            Some(Value::Number(n)) => n.write(to),
            Some(Value::Json(json)) => append(json, to),
            Some(Value::Text(text) | Value::Bytes(text)) => self.write_text(text, to),
        }
    }

    #[inline(never)]
    fn write_text(&self, text: &'a [u8], to: &mut Vec<u8>) {
        if find(text, 0, NOT_PLAIN) < text.len() {
            return self.write_escaped(text, to);
        }
        to.push(b'"');
        append(text, to);
        to.push(b'"');
    }

    #[inline(never)]
    fn write_escaped(&self, text: &'a [u8], to: &mut Vec<u8>) {
        if self.to_unicode(text).is_some() {
            quote(text, to);
        }
    }
}
