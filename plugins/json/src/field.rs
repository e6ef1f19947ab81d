//! The path syntax of all plugins: `users.mail`, `value.users.mail`, `$.users[*].mail` and `$['any key']`.

use wasmill::json::Path;

/// A path from a configuration. `value.a` and `a[]` can also be literal keys, so a path has up to two readings.
#[derive(Clone)]
pub struct Field {
    pub text: String,
    /// The preferred reading, in which only dots and backslashes are special.
    pub path: Path,
    /// The reading with a root and brackets, if it differs.
    pub alternative: Option<Path>,
}

impl Field {
    pub fn new(text: &str) -> Result<Self, String> {
        Self::with_literal(text, Some(text))
    }

    /// Like `new`, but takes the literal reading from another text. A path is refused only if it has no reading.
    pub fn with_literal(text: &str, literal: Option<&str>) -> Result<Self, String> {
        let parsed = parse(text).map_err(|why| format!("the field {text:?} {why}"));
        let path = literal.and_then(|literal| Path::new(literal).ok()).map_or_else(|| parsed.clone(), Ok)?;
        Ok(Field { text: text.into(), alternative: parsed.ok().filter(|parsed| *parsed != path), path })
    }
}

/// The rest of a path after its root, `value` or `$`.
pub fn strip_root(text: &str) -> Option<&str> {
    text.strip_prefix("value").or(text.strip_prefix('$')).filter(|rest| rest.starts_with(['.', '[']))
}

const UNSUPPORTED: &str =
    "has an array index, a filter or a key wildcard; use [*] for all elements or ['key'] for a literal key";

fn parse(text: &str) -> Result<Path, &'static str> {
    let dotted = if starts_bracket(text.as_bytes()) { text.into() } else { format!(".{text}") };
    let rooted = strip_root(text).filter(|rest| rest.starts_with('.') || starts_bracket(rest.as_bytes()));
    let (mut rest, mut keys) = (rooted.unwrap_or(&dotted).as_bytes(), Vec::new());
    loop {
        rest = match rest {
            [] if keys.is_empty() || text == "$" => return Err("has no key"),
            [] => return Ok(Path(keys)),
            [b'[', b'*', b']', rest @ ..] | [b'[', b']', rest @ ..] => rest, // arrays are always traversed
            [b'[', quote @ (b'\'' | b'"'), rest @ ..] => {
                let (key, rest) = read_key(rest, |r| r[0] == *quote)?;
                keys.push(key);
                rest.strip_prefix(&[*quote, b']']).ok_or("has an unclosed bracket")?
            }
            [b'[', ..] | [b'.', b'*'] | [b'.', b'*', b'.' | b'*' | b'[', ..] => return Err(UNSUPPORTED),
            [b'.', rest @ ..] => {
                let (key, rest) = read_key(rest, |r| r[0] == b'.' || starts_bracket(r))?;
                if key.is_empty() {
                    return Err("has an empty key");
                }
                keys.push(key);
                rest
            }
            _ => return Err("needs a dot after the bracket"),
        };
    }
}

/// Other brackets belong to the key, as in `user[email]` and `Price [EUR]`.
fn starts_bracket(rest: &[u8]) -> bool {
    matches!(rest, [b'[', b'*' | b']' | b'\'' | b'"' | b'0'..=b':' | b'-' | b'?', ..])
}

fn read_key(mut rest: &[u8], ends: impl Fn(&[u8]) -> bool) -> Result<(Vec<u8>, &[u8]), &'static str> {
    let mut key = Vec::new();
    while !rest.is_empty() && !ends(rest) {
        let escape = usize::from(rest[0] == b'\\');
        key.push(*rest.get(escape).ok_or("ends in a backslash")?);
        rest = &rest[escape + 1..];
    }
    Ok((key, rest))
}
