//! Finds IP addresses. A port is not part of the match.

use crate::cursor::{before, byte, continues, digits_end, follows};
use crate::label::Context;
use crate::version;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::ops::Range;

/// The IPv4 address whose first group of digits is `first`.
#[inline(never)]
pub fn v4(text: &[u8], first: Range<usize>, context: &Context) -> Option<Range<usize>> {
    let (start, mut end) = (first.start, first.end);
    if follows(text, start, b'.') {
        return None;
    }
    for _ in 0..3 {
        end = continues(text, end, b'.').then(|| digits_end(text, end + 1))?;
    }
    if continues(text, end, b'.') {
        // tcpdump and netstat write the port after a dot; an object identifier starts with a single digit.
        let port_end = digits_end(text, end + 1);
        if first.len() == 1 || port_end - end < 3 || continues(text, port_end, b'.') {
            return None;
        }
    }
    let address = std::str::from_utf8(&text[start..end]).ok()?.parse::<Ipv4Addr>().ok()?;
    let other = byte(text, end).is_ascii_alphabetic() || version::is_meant(text, start..end, address, context);
    (!other).then_some(start..end)
}

/// The IPv6 address whose first colon is at an index.
#[inline(never)]
pub fn v6(text: &[u8], colon: usize) -> Option<Range<usize>> {
    // An address has "::" or a third colon, which rules out a time of day.
    let mut at = colon;
    for _ in 0..2 {
        let length = text[at + 1..].iter().take(4).take_while(|c| c.is_ascii_hexdigit()).count();
        at += length + 1;
        if byte(text, at) != b':' {
            return None;
        }
        if length == 0 {
            break;
        }
    }
    let start = group_start(text, colon)?;
    if before(text, start, 1) == b':' && group_start(text, start - 1).is_some() {
        return None; // the tail of a longer sequence
    }
    parse_v6(text, start)
}

/// The start of the word that ends at an index, if the word is empty or can be a group of an address.
fn group_start(text: &[u8], end: usize) -> Option<usize> {
    let start = end - text[..end].iter().rev().take(4).take_while(|c| c.is_ascii_hexdigit()).count();
    (!is_word(before(text, start, 1))).then_some(start)
}

fn is_word(c: u8) -> bool {
    c.is_ascii_alphanumeric() || c == b'_'
}

#[inline(never)]
fn parse_v6(text: &[u8], start: usize) -> Option<Range<usize>> {
    const LONGEST_WITH_PORT: usize = 52;
    let part = |c: &&u8| c.is_ascii_hexdigit() || matches!(c, b':' | b'.');
    let length = text[start..].iter().take(LONGEST_WITH_PORT).take_while(part).count();
    let word = std::str::from_utf8(&text[start..start + length]).ok()?.trim_end_matches('.');
    if word.as_bytes().chunks(3).all(|pair| matches!(pair, [_, _, b':'] | [_, _])) && !word.contains("::") {
        return None; // a hardware address or a fingerprint
    }
    let valid = |address: &&str| {
        !is_word(byte(text, start + address.len()))
            && address.bytes().any(|c| c.is_ascii_digit())
            && address.parse::<Ipv6Addr>().is_ok()
    };
    let without_suffix = || word.rsplit_once([':', '.']).filter(|(a, port)| port.is_empty() || !a.ends_with(':'));
    let address = Some(word).filter(valid).or_else(|| without_suffix().map(|parts| parts.0).filter(valid))?;
    Some(start..start + address.len())
}
