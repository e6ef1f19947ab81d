//! Finds phone numbers: international, North American, and any other format after a label such as "phone".

use crate::cursor::{before, byte, continues, digits_end, follows, has_shape};
use crate::label::{Context, Label, classify, mentions, words_before};
use std::ops::Range;

/// The phone number whose first group of digits is `first`.
#[inline(never)]
pub fn find(text: &[u8], first: Range<usize>, context: &Context) -> Option<Range<usize>> {
    let at = first.start;
    match before(text, at, 1) {
        b'+' => return international(text, first, context),
        b'-' | b'.' | b'/' if before(text, at, 2).is_ascii_digit() => return None,
        _ => (),
    }
    if (first.len() == 3 || text[first.clone()] == *b"1")
        && let Some(found) = north_american(text, first.clone(), context)
    {
        return Some(found);
    }
    // Reading a label is slow, so rule out short numbers, decimals and millisecond timestamps first.
    let plausible = match byte(text, first.end) {
        b')' if first.len() < 9 && continues(text, first.end + 1, b'-') => true,
        b' ' | b'-' | b')' if first.len() < 9 => matches!(byte(text, first.end + 1), b'0'..=b'9' | b' ' | b'('),
        b'.' | b'/' if first.len() < 9 => text[at] == b'0' && first.len() > 1,
        _ => first.len() >= 9 && (first.len() < 13 || text[at] != b'1'),
    };
    (plausible && !follows(text, at, b' ') && !follows(text, at, b':')).then(|| national(text, at, context))?
}

#[inline(never)]
fn international(text: &[u8], first: Range<usize>, context: &Context) -> Option<Range<usize>> {
    let plus = first.start - 1;
    let time_zone = first.len() == 4 && follows(text, plus, b' ') && text[first.end - 1] == b'0';
    if text[first.start] == b'0' && text.get(first.start + 1) != Some(&b'0')
        || before(text, plus, 1).is_ascii_digit()
        || time_zone
    {
        return None;
    }
    let (end, count) = groups(text, first.start, full_length(&text[first.start..]));
    let number = &text[plus..end];
    let last_separator = number.iter().rposition(|c| !c.is_ascii_digit()).unwrap_or(0);
    let signed_number = match number[last_separator] {
        b'+' => count < 10 && !has_short_numbers(&number[1..]),
        b'.' => plus + last_separator == first.end || number.len() - last_separator == 3 && text[first.end] != b'.',
        _ => false,
    };
    (count >= 8 && (!signed_number || context.label(text, plus) == Label::Phone)).then_some(plus..end)
}

/// Whether the country, such as Andorra, Greenland or a Pacific island, has numbers of fewer than ten digits.
fn has_short_numbers(number: &[u8]) -> bool {
    matches!(&number[..number.len().min(3)], b"247" | b"290" | b"298" | b"299" | b"352" | b"376" | b"500" | b"508")
        || matches!(number, [b'6', b'7' | b'8', ..])
}

/// The number of digits, with the country code, after which another group is no longer part of the number.
fn full_length(number: &[u8]) -> usize {
    match number {
        [b'1' | b'7', ..] | [b'3', b'1'..=b'4', ..] | [b'4', b'1' | b'8', ..] | [b'6', b'1', ..] => 11,
        [b'4', b'4', ..] | [b'8', b'1' | b'2', ..] | [b'9', b'0' | b'1', ..] => 12,
        _ => 13,
    }
}

/// Reads groups of digits up to the end of a phone number. Returns the end and the number of digits.
#[inline(never)]
fn groups(text: &[u8], start: usize, full_length: usize) -> (usize, usize) {
    let (mut at, mut end, mut count) = (start, start, 0);
    loop {
        let next = digits_end(text, at);
        let length = next - at;
        let in_word = byte(text, next).is_ascii_alphabetic() && !continues(text, next, b'x'); // x12 is an extension
        let may_end = count == 0 || count >= 8 && byte(text, end) == b' ';
        if length == 0 || count + length > 15 || in_word || may_end && starts_date(text, at..next) {
            return (end, count);
        }
        let trunk_prefix = length == 1 && text[at] == b'0' && byte(text, next) == b')';
        let decimal = end > start && text[end] == b'.' && length > 4;
        (end, count) = (next, count + length - usize::from(trunk_prefix));
        if decimal || byte(text, end) == b' ' && (count >= full_length || count >= 11 && length >= 7) {
            return (end, count);
        }
        at = end + separator_length(&text[end..]);
    }
}

