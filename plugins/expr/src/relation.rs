//! Evaluates the tests that have a computed side.

use crate::eval::any;
use crate::functions::{Function, Text};
use crate::scope::Facts;
use crate::term::Term;
use crate::value::Value;
use crate::{Literal, Truth, text};
use json::elements;
use pattern::Pattern;
use std::cmp::Ordering;

/// A test that is more than the comparison of a part of the record with a literal.
pub struct Comparison {
    left: Term,
    relation: Relation,
    /// The `bit` of each outcome of a comparison that passes.
    wanted: u8,
    /// The parts of a record that both sides read.
    pub parts: u32,
}

#[repr(u32)] // see `Term`
pub enum Relation {
    In(Vec<Term>),
    /// Which outcomes of a comparison pass.
    Compare(&'static [Ordering], Term),
    Contains(Term),
    StartsWith(Term),
    EndsWith(Term),
    Matches(Box<Pattern>),
}

fn bit(order: Ordering) -> u8 {
    1 << (order as i8 + 1)
}

impl Comparison {
    pub fn new(left: Term, relation: Relation, parts: u32) -> Self {
        let orders = if let Relation::Compare(orders, _) = relation { orders } else { &[Ordering::Equal] };
        Comparison { left, relation, wanted: orders.iter().copied().map(bit).sum(), parts }
    }
}

impl<'a> Facts<'a> {
    #[inline(never)]
    pub(crate) fn relates(&self, c: &'a Comparison) -> bool {
        self.relates_simply(c).unwrap_or_else(|| self.relates_values(c) == Some(true))
    }

    /// Decides the usual comparisons without a `Value`. It raises no fault.
    #[inline(always)]
    fn relates_simply(&self, c: &'a Comparison) -> Option<bool> {
        let right = match &c.relation {
            Relation::Compare(_, right) => right,
            Relation::In(list) => match &list[..] {
                [Term::Literal(Literal::String(text))] => return self.equals_in_lower_case(&c.left, text),
                [right] => right,
                _ => return None,
            },
            _ => return None,
        };
        Some(c.wanted & bit(self.short_of(&c.left)?.compare(self.short_of(right)?)?) != 0)
    }

    /// Compares `lower` of an ASCII field with a text, without a copy.
    #[inline(always)]
    fn equals_in_lower_case(&self, term: &'a Term, wanted: &[u8]) -> Option<bool> {
        let Term::Call(function, args) = term else { return None };
        let Function::Text(Text::Lower) = **function else { return None };
        let text = self.plain_string(&args[0]).filter(|text| text::is_ascii(text))?;
        Some(text.len() == wanted.len() && text.iter().zip(wanted).all(|(c, wanted)| c.to_ascii_lowercase() == *wanted))
    }

    /// Null passes only the test for the literal null.
    #[inline(never)]
    fn relates_values(&self, c: &'a Comparison) -> Option<bool> {
        let Some(left) = &self.value_of(&c.left) else {
            let is_null = |term: &Term| matches!(term, Term::Literal(Literal::Null));
            return Some(matches!(&c.relation, Relation::In(list) if list.iter().any(is_null)));
        };
        let only_text = |value: &Value<'a>| match value {
            Value::Json([b'{' | b'[', ..]) => None,
            _ => self.to_text(value),
        };
        let text = |term| only_text(&self.any_of(term)?);
        Some(match (&c.relation, left) {
            (Relation::In(list), _) => {
                let equal = |term| self.any_of(term).map_or(Truth::False, |right| self.equal(left, &right));
                self.decide_search(any(list.iter().map(equal)), list)
            }
            (Relation::Compare(_, right), _) => match self.order(left, &self.any_of(right)?) {
                Ok(order) => c.wanted & bit(order) != 0,
                Err(result) => self.decide(result),
            },
            (Relation::Contains(right), Value::Json(array @ [b'[', ..])) => self.has_element(array, right),
            (Relation::Contains(right), _) => json::contains(only_text(left)?, text(right)?),
            (Relation::StartsWith(right), _) => only_text(left)?.starts_with(text(right)?),
            (Relation::EndsWith(right), _) => only_text(left)?.ends_with(text(right)?),
            (Relation::Matches(pattern), _) => pattern.is_match(only_text(left)?),
        })
    }

    #[inline(never)]
    fn has_element(&self, array: &'a [u8], term: &'a Term) -> bool {
        let (wanted, mut found) = (self.any_of(term), Truth::False);
        let valid = elements(array, |at| {
            found = found.max(match (Value::of_json(&array[at]), &wanted) {
                (Some(element), Some(wanted)) => self.equal(&element, wanted),
                (element, _) => (element.is_none() && matches!(term, Term::Literal(Literal::Null))).into(),
            })
        });
        valid.is_ok() && self.decide_search(found, std::slice::from_ref(term))
    }

    /// Is `decide` for a search. A literal in quotes among the wanted terms shows that text is expected, so it is no fault.
    fn decide_search(&self, result: Truth, wanted: &[Term]) -> bool {
        result == Truth::True
            || !wanted.iter().any(|term| matches!(term, Term::Literal(Literal::String(_)))) && self.decide(result)
    }
}
