//! Gives equal arrays and objects one spelling. The broker's `shuffle.plainValue` must agree.

use crate::{Spelled, Spelling, plain_text, respelled};
use wasmill::json::{Invalid, Kind, elements, kind, members, text};

/// A value that is nested more deeply keeps its spelling.
const MAX_DEPTH: usize = 16;

/// Like `plain_text`, but an array or object also gets its plain form.
#[inline(always)]
pub fn plain_value(value: &[u8]) -> Spelled<'_> {
    match value {
        [b'{' | b'[', ..] => plain_form(value)
            .map_or((value.into(), Spelling::Unchanged), |plain| (plain.into(), Spelling::Respelled(value))),
        _ => plain_text(value),
    }
}

/// Like `respelled`, and also for an array or object: no white space, sorted members, plain numbers and no needless escapes.
#[inline(always)]
pub fn respelled_value(text: &[u8]) -> Option<Vec<u8>> {
    match text {
        [b'{' | b'[', ..] => plain_form(text),
        _ => respelled(text),
    }
}

#[inline(never)]
fn plain_form(value: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::with_capacity(value.len());
    write(value, 0, &mut plain).ok()?;
    Some(plain).filter(|plain| plain != value)
}

fn write(value: &[u8], depth: usize, to: &mut Vec<u8>) -> Result<(), Invalid> {
    let mut items = Vec::new();
    let close = match kind(value) {
        Kind::Object if depth < MAX_DEPTH => {
            members(value, |m| items.push((Some(text(&value[m.key])), m.value)))?;
            items.sort_unstable_by(|a, b| (&a.0, a.1.start).cmp(&(&b.0, b.1.start)));
            b'}'
        }
        Kind::Array if depth < MAX_DEPTH => {
            elements(value, |at| items.push((None, at)))?;
            b']'
        }
        Kind::String => {
            write_string(&text(value), to);
            return Ok(());
        }
        _ => {
            to.extend_from_slice(respelled(value).as_deref().unwrap_or(value));
            return Ok(());
        }
    };
    to.push(value[0]);
    for (index, (name, at)) in items.into_iter().enumerate() {
        if index > 0 {
            to.push(b',');
        }
        if let Some(name) = name {
            write_string(&name, to);
            to.push(b':');
        }
        write(&value[at], depth + 1, to)?;
    }
    to.push(close);
    Ok(())
}

/// Uses the escapes of JavaScript, as the broker does.
pub(crate) fn write_string(text: &[u8], to: &mut Vec<u8>) {
    const HEX: &[u8] = b"0123456789abcdef";
    to.push(b'"');
    for &c in text {
        match c {
            b'"' | b'\\' => to.extend_from_slice(&[b'\\', c]),
            8..=10 | 12 | 13 => to.extend_from_slice(&[b'\\', b"btn.fr"[usize::from(c - 8)]]),
            ..=0x1f => {
                to.extend_from_slice(&[b'\\', b'u', b'0', b'0', HEX[usize::from(c >> 4)], HEX[usize::from(c & 15)]])
            }
            _ => to.push(c),
        }
    }
    to.push(b'"');
}