/// A plus sign is a space in a form-encoded URL.
fn separator_length(rest: &[u8]) -> usize {
    match rest {
        [b' ', b'-' | b'/', b' ', ..] => 3,
        [b' ' | b'+' | b'-', b'(', ..] | [b')', b' ' | b'+' | b'-', ..] | [b' ' | b'/' | b'-', b' ', ..] => 2,
        [b' ' | b'+' | b'-' | b'.' | b'/' | b'(' | b')', ..] => 1,
        _ => 0,
    }
}

#[inline(never)]
fn starts_date(text: &[u8], group: Range<usize>) -> bool {
    let shape: &[u8] = match (group.len(), byte(text, group.end)) {
        (1 | 2, b':') => return continues(text, group.end, b':'),
        (4, b'-') => b"0000-00-00",
        (4, b'/') => b"0000/00/00",
        (2, b'.') => b"00.00.0000",
        (2, b'/') => b"00/00/0000",
        _ => return false,
    };
    has_shape(text, group.start, shape)
}

/// Ten digits in groups of 3, 3 and 4, optionally after the country code 1.
#[inline(never)]
fn north_american(text: &[u8], first: Range<usize>, context: &Context) -> Option<Range<usize>> {
    let next = |end: usize| end + separator_length(&text[end..]);
    let group = |at: usize, length: usize| (digits_end(text, at) == at + length).then_some(at + length);
    let area_end = if first.len() == 1 { group(next(first.end), 3)? } else { first.end };
    let exchange_end = group(next(area_end), 3)?;
    let end = group(exchange_end + 1, 4)?;
    let start = first.start - usize::from(text[first.end] == b')' && before(text, first.start, 1) == b'(');
    let usual = match (text[area_end], text[exchange_end]) {
        (b')' | b'-', b'-' | b'.' | b' ') | (b' ' | b'.', b'-') | (b'.', b'.') => true,
        // Log lines have such columns of numbers too.
        (b' ', b' ') => {
            end - start == text.len() || mentions(text, start, &["call", "phone", "contact", "number", " at ", " on "])
        }
        _ => false,
    };
    let longer = continues(text, end, b'-')
        || continues(text, end, b'.')
        || byte(text, end).is_ascii_alphabetic() && !continues(text, end, b'x')
        || matches!(before(text, start, 1), b'-' | b'/') && context.label(text, start) != Label::Phone;
    (usual && !longer).then_some(start..end)
}

#[inline(never)]
fn national(text: &[u8], at: usize, context: &Context) -> Option<Range<usize>> {
    let (end, count) = groups(text, at, 11);
    let start = at - usize::from(before(text, at, 1) == b'(' && text[at..end].contains(&b')'));
    let expected = || match context.label(text, start) {
        Label::Phone => true,
        Label::None => is_announced(text, start, count),
        _ => false,
    };
    (count >= 7 && expected()).then_some(start..end)
}

/// Whether a phrase such as "my number is" or "call me on" precedes a number of `count` digits.
#[inline(never)]
fn is_announced(text: &[u8], at: usize, count: usize) -> bool {
    const LINKS: &str = "is ist est es at on me us him her them back";
    const VERBS: &str = "call called ring dial text reach contact sms";
    const OWNERS: &str = "my his her your our their contact callback cell home work";
    let among = |word: &[u8], list: &str| list.as_bytes().split(|&c| c == b' ').any(|known| known == word);
    let mut words = words_before(text, at).take(6).peekable();
    let links = std::iter::from_fn(|| words.next_if(|word| among(word, LINKS))).count();
    let Some(word) = words.next() else { return false };
    let long = count >= 9; // a date has eight digits
    let is_phone = |word: &[u8]| classify(word) == Label::Phone;
    if word == b"number" {
        return words.find(|word| word != b"new").is_some_and(|word| is_phone(&word) || long && among(&word, OWNERS));
    }
    // Logs have "call 8812345678 failed" and "called at 1766077200", which is a Unix time.
    let written_as_phone = matches!(text[at], b'0' | b'(') || digits_end(text, at) - at < 9;
    let stated = long || text[..at].ends_with(b" is ");
    stated && is_phone(&word) || long && among(&word, VERBS) && (links > 1 || written_as_phone)
}
