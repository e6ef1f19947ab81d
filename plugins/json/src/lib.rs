//! What the plugins for JSON have in common: how they read their configuration, and name parts of records.

mod counters;
mod field;
mod fields;
mod identity;
mod invalid;
mod settings;

pub use counters::MatchCounters;
pub use field::Field;
pub use fields::Fields;
pub use identity::Identity;
pub use invalid::{OnInvalid, CODE as CODE_NOT_JSON};
pub use settings::Settings;
pub use wasmill::json::*;
