//! Finds the key's fields in a JSON value, and replaces the members that a row sets.

use crate::Fault;
use json::{CODE_NOT_JSON, CODE_SEVERAL, Field, Fields, Invalid, Path, several_reason};
use std::ops::Range;
use wasmill::{NewValue, Output};

/// Searches each value once, for the key's fields and for the members that a row sets.
pub struct Scanner {
    key_fields: Vec<Field>,
    /// The key's fields, then the members.
    finder: Fields,
    needs_object: bool,

    // What the last scan found.
    key_places: Vec<Range<usize>>,
    /// Whole members, from name to value, in the order of the text. A repeated name has several.
    added: Vec<Range<usize>>,
}

impl Scanner {
    /// Returns `None` if there is nothing to search for.
    pub fn new(key_fields: &[Field], added: &[Vec<u8>]) -> Option<Self> {
        let members =
            added.iter().map(|name| Field { text: String::new(), path: Path(vec![name.clone()]), alternative: None });
        let all = Vec::from_iter(key_fields.iter().cloned().chain(members));
        (!all.is_empty()).then(|| Scanner {
            key_fields: key_fields.into(),
            finder: Fields::new(&all),
            needs_object: !added.is_empty(),
            key_places: vec![0..0; key_fields.len()],
            added: Vec::new(),
        })
    }

    /// A field of the key must match at most once. That includes repeated names, because parsers disagree on which
    /// counts, and a producer could use that to get past a deny list.
    #[inline(always)]
    pub fn scan(&mut self, value: Option<&[u8]>) -> Result<(), Fault> {
        self.key_places.fill(0..0);
        self.added.clear();
        let Some(value) = value else { return Ok(()) };
        let found = self.finder.find_all(value).map_err(not_json)?;
        if self.needs_object && value.trim_ascii_start().first() != Some(&b'{') {
            return Err(Fault(CODE_SEVERAL, "the value is not a JSON object, so no field can be added".into()));
        }
        let mut several = None;
        for f in found {
            match self.key_places.get_mut(f.path) {
                Some(place) if place.end == 0 => *place = f.start..f.end,
                Some(_) => several = Some(f.path),
                // If the key leads into a member that is an array, the elements are found after the member itself.
                None if self.added.last().is_some_and(|outer| f.start < outer.end) => (),
                None => self.added.push(f.key..f.end),
            }
        }
        if let Some(index) = several {
            return Err(Fault(CODE_SEVERAL, several_reason(&self.key_fields[index])));
        }
        // An array would be looked up as a whole, so its elements would pass a deny list.
        let array = self.key_places.iter().position(|place| value[place.clone()].first() == Some(&b'['));
        array.map_or(Ok(()), |index| Err(is_array(&self.key_fields[index])))
    }

    /// The place of each of the key's fields; empty for a missing field.
    #[inline(always)]
    pub fn key_places(&self) -> &[Range<usize>] {
        &self.key_places
    }

    /// Whether the value already has a member that a row sets.
    #[inline(always)]
    pub fn has_added(&self) -> bool {
        !self.added.is_empty()
    }

    /// Keeps the scanned object without the members that a row sets, and with `members` after its last one. All other
    /// bytes are unchanged.
    #[inline(always)]
    pub fn rewrite(&self, object: &[u8], members: &[u8], out: &mut Output) {
        let mut to = out.new_value();
        let done = if self.has_added() { self.remove_added(object, &mut to) } else { 0 };
        let brace = object.trim_ascii_end().len() - 1;
        let end = done + object[done..brace].trim_ascii_end().len();
        to.append(&object[done..end]);
        if !members.is_empty() && to.bytes().trim_ascii_end().last() != Some(&b'{') {
            to.append(b",");
        }
        to.append(members);
        to.append(&object[end..]);
        to.keep();
    }

    /// Copies the object up to the last of the added members, without them and their commas.
    /// Returns where the rest begins.
    #[inline(never)]
    fn remove_added(&self, object: &[u8], to: &mut NewValue) -> usize {
        let mut done = 0;
        for member in &self.added {
            to.append(&object[done..member.start]);
            done = member.end;
            if let [b',', rest @ ..] = object[done..].trim_ascii_start() {
                done = object.len() - rest.trim_ascii_start().len();
            } else if let [before @ .., b','] = to.bytes().trim_ascii_end() {
                to.truncate(before.len());
            }
        }
        done
    }
}

#[cold]
#[inline(never)]
pub fn not_json(why: Invalid) -> Fault {
    Fault(CODE_NOT_JSON, format!("the value is {why}"))
}

#[cold]
#[inline(never)]
fn is_array(field: &Field) -> Fault {
    Fault(CODE_SEVERAL, format!("{} is an array; split it first", field.text))
}
