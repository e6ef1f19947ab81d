//! Drops records that repeat an earlier record of their partition.

use json::{Identity, OnInvalid, Settings};
use sha2::{Digest, Sha256};
use wasmill::{state, Output, Record, Transform};

/// Longer identities are stored as their start and their hash, which is longer than any that is stored as it is.
const MAX_PLAIN: usize = 128;

struct Unique {
    identity: Identity,
    within: i64,
    on_invalid: OnInvalid,
    seen: Vec<u8>,
}

impl Transform for Unique {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let identity = Identity::new(&mut s)?;
        let within = s.duration("within")?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        let within =
            within.filter(|&ms| ms > 0).ok_or(r#""within" must say how long a record is remembered, such as "24h""#)?;
        Ok(Unique { identity, within, on_invalid, seen: Vec::new() })
    }

    fn fields(&self) -> u32 {
        self.identity.fields() | wasmill::VALUE
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let mut id = match self.identity.non_null(r) {
            Ok(Some(id)) => id,
            Ok(None) => return out.keep(),
            Err(why) => return self.on_invalid.settle(why, out),
        };
        if id.len() > MAX_PLAIN {
            id = [&id[..MAX_PLAIN], &Sha256::digest(&id)[..]].concat().into();
        }
        if r.value().is_none() {
            state::delete(&id); // after a tombstone, the next record with its key is not a duplicate
            out.keep();
        } else if !state::get_into(&id, &mut self.seen) {
            state::put_expiring(&id, b"", self.within);
            out.keep();
        }
    }
}

wasmill::transform!(Unique);
