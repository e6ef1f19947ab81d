//! Tells a version of four numbers from an IPv4 address. In doubt it is an address.

use crate::cursor::{byte, continues};
use crate::label::{Context, Label, words_before};
use std::net::Ipv4Addr;
use std::ops::Range;

/// Whether the numbers in a range, which form a valid address, are a version.
#[inline(never)]
pub fn is_meant(text: &[u8], at: Range<usize>, address: Ipv4Addr, context: &Context) -> bool {
    let has_epoch = matches!(text[..at.start], [b'0'..=b'9', b':'] | [.., b' ' | b'=', b'0'..=b'9', b':']); // as in 1:2.3.4.5
    let label = context.label(text, at.start - if has_epoch { 2 } else { 0 });
    if label == Label::Version {
        return true;
    }
    if !context.trust_labels || b":/".iter().any(|&separator| continues(text, at.end, separator)) {
        return false; // a port or a prefix length follows
    }
    // No host has an address such as 120.0.0.0.
    matches!(address.octets(), [1..=u8::MAX, 0, 0, 0])
        || has_package_suffix(&text[at.end..])
        || !address.is_private() && (label == Label::Release || is_upgrade(text, at))
}

fn has_package_suffix(rest: &[u8]) -> bool {
    const SUFFIXES: &str = "-alpha -beta -rc -SNAPSHOT .jar .msi .exe .dll .dmg .apk .deb .rpm .nupkg .whl";
    matches!(byte(rest, 0), b'-' | b'.')
        && SUFFIXES.split(' ').any(|s| rest.starts_with(s.as_bytes()) && !byte(rest, s.len()).is_ascii_alphabetic())
}

/// Whether the range is A or B in a sentence such as "upgraded the agent from A to B".
fn is_upgrade(text: &[u8], at: Range<usize>) -> bool {
    let head = &text[..at.start];
    let from = head.ends_with(b" from ") && matches!(text[at.end..], [b' ', b't', b'o', b' ', b'0'..=b'9', ..]);
    let preposition = if from { " from " } else { " to " };
    let Some(head) = head.strip_suffix(preposition.as_bytes()) else { return false };
    let old_version = head.iter().rev().take(16).take_while(|c| matches!(c, b'0'..=b'9' | b'.')).count();
    let subject = head[..head.len() - old_version].strip_suffix(b" from ").unwrap_or(head);
    for word in words_before(text, subject.len() + 1).take(3) {
        match &word[..] {
            b"upgraded" | b"upgrading" | b"downgraded" | b"downgrading" | b"bump" | b"bumped" => return true,
            // HTTP upgrades connections.
            b"connection" | b"request" | b"websocket" | b"socket" | b"session" | b"link" => break,
            _ => (),
        }
    }
    false
}
