//! What the plugins for JSON have in common: how they read their configuration, and name parts of records.

mod append;
mod binary;
mod cache;
mod compact;
#[cfg(target_arch = "wasm32")]
mod compare;
mod connect;
mod counters;
pub mod digits;
mod field;
mod fields;
mod identity;
mod invalid;
mod key;
mod key_value;
mod number;
mod plain;
mod settings;

pub use append::{append, append_range, append_start, assign};
pub use binary::{binary_reason, is_binary, is_framed};
pub use cache::{Cache, Missing};
pub use compact::compact;
pub use connect::Connect;
pub use counters::MatchCounters;
pub use field::Field;
pub use fields::{repeated, several_reason, Fields, CODE_SEVERAL};
pub use identity::{Identity, Unusable};
pub use invalid::{OnInvalid, CODE as CODE_NOT_JSON};
pub use key::append_key_part;
pub use key_value::{is_plain_key, key_value};
pub use number::{plain_text, respelled, Spelled, Spelling};
pub use plain::{plain_value, respelled_value};
pub use settings::Settings;
pub use wasmill::json::*;
