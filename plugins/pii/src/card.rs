//! Finds payment card numbers by their grouping, issuer prefix, length and Luhn check digit.

use crate::cursor::{before, byte, continues, digits_end, follows};
use crate::label::{Context, Label, mentions};
use std::ops::Range;

/// The card number whose first group of digits is `first`.
#[inline(never)]
pub fn find(text: &[u8], first: Range<usize>, context: &Context) -> Option<Range<usize>> {
    if follows(text, first.start, b'.') {
        return None;
    }
    let end = match first.len() {
        13..=19 => is_ungrouped_card(text, first.clone(), context).then_some(first.end),
        12 => is_short_maestro(text, first.clone(), context).then_some(first.end),
        4 | 6 | 8 => grouped_end(text, first.clone(), context),
        _ => None,
    };
    end.or_else(|| irregular_end(text, first.clone(), context)).map(|end| first.start..end)
}

/// Twelve digits are common in other data, so they need a label.
#[inline(never)]
fn is_short_maestro(text: &[u8], at: Range<usize>, context: &Context) -> bool {
    matches!(text[at.start], b'5' | b'6')
        && luhn(&text[at.clone()])
        && context.label(text, at.start) == Label::Card
        && is_ungrouped_card(text, at, context)
}

/// Accepts any grouping if the number is the whole text or follows a mention of a card.
#[inline(never)]
fn irregular_end(text: &[u8], first: Range<usize>, context: &Context) -> Option<usize> {
    let (mut end, mut count) = (first.end, first.len());
    while count <= 19 && (continues(text, end, b' ') || continues(text, end, b'-')) {
        let next = digits_end(text, end + 1);
        (end, count) = (next, count + next - end - 1);
    }
    let expected = || match context.label(text, first.start) {
        Label::Card => true,
        Label::None => end - first.start == text.len() || mentions(text, first.start, &["card", "paid", "pay"]),
        _ => false,
    };
    let grouped = end > first.end && (13..=19).contains(&count);
    (grouped && is_grouped_card(text, first.start..end, context) && expected()).then_some(end)
}

#[inline(never)]
fn is_ungrouped_card(text: &[u8], at: Range<usize>, context: &Context) -> bool {
    let digits = &text[at.clone()];
    if byte(text, at.end).is_ascii_alphabetic() || !luhn(digits) || is_decimal(text, at.clone(), context) {
        return false;
    }
    let in_sentence_about_card = || before(text, at.start, 1) == b' ' && mentions(text, at.start, &["card "]);
    match context.label(text, at.start) {
        Label::Card => true,
        Label::Number if !in_sentence_about_card() => false,
        _ if context.trust_labels && has_rare_length(digits) => {
            is_issued(digits) && mentions(text, at.start, &["card ", "paid ", "pay"])
        }
        _ => is_issued(digits) && !is_ean(digits),
    }
}

/// Whether ids of this length far outnumber cards. Cards with 17 or 18 digits are mostly UnionPay or Maestro.
fn has_rare_length(digits: &[u8]) -> bool {
    matches!(digits.len(), 17 | 18) && !matches!(digits, [b'6', b'2' | b'7', ..] | [b'5', ..])
}

/// Whether the digits are part of a negative or fractional number. A comma usually separates CSV cells, so it counts as
/// a decimal comma only in a JSON string or after a semicolon.
fn is_decimal(text: &[u8], at: Range<usize>, context: &Context) -> bool {
    // Data frames export a column of integers as floats if it has gaps.
    let whole = byte(text, at.end + 1) == b'0' && !byte(text, at.end + 2).is_ascii_digit();
    if continues(text, at.end, b'.') && !whole || matches!(text[..at.start], [b'-' | b'.']) {
        return true;
    }
    if !follows(text, at.start, b',') || byte(text, at.end) == b',' {
        return false;
    }
    let head = &text[..at.start - 1];
    let whole = head.iter().rev().take(3).take_while(|c| c.is_ascii_digit()).count();
    match head[..head.len() - whole] {
        [] => !context.json.is_empty() || byte(text, at.end) == b';',
        [b'-'] | [.., b';'] | [.., b';', b'-'] => true,
        _ => false,
    }
}

