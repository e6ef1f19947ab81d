//! The usual forms of CEL, which `direct` evaluates without the interpreter.

use interpreter::common::ast::operators as op;
use interpreter::common::ast::{CallExpr, ComprehensionExpr, Expr, IdedExpr, LiteralValue};
use json::Path;
use std::cmp::Ordering;

pub enum Term {
    Null,
    Bool(bool),
    Int(i64),
    Double(f64),
    Text(Vec<u8>),
    Key,
    Topic,
    Partition,
    Timestamp,
    /// The variable of a macro, counted from the innermost.
    Variable(usize),
    Get(Member),
    Has(Member),
    Element(Box<Term>, usize),
    Unary(Unary, Box<Term>),
    Binary(Binary, Box<[Term; 2]>),
    /// `||` or `&&`: the first operand that has this value decides.
    Either(bool, Box<[Term; 2]>),
    /// `exists` or `all`, with a list and a predicate: the first element with this result decides.
    Any(bool, Box<[Term; 2]>),
    If(Box<[Term; 3]>),
    Among(Box<Term>, Vec<Term>),
}

pub enum Member {
    /// With the index of its path.
    OfValue(usize),
    Header(Vec<u8>),
    Of(Box<Term>, Vec<u8>),
}

#[derive(Clone, Copy)]
pub enum Unary {
    Not,
    Size,
    Int,
    Double,
}

#[derive(Clone, Copy)]
pub enum Binary {
    /// Whether the equality of the operands is this.
    Equal(bool),
    /// Whether it is this that they have an order.
    Order(Ordering, bool),
    In,
    Arithmetic(fn(i64, i64) -> Option<i64>, fn(f64, f64) -> f64),
    StartsWith,
    EndsWith,
    Contains,
    Matches,
}

#[derive(Default)]
pub struct Translator {
    /// The members of the value that the terms read.
    pub paths: Vec<Path>,
    variables: Vec<String>,
}

impl Translator {
    /// Returns `None` if the expression has a form that only the interpreter knows.
    pub fn term(&mut self, e: &IdedExpr) -> Option<Term> {
        Some(match &e.expr {
            Expr::Literal(LiteralValue::Null) => Term::Null,
            Expr::Literal(LiteralValue::Boolean(b)) => Term::Bool(*b.inner()),
            Expr::Literal(LiteralValue::Int(n)) => Term::Int(*n.inner()),
            Expr::Literal(LiteralValue::Double(n)) => Term::Double(*n.inner()),
            Expr::Literal(LiteralValue::String(text)) => Term::Text(text.as_bytes().into()),
            Expr::Ident(name) => match (self.variables.iter().rev().position(|known| known == name), &name[..]) {
                (Some(depth), _) => Term::Variable(depth),
                (_, "key") => Term::Key,
                (_, "topic") => Term::Topic,
                (_, "partition") => Term::Partition,
                (_, "timestamp") => Term::Timestamp,
                _ => return None,
            },
            Expr::Select(select) if select.test => Term::Has(self.member(&select.operand, &select.field)?),
            Expr::Select(select) => Term::Get(self.member(&select.operand, &select.field)?),
            Expr::Call(call) => self.call(call)?,
            Expr::Comprehension(comprehension) => self.comprehension(comprehension)?,
            _ => return None,
        })
    }

    fn terms<const N: usize>(&mut self, all: &[&IdedExpr]) -> Option<Box<[Term; N]>> {
        all.iter().map(|e| self.term(e)).collect::<Option<Vec<_>>>()?.try_into().ok()
    }

    fn member(&mut self, object: &IdedExpr, name: &str) -> Option<Member> {
        let is = |root: &str| matches!(&object.expr, Expr::Ident(own) if own == root && !self.variables.contains(own));
        if is("headers") {
            return Some(Member::Header(name.into()));
        } else if !is("value") {
            return Some(Member::Of(self.term(object)?.into(), name.into()));
        }
        let path = Path(vec![name.into()]);
        if !self.paths.contains(&path) {
            self.paths.push(path.clone());
        }
        self.paths.iter().position(|known| *known == path).map(Member::OfValue)
    }

    fn call(&mut self, call: &CallExpr) -> Option<Term> {
        let all: Vec<_> = call.target.as_deref().into_iter().chain(&call.args).collect();
        let (name, method) = (&call.func_name[..], call.target.is_some());
        Some(match (name, &all[..], &all.last()?.expr) {
            (op::INDEX, [object, _], Expr::Literal(LiteralValue::String(name))) => {
                Term::Get(self.member(object, name)?)
            }
            (op::INDEX, [list, _], Expr::Literal(LiteralValue::Int(index))) => {
                Term::Element(self.term(list)?.into(), (*index.inner()).try_into().ok()?)
            }
            (op::IN, [wanted, _], Expr::List(list)) if list.optional_indices.is_empty() => {
                let choices = list.elements.iter().map(|e| self.term(e)).collect::<Option<_>>()?;
                Term::Among(self.term(wanted)?.into(), choices)
            }
            (op::LOGICAL_OR | op::LOGICAL_AND, ..) => Term::Either(name == op::LOGICAL_OR, self.terms(&all)?),
            (op::CONDITIONAL, ..) => Term::If(self.terms(&all)?),
            (_, [operand], _) => Term::Unary(unary(name, method)?, self.term(operand)?.into()),
            _ => Term::Binary(binary(name, method)?, self.terms(&all)?),
        })
    }

    /// Of the macros, only `exists` and `all` begin with a boolean. Their step joins it with the predicate.
    fn comprehension(&mut self, c: &ComprehensionExpr) -> Option<Term> {
        let (Expr::Literal(LiteralValue::Boolean(initial)), Expr::Call(step)) = (&c.accu_init.expr, &c.loop_step.expr)
        else {
            return None;
        };
        let list = self.term(&c.iter_range)?;
        self.variables.push(c.iter_var.clone());
        let predicate = step.args.get(1).and_then(|e| self.term(e));
        self.variables.pop();
        Some(Term::Any(!initial.inner(), Box::new([list, predicate?])))
    }
}

fn unary(name: &str, method: bool) -> Option<Unary> {
    Some(match (name, method) {
        (op::LOGICAL_NOT, _) => Unary::Not,
        ("size", _) => Unary::Size,
        ("int", false) => Unary::Int,
        ("double", false) => Unary::Double,
        _ => return None,
    })
}

fn binary(name: &str, method: bool) -> Option<Binary> {
    Some(match name {
        op::EQUALS | op::NOT_EQUALS => Binary::Equal(name == op::EQUALS),
        op::LESS | op::GREATER_EQUALS => Binary::Order(Ordering::Less, name == op::LESS),
        op::GREATER | op::LESS_EQUALS => Binary::Order(Ordering::Greater, name == op::GREATER),
        op::IN => Binary::In,
        op::ADD => Binary::Arithmetic(i64::checked_add, |a, b| a + b),
        op::SUBSTRACT => Binary::Arithmetic(i64::checked_sub, |a, b| a - b),
        op::MULTIPLY => Binary::Arithmetic(i64::checked_mul, |a, b| a * b),
        op::DIVIDE => Binary::Arithmetic(i64::checked_div, |a, b| a / b),
        op::MODULO => Binary::Arithmetic(i64::checked_rem, |_, _| f64::NAN),
        "startsWith" if method => Binary::StartsWith,
        "endsWith" if method => Binary::EndsWith,
        "contains" if method => Binary::Contains,
        "matches" => Binary::Matches,
        _ => return None,
    })
}
