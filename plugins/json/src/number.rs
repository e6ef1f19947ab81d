//! Gives equal numbers one spelling. The broker's `jsondoc.AppendNumber` must agree; both pass testdata/numbers.json.

use crate::digits;
use std::borrow::Cow;
use wasmill::json::text;

/// A number that would need more zeros gets an exponent.
const MAX_ZEROS: i64 = 64;

/// What the text of a JSON value was made from.
#[derive(Clone, Copy)]
pub enum Spelling<'a> {
    /// A string, whose content may look like a number.
    Quoted,
    /// A number, array or object that was written in this other way.
    Respelled(&'a [u8]),
    Unchanged,
}

pub type Spelled<'a> = (Cow<'a, [u8]>, Spelling<'a>);

/// Like `text`, but a number gets its plain form.
#[inline(always)]
pub fn plain_text(value: &[u8]) -> Spelled<'_> {
    if let [b'"', ..] = value {
        return (text(value), Spelling::Quoted);
    }
    respelled(value).map_or((value.into(), Spelling::Unchanged), |plain| (plain.into(), Spelling::Respelled(value)))
}

/// The plain decimal form of a JSON number, without needless zeros. Returns `None` if the number already has that form,
/// and for any other text.
#[inline(always)]
pub fn respelled(text: &[u8]) -> Option<Vec<u8>> {
    if digits::whole(text).is_some() {
        return None;
    }
    match text.iter().position(|c| !c.is_ascii_digit()).map(|at| (at, text[at])) {
        Some((0, b'-') | (1.., b'.' | b'e' | b'E')) => plain_form(text),
        None if text.len() > MAX_ZEROS as usize => plain_form(text),
        _ => None,
    }
}

#[inline(never)]
fn plain_form(number: &[u8]) -> Option<Vec<u8>> {
    let text = std::str::from_utf8(number).ok()?;
    let (sign, text) = text.strip_prefix('-').map_or(("", text), |rest| ("-", rest));
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, "0"));
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|c| c.is_ascii_digit());
    if !is_digits(whole) || !is_digits(fraction) || whole.len() > 1 && whole.starts_with('0') {
        return None;
    }
    let exponent = i64::from(exponent.parse::<i16>().ok()?);
    let all = [whole, fraction].concat();
    let significant = all.trim_start_matches('0');
    let point = significant.len() as i64 - fraction.len() as i64 + exponent;
    let digits = significant.trim_end_matches('0');
    let zeros = |count: i64| "0".repeat(count as usize);
    let plain = match digits.len() as i64 {
        0 => "0".into(),
        length if point < -MAX_ZEROS || point - length > MAX_ZEROS => {
            [sign, digits, "e", &(point - length).to_string()].concat()
        }
        length if point >= length => [sign, digits, &zeros(point - length)].concat(),
        _ if point <= 0 => [sign, "0.", &zeros(-point), digits].concat(),
        _ => [sign, &digits[..point as usize], ".", &digits[point as usize..]].concat(),
    };
    Some(plain.into_bytes()).filter(|plain| plain != number)
}
