//! State entries that begin with the number of records that have them.

use crate::rows::{Change, Fault};
use crate::wire::{Reader, Writer};
use std::cell::RefCell;
use wasmill::state;

thread_local! {
    static VALUE: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Counts a record, and reports whether that has created or deleted the entry. `rest` follows the count.
pub fn change(change: Change, key: &[u8], rest: &[u8]) -> Result<bool, Fault> {
    let before = count(key);
    let mut after = before;
    change.apply(&mut after)?;
    set(key, after, rest);
    Ok(before == 0 || after == 0)
}

pub fn count(key: &[u8]) -> u64 {
    VALUE.with_borrow_mut(|value| if state::get_into(key, value) { Reader(value).uint() } else { 0 })
}

pub fn set(key: &[u8], count: u64, rest: &[u8]) {
    if count == 0 {
        return state::delete(key);
    }
    VALUE.with_borrow_mut(|value| {
        value.clear();
        json::append(rest, value.uint(count));
        state::put(key, value);
    });
}

/// Calls `work` with a longer key, and restores the key.
#[inline(always)]
pub fn within<T>(key: &mut Vec<u8>, more: &[u8], work: impl FnOnce(&mut Vec<u8>) -> T) -> T {
    let length = key.len();
    key.extend_from_slice(more);
    let result = work(key);
    key.truncate(length);
    result
}
