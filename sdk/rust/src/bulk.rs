//! Lets a stateful transform take several records in one call.

use crate::batch::i64_at;
use crate::{Batch, Module, Output, Record, Transform};

/// A stateful transform that can share its reads and writes of the state among records. `bulk!` offers this to the broker.
pub trait Bulk: Transform {
    /// Does what `record` would do at a stream time, but may leave changes of the state to `finish`.
    ///
    /// It returns false if the record needs `record`: if it is kept or rejected, or has no action and does not change the
    /// state. The broker then undoes the call. It also does so after `state::time`, `now`, `random`, a table lookup, or any
    /// use of a value that expires.
    fn take(&mut self, record: &Record, time: i64, out: &mut Output) -> bool;

    /// Stores the changes. It follows the last `take` of a call, which may have returned false.
    fn finish(&mut self);
}

impl<T: Bulk> Module<T> {
    pub fn bulk(&mut self, input: &[u8]) -> u64 {
        let Some(transform) = &mut self.transform else { return self.process(input) };
        let (batch, output) = (Batch::new(input), &mut self.output);
        let times = &input[input.len() - 8 * batch.len()..];
        output.start();
        for r in batch.records() {
            output.begin(r.index());
            if !transform.take(&r, i64_at(times, 8 * r.index()), output) {
                output.start();
                output.reject(0, "");
                break;
            }
        }
        transform.finish();
        output.finish()
    }
}

/// Exports the module's implementation of `Bulk`. It follows `transform!`.
#[macro_export]
macro_rules! bulk {
    () => {
        /// # Safety
        /// The broker passes memory that it got from `wasmill_alloc`.
        #[unsafe(no_mangle)]
        pub unsafe extern "C" fn wasmill_bulk_v1(ptr: *const u8, len: u32) -> u64 {
            wasmill_module().bulk(unsafe { ::core::slice::from_raw_parts(ptr, len as usize) })
        }
    };
}
