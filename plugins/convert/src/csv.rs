//! CSV as RFC 4180 has it.

use wasmill::bytes::{find, only};

/// Writes a cell, in quotes where it needs them.
pub fn write(text: &[u8], separator: u8, to: &mut Vec<u8>) {
    if find(text, 0, [separator, b'"', b'\n', b'\r'].map(only)) == text.len() {
        return to.extend_from_slice(text);
    }
    to.push(b'"');
    for &c in text {
        if c == b'"' {
            to.push(c);
        }
        to.push(c);
    }
    to.push(b'"');
}

/// Reads the cells of the first line and returns what follows it.
pub fn read<'a>(mut text: &'a [u8], separator: u8, cells: &mut Vec<Vec<u8>>) -> Result<&'a [u8], String> {
    cells.clear();
    loop {
        let (cell, rest) = if text.first() == Some(&b'"') { quoted(&text[1..])? } else { plain(text, separator) };
        cells.push(cell);
        match rest {
            [c, rest @ ..] if *c == separator => text = rest,
            [b'\r', b'\n', rest @ ..] | [b'\n', rest @ ..] => return Ok(rest),
            [] | [b'\r'] => return Ok(&[]),
            _ => return Err(format!("cell {} goes on behind its closing quote", cells.len())),
        }
    }
}

fn plain(text: &[u8], separator: u8) -> (Vec<u8>, &[u8]) {
    let end = find(text, 0, [only(separator), only(b'\n')]);
    let end = if text[..end].ends_with(b"\r") && text.get(end) != Some(&separator) { end - 1 } else { end };
    (text[..end].to_vec(), &text[end..])
}

/// Reads a cell behind its opening quote. A quote in it is written twice.
fn quoted(mut text: &[u8]) -> Result<(Vec<u8>, &[u8]), String> {
    let mut cell = Vec::new();
    loop {
        let end = text.iter().position(|&c| c == b'"').ok_or("a quote is not closed")?;
        cell.extend_from_slice(&text[..end]);
        text = &text[end + 1..];
        if text.first() != Some(&b'"') {
            return Ok((cell, text));
        }
        cell.push(b'"');
        text = &text[1..];
    }
}
