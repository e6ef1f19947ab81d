//! Compiles each regular expression once.

use pattern::Pattern;
use std::cell::RefCell;
use wasmill::bytes::equal;

/// Patterns can come from records, so the cache is bounded.
const MAX_PATTERNS: usize = 64;
const MAX_BYTES: usize = 8 << 20;

thread_local! {
    static PATTERNS: RefCell<Vec<(Vec<u8>, Box<Pattern>)>> = const { RefCell::new(Vec::new()) };
}

pub fn is_match(text: &[u8], pattern: &[u8]) -> Result<bool, String> {
    PATTERNS.with_borrow_mut(|patterns| {
        if let Some((_, known)) = patterns.iter().find(|known| equal(&known.0, pattern)) {
            return Ok(known.is_match(text));
        }
        if patterns.len() == MAX_PATTERNS || patterns.iter().map(|known| known.1.bytes()).sum::<usize>() > MAX_BYTES {
            patterns.clear();
        }
        let new = Pattern::new(&String::from_utf8_lossy(pattern))?;
        let found = new.is_match(text);
        patterns.push((pattern.into(), new));
        Ok(found)
    })
}
