//! Lets a stateful transform take several records in one call.

use crate::batch::i64_at;
use crate::{Batch, Module, Record, Transform};

/// A stateful transform for which many records only change the state. `absorb!` offers this to the broker.
pub trait Absorb: Transform {
    /// Changes the state as `record` would for each record in turn. Each comes with its stream time.
    ///
    /// An error is the index of the first record that needs `record`, because it has an action or a metric or does not
    /// change the state. The broker then undoes the call. It also does so after `state::time`, `metric_add`, `now`,
    /// `random`, a table lookup, or any use of a value that expires. Log lines are discarded.
    fn absorb<'a>(&mut self, records: impl Iterator<Item = (Record<'a>, i64)>) -> Result<(), usize>;
}

impl<T: Absorb> Module<T> {
    pub fn absorb(&mut self, input: &[u8]) -> u32 {
        let (Some(transform), batch) = (&mut self.transform, Batch::new(input)) else { return 0 };
        let times = &input[input.len() - 8 * batch.len()..];
        let records = batch.records().map(|r| (r, i64_at(times, 8 * r.index())));
        transform.absorb(records).err().unwrap_or(batch.len()) as u32
    }
}

/// Exports the module's implementation of `Absorb`. It follows `transform!`.
#[macro_export]
macro_rules! absorb {
    () => {
        /// # Safety
        /// The broker passes memory that it got from `wasmill_alloc`.
        #[no_mangle]
        pub unsafe extern "C" fn wasmill_absorb_v1(ptr: *const u8, len: u32) -> u32 {
            wasmill_module().absorb(::core::slice::from_raw_parts(ptr, len as usize))
        }
    };
}
