//! Searches Base64 strings, which is how bytes fields appear in JSON.

use crate::binary::{fields_if, Field};
use crate::cursor::before;
use crate::detect::Kind;
use crate::names::is_key;
use base64::prelude::{Engine, BASE64_STANDARD};
use json::is_binary;
use std::collections::BTreeMap;
use std::ops::Range;
use wasmill::bytes::{find, only};

/// Shorter strings cannot encode a significant match.
const MIN_LENGTH: usize = 8;

/// The Protobuf libraries for C++ and Java refuse deeper messages.
const MAX_DEPTH: usize = 100;

/// The tag of the string key in a map entry.
const KEY_TAG: u8 = 0x0a;

/// The Base64 of an @, or of a number with its separators, has one of these letters.
const CLUES: [(u8, u8); 1] = [(b'A', b'Q')];

/// Bytes without their personal data, and the kind of the first match.
pub type Masked = (Vec<u8>, Kind);

pub type MaskText<'a> = dyn FnMut(&[u8]) -> Option<Masked> + 'a;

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
    text.contains(&b'\\')
        || decode(text).is_some_and(|data| !is_binary(&data) || message_fields(&data, false).is_some())
}

fn decode(text: &[u8]) -> Option<Vec<u8>> {
    (text.len() >= MIN_LENGTH && text.len().is_multiple_of(4)).then(|| BASE64_STANDARD.decode(text).ok())?
}

/// Masks the Base64 of a text or of a Protobuf message, and returns Base64. Other binary data is not searched: it could
/// not be changed safely, and random bytes contain matches.
#[inline(never)]
pub fn mask(text: &[u8], mask_text: &mut MaskText) -> Option<Masked> {
    let (masked, kind) = mask_bytes(&decode(text)?, 0, false, mask_text)?;
    Some((BASE64_STANDARD.encode(masked).into_bytes(), kind))
}

/// With `pad`, a masked text keeps its length if it can.
fn mask_bytes(data: &[u8], depth: usize, pad: bool, mask_text: &mut MaskText) -> Option<Masked> {
    let is_text = !is_binary(data);
    let fields = (depth <= MAX_DEPTH).then(|| message_fields(data, is_text)).flatten();
    // Data that can be both stays valid in either reading if no length changes.
    let pad = pad || is_text && fields.is_some();
    let message = fields.and_then(|fields| mask_fields(data, fields, depth, pad, mask_text));
    if !is_text {
        return message;
    }
    let text = message.as_ref().map_or(data, |(masked, _)| masked); // a text can have matches outside the fields
    let Some((mut masked, kind)) = mask_text(text).or_else(|| mask(text, mask_text)) else { return message };
    if pad && masked.len() < text.len() {
        masked.resize(text.len(), b' ');
    }
    Some((masked, kind))
}

/// Many texts are well-formed messages. Few have only strings and integers, in the order in which serializers write them.
fn message_fields(data: &[u8], is_text: bool) -> Option<Vec<Field>> {
    // The bytes of a floating-point number often pass for Latin-1.
    let (mut last, is_text) = (0, is_text && std::str::from_utf8(data).is_ok());
    fields_if(data, |tag| !is_text || matches!(tag & 7, 0 | 2) && std::mem::replace(&mut last, tag) <= tag)
}

fn mask_fields(data: &[u8], fields: Vec<Field>, depth: usize, pad: bool, mask_text: &mut MaskText) -> Option<Masked> {
    let (mut message, mut done, mut first) = (Vec::new(), 0, None);
    let mut keys = MapKeys::default();
    for field in fields {
        let content = &data[field.content.clone()];
        if let Some((masked, kind)) = mask_bytes(content, depth + 1, pad, mask_text) {
            let masked = keys.distinguish(field.tag, content, &masked).unwrap_or(masked);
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

/// Counts the masked keys of a message's maps. Of the entries with equal keys, a decoder would keep only the last.
#[derive(Default)]
struct MapKeys(BTreeMap<(u64, Vec<u8>), usize>);

impl MapKeys {
    /// Numbers the key of what can be a map entry, if masking has made it equal to an earlier one.
    fn distinguish(&mut self, tag: u64, original: &[u8], masked: &[u8]) -> Option<Vec<u8>> {
        let at = key_of(masked).filter(|at| key_of(original).is_some_and(|old| original[old] != masked[at.clone()]))?;
        let name = masked[at.clone()].trim_ascii_end();
        let count = self.0.entry((tag, name.to_vec())).or_default();
        *count += 1;
        let mut key = (*count > 1).then(|| [name, b"#", count.to_string().as_bytes()].concat())?;
        key.resize(key.len().max(at.len()), b' ');
        let mut entry = vec![KEY_TAG];
        push_varint(&mut entry, key.len());
        Some([&entry, &key, &masked[at.end..]].concat())
    }
}

/// Finds the key of a message that has only a string in field 1, and field 2.
fn key_of(entry: &[u8]) -> Option<Range<usize>> {
    let fields = fields_if(entry, |tag| tag == KEY_TAG.into() || tag >> 3 == 2)?;
    fields.into_iter().next().filter(|_| entry[0] == KEY_TAG).map(|field| field.content)
}

fn push_varint(to: &mut Vec<u8>, mut n: usize) {
    while n >= 0x80 {
        to.push(n as u8 | 0x80);
        n >>= 7;
    }
    to.push(n as u8);
}
