//! Splits an expression into words, strings, numbers and signs.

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

const SIGNS: [&str; 18] =
    ["[*]", "==", "!=", "<=", ">=", "<", ">", "(", ")", "[", "]", ",", ".", "+", "-", "*", "/", "%"];

/// The units of durations, in milliseconds.
const UNITS: [(&str, u64); 5] = [("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)];

/// The tokens of a text, each with the place of its first character, counted from 1.
pub fn tokens(text: &str) -> Result<Vec<(Token, usize)>, String> {
    let mut all = Vec::new();
    let (mut rest, mut at) = (text, 1);
    while let Some(c) = rest.chars().next() {
        let (token, length) = match c {
            '\'' | '"' => string(rest, c).ok_or_else(|| format!("the string at character {at} has no end"))?,
            '0'..='9' => number(rest).ok_or_else(|| format!("the number at character {at} is none of JSON"))?,
            _ if c.is_whitespace() => {
                rest = &rest[c.len_utf8()..];
                at += 1;
                continue;
            }
            _ if is_word(c) && c != '-' => {
                let length = rest.find(|c| !is_word(c)).unwrap_or(rest.len());
                (Token::Word(rest[..length].into()), length)
            }
            _ => match SIGNS.iter().find(|s| rest.starts_with(**s)) {
                Some(sign) => (Token::Sign(sign), sign.len()),
                None if rest.starts_with('=') => {
                    return Err(format!("= at character {at}: values are compared with =="));
                }
                None if rest.starts_with(['&', '|', '!']) => {
                    return Err(format!("{c} at character {at}: conditions are joined with and, or, not"));
                }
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

/// Keys and headers are written as they are when they are made of these; a minus therefore needs a space before it.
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

/// Reads a number without a sign. A duration such as 90s is its number of milliseconds.
fn number(text: &str) -> Option<(Token, usize)> {
    let continues =
        |pair: &[u8]| pair[1].is_ascii_alphanumeric() || matches!(pair, [_, b'.'] | [b'e' | b'E', b'+' | b'-']);
    let length = 1 + text.as_bytes().windows(2).take_while(|pair| continues(pair)).count();
    let number = &text[..length];
    let duration =
        UNITS.iter().find_map(|(unit, ms)| Some(u64::from(number.strip_suffix(unit)?.parse::<u32>().ok()?) * ms));
    if let Some(ms) = duration {
        return Some((Token::Number(ms.to_string()), length));
    }
    json::is_number(number.as_bytes()).then(|| (Token::Number(number.into()), length))
}
