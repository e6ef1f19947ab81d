//! What becomes of records whose value is not JSON.

use crate::Settings;
use wasmill::json::Invalid;
use wasmill::Output;

/// The code of rejections for values that are not JSON, the same in all plugins.
pub const CODE: u16 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnInvalid {
    Reject,
    Drop,
    Keep,
}

impl OnInvalid {
    /// Reads "on_invalid", which is "reject" when nothing is said.
    pub fn new(settings: &mut Settings) -> Result<Self, String> {
        Self::named(settings, "on_invalid")
    }

    /// Reads the same choice from another setting.
    pub fn named(settings: &mut Settings, key: &'static str) -> Result<Self, String> {
        settings.choice(key, &[("reject", Self::Reject), ("drop", Self::Drop), ("keep", Self::Keep)])
    }

    pub fn settle(self, why: Invalid, out: &mut Output) {
        let message = if self == Self::Reject { format!("the value is {why}") } else { String::new() };
        self.refuse(CODE, &message, out);
    }

    /// Applies the policy to a value that the plugin cannot use.
    #[inline(never)]
    pub fn refuse(self, code: u16, message: &str, out: &mut Output) {
        match self {
            Self::Reject => out.reject(code, message),
            Self::Drop => (),
            Self::Keep => out.keep(),
        }
    }
}
