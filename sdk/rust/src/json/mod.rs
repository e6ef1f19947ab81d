//! Reads and writes parts of JSON texts without decoding them.
//!
//! ```
//! use wasmill::json::{quote, text, Path, Paths};
//!
//! let mut mail = Paths::new([&Path::new("user.mail").unwrap()]); // once, in Transform::new
//! let value = br#"{"id":1,"user":{"mail":"ann@x.org"}}"#;
//! let found = mail.find(value).unwrap()[0]; // an error: the value is not JSON
//! assert_eq!(text(&value[found.start..found.end]), &b"ann@x.org"[..]);
//!
//! let (mut masked, mut copy) = (Vec::new(), Vec::new());
//! quote(b"***", &mut masked);
//! mail.replace(value, &masked, &mut copy).unwrap();
//! assert_eq!(copy, br#"{"id":1,"user":{"mail":"***"}}"#);
//! ```
//!
//! What is JSON is what RFC 8259 says, nested at most 10,000 levels deep; the whole text is checked. Strings are bytes: that
//! they are UTF-8 is not checked, and they are compared and copied as they stand.

mod cache;
mod number;
mod paths;
mod scan;
mod shapes;
mod text;

pub use crate::bytes::contains;
pub use number::compare as compare_numbers;
pub use paths::{Found, Path, Paths};
pub use scan::{elements, is_number, kind, leaves, members, Invalid, Kind, Member};
pub use text::{quote, text, unquote};
