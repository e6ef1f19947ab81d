//! The types that a declared field can have.

use super::{Declaration, Field, Frame, NewFrame};
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

/// Bytes, which JSON holds as Base64.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bytes(pub Vec<u8>);

/// A number with all its digits, such as `12.50`. The record has a number, or a string with one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Decimal(pub String);

/// Any value, as JSON text.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Json(pub String);

/// An RFC 3339 string. With `#[wasmill(unit = "ms")]`, the record can also have an integer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Time {
    /// Since 1970.
    pub seconds: i64,
    pub nanoseconds: u32,
    /// The offset of the time zone, east of UTC.
    pub offset_seconds: i32,
}

/// Identifies an element of an array in the input. A struct needs a field of this type if its elements are removed or
/// reordered, so that their undeclared members move with them. A new element has the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Origin(u64);

/// Implements `Field` for a type that is one word.
macro_rules! word {
    ($($t:ty: $declare:expr, $from:expr, $to:expr;)*) => {$(
        impl Field for $t {
            fn declare(declaration: &mut Declaration) {
                $declare(declaration)
            }

            fn empty() -> Self {
                Self::default()
            }

            #[inline(always)]
            fn read(&mut self, frame: Frame, at: usize) {
                *self = $from(frame.word(at));
            }

            #[inline(always)]
            fn write(&self, frame: &mut NewFrame, at: usize) {
                frame.set_word(at, $to(*self));
            }
        }
    )*};
}

fn kind(name: &str) -> impl Fn(&mut Declaration) + '_ {
    move |declaration| declaration.kind(name)
}

macro_rules! integers {
    ($($t:ty),*) => { word! { $($t: kind(stringify!($t)), |word| word as $t, |n| n as u64;)* } };
}

integers!(i8, i16, i32, i64, u8, u16, u32, u64);

word! {
    bool: kind("bool"), |word| word != 0, u64::from;
    f32: kind("f32"), |word| f64::from_bits(word) as f32, |n| f64::from(n).to_bits();
    f64: kind("f64"), f64::from_bits, f64::to_bits;
    Origin: Declaration::origin, Origin, |Origin(word)| word;
}

/// Implements `Field` for a type that is a range. The optional index selects its buffer.
macro_rules! range {
    ($($t:ty$([$index:tt])?: $kind:literal, $append:ident, $read:ident;)*) => {$(
        impl Field for $t {
            fn declare(declaration: &mut Declaration) {
                declaration.kind($kind)
            }

            fn empty() -> Self {
                Self::default()
            }

            #[inline(always)]
            fn read(&mut self, frame: Frame, at: usize) {
                self$(.$index)?.clear();
                self$(.$index)?.$append(frame.$read(at));
            }

            #[inline(always)]
            fn write(&self, frame: &mut NewFrame, at: usize) {
                frame.set_bytes(at, self$(.$index)?.as_ref());
            }
        }
    )*};
}

range! {
    String: "string", push_str, text;
    Decimal[0]: "decimal", push_str, text;
    Json[0]: "json", push_str, text;
    Bytes[0]: "bytes", extend_from_slice, bytes;
}

impl Field for Time {
    const SIZE: usize = 16;

    fn declare(declaration: &mut Declaration) {
        declaration.time()
    }

    fn empty() -> Self {
        Self::default()
    }

    #[inline(always)]
    fn read(&mut self, frame: Frame, at: usize) {
        let rest = frame.word(at + 8);
        *self = Time { seconds: frame.word(at) as i64, nanoseconds: rest as u32, offset_seconds: (rest >> 32) as i32 };
    }

    #[inline(always)]
    fn write(&self, frame: &mut NewFrame, at: usize) {
        frame.set_word(at, self.seconds as u64);
        frame.set_word(at + 8, (self.offset_seconds as u64) << 32 | u64::from(self.nanoseconds));
    }
}

impl<T: Field> Field for Option<T> {
    const SIZE: usize = 8 + T::SIZE;

    fn declare(declaration: &mut Declaration) {
        declaration.optional::<T>()
    }

    fn empty() -> Self {
        None
    }

    #[inline(always)]
    fn read(&mut self, frame: Frame, at: usize) {
        match frame.word(at) {
            0 => *self = None,
            _ => self.get_or_insert_with(T::empty).read(frame, at + 8),
        }
    }

    #[inline(always)]
    fn write(&self, frame: &mut NewFrame, at: usize) {
        if let Some(value) = self {
            frame.set_word(at, 1);
            value.write(frame, at + 8);
        }
    }
}

impl<T: Field> Field for Vec<T> {
    fn declare(declaration: &mut Declaration) {
        declaration.container::<T>("array")
    }

    fn empty() -> Self {
        Vec::new()
    }

    #[inline(always)]
    fn read(&mut self, frame: Frame, at: usize) {
        let (offset, count) = frame.range(at);
        self.resize_with(count, T::empty);
        for (i, element) in self.iter_mut().enumerate() {
            element.read(frame, offset + i * T::SIZE);
        }
    }

    #[inline(always)]
    fn write(&self, frame: &mut NewFrame, at: usize) {
        let offset = frame.add_elements(at, self.len(), T::SIZE);
        for (i, element) in self.iter().enumerate() {
            element.write(frame, offset + i * T::SIZE);
        }
    }
}

// A HashMap would write new members in a different order when the broker repeats a call.
impl<T: Field> Field for BTreeMap<String, T> {
    fn declare(declaration: &mut Declaration) {
        declaration.container::<T>("map")
    }

    fn empty() -> Self {
        Self::new()
    }

    fn read(&mut self, frame: Frame, at: usize) {
        let (offset, count) = frame.range(at);
        self.clear();
        for pair in (offset..).step_by(8 + T::SIZE).take(count) {
            self.entry(frame.text(pair).into()).or_insert_with(T::empty).read(frame, pair + 8);
        }
    }

    fn write(&self, frame: &mut NewFrame, at: usize) {
        let offset = frame.add_elements(at, self.len(), 8 + T::SIZE);
        for (pair, (key, value)) in (offset..).step_by(8 + T::SIZE).zip(self) {
            key.write(frame, pair);
            value.write(frame, pair + 8);
        }
    }
}
