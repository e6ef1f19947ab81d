//! Reads conditions, from the weakest operator to the strongest: or, and, not, a test.

use crate::lexer::{tokens, Token};
use crate::{Expr, Literal, Subject, Test};
use json::Path;
use regex_lite::Regex;
use std::cmp::Ordering::{Equal, Greater, Less};

/// How deep parentheses and nots may be nested.
const MAX_DEPTH: usize = 50;

struct Parser<'a> {
    tokens: Vec<(Token, usize)>,
    next: usize,
    depth: usize,
    paths: &'a mut Vec<Path>,
    parts: u32,
}

/// Returns a condition and the parts of a record that it looks at. The fields of values that it needs are added to paths.
pub fn parse(text: &str, paths: &mut Vec<Path>) -> Result<(Expr, u32), String> {
    let mut p = Parser { tokens: tokens(text)?, next: 0, depth: 0, paths, parts: 0 };
    let expr = p.any()?;
    match p.peek() {
        Token::End => Ok((expr, p.parts)),
        _ => Err(p.expected("and, or, or the end")),
    }
}

impl Parser<'_> {
    fn peek(&self) -> &Token {
        &self.tokens[self.next].0
    }

    fn take(&mut self) -> Token {
        let token = self.peek().clone();
        self.next = (self.next + 1).min(self.tokens.len() - 1);
        token
    }

    fn accept(&mut self, wanted: &str) -> bool {
        let found = matches!(self.peek(), Token::Word(w) if w == wanted) || matches!(self.peek(), Token::Sign(s) if *s == wanted);
        if found {
            self.take();
        }
        found
    }

    fn expected(&self, what: &str) -> String {
        let (token, at) = &self.tokens[self.next];
        format!("{token} at character {at}, where {what} is expected")
    }

    fn any(&mut self) -> Result<Expr, String> {
        let mut list = vec![self.all()?];
        while self.accept("or") {
            list.push(self.all()?);
        }
        Ok(if list.len() == 1 { list.remove(0) } else { Expr::Any(list) })
    }

    fn all(&mut self) -> Result<Expr, String> {
        let mut list = vec![self.not()?];
        while self.accept("and") {
            list.push(self.not()?);
        }
        Ok(if list.len() == 1 { list.remove(0) } else { Expr::All(list) })
    }

    fn not(&mut self) -> Result<Expr, String> {
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(format!("more than {MAX_DEPTH} parentheses and nots are nested"));
        }
        let expr = if self.accept("not") {
            Expr::Not(Box::new(self.not()?))
        } else if self.accept("(") {
            let inner = self.any()?;
            if !self.accept(")") {
                return Err(self.expected(")"));
            }
            inner
        } else {
            self.test()?
        };
        self.depth -= 1;
        Ok(expr)
    }

    fn test(&mut self) -> Result<Expr, String> {
        let subject = self.subject()?;
        let at = self.next;
        let operator = match self.take() {
            Token::Word(w) => w,
            Token::Sign(s) => s.into(),
            _ => String::new(),
        };
        let mut negated = false;
        let test = match operator.as_str() {
            "exists" => Test::Exists,
            "==" => Test::In(vec![self.literal(&subject)?]),
            "!=" => {
                negated = true;
                Test::In(vec![self.literal(&subject)?])
            }
            "in" => Test::In(self.list(&subject)?),
            "<" => Test::Compare(&[Less], self.ordered(&subject)?),
            "<=" => Test::Compare(&[Less, Equal], self.ordered(&subject)?),
            ">" => Test::Compare(&[Greater], self.ordered(&subject)?),
            ">=" => Test::Compare(&[Greater, Equal], self.ordered(&subject)?),
            "contains" => Test::Contains(self.literal(&subject)?),
            "startsWith" => Test::StartsWith(self.string()?),
            "endsWith" => Test::EndsWith(self.string()?),
            "matches" => Test::Matches(self.regex()?),
            _ => {
                self.next = at;
                return Err(self.expected(OPERATORS));
            }
        };
        // A missing field satisfies neither `== null` nor `!= null`. A missing key, value or header is null.
        let missing_is_null = negated || !matches!(subject, Subject::Field(_));
        let test = if missing_is_null && matches!(&test, Test::In(list) if list.contains(&Literal::Null)) {
            let missing = Expr::Not(Box::new(Expr::Test(subject.clone(), Test::Exists)));
            Expr::Any(vec![missing, Expr::Test(subject, test)])
        } else {
            Expr::Test(subject, test)
        };
        Ok(if negated { Expr::Not(Box::new(test)) } else { test })
    }

    fn subject(&mut self) -> Result<Subject, String> {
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
                let hint = if name.is_empty() { String::new() } else { format!("; is value.{name} meant?") };
                return Err(self.expected("value, key, headers, topic, partition or timestamp") + &hint);
            }
        };
        self.parts |= part;
        Ok(subject)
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
            return Ok(Subject::Value);
        }
        let path = Path(keys);
        let number = self.paths.iter().position(|p| *p == path).unwrap_or(self.paths.len());
        if number == self.paths.len() {
            self.paths.push(path);
        }
        Ok(Subject::Field(number))
    }

    fn header(&mut self) -> Result<Subject, String> {
        let mut keys = self.keys()?;
        match keys.len() {
            1 => Ok(Subject::Header(keys.remove(0))),
            _ => Err(self.expected("one name, as in headers.region,")),
        }
    }

    fn literal(&mut self, subject: &Subject) -> Result<Literal, String> {
        let literal = match self.peek() {
            Token::String(s) if *subject == Subject::Timestamp => match millis(s) {
                Some(ms) => Literal::Number(ms.to_string().into_bytes()),
                None => return Err(self.expected("a time such as '2026-01-31T12:00:00Z', or milliseconds since 1970,")),
            },
            Token::String(s) => Literal::String(s.clone().into_bytes()),
            Token::Number(n) => Literal::Number(n.clone().into_bytes()),
            Token::Word(w) if w == "true" || w == "false" => Literal::Bool(w == "true"),
            Token::Word(w) if w == "null" => Literal::Null,
            _ => return Err(self.expected("a string in quotes, a number, true, false or null")),
        };
        self.take();
        Ok(literal)
    }

    fn ordered(&mut self, subject: &Subject) -> Result<Literal, String> {
        match self.peek() {
            Token::String(_) | Token::Number(_) => self.literal(subject),
            _ => Err(self.expected("a number or a string in quotes")),
        }
    }

    fn list(&mut self, subject: &Subject) -> Result<Vec<Literal>, String> {
        if !self.accept("[") {
            return Err(self.expected("a list such as ['a', 'b']"));
        }
        let mut list = Vec::new();
        while !self.accept("]") {
            if !list.is_empty() && !self.accept(",") {
                return Err(self.expected(", or ]"));
            }
            list.push(self.literal(subject)?);
        }
        Ok(list)
    }

    fn string(&mut self) -> Result<Vec<u8>, String> {
        match self.peek().clone() {
            Token::String(s) => {
                self.take();
                Ok(s.into_bytes())
            }
            _ => Err(self.expected("a string in quotes")),
        }
    }

    fn regex(&mut self) -> Result<Regex, String> {
        let at = self.tokens[self.next].1;
        let text = String::from_utf8(self.string()?).unwrap_or_default();
        Regex::new(&text).map_err(|e| format!("the regular expression at character {at}: {e}"))
    }
}

