//! Text that spells a number, as the cells of a CSV file do.

use json::is_number;
use std::borrow::Cow;

/// The fault of a comparison that would otherwise be false without notice. It quotes no value.
pub const NOT_COMPARABLE: &str = "a number is compared with text that is not a number; compare texts with string()";

/// Returns the number in JSON syntax. Unlike JSON, the text can have white space, a plus sign and leading zeros.
#[inline(never)]
pub fn parse(text: &[u8]) -> Option<Cow<'_, [u8]>> {
    let text = text.trim_ascii();
    let mut digits = text.strip_prefix(b"-").or(text.strip_prefix(b"+")).unwrap_or(text);
    while let [b'0', b'0'..=b'9', ..] = digits {
        digits = &digits[1..];
    }
    (digits.first().is_some_and(u8::is_ascii_digit) && is_number(digits))
        .then(|| if text[0] == b'-' { [b"-", digits].concat().into() } else { digits.into() })
}
