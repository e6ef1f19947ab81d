//! Searches Base64 strings, which is how bytes fields appear in JSON.

use crate::binary::fields_if;
use crate::cursor::before;
use crate::detect::Kind;
use crate::message;
use crate::names::is_key;
use base64::prelude::{BASE64_STANDARD, Engine};
use json::is_binary;
use wasmill::bytes::{find, only};

/// Shorter strings cannot encode a significant match.
const MIN_LENGTH: usize = 8;

/// The Protobuf libraries for C++ and Java refuse deeper messages.
const MAX_DEPTH: usize = 100;

/// The Base64 of an @, or of a number with its separators, has one of these letters.
pub const CLUES: [(u8, u8); 1] = [(b'A', b'Q')];

/// Bytes without their personal data, and the kind of the first match.
pub type Masked = (Vec<u8>, Kind);

pub type MaskText<'a> = dyn FnMut(&[u8]) -> Option<Masked> + 'a;

/// Whether a value may have a JSON string that `mask` would change. It has no clue before `from`.
#[inline(always)]
pub fn may_occur(value: &[u8], from: usize) -> bool {
    let at = find(value, from, CLUES);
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
    text.contains(&b'\\') || decode(text).is_some_and(|data| !is_binary(&data) || fields_if(&data, |_| true).is_some())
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
    let fields = (depth <= MAX_DEPTH).then(|| message::fields(data, is_text)).flatten();
    // Data that can be both stays valid in either reading if no length changes.
    let pad = pad || is_text && fields.is_some();
    let message = fields
        .and_then(|fields| message::mask(data, &fields, |content| mask_bytes(content, depth + 1, pad, mask_text)));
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
