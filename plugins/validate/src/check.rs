//! Checks a value against the rules in one pass, without building a tree.
//!
//! The check proves validity only. It also fails for some valid values, such as an object whose repeated key first has
//! an invalid value, so boon decides whenever it fails.

use crate::exact::INEXACT;
use crate::rules::{ARRAY, BOOLEAN, FRACTION, INTEGER, NULL, OBJECT, Property, Rule, Rules, STRING};
use crate::token::{self, FAILED, next};
use boon::{SchemaIndex, Schemas};
use wasmill::bytes::{equal, starts_with};

/// The deepest nesting that serde_json accepts.
const MAX_DEPTH: usize = 127;

/// No longer part is passed to boon. If the text is invalid, boon would process that part twice.
const MAX_PART_BYTES: usize = 32 << 10;

/// Up to this many properties are compared one by one.
const FEW_PROPERTIES: usize = 8;

/// Whether the text is JSON and certainly satisfies the schema.
pub fn is_valid(text: &[u8], rules: &Rules, schemas: &Schemas) -> bool {
    let check = Check { rules: &rules.all, schemas };
    next(text, check.value(text, 0, &rules.all[rules.root], 0)).0 == text.len()
}

/// Its methods return the end of the value that they accept, or `FAILED`. `depth` containers surround the value.
struct Check<'a> {
    rules: &'a [Rule],
    schemas: &'a Schemas,
}

impl Check<'_> {
    #[inline(always)]
    fn value(&self, text: &[u8], at: usize, rule: &Rule, depth: usize) -> usize {
        let (start, first) = next(text, at);
        let (end, kind) = match first {
            b'"' => (token::string(text, start).0, STRING),
            b'{' if depth < MAX_DEPTH => (self.object(text, start, rule, depth), OBJECT),
            b'[' if depth < MAX_DEPTH => (self.array(text, start, rule, depth), ARRAY),
            b'-' | b'0'..=b'9' => number(text, start, rule),
            _ => word(text, start),
        };
        if end == FAILED || rule.types & kind == 0 || rule.examine && !self.examine(&text[start..end], rule) {
            return FAILED;
        }
        end
    }

    #[inline(never)]
    fn object(&self, text: &[u8], start: usize, rule: &Rule, depth: usize) -> usize {
        let mut missing = rule.required;
        let (mut at, mut c) = next(text, start + 1);
        if c == b'}' && missing == 0 {
            return at + 1;
        }
        while c == b'"' {
            let (end, plain) = token::string(text, at);
            let (colon, b':') = next(text, end) else { break };
            let property = if plain { property(rule, &text[at + 1..end - 1]) } else { decoded(rule, &text[at..end]) };
            let (index, required) = property.map_or((rule.other_properties, 0), |p| (p.rule, p.required));
            missing &= !required;
            (at, c) = match next(text, self.value(text, colon + 1, &self.rules[index], depth + 1)) {
                (comma, b',') => next(text, comma + 1),
                (bracket, b'}') if missing == 0 => return bracket + 1,
                _ => break,
            };
        }
        FAILED
    }

    #[inline(never)]
    fn array(&self, text: &[u8], start: usize, rule: &Rule, depth: usize) -> usize {
        let (mut at, mut c) = next(text, start + 1);
        let mut count = 0;
        if c != b']' {
            (at, c) = (start, b',');
        }
        while c == b',' {
            (at, c) = next(text, self.value(text, at + 1, &self.rules[rule.items], depth + 1));
            count += 1;
        }
        if c != b']' || count < rule.item_count.0 || count > rule.item_count.1 {
            return FAILED;
        }
        at + 1
    }

    /// Checks the constraints that need the text of a well-formed value.
    #[inline(never)]
    fn examine(&self, value: &[u8], rule: &Rule) -> bool {
        if let Some(schema) = rule.library {
            return self.ask_library(value, schema);
        }
        let within = match value[0] {
            b'"' => {
                rule.length.is_none_or(|(shortest, longest)| has_length(value, shortest, longest))
                    && rule.pattern.as_ref().is_none_or(|(pattern, schema)| {
                        pattern.is_match(&json::text(value)).unwrap_or_else(|| self.ask_library(value, *schema))
                    })
            }
            b'-' | b'0'..=b'9' => rule.range.is_none_or(|(least, most)| is_between(value, least, most)),
            _ => true,
        };
        within && rule.choices.as_ref().is_none_or(|choices| is_among(value, choices))
    }

    #[inline(never)]
    fn ask_library(&self, value: &[u8], schema: SchemaIndex) -> bool {
        value.len() <= MAX_PART_BYTES
            && serde_json::from_slice(value).is_ok_and(|value| self.schemas.validate(&value, schema).is_ok())
    }
}

#[inline(always)]
fn property<'a>(rule: &'a Rule, name: &[u8]) -> Option<&'a Property> {
    if rule.properties.len() <= FEW_PROPERTIES {
        return rule.properties.iter().find(|p| equal(&p.name, name));
    }
    let rest = &rule.properties[rule.properties.partition_point(|p| p.name.len() < name.len())..];
    let same_length = &rest[..rest.partition_point(|p| p.name.len() == name.len())];
    same_length.binary_search_by(|p| p.name[..].cmp(name)).ok().map(|index| &same_length[index])
}

/// `property` for a quoted name that may have escapes.
#[inline(never)]
fn decoded<'a>(rule: &'a Rule, quoted: &[u8]) -> Option<&'a Property> {
    property(rule, &json::text(quoted))
}

/// Skips a number and returns its type. An integer such as 1.0 counts as a fraction if the rule allows both.
#[inline(always)]
fn number(text: &[u8], start: usize, rule: &Rule) -> (usize, u8) {
    let (end, whole) = token::number(text, start);
    let is_integer = || text.get(start..end).and_then(token::float).is_some_and(|n| n.fract() == 0.0);
    (end, if whole || rule.types & FRACTION == 0 && is_integer() { INTEGER } else { FRACTION })
}

#[inline(never)]
fn word(text: &[u8], start: usize) -> (usize, u8) {
    let (word, kind): (&[u8], _) = match token::byte(text, start) {
        b't' => (b"true", BOOLEAN),
        b'f' => (b"false", BOOLEAN),
        _ => (b"null", NULL),
    };
    (if starts_with(&text[start..], word) { start + word.len() } else { FAILED }, kind)
}

/// A large number that has the float of a bound can lie on either side of it.
fn is_between(number: &[u8], least: f64, most: f64) -> bool {
    token::float(number).is_some_and(|n| least < n && n < most || least <= n && n <= most && n.abs() < INEXACT)
}

fn has_length(quoted: &[u8], shortest: usize, longest: usize) -> bool {
    // A character takes 1 to 12 bytes, so the size often decides.
    let size = quoted.len() - 2;
    if size <= longest && size.div_ceil(12) >= shortest {
        return true;
    }
    (shortest..=longest).contains(&json::text(quoted).iter().filter(|&&c| c & 0xc0 != 0x80).count())
}

fn is_among(value: &[u8], choices: &[Vec<u8>]) -> bool {
    choices.iter().any(|choice| equal(choice, value))
        || value[0] == b'"' && choices.iter().any(|choice| choice[0] == b'"' && json::text(choice) == json::text(value))
}
