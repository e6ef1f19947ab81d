//! Evaluates expressions. An operation on null gives null, which is `None`.

use crate::decimal::Decimal;
use crate::functions::Function;
use crate::pattern::Pattern;
use crate::scope::Facts;
use crate::value::{Value, OUT_OF_RANGE};
use crate::{Expr, Literal, Subject};
use json::elements;
use std::cmp::Ordering;

pub enum Term {
    Part(Subject),
    /// A number that `Decimal` holds exactly. Any other is a `Literal`.
    Number(Box<Decimal>),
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

/// A test that is more than the comparison of a part of the record with a literal.
pub struct Comparison {
    pub left: Term,
    pub relation: Relation,
    /// The parts of a record that both sides read.
    pub parts: u32,
}

pub enum Relation {
    In(Vec<Term>),
    /// Which outcomes of a comparison pass.
    Compare(&'static [Ordering], Term),
    Contains(Term),
    StartsWith(Term),
    EndsWith(Term),
    Matches(Box<Pattern>),
}

impl<'a> Facts<'a> {
    /// Fields and numbers take no call.
    #[inline(always)]
    pub(crate) fn value_of(&self, term: &'a Term) -> Option<Value<'a>> {
        match term {
            Term::Part(Subject::Field(path)) if self.scratch.slots[*path].start != 0 => {
                let slot = self.scratch.slots[*path];
                Value::of_json(&self.value[slot.start..slot.end])
            }
            Term::Number(n) => Some(Value::Number(**n)),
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
        self.to_number(&self.value_of(term)?)
    }

    #[inline(never)]
    pub(crate) fn text_of(&self, term: &'a Term) -> Option<&'a [u8]> {
        match term {
            Term::Literal(Literal::String(text)) => Some(text),
            _ => self.to_text(&self.value_of(term)?),
        }
    }

    #[inline(never)]
    pub(crate) fn time_of(&self, term: &'a Term) -> Option<i64> {
        self.to_time(&self.value_of(term)?)
    }

    #[inline(never)]
    fn compute(&self, term: &'a Term) -> Option<Value<'a>> {
        match term {
            Term::Part(subject) => self.part(subject),
            Term::Number(n) => Some(Value::Number(**n)),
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
            Subject::Field(path) if self.scratch.slots[*path].end == 0 => None,
            Subject::Field(_) => self.scratch.fail("a path matches several fields; split the array first"),
            Subject::Value => self.record.value().map(Value::Bytes),
            Subject::Key => self.record.key().map(Value::Bytes),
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
            let operand = if let Term::Number(n) = term { **n } else { self.number_of(term)? };
            let next = match operator {
                Operator::Add => result.plus(operand),
                Operator::Subtract => result.plus(operand.negated()),
                Operator::Multiply => result.times(operand),
                _ if operand.is_zero() => return self.scratch.fail("division by zero"),
                Operator::Divide => result.divided(operand),
                Operator::Remainder => Some(result.remainder(operand)),
            };
            result = next.or_else(|| self.scratch.fail(OUT_OF_RANGE))?;
        }
        Some(result)
    }

    /// Null passes only the test for the literal null.
    #[inline(never)]
    pub(crate) fn relates(&self, c: &'a Comparison) -> Option<bool> {
        let Some(left) = &self.value_of(&c.left) else {
            let is_null = |term: &Term| matches!(term, Term::Literal(Literal::Null));
            return Some(matches!(&c.relation, Relation::In(list) if list.iter().any(is_null)));
        };
        let only_text = |value: &Value<'a>| value.is_text().then(|| self.to_text(value))?;
        let text = |term| only_text(&self.any_of(term)?);
        Some(match (&c.relation, left) {
            (Relation::In(list), _) => {
                list.iter().any(|term| self.any_of(term).is_some_and(|v| self.equal(left, &v) == Some(true)))
            }
            (Relation::Compare(wanted, right), _) => {
                let order = self.order(left, &self.any_of(right)?)?;
                wanted[0] == order || wanted[wanted.len() - 1] == order
            }
            (Relation::Contains(right), Value::Json(array @ [b'[', ..])) => self.has_element(array, right),
            (Relation::Contains(right), _) => json::contains(only_text(left)?, text(right)?),
            (Relation::StartsWith(right), _) => only_text(left)?.starts_with(text(right)?),
            (Relation::EndsWith(right), _) => only_text(left)?.ends_with(text(right)?),
            (Relation::Matches(pattern), _) => pattern.is_match(&String::from_utf8_lossy(only_text(left)?)),
        })
    }

    #[inline(never)]
    fn has_element(&self, array: &'a [u8], term: &'a Term) -> bool {
        let (wanted, mut found) = (self.any_of(term), false);
        let valid = elements(array, |at| {
            found |= match (Value::of_json(&array[at]), &wanted) {
                (Some(element), Some(wanted)) => self.equal(&element, wanted) == Some(true),
                (element, _) => element.is_none() && matches!(term, Term::Literal(Literal::Null)),
            }
        });
        valid.is_ok() && found
    }
}
