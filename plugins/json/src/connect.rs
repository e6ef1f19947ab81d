//! The JSON envelope of Kafka Connect.

use wasmill::json::{Invalid, members, text};

/// The members of an object that Connect's JsonConverter has written.
#[derive(Clone, Copy)]
pub struct Connect<'a> {
    pub schema: &'a [u8],
    pub payload: &'a [u8],
}

impl<'a> Connect<'a> {
    /// Returns `None` unless the object has exactly the envelope's two members. `other` gets any others, with their names.
    #[inline(always)]
    pub fn read(object: &'a [u8], mut other: impl FnMut(&[u8], &'a [u8])) -> Result<Option<Self>, Invalid> {
        let (mut count, mut schema, mut payload) = (0, None, None);
        members(object, |m| {
            count += 1;
            match &*text(&object[m.key]) {
                b"schema" => schema = Some(&object[m.value]),
                b"payload" => payload = Some(&object[m.value]),
                name => other(name, &object[m.value]),
            }
        })?;
        Ok(schema.zip(payload).filter(|_| count == 2).map(|(schema, payload)| Connect { schema, payload }))
    }

    /// The envelope of a key, which may be any bytes.
    pub fn of_key(key: &'a [u8]) -> Option<Self> {
        Self::read(key, |_, _| ()).ok().flatten()
    }
}
