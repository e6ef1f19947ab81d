//! Rewrites the fields of a Protobuf message that has no schema.

use crate::binary::{Field, fields_if};
use crate::encoded::Masked;
use crate::names::Numbering;
use std::collections::BTreeMap;
use std::ops::Range;

/// The tag of the string key in a map entry.
const KEY_TAG: u8 = 0x0a;

/// Many texts are well-formed messages. Few have only strings and integers, in the order in which serializers write them.
pub fn fields(data: &[u8], is_text: bool) -> Option<Vec<Field>> {
    // The bytes of a floating-point number often pass for Latin-1.
    let (mut last, is_text) = (0, is_text && std::str::from_utf8(data).is_ok());
    fields_if(data, |tag| !is_text || matches!(tag & 7, 0 | 2) && std::mem::replace(&mut last, tag) <= tag)
}

/// Replaces the contents that `mask_content` changes, and corrects their lengths.
pub fn mask(data: &[u8], fields: &[Field], mut mask_content: impl FnMut(&[u8]) -> Option<Masked>) -> Option<Masked> {
    let (mut message, mut done, mut first) = (Vec::new(), 0, None);
    let mut maps = BTreeMap::new();
    for field in fields {
        let content = &data[field.content.clone()];
        let Some((mut masked, kind)) = mask_content(content) else { continue };
        // Of the entries of a map that have equal keys, a decoder would keep only the last.
        if let Some(at) = changed_key(content, &masked) {
            if maps.is_empty() {
                maps = keys_by_tag(data, fields);
            }
            masked = with_distinct_key(&masked, at, maps.entry(field.tag).or_default());
        }
        message.extend_from_slice(&data[done..field.length_at]);
        push_varint(&mut message, masked.len());
        message.extend_from_slice(&masked);
        (done, first) = (field.content.end, first.or(Some(kind)));
    }
    let kind = first?;
    message.extend_from_slice(&data[done..]);
    Some((message, kind))
}

/// Collects the keys of the fields that can be map entries.
fn keys_by_tag(data: &[u8], fields: &[Field]) -> BTreeMap<u64, Numbering> {
    let mut maps = BTreeMap::<_, Numbering>::new();
    for field in fields {
        let entry = &data[field.content.clone()];
        if let Some(at) = key_of(entry) {
            maps.entry(field.tag).or_default().reserve(entry[at].trim_ascii_end().to_vec());
        }
    }
    maps
}

/// Finds the key of what can be a map entry, if masking has changed it.
fn changed_key(original: &[u8], masked: &[u8]) -> Option<Range<usize>> {
    key_of(masked).filter(|at| key_of(original).is_some_and(|old| original[old] != masked[at.clone()]))
}

/// The key keeps its padding.
fn with_distinct_key(entry: &[u8], at: Range<usize>, keys: &mut Numbering) -> Vec<u8> {
    let mut key = entry[at.clone()].trim_ascii_end().to_vec();
    keys.distinguish(&mut key);
    key.extend_from_slice(entry.get(at.start + key.len()..at.end).unwrap_or_default());
    let mut head = vec![KEY_TAG];
    push_varint(&mut head, key.len());
    [&head, &key, &entry[at.end..]].concat()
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
