//! What the broker offers to a transform.

#[cfg(not(target_arch = "wasm32"))]
use crate::testing::host;
use alloc::{string::String, vec};

/// The severity of a log line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    Debug = 0,
    Info = 1,
    Warn = 2,
    Error = 3,
}

/// Writes a line to the broker's log.
pub fn log(level: Level, message: &str) {
    host::log(level, message);
}

/// A top-level key of the stage's configuration: a string as its bare text, anything else as
/// JSON text.
pub fn config(key: &str) -> Option<String> {
    let mut buf = vec![0u8; 256];
    loop {
        let n = usize::try_from(host::config_get(key, &mut buf)).ok()?;
        if n <= buf.len() {
            buf.truncate(n);
            return String::from_utf8(buf).ok();
        }
        buf.resize(n, 0);
    }
}

/// The authenticated producer of the batch, such as "User:alice". `None` without authentication, in views and
/// derivations, and in `new`. Each batch can have a different principal.
pub fn principal() -> Option<String> {
    let mut buf = vec![0u8; usize::try_from(host::principal(&mut [])).ok().filter(|&n| n > 0)?];
    host::principal(&mut buf);
    String::from_utf8(buf).ok()
}

/// Adds to a counter of the module.
pub fn metric_add(name: &str, delta: i64) {
    host::metric_add(name, delta);
}

/// The time of the batch in milliseconds since 1970, the same when a call is repeated.
pub fn now() -> i64 {
    host::now()
}

/// Bytes that are the same when a call is repeated. No good for secrets.
pub fn random(buf: &mut [u8]) {
    host::random(buf);
}

/// The broker's functions. They read and write no more than they are given.
#[cfg(target_arch = "wasm32")]
mod host {
    use super::Level;

    mod import {
        #[link(wasm_import_module = "wasmill_v1")]
        unsafe extern "C" {
            pub fn log(level: i32, ptr: *const u8, len: u32);
            pub fn config_get(key: *const u8, key_len: u32, buf: *mut u8, cap: u32) -> i32;
            pub fn metric_add(name: *const u8, len: u32, delta: i64);
            pub fn now() -> i64;
            pub fn random(ptr: *mut u8, len: u32);
            pub fn principal(buf: *mut u8, cap: u32) -> i32;
        }
    }

    pub fn log(level: Level, message: &str) {
        unsafe { import::log(level as i32, message.as_ptr(), message.len() as u32) }
    }

    pub fn config_get(key: &str, buf: &mut [u8]) -> i32 {
        unsafe { import::config_get(key.as_ptr(), key.len() as u32, buf.as_mut_ptr(), buf.len() as u32) }
    }

    pub fn metric_add(name: &str, delta: i64) {
        unsafe { import::metric_add(name.as_ptr(), name.len() as u32, delta) }
    }

    pub fn principal(buf: &mut [u8]) -> i32 {
        unsafe { import::principal(buf.as_mut_ptr(), buf.len() as u32) }
    }

    pub fn now() -> i64 {
        unsafe { import::now() }
    }

    pub fn random(buf: &mut [u8]) {
        unsafe { import::random(buf.as_mut_ptr(), buf.len() as u32) }
    }
}
