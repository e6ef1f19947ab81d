//! Remembers the end of the latest closed fixed window. A closed window leaves no other trace, so a longer grace
//! period would otherwise open it again.

use crate::{digits, keys, stamp};
use wasmill::state;

/// No window has this key: theirs end with a number.
const KEY: &[u8] = b"@closed";
/// Entries that are read in search of windows from release 0.3.0.
const MAX_SAMPLE: usize = 64;

fn load(buffer: &mut Vec<u8>) -> Option<i64> {
    state::get_into(KEY, buffer).then(|| integer(buffer))?
}

fn store(end: i64) {
    state::put(KEY, end.to_string().as_bytes());
}

fn integer(text: &[u8]) -> Option<i64> {
    digits::whole(text).map(|n| n as i64).or_else(|| std::str::from_utf8(text).ok()?.parse().ok())
}

/// Splits a window's key, `GROUP@START/END`, into its parts.
pub fn split_key(key: &[u8]) -> Option<(&[u8], i64, i64)> {
    let slash = key.iter().rposition(|&c| c == b'/')?;
    let at = key[..slash].iter().rposition(|&c| c == b'@')?;
    Some((&key[..at], integer(&key[at + 1..slash])?, integer(&key[slash + 1..])?))
}

/// Notes that a window has closed.
pub fn advance(end: i64, buffer: &mut Vec<u8>) {
    if load(buffer).is_none_or(|closed| closed < end) {
        store(end);
    }
}

/// The time up to which windows may have closed. `old_window` is the end of an open window from release 0.3.0, if the
/// caller knows one.
///
/// That release did not record this time. If it left windows, every earlier window that has ended counts as closed.
#[inline(never)]
pub fn through(old_window: Option<i64>, now: i64) -> i64 {
    if let Some(end) = load(&mut Vec::new()) {
        return end;
    }
    let unstamped = state::range(b"", b"")
        .take(MAX_SAMPLE)
        .filter(|(key, totals)| !keys::is_reserved(key) && stamp::position(totals).is_none());
    let first_open = unstamped.filter_map(|(key, _)| Some(split_key(&key)?.2)).chain(old_window).min();
    let end = first_open.map_or(i64::MIN, |end| now.min(end.saturating_sub(1)));
    store(end);
    end
}
