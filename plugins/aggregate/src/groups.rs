//! Finds numbers that belong to another array element than the group does.

use json::{Field, Fields, Found, elements, members};

/// Checks records whose group may lie in an array. In `{"items":[{"sku":"a"},{"qty":5}]}`, the path `items.sku` has one
/// match, but the quantity is not that of group `a`.
pub struct Siblings {
    by: Fields,
    /// Whether a numeric field has the same first key as the group. Otherwise only a top-level array holds both.
    shared: bool,
}

impl Siblings {
    pub fn new(by: &Field, numeric: &[Field]) -> Self {
        let parents = |f: &Field| -> Vec<Vec<u8>> {
            let nested = [&f.path].into_iter().chain(&f.alternative).filter(|path| path.0.len() > 1);
            nested.map(|path| path.0[0].clone()).collect()
        };
        let shared = numeric.iter().flat_map(parents).any(|key| parents(by).contains(&key));
        Siblings { by: Fields::new(std::slice::from_ref(by)), shared }
    }

    /// Whether one of the `numbers` lies in an array that holds the group, but in another element.
    #[inline(always)]
    pub fn has_stray(&mut self, value: &[u8], numbers: &[Found]) -> bool {
        (self.shared || value.first() != Some(&b'{')) && self.search(value, numbers)
    }

    #[inline(never)]
    fn search(&mut self, value: &[u8], numbers: &[Found]) -> bool {
        if !json::contains(value, b"[") {
            return false;
        }
        let Ok(&[group]) = self.by.find(value) else { return false };
        let mut outer = 0..value.len();
        while outer.start < group.start {
            let (text, mut inner) = (&value[outer.clone()], group.start..group.end);
            let mut visit = |at: std::ops::Range<usize>| {
                let at = outer.start + at.start..outer.start + at.end;
                if at.contains(&group.start) {
                    inner = at;
                }
            };
            let is_array = members(text, |m| visit(m.value)).is_err() && elements(text, &mut visit).is_ok();
            if is_array && numbers.iter().any(|n| outer.contains(&n.start) && !inner.contains(&n.start)) {
                return true;
            }
            outer = inner;
        }
        false
    }
}
