//! Searches values for configured fields and chooses between the two readings of a path.

use crate::Field;
use wasmill::json::{Found, Invalid, Path, Paths};

/// The code of rejections for a path with several matches where one value is needed, the same in all plugins.
pub const CODE_SEVERAL: u16 = 2;

#[cold]
pub fn several_reason(field: &Field) -> String {
    format!("{} matches several fields; split the array first", field.text)
}

/// The index of the first field that has several matches.
#[inline(always)]
pub fn repeated(found: &[Found]) -> Option<usize> {
    let bits = found.iter().fold(0u64, |bits, f| bits | 1 << (f.path % 64));
    (bits.count_ones() as usize != found.len()).then(|| first_repeated(found))?
}

#[cold]
#[inline(never)]
fn first_repeated(found: &[Found]) -> Option<usize> {
    let mut seen = vec![false; found.iter().map(|f| f.path + 1).max()?];
    found.iter().map(|f| f.path).find(|&path| std::mem::replace(&mut seen[path], true))
}

/// Fields that are found in one pass. `Found::path` is the index of the field.
pub struct Fields {
    /// The preferred readings, then the alternatives, then the member "value" if an alternative has that root.
    paths: Paths,
    choice: Option<Box<Choice>>,
}

struct Choice {
    /// For each alternative, its field and whether its root is `value`.
    alternatives: Vec<(usize, bool)>,
    /// For each field, whether the preferred reading matched the current value.
    matched: Vec<bool>,
    chosen: Vec<Found>,
}

impl Fields {
    pub fn new(fields: &[Field]) -> Self {
        let envelope = Path(vec![b"value".into()]);
        let mut paths: Vec<_> = fields.iter().map(|f| &f.path).collect();
        let mut alternatives = Vec::new();
        for (index, field) in fields.iter().enumerate() {
            if let Some(alternative) = &field.alternative {
                paths.push(alternative);
                alternatives.push((index, field.path.0[0] == b"value" && field.path.0.len() > alternative.0.len()));
            }
        }
        paths.extend(alternatives.iter().any(|a| a.1).then_some(&envelope));
        let choice = Choice { alternatives, matched: vec![false; fields.len()], chosen: Vec::new() };
        Fields { paths: Paths::new(paths), choice: (!choice.alternatives.is_empty()).then(|| choice.into()) }
    }

    /// Finds fields to read. If the value has a container or null named "value", `value.a` refers only into that.
    #[inline(always)]
    pub fn find(&mut self, text: &[u8]) -> Result<&[Found], Invalid> {
        let found = self.paths.find(text)?;
        Ok(self.choice.as_mut().map_or(found, |choice| choice.choose(found, Some(text))))
    }

    /// Finds fields to hide, including repeated keys. Both readings of a path apply.
    #[inline(always)]
    pub fn find_all(&mut self, text: &[u8]) -> Result<&[Found], Invalid> {
        let found = self.paths.find_all(text)?;
        Ok(self.choice.as_mut().map_or(found, |choice| choice.choose(found, None)))
    }
}

impl Choice {
    /// `text` is given if only one reading of each path applies.
    #[inline(never)]
    fn choose(&mut self, found: &[Found], text: Option<&[u8]>) -> &[Found] {
        let (fields, mut enveloped) = (self.matched.len(), false);
        self.matched.fill(false);
        for f in found {
            if f.path < fields {
                self.matched[f.path] = text.is_some();
            } else if f.path == fields + self.alternatives.len() {
                enveloped |= text.is_some_and(|text| matches!(text[f.start], b'{' | b'[' | b'n'));
            }
        }
        self.chosen.clear();
        self.chosen.extend(found.iter().filter_map(|&f| {
            let Some(index) = f.path.checked_sub(fields) else { return Some(f) };
            let &(path, rooted) = self.alternatives.get(index)?;
            (!(self.matched[path] || rooted && enveloped)).then_some(Found { path, ..f })
        }));
        &self.chosen
    }
}
