//! The value of a key, by which all its spellings match. The broker's package `keyvalue` must agree; both pass
//! testdata/keys.json. A key with a schema arrives as JSON.

use crate::plain::write_string;
use crate::{Connect, respelled};
use std::borrow::Cow;
use wasmill::json::{Kind, elements, is_number, kind, leaves, members, text};

/// Longer JSON, and JSON that is nested more deeply, matches by its bytes.
const MAX_BYTES: usize = 64 << 10;
const MAX_DEPTH: usize = 16;

/// Whether a key is its own value. It is cheap, and false for a few such keys too.
#[inline(always)]
pub fn is_plain_key(key: &[u8]) -> bool {
    !matches!(key, [b'{' | b'[' | b'"' | ..=b' ', ..] | [b'-' | b'0'..=b'9', .., b'.' | b'0', b'0'])
}

/// Returns the value of a key:
///
/// - Kafka Connect's envelope stands for its payload, and an object with one string or number for that value.
/// - A string is its content, and a number in such JSON its plain decimal form.
/// - Any other object or array is compact JSON with sorted members.
/// - Other text stays as it is, except that a whole number loses a fraction of zeros.
#[inline(always)]
pub fn key_value(key: Cow<'_, [u8]>) -> Cow<'_, [u8]> {
    if is_plain_key(&key) {
        return key;
    }
    normal_form(&key).map_or(key, Cow::Owned)
}

/// Returns `None` for a key that stays as it is.
#[inline(never)]
fn normal_form(key: &[u8]) -> Option<Vec<u8>> {
    let mut current = Cow::Borrowed(key);
    while is_json(&current) {
        let value = content(current.trim_ascii());
        if kind(value) != Kind::String {
            let mut normal = Vec::with_capacity(value.len());
            return write(value, 0, &mut normal).map(|()| normal);
        }
        current = string(value)?.into_owned().into(); // its content is a key too
    }
    Some(without_zero_fraction(&current)).filter(|&normal| normal != key).map(Vec::from)
}

fn is_json(text: &[u8]) -> bool {
    text.len() <= MAX_BYTES
        && matches!(text.trim_ascii_start(), [b'{' | b'[' | b'"', ..])
        && leaves(text, |_| ()).is_ok()
}

/// Removes an envelope, and the object around a single string or number.
fn content(json: &[u8]) -> &[u8] {
    let envelope = Connect::of_key(json).filter(|e| matches!(kind(e.schema), Kind::Object | Kind::Null));
    let payload = envelope.map_or(json, |e| e.payload);
    let (mut count, mut only) = (0, payload);
    let _ = members(payload, |m| (count, only) = (count + 1, &payload[m.value])); // anything else has no members
    if count == 1 && matches!(kind(only), Kind::String | Kind::Number) { only } else { payload }
}

fn string(json: &[u8]) -> Option<Cow<'_, [u8]>> {
    std::str::from_utf8(json).is_ok().then(|| text(json))
}

/// The plain form of a number whose exponent is in range.
fn number(text: &[u8]) -> Option<Cow<'_, [u8]>> {
    if let Some((_, exponent)) = std::str::from_utf8(text).ok()?.split_once(['e', 'E']) {
        exponent.parse::<i16>().ok()?;
    }
    is_number(text).then(|| respelled(text).map_or(text.into(), Cow::Owned))
}

/// Writes a string that spells a number as that number, because a key of one field cannot tell them apart either.
fn write(value: &[u8], depth: usize, to: &mut Vec<u8>) -> Option<()> {
    match kind(value) {
        Kind::Object | Kind::Array => return write_items(value, depth, to),
        Kind::Number => to.extend_from_slice(&number(value)?),
        Kind::String => match string(value)? {
            content if number(&content).is_some_and(|plain| plain == content) => to.extend_from_slice(&content),
            content => write_string(&content, to),
        },
        _ => to.extend_from_slice(value),
    }
    Some(())
}

fn write_items(value: &[u8], depth: usize, to: &mut Vec<u8>) -> Option<()> {
    let (is_object, mut items) = (kind(value) == Kind::Object, Vec::new());
    if depth == MAX_DEPTH {
        return None;
    } else if is_object {
        members(value, |m| items.push((string(&value[m.key]), m.value))).ok()?;
        items.sort_unstable_by(|a, b| a.0.cmp(&b.0));
        if items.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return None;
        }
    } else {
        elements(value, |at| items.push((None, at))).ok()?;
    }
    to.push(value[0]);
    for (index, (name, at)) in items.into_iter().enumerate() {
        if index > 0 {
            to.push(b',');
        }
        if is_object {
            write_string(&name?, to);
            to.push(b':');
        }
        write(&value[at], depth + 1, to)?;
    }
    to.push(value[value.len() - 1]);
    Some(())
}

fn without_zero_fraction(text: &[u8]) -> &[u8] {
    let Some(point) = text.iter().position(|&c| c == b'.') else { return text };
    let is_whole = is_number(text) && text[point + 1..].iter().all(|&c| c == b'0');
    &text[..if is_whole { point } else { text.len() }]
}
