//! The key-value store and the event-time timers of a derivation's stage, one per source partition.
//!
//! A module that uses these functions runs only in derivations, and gets one record or timer per call. Its changes are
//! undone if it fails on the record or rejects it. See `Bulk` for calls with several records.

#[cfg(not(target_arch = "wasm32"))]
use crate::testing::store as host;
use alloc::vec::Vec;

/// The longest key, in bytes.
pub const MAX_KEY: usize = 4096;
/// The longest value, in bytes.
pub const MAX_VALUE: usize = 1 << 20;
/// A scan whose first entry is larger has to begin twice.
const RANGE_BUFFER: usize = 4608;

/// The value of a key, unless it is missing or has expired.
pub fn get(key: &[u8]) -> Option<Vec<u8>> {
    let mut value = Vec::new();
    get_into(key, &mut value).then_some(value)
}

/// Like `get`, but reuses a buffer, which is left empty if there is no value. A value that exceeds its capacity takes a
/// second call to the broker.
pub fn get_into(key: &[u8], value: &mut Vec<u8>) -> bool {
    fill(value, |buf| host::get(key, buf))
}

/// Stores a value that does not expire.
pub fn put(key: &[u8], value: &[u8]) {
    host::put(key, value, 0);
}

/// Stores a value that expires when `time` has advanced by `ttl_ms`. 0 means never.
pub fn put_expiring(key: &[u8], value: &[u8], ttl_ms: i64) {
    host::put(key, value, ttl_ms);
}

pub fn delete(key: &[u8]) {
    host::delete(key);
}

/// The entries with `from <= key < to`, in byte order. An empty `to` means no upper bound. The store may be changed
/// during the iteration.
pub fn range<'a>(from: &[u8], to: &'a [u8]) -> impl Iterator<Item = (Vec<u8>, Vec<u8>)> + 'a {
    let (mut from, mut entry) = (from.to_vec(), Vec::with_capacity(RANGE_BUFFER));
    core::iter::from_fn(move || {
        let (key, value) = first(&from, to, &mut entry)?;
        from = [key, &[0]].concat();
        Some((key.to_vec(), value.to_vec()))
    })
}

/// The first entry of `range`, in a reused buffer. An entry that exceeds its capacity takes a second call to the broker.
pub fn first<'a>(from: &[u8], to: &[u8], buffer: &'a mut Vec<u8>) -> Option<(&'a [u8], &'a [u8])> {
    fill(buffer, |buf| host::range(from, to, buf))
        .then(|| buffer[4..].split_at(crate::batch::u32_at(buffer, 0) as usize))
}

/// Stream time: the greatest timestamp that the stage has processed in this partition, including the current record's.
pub fn time() -> i64 {
    host::time()
}

/// Sets a timer. Once `time` reaches `at`, the transform gets a record for which `is_timer` is true, with this key and
/// `at` as its timestamp. Setting the same key and time again has no effect.
pub fn set_timer(key: &[u8], at: i64) {
    host::set_timer(key, at);
}

pub fn delete_timer(key: &[u8], at: i64) {
    host::delete_timer(key, at);
}

/// Calls `read` until its result fits the capacity. A negative length means that there is none.
#[inline(always)]
fn fill(buf: &mut Vec<u8>, read: impl Fn(&mut Vec<u8>) -> i32) -> bool {
    buf.clear();
    let mut length = 64;
    loop {
        buf.reserve(length);
        let Ok(n) = usize::try_from(read(buf)) else { return false };
        if n == buf.len() {
            return true;
        }
        length = n;
    }
}

#[cfg(target_arch = "wasm32")]
mod host {
    use alloc::vec::Vec;

    #[link(wasm_import_module = "wasmill_v1")]
    unsafe extern "C" {
        fn state_get(key: *const u8, key_len: usize, buf: *mut u8, cap: usize) -> i32;
        fn state_put(key: *const u8, key_len: usize, value: *const u8, value_len: usize, ttl_ms: i64);
        fn state_delete(key: *const u8, key_len: usize);
        fn state_range(from: *const u8, from_len: usize, to: *const u8, to_len: usize, buf: *mut u8, cap: usize)
        -> i32;
        fn state_time() -> i64;
        fn timer_set(key: *const u8, key_len: usize, at: i64);
        fn timer_delete(key: *const u8, key_len: usize, at: i64);
    }

    /// # Safety
    /// `n` must be the result of a call that writes that many bytes to the buffer if they fit.
    unsafe fn accept(n: i32, buf: &mut Vec<u8>) -> i32 {
        if n >= 0 && n as usize <= buf.capacity() {
            unsafe { buf.set_len(n as usize) }
        }
        n
    }

    pub fn get(key: &[u8], buf: &mut Vec<u8>) -> i32 {
        unsafe { accept(state_get(key.as_ptr(), key.len(), buf.as_mut_ptr(), buf.capacity()), buf) }
    }

    pub fn put(key: &[u8], value: &[u8], ttl_ms: i64) {
        unsafe { state_put(key.as_ptr(), key.len(), value.as_ptr(), value.len(), ttl_ms) }
    }

    pub fn delete(key: &[u8]) {
        unsafe { state_delete(key.as_ptr(), key.len()) }
    }

    pub fn range(from: &[u8], to: &[u8], buf: &mut Vec<u8>) -> i32 {
        let (start, capacity) = (buf.as_mut_ptr(), buf.capacity());
        unsafe { accept(state_range(from.as_ptr(), from.len(), to.as_ptr(), to.len(), start, capacity), buf) }
    }

    pub fn time() -> i64 {
        unsafe { state_time() }
    }

    pub fn set_timer(key: &[u8], at: i64) {
        unsafe { timer_set(key.as_ptr(), key.len(), at) }
    }

    pub fn delete_timer(key: &[u8], at: i64) {
        unsafe { timer_delete(key.as_ptr(), key.len(), at) }
    }
}
