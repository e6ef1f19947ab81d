//! Recognises the log positions in change events, such as Debezium's. A long position can pass for a card or phone
//! number, and consumers need it to order events and to skip duplicates.

use crate::label::up_to_key;
use json::contains;

/// Whether a string or number is a log position. `json` is the JSON that precedes it.
///
/// In a change event's metadata, the position is recognised by its name and form. Elsewhere, as in a flattened event,
/// the name must be unambiguous and labels must be trusted.
#[inline(always)]
pub fn is_position(text: &[u8], json: &[u8], trust_labels: bool) -> bool {
    match json {
        [.., a, b, b'"', b':'] | [.., a, b, b'"', b':', b' '] if !may_end_name(*a, *b) => false,
        _ => has_position_name(text, json, trust_labels),
    }
}

/// Whether a name that `role` knows can end with these two bytes. It rules most names out without a comparison of words.
#[inline(always)]
fn may_end_name(a: u8, b: u8) -> bool {
    matches!(
        (a | 0x20, b | 0x20),
        (b'i', b'd' | b'n' | b't')
            | (b'c', b'e' | b'n')
            | (b'o', b's' | b'n' | b'c')
            | (b'd' | b'm' | b'u' | b'n', b's')
            | (b'e', b't' | b'r')
            | (b's', b'n')
    )
}

#[inline(never)]
fn has_position_name(text: &[u8], json: &[u8], trust_labels: bool) -> bool {
    if !json.trim_ascii_end().ends_with(b":") {
        return false; // a key or an array element
    }
    let (before, name) = last_string(up_to_key(json));
    let made_of = |signs: &[u8]| text.iter().all(|c| c.is_ascii_hexdigit() || signs.contains(c));
    let anywhere = || trust_labels || in_source(before);
    match role(name) {
        Role::None => false,
        Role::Position => made_of(b":/") && anywhere(),
        Role::Gtid => !text.iter().any(|c| b"@.+%( ".contains(c)) && anywhere(),
        // PostgreSQL's is a JSON array in a string: the last committed position, or null, and the current one.
        Role::Sequence if text.starts_with(b"[") => made_of(b"[]\",nul") && anywhere(),
        Role::Sequence | Role::Offset => made_of(b":/") && in_source(before),
        Role::Id => text.contains(&b':') && made_of(b":") && in_transaction(before),
    }
}

enum Role {
    None,
    Position,
    Gtid,
    Sequence,
    /// A name that other data uses too.
    Offset,
    Id,
}

fn role(name: &[u8]) -> Role {
    let mut buffer = [0; 32];
    let Some(lower) = buffer.get_mut(..name.len()) else { return Role::None };
    lower.copy_from_slice(name);
    lower.make_ascii_lowercase();
    // Debezium prefixes the fields that it copies into a flattened event.
    let copied = lower.strip_prefix(b"__source_").or(lower.strip_prefix(b"__"));
    match copied.unwrap_or(lower) {
        b"pos" | b"position" | b"transaction_id" if copied.is_some() => Role::Position,
        b"pos" | b"position" => Role::Offset,
        b"sequence" => Role::Sequence,
        b"id" => Role::Id,
        b"gtid" | b"gtids" | b"gtid_set" | b"vgtid" => Role::Gtid,
        b"lsn" | b"scn" | b"txid" | b"xmin" | b"txnnumber" | b"ts_ms" | b"ts_us" | b"ts_ns" => Role::Position,
        b"lsn_proc" | b"lsn_commit" | b"lcr_position" => Role::Position,
        [.., b'_', b'l', b's', b'n'] | [.., b'_', b's', b'c', b'n'] => Role::Position,
        [.., b'_', b't', b's', b'_', b'm' | b'u' | b'n', b's'] => Role::Position,
        _ => Role::None,
    }
}

/// Splits JSON that ends inside a string into what precedes the string, and its text.
fn last_string(json: &[u8]) -> (&[u8], &[u8]) {
    json.iter().rposition(|&c| c == b'"').map_or((&[], &[]), |quote| (&json[..quote], &json[quote + 1..]))
}

/// The key of the object in which the JSON ends, and its members so far. Objects with nested objects are not read.
fn enclosing(json: &[u8]) -> (&[u8], &[u8]) {
    const REACH: usize = 4096;
    let near = &json[json.len().saturating_sub(REACH)..];
    match near.iter().rposition(|c| matches!(c, b'{' | b'}')) {
        Some(open) if near[open] == b'{' => (last_string(up_to_key(&near[..open])).1, &near[open..]),
        _ => (&[], &[]),
    }
}

fn in_source(json: &[u8]) -> bool {
    enclosing(json).0 == b"source"
}

/// Whether the JSON ends in an event's transaction block, or in an event that marks the start or end of a transaction.
fn in_transaction(json: &[u8]) -> bool {
    let (key, members) = enclosing(json);
    key == b"transaction" || contains(members, br#""BEGIN""#) || contains(members, br#""END""#)
}
