//! Reads literals and the parts of a record.

use crate::decimal::Decimal;
use crate::lexer::Token;
use crate::parser::{Parser, number_of};
use crate::term::Term;
use crate::{Literal, Subject};
use json::Path;

pub const LITERALS: &str = "a string in quotes, a number, true, false or null";

impl From<Literal> for Term {
    #[inline(never)]
    fn from(literal: Literal) -> Self {
        let short = if let Literal::Number(digits) = &literal { Decimal::parse_short(digits) } else { None };
        short.map_or(Term::Literal(literal), Term::number)
    }
}

impl Term {
    pub fn number(n: Decimal) -> Self {
        Term::Number(n.into(), n.short())
    }

    pub fn literal(&self) -> Option<Literal> {
        match self {
            Term::Literal(literal) => Some(literal.clone()),
            Term::Number(n, _) => {
                let mut digits = Vec::new();
                n.write(&mut digits);
                Some(Literal::Number(digits))
            }
            _ => None,
        }
    }
}

impl Parser<'_> {
    /// Reads a literal, if one is next.
    #[inline(never)]
    pub fn literal(&mut self) -> Option<Literal> {
        let literal = match &self.tokens[self.next..] {
            [(Token::String(s), _), ..] => Literal::String(s.clone().into_bytes()),
            [(Token::Number(n), _), ..] => Literal::Number(n.clone().into_bytes()),
            [(Token::Sign("-"), _), (Token::Number(n), _), ..] => {
                self.next += 1;
                Literal::Number([b"-", n.as_bytes()].concat())
            }
            [(Token::Word(w), _), ..] if w == "true" || w == "false" => Literal::Bool(w == "true"),
            [(Token::Word(w), _), ..] if w == "null" => Literal::Null,
            _ => return None,
        };
        self.take();
        Some(literal)
    }

    #[inline(never)]
    pub fn subject(&mut self) -> Result<Term, String> {
        let at = self.next;
        let name = match self.take() {
            Token::Word(w) => w,
            _ => String::new(),
        };
        let (part, subject) = match name.as_str() {
            "value" | "$" => (wasmill::VALUE, self.field()?),
            "key" => (wasmill::KEY, Subject::Key),
            "headers" => (wasmill::HEADERS, self.header()?),
            "topic" => (0, Subject::Topic),
            "partition" => (0, Subject::Partition),
            "timestamp" => (wasmill::TIMESTAMP, Subject::Timestamp),
            _ => {
                self.next = at;
                return Err(self.not_an_operand(&name));
            }
        };
        self.reads.parts |= part;
        self.reads.partition |= subject == Subject::Partition;
        Ok(Term::Part(subject))
    }

    fn not_an_operand(&self, name: &str) -> String {
        let follows_test =
            matches!(self.tokens[..self.next], [.., (Token::Sign("==" | "!=" | "<" | "<=" | ">" | ">="), _)]);
        let expected = match follows_test {
            true => self.expected("a string in quotes, a number, or an operand such as value.size"),
            false => self.expected("value, key, headers, topic, partition or timestamp"),
        };
        match name {
            "" => expected,
            _ if name.contains('-') => expected + "; a minus needs spaces around it, and a string needs quotes",
            _ => format!("{expected}; is value.{name} meant? The string is written '{name}'"),
        }
    }

    /// Reads [*] or [], which have no effect because paths always traverse arrays.
    fn accept_elements(&mut self) -> bool {
        let empty = matches!(self.tokens[self.next..], [(Token::Sign("["), _), (Token::Sign("]"), _), ..]);
        self.accept("[*]") || empty && self.accept("[") && self.accept("]")
    }

    /// Reads the keys behind a name: .key or ['any key'].
    fn keys(&mut self) -> Result<Vec<Vec<u8>>, String> {
        let mut keys = Vec::new();
        loop {
            if self.accept_elements() {
                if !matches!(self.peek(), Token::Sign("." | "[" | "[*]")) {
                    return Err(self.expected("a key") + "; use contains to test the elements of an array");
                }
                continue;
            }
            let bracket = self.accept("[");
            if !bracket && !self.accept(".") {
                return Ok(keys);
            }
            if matches!(self.peek(), Token::Word(key) if key.contains('-')) {
                self.dashes.push(self.next);
            }
            match (bracket, self.peek().clone()) {
                (true, Token::String(key)) | (false, Token::Word(key)) => keys.push(key.into_bytes()),
                (true, _) => return Err(self.expected("a key in quotes")),
                (false, _) => return Err(self.expected("a key; in brackets and quotes it can have any characters")),
            }
            self.take();
            if bracket && !self.accept("]") {
                return Err(self.expected("]"));
            }
        }
    }

    fn field(&mut self) -> Result<Subject, String> {
        let keys = self.keys()?;
        if keys.is_empty() {
            self.reads.whole_value = true;
            return Ok(Subject::Value);
        }
        let number = number_of(Path(keys), self.paths);
        self.reads.fields.push(number);
        Ok(Subject::Field(number))
    }

    fn header(&mut self) -> Result<Subject, String> {
        let mut keys = self.keys()?;
        match keys.len() {
            1 => Ok(Subject::Header(keys.remove(0))),
            _ => Err(self.expected("one name, as in headers.region,")),
        }
    }
}
