//! Turns the ASCII letters of values to upper case and notes the length in a header.
//! Empty values are rejected.

use std::fmt::Write;
use wasmill::{Emission, Output, Part, Record, Transform};

/// The buffers are reused, as allocations are slow in a guest.
#[derive(Default)]
struct Upper {
    value: Vec<u8>,
    length: String,
}

impl Transform for Upper {
    const FIELDS: u32 = wasmill::VALUE | wasmill::HEADERS;

    fn new(_config: &str) -> Result<Self, String> {
        Ok(Upper::default())
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let value = r.value().unwrap_or_default();
        if value.is_empty() {
            return out.reject(1, "the value is empty");
        }
        self.value.clear();
        self.value.extend(value.iter().map(u8::to_ascii_uppercase));
        self.length.clear();
        write!(self.length, "{}", value.len()).expect("a string takes any text");
        let length = [(&b"length"[..], Some(self.length.as_bytes()))];
        let headers: &[_] = match r.headers().next() {
            None => &length,
            Some(_) => &r.headers().chain(length).collect::<Vec<_>>(),
        };
        out.emit(&Emission { value: Part::Bytes(&self.value), headers: Some(headers), ..Default::default() });
    }
}

wasmill::transform!(Upper);
