//! The JSON text that tells the broker about the fields.

use super::{Field, Fields};
use crate::json::quote;
use alloc::vec::Vec;

/// A declaration that is being written. Each method adds keys to the current type.
#[derive(Default)]
pub struct Declaration {
    json: Vec<u8>,
    optional: bool,
    omit: bool,
    unit: &'static str,
}

impl Declaration {
    /// The declaration of a struct.
    pub fn of<T: Fields>() -> Vec<u8> {
        let mut declaration = Declaration::default();
        declaration.push("{");
        declaration.members::<T>();
        declaration.push("}");
        declaration.json
    }

    /// Adds a field to the current struct. `unit` is empty, or applies to the times in the field.
    pub fn member<T: Field>(&mut self, name: &str, omit: bool, unit: &'static str) {
        self.push(if self.json.ends_with(b"[") { "{\"name\":" } else { ",{\"name\":" });
        quote(name.as_bytes(), &mut self.json);
        self.push(",");
        (self.omit, self.unit) = (omit, unit);
        T::declare(self);
        self.push("}");
    }

    pub fn object<T: Fields>(&mut self) {
        self.kind("object");
        self.push(",");
        self.members::<T>();
    }

    /// The type by its name in the specification. As in serde, a value is required unless it is an `Option`.
    pub(super) fn kind(&mut self, kind: &str) {
        self.push("\"type\":");
        quote(kind.as_bytes(), &mut self.json);
        self.push(match (self.optional, self.omit) {
            (true, true) => ",\"optional\":true,\"omit\":true",
            (true, false) => ",\"optional\":true",
            (false, _) => ",\"required\":true",
        });
        (self.optional, self.omit) = (false, false);
    }

    pub(super) fn optional<T: Field>(&mut self) {
        assert!(!self.optional, "a declared field cannot be an Option of an Option");
        self.optional = true;
        T::declare(self);
    }

    pub(super) fn container<T: Field>(&mut self, kind: &str) {
        self.kind(kind);
        self.push(",\"of\":{");
        T::declare(self);
        self.push("}");
    }

    pub(super) fn time(&mut self) {
        self.kind("time");
        if !self.unit.is_empty() {
            self.push(",\"unit\":");
            quote(self.unit.as_bytes(), &mut self.json);
        }
    }

    /// Replaces the current member with an origin, which has no name.
    pub(super) fn origin(&mut self) {
        let start = self.json.windows(2).rposition(|pair| pair == b"{\"").unwrap_or(0);
        self.json.truncate(start);
        self.push("{\"type\":\"origin\"");
    }

    fn members<T: Fields>(&mut self) {
        self.push("\"fields\":[");
        T::declare_members(self);
        self.push("]");
    }

    fn push(&mut self, text: &str) {
        self.json.extend_from_slice(text.as_bytes());
    }
}
