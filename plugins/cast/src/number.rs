//! Decimal numbers as people write them, such as `+5`, `007` and `.5`.

/// An exponent may add at most this many zeros to an integer.
const MAX_ZEROS: usize = 100;

pub struct Number<'a> {
    negative: bool,
    /// Without leading zeros.
    whole: &'a [u8],
    fraction: &'a [u8],
    /// With its `e`, or empty.
    exponent: &'a [u8],
}

fn split_digits(text: &[u8]) -> (&[u8], &[u8]) {
    text.split_at(text.iter().take_while(|c| c.is_ascii_digit()).count())
}

fn split_sign(text: &[u8]) -> (bool, &[u8]) {
    match text {
        [sign @ (b'+' | b'-'), rest @ ..] => (*sign == b'-', rest),
        _ => (false, text),
    }
}

fn without_leading_zeros(digits: &[u8]) -> &[u8] {
    &digits[digits.iter().take_while(|&&c| c == b'0').count()..]
}

impl<'a> Number<'a> {
    pub fn parse(text: &'a [u8]) -> Option<Self> {
        let (negative, rest) = split_sign(text);
        let (whole, rest) = split_digits(rest);
        let (fraction, exponent) = rest.strip_prefix(b".").map_or((&[][..], rest), split_digits);
        let valid = match exponent {
            [] => true,
            [b'e' | b'E', rest @ ..] => matches!(split_digits(split_sign(rest).1), ([_, ..], [])),
            _ => false,
        };
        let number = Number { negative, whole: without_leading_zeros(whole), fraction, exponent };
        (valid && whole.len() + fraction.len() > 0).then_some(number)
    }

    /// Appends the number in JSON syntax.
    pub fn write(&self, out: &mut Vec<u8>) {
        out.extend(self.negative.then_some(b'-'));
        out.extend_from_slice(if self.whole.is_empty() { b"0" } else { self.whole });
        out.extend((!self.fraction.is_empty()).then_some(b'.'));
        out.extend_from_slice(self.fraction);
        out.extend_from_slice(self.exponent);
    }

    /// Appends the number without a fraction or exponent. Returns `None` if it is not an integer.
    pub fn write_integer(&self, out: &mut Vec<u8>) -> Option<()> {
        let all = [self.whole, self.fraction].concat();
        let digits = without_leading_zeros(&all);
        if digits.is_empty() {
            out.push(b'0');
            return Some(());
        }
        let exponent: i32 = match self.exponent {
            [] => 0,
            [_, rest @ ..] => std::str::from_utf8(rest).ok()?.parse().ok()?,
        };
        let length = digits.len() as i64 - self.fraction.len() as i64 + i64::from(exponent);
        let length = usize::try_from(length).ok().filter(|&n| n <= digits.len() + MAX_ZEROS)?;
        let (kept, cut) = digits.split_at(length.min(digits.len()));
        out.extend(self.negative.then_some(b'-'));
        out.extend_from_slice(kept);
        out.resize(out.len() + length - kept.len(), b'0');
        without_leading_zeros(cut).is_empty().then_some(())
    }
}
