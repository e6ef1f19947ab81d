//! Reads tests. A plain test, which compares a part of the record with literals, has a faster evaluation, and holds if any
//! of the part's matches passes it.

use crate::lexer::Token;
use crate::operands::LITERALS;
use crate::parser::Parser;
use crate::relation::{Comparison, Relation};
use crate::term::Term;
use crate::{Expr, Literal, Subject, Test, calls, time};
use json::digits;
use pattern::Pattern;
use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::ops::Range;

/// The operators that are followed by an expression.
const BINARY: [&str; 9] = ["==", "!=", "<", "<=", ">", ">=", "contains", "startsWith", "endsWith"];

/// The operator that gives the same result for swapped sides.
fn mirrored(operator: &str) -> Option<&'static str> {
    let at = BINARY[..6].iter().position(|&o| o == operator)?;
    Some(["==", "!=", ">", ">=", "<", "<="][at])
}

impl Parser<'_> {
    /// Reads a test, or only a sum if no test's operator follows it.
    #[inline(never)]
    pub fn test(&mut self) -> Result<Term, String> {
        let (outer, dashes, start) = (std::mem::take(&mut self.reads.parts), self.dashes.len(), self.next);
        let left = self.arithmetic(0)?;
        let term = match BINARY.iter().find(|operator| self.accept(operator)) {
            Some(operator) => {
                let at = self.next;
                let right = self.arithmetic(0)?;
                self.binary((left, start), operator, (right, at), dashes)
            }
            None => self.unary(left, dashes),
        };
        self.reads.parts |= outer;
        term
    }

    /// Each side has the index of its first token.
    #[inline(never)]
    fn binary(&mut self, a: (Term, usize), operator: &str, b: (Term, usize), dashes: usize) -> Result<Term, String> {
        let ((left, _), operator, (right, at)) = match mirrored(operator) {
            Some(mirrored) if a.0.literal().is_some() => (b, mirrored, a),
            _ => (a, operator, b),
        };
        let end = std::mem::replace(&mut self.next, at); // for errors
        let right = match (operator, right.literal()) {
            ("startsWith" | "endsWith", Some(Literal::String(_))) | (_, None) => right,
            ("startsWith" | "endsWith", _) => return Err(self.expected("a string in quotes")),
            ("<" | "<=" | ">" | ">=", Some(Literal::Null | Literal::Bool(_))) => {
                return Err(self.expected("a number or a string in quotes"));
            }
            (_, Some(literal)) => self.comparable(&left, literal)?,
        };
        self.next = end;
        let order = |wanted: &'static [Ordering], right| Relation::Compare(wanted, right);
        let relation = match operator {
            "<" => order(&[Less], right),
            "<=" => order(&[Less, Equal], right),
            ">" => order(&[Greater], right),
            ">=" => order(&[Greater, Equal], right),
            "contains" => Relation::Contains(right),
            "startsWith" => Relation::StartsWith(right),
            "endsWith" => Relation::EndsWith(right),
            _ => Relation::In(vec![right]),
        };
        Ok(self.relate(left, relation, operator == "!=", dashes))
    }

    #[inline(never)]
    fn unary(&mut self, left: Term, dashes: usize) -> Result<Term, String> {
        let relation = if self.accept("in") {
            Relation::In(self.list(&left)?)
        } else if self.accept("matches") {
            Relation::Matches(self.pattern()?)
        } else {
            return Ok(match left {
                Term::Part(subject) if self.accept("exists") => {
                    self.dashes.truncate(dashes);
                    Term::Condition(Expr::Test(subject, Test::Exists).into())
                }
                _ => left,
            });
        };
        Ok(self.relate(left, relation, false, dashes))
    }

    /// `dashes` is the length that `Parser::dashes` had before the test.
    #[inline(never)]
    fn relate(&mut self, left: Term, relation: Relation, negated: bool, dashes: usize) -> Term {
        let test = match left {
            Term::Part(subject) => match plain(relation) {
                Ok(test) => {
                    self.dashes.truncate(dashes);
                    let test = if subject == Subject::Key { crate::key::by_value(test) } else { test };
                    plain_test(subject, test, negated)
                }
                Err(relation) => self.computed(Term::Part(subject), relation),
            },
            _ => self.computed(left, relation),
        };
        Term::Condition(if negated { Expr::Not(test.into()) } else { test }.into())
    }

    fn computed(&mut self, left: Term, relation: Relation) -> Expr {
        self.computes = true;
        Expr::Computed(Comparison::new(left, relation, self.reads.parts).into())
    }

    /// A string that is compared with a timestamp or another certain number stands for a time.
    fn comparable(&self, left: &Term, literal: Literal) -> Result<Term, String> {
        match literal {
            Literal::String(text) if calls::is_numeric(left) => match time::parse_standard(&text) {
                Some(ms) => Ok(Term::number(ms.into())),
                None => Err(self.expected("a time such as '2026-01-31T12:00:00Z', or a number,")),
            },
            _ => Ok(literal.into()),
        }
    }

    fn list(&mut self, left: &Term) -> Result<Vec<Term>, String> {
        if !self.accept("[") {
            return Err(self.expected("a list such as ['a', 'b']"));
        }
        let mut list = Vec::new();
        while !self.accept("]") {
            if !list.is_empty() && !self.accept(",") {
                return Err(self.expected(", or ]"));
            }
            let at = self.next;
            let literal = self.literal().ok_or_else(|| self.expected(LITERALS))?;
            let end = std::mem::replace(&mut self.next, at); // for errors
            list.push(self.comparable(left, literal)?);
            self.next = end;
        }
        Ok(list)
    }

    fn pattern(&mut self) -> Result<Box<Pattern>, String> {
        let (Token::String(text), at) = &self.tokens[self.next] else {
            return Err(self.expected("a string in quotes"));
        };
        let pattern = Pattern::new(text).map_err(|e| format!("the regular expression at character {at}: {e}"));
        self.take();
        pattern
    }
}

