//! The functions that hash.h declares.
#![cfg_attr(target_arch = "wasm32", no_std)]

use core::slice::from_raw_parts;
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256};

/// The `wm_bytes` of wasmill.h. The pointer must not be null.
#[repr(C)]
pub struct Bytes {
    ptr: *const u8,
    len: usize,
}

impl Bytes {
    fn as_slice(&self) -> &[u8] {
        // SAFETY: hash.h passes bytes that stay valid and unchanged during the call.
        unsafe { from_raw_parts(self.ptr, self.len) }
    }
}

#[unsafe(no_mangle)]
pub extern "C" fn hash_sha256(data: &Bytes, digest: &mut [u8; 32]) {
    *digest = Sha256::digest(data.as_slice()).into();
}

#[unsafe(no_mangle)]
pub extern "C" fn hash_hmac_sha256(key: &Bytes, data: &Bytes, digest: &mut [u8; 32]) {
    let mut mac = Hmac::<Sha256>::new_from_slice(key.as_slice()).expect("HMAC accepts keys of any length");
    mac.update(data.as_slice());
    *digest = mac.finalize().into_bytes().into();
}

#[cfg(target_arch = "wasm32")]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo) -> ! {
    core::arch::wasm32::unreachable()
}
