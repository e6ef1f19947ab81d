//! Tests the keyword `pattern` on the text of a value, which boon would have to decode and copy first.

use pattern::{Pattern, is_ascii};
use std::cell::OnceCell;

/// It is compiled at its first use, because boon has already compiled it once during initialization.
pub struct LazyPattern {
    text: String,
    compiled: OnceCell<Option<Box<Pattern>>>,
    /// It may have white space or word boundaries, which for boon include characters beyond ASCII.
    ascii_only: bool,
}

impl LazyPattern {
    pub fn new(text: &str) -> Self {
        let ascii_only = text.as_bytes().windows(2).any(|pair| pair[0] == b'\\' && b"sSbB<>".contains(&pair[1]));
        LazyPattern { text: text.into(), compiled: OnceCell::new(), ascii_only }
    }

    /// Returns `None` if boon could decide otherwise.
    pub fn is_match(&self, text: &[u8]) -> Option<bool> {
        let pattern = self.compiled.get_or_init(|| Pattern::new(&self.text).ok()).as_ref()?;
        (!self.ascii_only || is_ascii(text)).then(|| pattern.is_match(text))
    }
}
