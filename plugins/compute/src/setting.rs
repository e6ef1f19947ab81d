//! Reads the expressions of the configuration.

use expr::{CODE_FAULT, Expression, Scope};
use json::{Invalid, Kind, Settings, kind, text};

pub const CODE_MISSING: u16 = 3;

/// An expression and its place in the configuration, such as `set.total`.
pub struct Setting {
    name: String,
    pub expression: Expression,
}

/// Why a record has no result. It never quotes the record.
pub enum Refusal {
    Invalid(Invalid),
    Reason(u16, String),
}

impl Setting {
    /// A JSON number, boolean or null is the expression of that spelling.
    pub fn new(name: String, json: &[u8], scope: &mut Scope) -> Result<Self, String> {
        if matches!(kind(json), Kind::Array | Kind::Object) {
            return Err(format!("\"{name}\" must be an expression in a string, such as \"value.price * 2\""));
        }
        match scope.add(&String::from_utf8_lossy(&text(json))) {
            Ok(expression) => Ok(Setting { name, expression }),
            Err(why) => Err(format!("\"{name}\": {why}")),
        }
    }

    /// For a result that is required.
    pub fn not_null(name: String, json: &[u8], scope: &mut Scope) -> Result<Self, String> {
        if kind(json) == Kind::Null {
            return Err(format!("\"{name}\" cannot be null"));
        }
        Self::new(name, json, scope)
    }

    /// Reads an object that maps names to expressions.
    pub fn map(s: &mut Settings, key: &'static str, scope: &mut Scope) -> Result<Vec<(String, Self)>, String> {
        let named = |(name, json)| Self::new(format!("{key}.{name}"), json, scope).map(|setting| (name, setting));
        s.pairs(key)?.into_iter().map(named).collect()
    }

    #[cold]
    #[inline(never)]
    pub fn fault(&self, why: &str) -> Refusal {
        Refusal::Reason(CODE_FAULT, format!("{}: {why}", self.name))
    }

    #[cold]
    #[inline(never)]
    pub fn missing(&self) -> Refusal {
        Refusal::Reason(CODE_MISSING, format!("{}: the result is null, or a field is missing", self.name))
    }

    /// Returns a result that must not be null.
    #[inline(always)]
    pub fn required<T>(&self, result: Result<Option<T>, &str>) -> Result<T, Refusal> {
        result.map_err(|why| self.fault(why))?.ok_or_else(|| self.missing())
    }
}