/// Tries each group as the last one, because an expiry date or a security code may follow the number.
#[inline(never)]
fn grouped_end(text: &[u8], first: Range<usize>, context: &Context) -> Option<usize> {
    let (mut lengths, mut end, mut found) = ([first.len(), 0, 0, 0, 0], first.end, None);
    for group in 1..lengths.len() {
        if !matches!(byte(text, end), b' ' | b'-' | b'+' | b'.') || lengths[group - 1] < 4 {
            break;
        }
        let start = end + 1;
        end = digits_end(text, start);
        lengths[group] = end - start;
        let usual = match lengths {
            [4, 4, 4, 1..=4, 0] | [4, 6, 4 | 5, 0, 0] => true,
            [4, 4, 4, 4, 1..=3] => found.is_none() || text[first.start..].starts_with(b"62"),
            [8, 8, 0, 0, 0] | [6, 13, 0, 0, 0] => text[first.end] == b' ',
            _ => false,
        };
        if usual && end > start && is_grouped_card(text, first.start..end, context) {
            found = Some(end);
        }
    }
    found
}

#[inline(never)]
fn is_grouped_card(text: &[u8], at: Range<usize>, context: &Context) -> bool {
    let (mut digits, mut count, mut dots) = ([0; 19], 0, 0);
    for &c in &text[at.clone()] {
        digits[count] = c;
        count += usize::from(c.is_ascii_digit());
        dots += usize::from(c == b'.');
    }
    let in_uuid = before(text, at.start, 1) == b'-' && byte(text, at.end) == b'-';
    !matches!(dots, 1 | 2) // decimals
        && !in_uuid
        && !byte(text, at.end).is_ascii_alphabetic()
        && luhn(&digits[..count])
        && !in_iban(&text[..at.start])
        && (is_issued(&digits[..count]) || context.label(text, at.start) == Label::Card)
}

/// Whether the text ends with the first groups of an IBAN, such as "DE89 3704 ".
fn in_iban(head: &[u8]) -> bool {
    // Countries whose IBANs can have four numeric groups in a row.
    const COUNTRIES: &str = "AE AT BG BR CH CY CZ DE DK EE ES FI FR GB GR HR HU IE IL IS IT LT LU PL PT RO RS SA SE SI \
                             SK TR UA";
    let is_country = |code: &[u8]| COUNTRIES.as_bytes().chunks(3).any(|known| known.starts_with(code));
    let mut groups = head.rchunks_exact(5).take(4).take_while(|group| group[4] == b' ');
    groups.any(|group| {
        matches!(group, [b'A'..=b'Z', b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', _]) && is_country(&group[..2])
    })
}

/// Whether a card network uses this prefix with this length.
fn is_issued(digits: &[u8]) -> bool {
    let prefix = digits[..4].iter().fold(0, |n, c| n * 10 + u32::from(c - b'0'));
    match digits.len() {
        _ if matches!(prefix, 5018 | 5020 | 5038 | 5893 | 6304 | 6759 | 6761..=6763) => true, // Maestro
        13 => matches!(prefix, 4000..=4999),                                                  // Visa
        14 => matches!(prefix, 3000..=3059 | 3600..=3699 | 3800..=3999),                      // Diners Club
        15 => matches!(prefix, 3400..=3499 | 3700..=3799),                                    // American Express
        16 => matches!(prefix, 2200..=2720 | 3000..=3099 | 3500..=3699 | 3800..=6999),
        19 if digits[0] == b'4' => true,
        _ => {
            // Mir, Diners Club, JCB and Verve; then Discover, UnionPay and Maestro
            matches!(prefix, 2200..=2204 | 3000..=3059 | 3528..=3699 | 5060..=5079)
                || matches!(prefix, 6011 | 6200..=6599 | 6700..=6799)
        }
    }
}

fn luhn(digits: &[u8]) -> bool {
    has_check_digit(digits, &[0, 2, 4, 6, 8, 1, 3, 5, 7, 9])
}

/// Whether the digits are an EAN-13 product code.
fn is_ean(digits: &[u8]) -> bool {
    digits.len() == 13 && has_check_digit(digits, &[0, 3, 6, 9, 2, 5, 8, 1, 4, 7])
}

/// Sums the digits, replacing every second one from the right by its entry in `weighted`.
fn has_check_digit(digits: &[u8], weighted: &[u8; 10]) -> bool {
    let pairs = digits.rchunks_exact(2);
    let odd = pairs.remainder().first().map_or(0, |c| c - b'0');
    pairs.fold(odd, |sum, pair| sum + weighted[usize::from(pair[0] - b'0')] + (pair[1] - b'0')) % 10 == 0
}
