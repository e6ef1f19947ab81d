//! Sets a member of JSON objects.

use json::{Field, Fields, Found, Path, Unusable, quote};
use std::ops::Range;
use wasmill::Output;

/// The member to set, and the field to look up, if any. One pass finds both.
pub struct Member {
    /// A comma, the quoted name and a colon.
    prefix: Vec<u8>,
    fields: Fields,
}

/// The index of the member among the fields.
const MEMBER: usize = 0;

/// What one pass has found in a value.
#[derive(Default)]
pub struct Places {
    pub member: Option<Range<usize>>,
    pub lookup: Option<Range<usize>>,
}

impl Member {
    pub fn new(name: String, lookup: Option<Field>) -> Self {
        let mut prefix = vec![b','];
        quote(name.as_bytes(), &mut prefix);
        prefix.push(b':');
        let member = Field { path: Path(vec![name.clone().into()]), text: name, alternative: None };
        Member { prefix, fields: Fields::new(&Vec::from_iter([member].into_iter().chain(lookup))) }
    }

    #[inline(always)]
    pub fn find(&mut self, value: &[u8]) -> Result<Places, Unusable> {
        let mut places = Places::default();
        for &Found { path, start, end, .. } in self.fields.find(value)? {
            if path == MEMBER {
                // If the lookup leads into an array in the member, the elements are found after the array itself.
                places.member.get_or_insert(start..end);
            } else if places.lookup.replace(start..end).is_some() {
                return Err(Unusable::Several);
            }
        }
        Ok(places)
    }

    /// Keeps the record with `new` in the place of the `old` member's value, or as the last member. A valid value
    /// that is not an object is kept unchanged.
    #[inline(always)]
    pub fn set(&self, value: &[u8], old: Option<Range<usize>>, new: &[u8], out: &mut Output) {
        let [open @ .., b'}'] = value.trim_ascii_end() else { return out.keep() };
        let (place, prefix) = match (old, open.trim_ascii_end()) {
            (Some(old), _) => (old, &[][..]),
            (None, empty @ [.., b'{']) => (empty.len()..empty.len(), &self.prefix[1..]),
            (None, members) => (members.len()..members.len(), &self.prefix[..]),
        };
        let mut to = out.new_value();
        to.append(&value[..place.start]);
        to.append(prefix);
        to.append(new);
        to.append(&value[place.end..]);
        to.keep();
    }
}
