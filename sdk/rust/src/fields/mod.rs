//! Declared fields. The broker decodes the fields of a struct from each value, and writes their changes back. All other
//! bytes of the value stay as they are.
//!
//! ```
//! use wasmill::{Each, EachOutput, Fields};
//!
//! #[derive(Fields)]
//! struct User {
//!     email: Option<String>,
//! }
//!
//! struct Lowercase;
//!
//! impl Each for Lowercase {
//!     type Value = User;
//!
//!     fn new(_config: &str) -> Result<Self, String> {
//!         Ok(Lowercase)
//!     }
//!
//!     fn each(&mut self, user: &mut User, out: &mut EachOutput<User>) {
//!         user.email.iter_mut().for_each(|email| email.make_ascii_lowercase());
//!         out.keep(user);
//!     }
//! }
//!
//! wasmill::each!(Lowercase);
//! ```

mod declaration;
mod each;
mod frame;
mod types;

pub use declaration::Declaration;
pub use each::{Each, EachOutput, Typed};
pub use frame::{Frame, NewFrame};
pub use types::{Bytes, Decimal, Json, Origin, Time};

/// The type of a declared field. It has a slot in a typed frame of `sdk/spec/fields-v1.md`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a declared field",
    note = "use bool, a number of a fixed size, String, Option, Vec, BTreeMap<String, _>, a type of wasmill::fields, \
            or a struct with #[derive(wasmill::Fields)]"
)]
pub trait Field: Sized {
    /// The bytes of the slot.
    const SIZE: usize = 8;

    /// Declares the type of the slot.
    fn declare(declaration: &mut Declaration);

    /// The value of a slot of zeros.
    fn empty() -> Self;

    /// Replaces the value with the slot at an offset. It keeps its allocations for reuse.
    fn read(&mut self, frame: Frame, at: usize);

    /// Fills the slot at an offset, which holds zeros.
    fn write(&self, frame: &mut NewFrame, at: usize);
}

/// A struct of declared fields. Derive it.
pub trait Fields: Field {
    fn declare_members(declaration: &mut Declaration);
}
