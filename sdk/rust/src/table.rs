//! Reads lookup tables: compacted topics that the stage names in its `tables` option, or in the `table` key of its
//! configuration.
//!
//! A module that uses these functions needs the `tables` capability. A row with a schema is returned as JSON.

#[cfg(not(target_arch = "wasm32"))]
use crate::testing::tables as host;
use alloc::vec::Vec;

/// The row with a key, unless it is missing or deleted. The call fails if the stage may not read the table.
pub fn get(table: &str, key: &[u8]) -> Option<Vec<u8>> {
    let mut row = Vec::new();
    get_into(table, key, &mut row).then_some(row)
}

/// Like `get`, but reuses a buffer. The buffer is empty if there is no row.
#[inline]
pub fn get_into(table: &str, key: &[u8], row: &mut Vec<u8>) -> bool {
    row.clear();
    row.reserve(256);
    while let Some(len) = host::get(table, key, row) {
        if len == row.len() {
            return true;
        }
        row.reserve(len);
    }
    false
}

/// Whether a table has a row with a key. The row is not copied.
#[inline]
pub fn contains(table: &str, key: &[u8]) -> bool {
    host::get(table, key, &mut Vec::new()).is_some()
}

#[cfg(target_arch = "wasm32")]
mod host {
    use alloc::vec::Vec;

    #[link(wasm_import_module = "wasmill_v1")]
    unsafe extern "C" {
        fn table_get(
            table: *const u8,
            table_len: usize,
            key: *const u8,
            key_len: usize,
            buf: *mut u8,
            cap: usize,
        ) -> i32;
    }

    /// Returns the length of the row, and fills the empty `row` with it if its capacity suffices.
    #[inline]
    pub fn get(table: &str, key: &[u8], row: &mut Vec<u8>) -> Option<usize> {
        let len = unsafe {
            table_get(table.as_ptr(), table.len(), key.as_ptr(), key.len(), row.as_mut_ptr(), row.capacity())
        };
        let len = usize::try_from(len).ok()?;
        if len <= row.capacity() {
            unsafe { row.set_len(len) } // the broker has written these bytes
        }
        Some(len)
    }
}
