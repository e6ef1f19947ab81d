//! Recognises binary values. They cannot be masked without a schema: even a mask of equal length can overwrite a length
//! or tag byte that looks like a letter, or invalidate a checksum.

use crate::cursor::byte;
use std::ops::Range;

/// How many levels of nested Protobuf messages are searched.
const MAX_DEPTH: usize = 8;

/// The position of a length-delimited field in its Protobuf message.
pub struct Field {
    pub tag: u64,
    pub length_at: usize,
    pub content: Range<usize>,
}

/// Whether a value may be binary. Short Protobuf messages and Avro strings can consist of printable bytes only.
pub fn may_be_binary(value: &[u8]) -> bool {
    let first = byte(value, 0);
    let framed = first == b'\n' && protobuf_fields(value).is_some()
        || first < b'0' && usize::from(first) + 2 == 2 * value.len() && !value[1..].iter().any(|c| b" \")".contains(c));
    framed || json::is_binary(value)
}

/// Searches each string of a Protobuf message separately, because a tag that looks like a letter or digit would hide
/// the number before it.
pub fn search_fields<T>(value: &[u8], depth: usize, find: &mut impl FnMut(&[u8]) -> Option<T>) -> Option<T> {
    let fields = (depth < MAX_DEPTH && byte(value, 0) < b' ').then(|| protobuf_fields(value))??;
    let mut contents = fields.into_iter().map(|field| &value[field.content]);
    contents.find_map(|content| find(content).or_else(|| search_fields(content, depth + 1, find)))
}

/// The length-delimited fields of a value that is a well-formed Protobuf message without groups.
fn protobuf_fields(value: &[u8]) -> Option<Vec<Field>> {
    fields_if(value, |tag| !matches!(tag & 7, 3 | 4))
}

/// The length-delimited fields of a well-formed Protobuf message and its groups, if all tags are accepted.
pub fn fields_if(value: &[u8], mut accept: impl FnMut(u64) -> bool) -> Option<Vec<Field>> {
    let (mut fields, mut rest) = (Vec::new(), value);
    while !rest.is_empty() {
        let tag = varint(&mut rest).filter(|&tag| tag >= 8 && accept(tag))?;
        let (wire_type, length_at) = (tag & 7, value.len() - rest.len());
        let length = match wire_type {
            0 => varint(&mut rest).map(|_| 0)?,
            1 => 8,
            2 => usize::try_from(varint(&mut rest)?).ok()?,
            3 | 4 => 0,
            5 => 4,
            _ => return None,
        };
        let start = value.len() - rest.len();
        rest.split_off(..length)?;
        if wire_type == 2 {
            fields.push(Field { tag, length_at, content: start..start + length });
        }
    }
    Some(fields)
}

fn varint(rest: &mut &[u8]) -> Option<u64> {
    let last = rest.iter().take(10).position(u8::is_ascii)?;
    Some(rest.split_off(..=last)?.iter().rev().fold(0, |n, c| n << 7 | u64::from(c & 0x7f)))
}