const OPERATORS: &str = "==, !=, <, <=, >, >=, in, contains, startsWith, endsWith, matches or exists";

/// Reads a time as RFC 3339 writes it in UTC, 2026-01-31T12:00:00Z, or a date alone, into milliseconds since 1970.
fn millis(text: &str) -> Option<i64> {
    let (date, time) = text.split_once('T').unwrap_or((text, "00:00:00Z"));
    let numbers = |s: &str, sign: char| s.split(sign).map(|n| n.parse::<i64>().ok().filter(|_| n.len() != 1)).collect::<Option<Vec<_>>>();
    let [year, month @ 1..=12, day @ 1..=31] = numbers(date, '-')?[..] else { return None };
    let (whole, fraction) = time.strip_suffix('Z')?.split_once('.').unwrap_or((&time[..time.len() - 1], "0"));
    let [hour @ 0..=23, minute @ 0..=59, second @ 0..=60] = numbers(whole, ':')?[..] else { return None };
    let fraction = format!("0.{fraction}").parse::<f64>().ok()?;
    // Days since 1970, with years that begin in March, such that a leap day is a year's last.
    let (y, m) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let days = 365 * y + y / 4 - y / 100 + y / 400 + (153 * m + 2) / 5 + day - 1 - 719_468;
    Some(((days * 24 + hour) * 60 + minute) * 60_000 + second * 1000 + (fraction * 1000.0) as i64)
}
