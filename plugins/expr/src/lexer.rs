//! Splits a condition into words, strings, numbers and signs.

#[derive(Clone, Debug, PartialEq)]
pub enum Token {
    Word(String),
    String(String),
    Number(String),
    Sign(&'static str),
    End,
}

impl std::fmt::Display for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter) -> std::fmt::Result {
        match self {
            Token::Word(w) | Token::Number(w) => f.write_str(w),
            Token::String(s) => write!(f, "'{s}'"),
            Token::Sign(s) => f.write_str(s),
            Token::End => f.write_str("the end"),
        }
    }
}

const SIGNS: [&str; 13] = ["[*]", "==", "!=", "<=", ">=", "<", ">", "(", ")", "[", "]", ",", "."];

/// The tokens of a text, each with the place of its first character, counted from 1.
pub fn tokens(text: &str) -> Result<Vec<(Token, usize)>, String> {
    let mut all = Vec::new();
    let (mut rest, mut at) = (text, 1);
    while let Some(c) = rest.chars().next() {
        let (token, length) = match c {
            '\'' | '"' => string(rest, c).ok_or_else(|| format!("the string at character {at} has no end"))?,
            '0'..='9' | '-' => number(rest).ok_or_else(|| format!("the number at character {at} is none of JSON"))?,
            _ if c.is_whitespace() => {
                rest = &rest[c.len_utf8()..];
                at += 1;
                continue;
            }
            _ if is_word(c) => {
                let length = rest.find(|c| !is_word(c)).unwrap_or(rest.len());
                (Token::Word(rest[..length].into()), length)
            }
            _ => match SIGNS.iter().find(|s| rest.starts_with(**s)) {
                Some(sign) => (Token::Sign(sign), sign.len()),
                None if rest.starts_with('=') => return Err(format!("= at character {at}: values are compared with ==")),
                None if rest.starts_with(['&', '|', '!']) => return Err(format!("{c} at character {at}: conditions are joined with and, or, not")),
                None => return Err(format!("{c} at character {at} has no meaning")),
            },
        };
        all.push((token, at));
        at += rest[..length].chars().count();
        rest = &rest[length..];
    }
    all.push((Token::End, at));
    Ok(all)
}

/// Keys and headers are written as they are when they are made of these; dashes are among them, as nothing is subtracted.
fn is_word(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '_' | '-' | '$' | '@')
}

/// Reads a string. A backslash belongs to it, unless a quote or another backslash follows: regular expressions need many.
fn string(text: &str, quote: char) -> Option<(Token, usize)> {
    let mut s = String::new();
    let mut chars = text.char_indices().skip(1).peekable();
    while let Some((i, c)) = chars.next() {
        if c == quote {
            return Some((Token::String(s), i + 1));
        }
        match (c, chars.peek()) {
            ('\\', Some(&(_, next @ ('\'' | '"' | '\\')))) => {
                s.push(next);
                chars.next();
            }
            _ => s.push(c),
        }
    }
    None
}

fn number(text: &str) -> Option<(Token, usize)> {
    let length = text.find(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '.' | '+' | '-')).unwrap_or(text.len());
    let number = &text[..length];
    json::is_number(number.as_bytes()).then(|| (Token::Number(number.into()), length))
}