/// Returns the relation itself unless it has only literals.
fn plain(relation: Relation) -> Result<Test, Relation> {
    let test = match relation {
        Relation::Matches(pattern) => return Ok(Test::Matches(pattern)),
        Relation::In(ref list) => list.iter().map(Term::literal).collect::<Option<_>>().map(Test::In),
        Relation::Compare(wanted, ref right) => right.literal().map(|literal| Test::Compare(wanted, literal)),
        Relation::Contains(ref right) => right.literal().map(Test::Contains),
        Relation::StartsWith(Term::Literal(Literal::String(ref text))) => Some(Test::StartsWith(text.clone())),
        Relation::EndsWith(Term::Literal(Literal::String(ref text))) => Some(Test::EndsWith(text.clone())),
        _ => None,
    };
    test.ok_or(relation)
}

/// A missing field satisfies neither `== null` nor `!= null`. A missing key, value or header is null.
fn plain_test(subject: Subject, test: Test, negated: bool) -> Expr {
    let missing_is_null = negated || !matches!(subject, Subject::Field(_));
    if missing_is_null && matches!(&test, Test::In(list) if list.contains(&Literal::Null)) {
        let missing = Expr::Not(Box::new(Expr::Test(subject.clone(), Test::Exists)));
        return Expr::Any(vec![missing, Expr::Test(subject, test)]);
    }
    match (&subject, whole_numbers(&test)) {
        (Subject::Field(_), Some(range)) => Expr::Test(subject, Test::Whole(range, test.into())),
        _ => Expr::Test(subject, test),
    }
}

/// If a test compares with one whole number, returns the whole numbers that pass it.
fn whole_numbers(test: &Test) -> Option<Range<u64>> {
    let (wanted, literal) = match test {
        Test::Compare(wanted, literal) => (*wanted, literal),
        Test::In(list) if list.len() == 1 => (&[Equal][..], &list[0]),
        _ => return None,
    };
    let Literal::Number(number) = literal else { return None };
    let (n, equal) = (digits::whole(number)?, u64::from(wanted.contains(&Equal)));
    let start = if wanted.contains(&Less) { 0 } else { n + 1 - equal };
    Some(start..if wanted.contains(&Greater) { u64::MAX } else { n + equal })
}
