//! Guest SDK for Wasmill transforms in Rust, without dependencies, for the targets
//! `wasm32-wasip1` and `wasm32-unknown-unknown`.
//!
//! ```ignore
//! struct NotEmpty;
//!
//! impl wasmill::Transform for NotEmpty {
//!     const FIELDS: u32 = wasmill::VALUE;
//!
//!     fn new(_config: &str) -> Result<Self, String> {
//!         Ok(NotEmpty)
//!     }
//!
//!     fn record(&mut self, r: &wasmill::Record, out: &mut wasmill::Output) {
//!         if r.value().map_or(false, |v| !v.is_empty()) {
//!             out.keep();
//!         }
//!     }
//! }
//!
//! wasmill::transform!(NotEmpty);
//! ```
//!
//! A record about which a transform says nothing is dropped. [`fields`] has the broker decode values into a struct,
//! [`json`] reads and writes JSON text, and `testing` runs a transform natively in `cargo test`.
//!
//! Link with `--export=__stack_pointer`, so that the broker recognizes a stack overflow. Compile with
//! `-C target-feature=+simd128`: loops over bytes are several times faster.
//!
//! The crate needs `alloc` alone. Without its feature `std` a `no_std` transform has an allocator of its own, and a panic
//! handler that calls `panicked`.

#![no_std]

extern crate alloc;
#[cfg(any(feature = "std", not(target_arch = "wasm32")))]
extern crate std;

mod arena;
mod batch;
mod block;
mod bulk;
pub mod bytes;
pub mod fields;
mod host;
pub mod json;
mod output;
pub mod state;
pub mod table;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;

pub use batch::{Batch, Headers, Place, Record};
pub use bulk::Bulk;
pub use fields::{Each, EachOutput};
pub use host::{config, log, metric_add, now, principal, random, Level};
pub use output::{Emission, NewValue, Output, Part};
#[cfg(feature = "derive")]
pub use wasmill_derive::Fields;

use alloc::string::{String, ToString};
use alloc::vec::Vec;

/// The parts of a record that a transform can ask for.
pub const KEY: u32 = 1;
pub const VALUE: u32 = 2;
pub const HEADERS: u32 = 4;
pub const TIMESTAMP: u32 = 8;
pub const ALL: u32 = 15;

const NULL: u32 = 0xFFFF_FFFF;

/// What a module does. `transform!` makes a type that implements it the module.
pub trait Transform: Sized {
    /// The parts of a record that are read; the broker copies no others into the module.
    const FIELDS: u32 = ALL;

    /// Called once, with the stage's configuration as the text of a JSON object. An error
    /// refuses it, and with it the pipeline.
    fn new(config: &str) -> Result<Self, String>;

    /// The parts of a record that are read with this configuration, when that is not all of `FIELDS`.
    fn fields(&self) -> u32 {
        Self::FIELDS
    }

    /// Called for every record, in order. A panic fails the call; expected bad data is
    /// rejected, which is far cheaper.
    fn record(&mut self, r: &Record, out: &mut Output);

    /// Declares the fields of an `Each` to the broker.
    #[doc(hidden)]
    fn declare() {}
}

/// Logs why and where the module panics, which the broker shows beside the failure: the trap that follows says nothing.
#[cfg(all(target_arch = "wasm32", feature = "std"))]
fn log_panic(info: &std::panic::PanicHookInfo) {
    let payload = info.payload();
    let text = payload.downcast_ref::<&str>().copied().or_else(|| payload.downcast_ref::<String>().map(|s| s.as_str()));
    let place = info.location().map_or(String::new(), |l| alloc::format!(" at {}:{}", l.file(), l.line()));
    log(Level::Error, &alloc::format!("panic: {}{}", text.unwrap_or("a value that is no text"), place));
}

