//! Replaces the toolchain's `memcmp`, which compares slices one byte at a time, with a bounds check and a charge of fuel for each.

use std::ffi::c_void;

/// # Safety
/// Both pointers must be valid for reads of `length` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn memcmp(a: *const c_void, b: *const c_void, length: usize) -> i32 {
    let (a, b, mut at) = (a.cast::<u8>(), b.cast::<u8>(), 0);
    while at < length {
        let (x, y) = if length >= 8 {
            let from = at.min(length - 8); // the last word overlaps bytes that are equal
            at += 8;
            unsafe { (a.add(from).cast::<u64>().read_unaligned(), b.add(from).cast::<u64>().read_unaligned()) }
        } else {
            at += 1;
            unsafe { (a.add(at - 1).read().into(), b.add(at - 1).read().into()) }
        };
        if x != y {
            let shift = (x ^ y).trailing_zeros() & !7;
            return i32::from((x >> shift) as u8) - i32::from((y >> shift) as u8);
        }
    }
    0
}
