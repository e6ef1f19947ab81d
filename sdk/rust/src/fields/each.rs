//! Transforms that work on declared fields.

use super::{Declaration, Field, Fields, Frame, NewFrame};
use crate::{ALL, Emission, Output, Part, Record, Transform, VALUE};
use alloc::string::String;
use core::marker::PhantomData;

/// A transform of declared fields. `each!` makes a type that implements it the module.
pub trait Each: Sized {
    /// The fields that the transform reads and writes. A value that does not fit them fails its record without a call.
    type Value: Fields;

    /// The other parts of a record that are read.
    const FIELDS: u32 = ALL;

    /// Called once, with the stage's configuration as the text of a JSON object. An error refuses it.
    fn new(config: &str) -> Result<Self, String>;

    /// Called for every record that has a value. The fields of a timer are zero or empty.
    fn each(&mut self, value: &mut Self::Value, out: &mut EachOutput<Self::Value>);

    /// Called for every record whose value is null.
    fn tombstone(&mut self, _record: &Record, out: &mut Output) {
        out.keep();
    }
}

/// Takes the decisions about the record that is being processed. Each method that passes the record on takes the fields
/// that it must have.
pub struct EachOutput<'a, V> {
    /// The key, the headers and the timestamp. The value is in the broker's internal form.
    pub record: Record<'a>,
    output: &'a mut Output,
    frame: &'a mut NewFrame,
    value: PhantomData<V>,
}

impl<V: Fields> EachOutput<'_, V> {
    /// Passes the record on in its topic.
    #[inline(always)]
    pub fn keep(&mut self, value: &V) {
        self.emit(value, &Emission::default());
    }

    /// Passes the record on to another topic, where its key decides the partition.
    pub fn route(&mut self, value: &V, topic: &str) {
        self.emit(value, &Emission { topic, ..Default::default() });
    }

    /// Adds a record. Unless the emission has a value, it gets the input's value with these fields.
    #[inline(always)]
    pub fn emit(&mut self, value: &V, emission: &Emission) {
        match emission.value {
            Part::Inherit => {
                self.output.emit_frame(&Emission { value: Part::Bytes(self.frame.of(value)), ..*emission })
            }
            _ => self.output.emit(emission),
        }
    }

    /// Refuses the record with a code and a message for the producer. Call no other method for the record.
    pub fn reject(&mut self, code: u16, message: &str) {
        self.output.reject(code, message);
    }
}

/// The `Transform` that runs an `Each`. Tests use `Runner::<Typed<T>>`.
pub struct Typed<T: Each> {
    transform: T,
    value: T::Value, // reused for its allocations
    frame: NewFrame,
}

impl<T: Each> Transform for Typed<T> {
    const FIELDS: u32 = T::FIELDS | VALUE;

    fn new(config: &str) -> Result<Self, String> {
        Ok(Typed { transform: T::new(config)?, value: Field::empty(), frame: NewFrame::default() })
    }

    #[inline(always)]
    fn record(&mut self, r: &Record, output: &mut Output) {
        match r.value() {
            Some(frame) => self.value.read(Frame(frame), 0),
            None if r.is_timer() => self.value = Field::empty(),
            None => return self.transform.tombstone(r, output),
        }
        let mut out = EachOutput { record: *r, output, frame: &mut self.frame, value: PhantomData };
        self.transform.each(&mut self.value, &mut out);
    }

    fn declare() {
        declare_fields(&Declaration::of::<T::Value>());
    }
}

#[cfg(target_arch = "wasm32")]
fn declare_fields(declaration: &[u8]) {
    #[link(wasm_import_module = "wasmill_v1")]
    unsafe extern "C" {
        fn declare_fields(ptr: *const u8, len: u32);
    }
    unsafe { declare_fields(declaration.as_ptr(), declaration.len() as u32) } // the broker only reads it
}

#[cfg(not(target_arch = "wasm32"))]
fn declare_fields(_declaration: &[u8]) {}

/// Makes a type that implements `Each` the module: defines its exports.
#[macro_export]
macro_rules! each {
    ($t:ty) => {
        $crate::transform!($crate::fields::Typed<$t>);
    };
}