/// What the `#[panic_handler]` of a `no_std` transform calls: the reason and its place go to the broker, and the call fails.
#[cfg(all(target_arch = "wasm32", not(feature = "std")))]
pub fn panicked(info: &core::panic::PanicInfo) -> ! {
    let place = info.location().map_or(String::new(), |l| alloc::format!(" at {}:{}", l.file(), l.line()));
    log(Level::Error, &alloc::format!("panic: {}{}", info.message(), place));
    core::arch::wasm32::unreachable()
}

/// Takes the records of a batch through a transform.
fn run<T: Transform>(transform: &mut T, batch: Batch, output: &mut Output) {
    output.start();
    for r in batch.records() {
        output.begin(r.index());
        transform.record(&r, output);
    }
}

/// The state of a module. Used by `transform!` alone.
#[doc(hidden)]
pub struct Module<T> {
    transform: Option<T>,
    input: Vec<u64>,
    output: Output,
    message: String,
}

impl<T: Transform> Module<T> {
    pub const fn new() -> Self {
        Module { transform: None, input: Vec::new(), output: Output::new(), message: String::new() }
    }

    pub fn alloc(&mut self, n: u32) -> *mut u8 {
        let words = (n as usize + 7) / 8;
        if self.input.len() < words || self.input.is_empty() {
            self.input = alloc::vec![0; (words + words / 4).max(1024)];
        }
        self.input.as_mut_ptr() as *mut u8
    }

    pub fn init(&mut self, config: &[u8]) -> u32 {
        #[cfg(all(target_arch = "wasm32", feature = "std"))]
        std::panic::set_hook(alloc::boxed::Box::new(log_panic));
        match T::new(&String::from_utf8_lossy(config)) {
            Ok(t) => {
                self.transform = Some(t);
                0
            }
            Err(why) => {
                log(Level::Error, &why);
                1
            }
        }
    }

    pub fn fields(&self) -> u32 {
        T::declare();
        self.transform.as_ref().map_or(T::FIELDS, T::fields)
    }

    pub fn process(&mut self, input: &[u8]) -> u64 {
        let transform = match &mut self.transform {
            Some(t) => t,
            None => {
                self.message = "the module was not initialised".to_string();
                return 1 << 63 | (self.message.as_ptr() as usize as u64) << 32 | self.message.len() as u64;
            }
        };
        run(transform, Batch::new(input), &mut self.output);
        self.output.finish()
    }
}

impl<T: Transform> Default for Module<T> {
    fn default() -> Self {
        Self::new()
    }
}

/// Makes a type that implements `Transform` the module: defines its exports.
#[macro_export]
macro_rules! transform {
    ($t:ty) => {
        // A guest has one thread and its calls do not overlap, so the module's state needs
        // no lock.
        static mut WASMILL_MODULE: $crate::Module<$t> = $crate::Module::new();

        fn wasmill_module() -> &'static mut $crate::Module<$t> {
            unsafe { &mut *::core::ptr::addr_of_mut!(WASMILL_MODULE) }
        }

        #[unsafe(no_mangle)]
        pub extern "C" fn wasmill_alloc(n: u32) -> *mut u8 {
            wasmill_module().alloc(n)
        }

        #[unsafe(no_mangle)]
        pub extern "C" fn wasmill_fields_v1() -> u32 {
            wasmill_module().fields()
        }

        /// # Safety
        /// The broker passes memory that it got from `wasmill_alloc`.
        #[unsafe(no_mangle)]
        pub unsafe extern "C" fn wasmill_init_v1(ptr: *const u8, len: u32) -> u32 {
            wasmill_module().init(unsafe { ::core::slice::from_raw_parts(ptr, len as usize) })
        }

        /// # Safety
        /// The broker passes memory that it got from `wasmill_alloc`.
        #[unsafe(no_mangle)]
        pub unsafe extern "C" fn wasmill_process_v1(ptr: *const u8, len: u32) -> u64 {
            wasmill_module().process(unsafe { ::core::slice::from_raw_parts(ptr, len as usize) })
        }
    };
}
