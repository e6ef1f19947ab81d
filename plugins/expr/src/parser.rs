//! Reads expressions, from the weakest operator to the strongest: or, and, not, a test, a sum, a product, an operand.
//!
//! The functions here call each other at every level of nesting, and a guest has a stack of 64 KiB. Whatever does not
//! recurse is therefore kept out of their frames.

use crate::lexer::{Token, tokens};
use crate::scope::{Expression, Reads};
use crate::term::{Operator, Term};
use crate::{Expr, calls};
use json::Path;

/// How deep parentheses and nots may be nested.
const MAX_DEPTH: usize = 50;

const TESTS: &str = "==, !=, <, <=, >, >=, in, contains, startsWith, endsWith, matches or exists";

/// The operators of sums and of products.
const OPERATORS: [&[(&str, Operator)]; 2] = [
    &[("+", Operator::Add), ("-", Operator::Subtract)],
    &[("*", Operator::Multiply), ("/", Operator::Divide), ("%", Operator::Remainder)],
];

pub struct Parser<'a> {
    pub tokens: Vec<(Token, usize)>,
    pub next: usize,
    depth: usize,
    pub paths: &'a mut Vec<Path>,
    pub reads: Reads,
    /// The tokens of keys with a dash, which could be a minus. Only the subject of a plain test may have one.
    pub dashes: Vec<usize>,
    /// Whether there is more than plain tests, which compare a part of the record with literals.
    pub computes: bool,
}

/// Returns a condition, the parts of a record that it reads, and `Parser::computes`. Its fields are added to paths.
pub fn condition(text: &str, paths: &mut Vec<Path>) -> Result<(Expr, u32, bool), String> {
    let mut p = Parser::new(text, paths)?;
    let term = p.any()?;
    let expr = p.as_condition(term)?;
    p.finish("and, or, or the end")?;
    Ok((expr, p.reads.parts, p.computes))
}

/// The fields of the expression are added to paths.
pub fn expression(text: &str, paths: &mut Vec<Path>) -> Result<Expression, String> {
    let mut p = Parser::new(text, paths)?;
    let term = p.any()?;
    p.finish("an operator or the end")?;
    Ok(Expression { term, reads: p.reads })
}

/// The number of a path, which is added if it is new.
pub fn number_of(path: Path, paths: &mut Vec<Path>) -> usize {
    paths.iter().position(|p| *p == path).unwrap_or_else(|| {
        paths.push(path);
        paths.len() - 1
    })
}

impl<'a> Parser<'a> {
    fn new(text: &str, paths: &'a mut Vec<Path>) -> Result<Self, String> {
        let (tokens, reads) = (tokens(text)?, Reads::default());
        Ok(Parser { tokens, next: 0, depth: 0, paths, reads, dashes: Vec::new(), computes: false })
    }

    fn finish(&self, expected: &str) -> Result<(), String> {
        match (self.peek(), self.dashes.first().map(|&at| &self.tokens[at])) {
            (Token::End, None) => Ok(()),
            (Token::End, Some((key, at))) => {
                Err(format!("{key} at character {at}: put spaces around a minus, or write the key as ['{key}']"))
            }
            _ => Err(self.expected(expected)),
        }
    }

    pub fn peek(&self) -> &Token {
        &self.tokens[self.next].0
    }

    pub fn take(&mut self) -> Token {
        let token = self.peek().clone();
        self.next = (self.next + 1).min(self.tokens.len() - 1);
        token
    }

    #[inline(never)]
    pub fn accept(&mut self, wanted: &str) -> bool {
        let found = matches!(self.peek(), Token::Word(w) if w == wanted)
            || matches!(self.peek(), Token::Sign(s) if *s == wanted);
        if found {
            self.take();
        }
        found
    }

    #[inline(never)]
    pub fn expected(&self, what: &str) -> String {
        let (token, at) = &self.tokens[self.next];
        format!("{token} at character {at}, where {what} is expected")
    }

    /// Call this directly after the term was read.
    #[inline(never)]
    fn as_condition(&self, term: Term) -> Result<Expr, String> {
        match term {
            Term::Condition(expr) => Ok(*expr),
            _ => Err(self.expected(TESTS)),
        }
    }

    fn any(&mut self) -> Result<Term, String> {
        self.joined("or", Expr::Any, |p| p.joined("and", Expr::All, Self::not))
    }

    #[inline(never)]
    fn joined(
        &mut self,
        word: &str,
        join: fn(Vec<Expr>) -> Expr,
        item: fn(&mut Self) -> Result<Term, String>,
    ) -> Result<Term, String> {
        let mut list = Vec::new();
        loop {
            let term = item(self)?;
            if list.is_empty() && !matches!(self.peek(), Token::Word(w) if w == word) {
                return Ok(term);
            }
            list.push(self.as_condition(term)?);
            if !self.accept(word) {
                return Ok(Term::Condition(join(list).into()));
            }
        }
    }

    #[inline(never)]
    fn descend(&mut self) -> Result<(), String> {
        if self.depth > MAX_DEPTH {
            return Err(format!("more than {MAX_DEPTH} parentheses and nots are nested"));
        }
        self.depth += 1;
        Ok(())
    }

    fn not(&mut self) -> Result<Term, String> {
        self.descend()?;
        let term = if self.accept("not") {
            let inner = self.not()?;
            Term::Condition(Expr::Not(self.as_condition(inner)?.into()).into())
        } else {
            self.test()?
        };
        self.depth -= 1;
        Ok(term)
    }

    /// Reads a sum at level 0, and a product at level 1.
    #[inline(never)]
    pub fn arithmetic(&mut self, level: usize) -> Result<Term, String> {
        let Some(operators) = OPERATORS.get(level) else { return self.signed() };
        let (first, mut steps) = (self.arithmetic(level + 1)?, Vec::new());
        while let Some(&(_, operator)) = operators.iter().find(|(sign, _)| self.accept(sign)) {
            steps.push((operator, self.arithmetic(level + 1)?));
        }
        Ok(if steps.is_empty() { first } else { Term::Arithmetic(first.into(), steps) })
    }

    #[inline(never)]
    fn signed(&mut self) -> Result<Term, String> {
        if let Some(literal) = self.literal() {
            return Ok(literal.into());
        }
        if self.accept("-") {
            self.descend()?;
            let steps = vec![(Operator::Subtract, self.signed()?)];
            self.depth -= 1;
            return Ok(Term::Arithmetic(Term::number(0.into()).into(), steps));
        }
        if self.accept("(") {
            let inner = self.any()?;
            return if self.accept(")") { Ok(inner) } else { Err(self.expected(")")) };
        }
        match self.tokens[self.next..] {
            [(Token::Word(_), _), (Token::Sign("("), _), ..] => self.call(),
            _ => self.subject(),
        }
    }

    #[inline(never)]
    fn call(&mut self) -> Result<Term, String> {
        let (name, mut args) = (self.next, Vec::new());
        self.next += 2;
        while !self.accept(")") {
            if !args.is_empty() && !self.accept(",") {
                return Err(self.expected(", or )"));
            }
            args.push(self.any()?);
        }
        self.resolve(name, args)
    }

    #[inline(never)]
    fn resolve(&self, name: usize, args: Vec<Term>) -> Result<Term, String> {
        let (name, at) = &self.tokens[name];
        calls::call(&name.to_string(), args).map_err(|why| format!("{name} at character {at} {why}"))
    }
}
