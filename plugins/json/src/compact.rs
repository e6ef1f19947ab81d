//! Gives JSON one spelling of its white space, for use as a key.

/// Appends valid JSON without the white space between its tokens.
#[inline(never)]
pub fn compact(json: &[u8], to: &mut Vec<u8>) {
    let (mut quoted, mut escaped) = (false, false);
    for &c in json {
        quoted ^= c == b'"' && !escaped;
        escaped = c == b'\\' && !escaped;
        if quoted || !c.is_ascii_whitespace() {
            to.push(c);
        }
    }
}
