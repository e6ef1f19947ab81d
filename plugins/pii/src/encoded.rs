//! Searches Base64 strings, which is how bytes fields appear in JSON.

use crate::binary::{may_be_binary, protobuf_fields, Field};
use crate::cursor::before;
use crate::detect::Kind;
use crate::names::is_key;
use base64::prelude::{Engine, BASE64_STANDARD};
use json::is_binary;
use wasmill::bytes::{find, only};

/// Shorter strings cannot encode a significant match.
const MIN_LENGTH: usize = 8;

/// The Protobuf libraries for C++ and Java refuse deeper messages.
const MAX_DEPTH: usize = 100;

/// The Base64 of an @, or of a number with its separators, has one of these letters.
const CLUES: [(u8, u8); 1] = [(b'A', b'Q')];

/// Bytes without their personal data, and the kind of the first match.
pub type Masked = (Vec<u8>, Kind);

/// Whether a value may have a JSON string that `mask` would change.
#[inline(always)]
pub fn may_occur(value: &[u8]) -> bool {
    let at = find(value, 0, CLUES);
    at < value.len() && occurs_from(value, at)
}

#[inline(never)]
fn occurs_from(value: &[u8], mut at: usize) -> bool {
    while at < value.len() {
        let end = find(value, at, [only(b'"')]);
        if end < value.len() && is_searchable(value, at, end) {
            return true;
        }
        at = find(value, end, CLUES);
    }
    false
}

/// Examines the string that contains the index `at`, and whose closing quote is at `end`.
#[inline(never)]
fn is_searchable(value: &[u8], at: usize, end: usize) -> bool {
    let is_letter = |c: &&u8| c.is_ascii_alphanumeric() || matches!(c, b'+' | b'/' | b'\\');
    let start = at - value[..at].iter().rev().take_while(is_letter).count();
    let text = &value[start..end];
    if text.len() < MIN_LENGTH || before(value, start, 1) != b'"' || is_key(value, end + 1) {
        return false;
    }
    // Some JSON libraries escape /, + and =.
    text.contains(&b'\\') || decode(text).is_some_and(|data| !is_binary(&data) || protobuf_fields(&data).is_some())
}

fn decode(text: &[u8]) -> Option<Vec<u8>> {
    (text.len() >= MIN_LENGTH && text.len().is_multiple_of(4)).then(|| BASE64_STANDARD.decode(text).ok())?
}

/// Masks the Base64 of a text or of a Protobuf message, and returns Base64. Other binary data is not searched: it could
/// not be changed safely, and random bytes contain matches.
#[inline(never)]
pub fn mask(text: &[u8], mask_text: &mut impl FnMut(&[u8]) -> Option<Masked>) -> Option<Masked> {
    let (masked, kind) = mask_bytes(&decode(text)?, 0, mask_text)?;
    Some((BASE64_STANDARD.encode(masked).into_bytes(), kind))
}

fn mask_bytes(data: &[u8], depth: usize, mask_text: &mut impl FnMut(&[u8]) -> Option<Masked>) -> Option<Masked> {
    let fields = (depth <= MAX_DEPTH).then(|| protobuf_fields(data)).flatten();
    let message = fields.and_then(|fields| mask_fields(data, fields, depth, mask_text));
    if is_binary(data) {
        return message;
    }
    // Text that only looks like a message can have matches outside the fields.
    mask_text(message.as_ref().map_or(data, |(masked, _)| masked)).or(message)
}

fn mask_fields(
    data: &[u8],
    fields: Vec<Field>,
    depth: usize,
    mask_text: &mut impl FnMut(&[u8]) -> Option<Masked>,
) -> Option<Masked> {
    let (mut message, mut done, mut first) = (Vec::new(), 0, None);
    for field in fields {
        if let Some((mut masked, kind)) = mask_bytes(&data[field.content.clone()], depth + 1, mask_text) {
            // In text that only looks like a message, a new length would replace a character.
            if masked.len() < field.content.len() && !may_be_binary(data) {
                masked.resize(field.content.len(), b' ');
            }
            message.extend_from_slice(&data[done..field.length_at]);
            push_varint(&mut message, masked.len());
            message.extend_from_slice(&masked);
            (done, first) = (field.content.end, first.or(Some(kind)));
        }
    }
    let kind = first?;
    message.extend_from_slice(&data[done..]);
    Some((message, kind))
}

fn push_varint(to: &mut Vec<u8>, mut n: usize) {
    while n >= 0x80 {
        to.push(n as u8 | 0x80);
        n >>= 7;
    }
    to.push(n as u8);
}
