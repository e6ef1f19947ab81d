//! Evaluates expressions. An operation on null gives null, which is `None`.

use crate::decimal::Decimal;
use crate::functions::Function;
use crate::scope::Facts;
use crate::short::Short;
use crate::value::Value;
use crate::{Expr, Literal, Subject, text};
use json::digits;

#[repr(u32)] // a guest tests an explicit tag faster than one that the compiler has hidden in a field
pub enum Term {
    Part(Subject),
    /// A number that `Decimal` holds exactly. Any other is a `Literal`.
    Number(Box<Decimal>, Option<Short>),
    Literal(Literal),
    Condition(Box<Expr>),
    /// The operations apply from left to right, so a long sum does not nest.
    Arithmetic(Box<Term>, Vec<(Operator, Term)>),
    Call(Box<Function>, Vec<Term>),
    If(Vec<Case>),
}

/// A result of `if`, and the conditions that must all hold for it.
pub struct Case {
    pub conditions: Vec<Expr>,
    pub result: Term,
}

#[derive(Clone, Copy)]
pub enum Operator {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

impl<'a> Facts<'a> {
    /// Fields and numbers take no call.
    #[inline(always)]
    pub(crate) fn value_of(&self, term: &'a Term) -> Option<Value<'a>> {
        match term {
            Term::Part(Subject::Field(path)) => self.field(*path).map_or_else(|| self.compute(term), Value::of_json),
            Term::Number(n, _) => Some(Value::Number(**n)),
            _ => self.compute(term),
        }
    }

    /// `value_of` for the callers whose size matters more than a call.
    #[inline(never)]
    pub(crate) fn any_of(&self, term: &'a Term) -> Option<Value<'a>> {
        self.value_of(term)
    }

    #[inline(never)]
    pub(crate) fn number_of(&self, term: &'a Term) -> Option<Decimal> {
        self.to_number(self.value_of(term).as_ref()?)
    }

    /// A literal takes no call.
    #[inline(always)]
    pub(crate) fn text_of(&self, term: &'a Term) -> Option<&'a [u8]> {
        match term {
            Term::Literal(Literal::String(text)) => Some(text),
            _ => self.compute_text(term),
        }
    }

    #[inline(never)]
    fn compute_text(&self, term: &'a Term) -> Option<&'a [u8]> {
        match term {
            Term::Call(function, args) if function.returns_text() => self.call_for_text(function, args),
            Term::Part(Subject::Field(path)) => match self.field(*path) {
                Some(json) if json[0] != b'"' && digits::whole(json).is_some() => Some(json),
                _ => self.plain_string(term).or_else(|| self.convert_to_text(term)),
            },
            _ => self.convert_to_text(term),
        }
    }

    #[inline(never)]
    fn convert_to_text(&self, term: &'a Term) -> Option<&'a [u8]> {
        self.to_text(self.any_of(term).as_ref()?)
    }

    /// The text of a term that is a field with a string without escapes.
    #[inline(always)]
    pub(crate) fn plain_string(&self, term: &Term) -> Option<&'a [u8]> {
        let Term::Part(Subject::Field(path)) = *term else { return None };
        match self.string.get() {
            Some((known, text)) if known == path => Some(text),
            _ => {
                let text = text::unescaped(self.field(path)?)?;
                self.string.set(Some((path, text)));
                Some(text)
            }
        }
    }

    #[inline(never)]
    pub(crate) fn time_of(&self, term: &'a Term) -> Option<i64> {
        self.short_time(term).or_else(|| self.to_time(self.any_of(term).as_ref()?))
    }

    #[inline(never)]
    fn compute(&self, term: &'a Term) -> Option<Value<'a>> {
        match term {
            Term::Part(subject) => self.part(subject),
            Term::Number(n, _) => Some(Value::Number(**n)),
            Term::Literal(Literal::Null) => None,
            Term::Literal(Literal::Bool(b)) => Some(Value::Bool(*b)),
            Term::Literal(Literal::Number(digits)) => Some(Value::Json(digits)),
            Term::Literal(Literal::String(text)) => Some(Value::Text(text)),
            Term::Condition(e) => Some(Value::Bool(self.evaluate(e))),
            Term::Arithmetic(first, steps) => self.calculate(first, steps).map(Value::Number),
            Term::Call(function, arguments) => self.call(function, arguments),
            Term::If(cases) => self.any_of(self.choose(cases)?),
        }
    }

    /// A field gets here only if it does not have exactly one match.
    #[inline(never)]
    fn part(&self, subject: &Subject) -> Option<Value<'a>> {
        match subject {
            Subject::Field(path) if !self.has(*path) => None,
            Subject::Field(_) => self.scratch.fail("a path matches several fields; split the array first"),
            Subject::Value => self.record.value().map(Value::Bytes),
            Subject::Key => self.key().map(Value::Bytes),
            Subject::Header(name) => self.record.header(name)?.map(Value::Bytes),
            Subject::Topic => Some(Value::Bytes(self.record.batch.topic())),
            Subject::Partition => Value::integer(self.record.batch.partition().into()),
            Subject::Timestamp => Value::integer(self.record.timestamp()),
        }
    }

    #[inline(never)]
    fn calculate(&self, first: &'a Term, steps: &'a [(Operator, Term)]) -> Option<Decimal> {
        let mut result = self.number_of(first)?;
        for (operator, term) in steps {
            let operand = if let Term::Number(n, _) = term { **n } else { self.number_of(term)? };
            result = match operator {
                Operator::Add => result.plus(operand),
                Operator::Subtract => result.plus(operand.negated()),
                Operator::Multiply => result.times(operand),
                _ if operand.is_zero() => return self.scratch.fail("division by zero"),
                Operator::Divide => result.divided(operand),
                Operator::Remainder => result.remainder(operand),
            };
        }
        Some(result)
    }
}
