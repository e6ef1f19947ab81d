//! Keeps a part of the records, and drops the others.

use json::{Identity, OnInvalid, Settings};
use wasmill::{Output, Record, Transform};

struct Sample {
    identity: Identity,
    below: u64, // records whose hash is lower are kept
    on_invalid: OnInvalid,
    sequence: i64, // counts records that have neither a sampling key nor an offset
}

impl Transform for Sample {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let percent = s.number("percent")?;
        let identity = Identity::new(&mut s)?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        match percent {
            Some(percent) if (0.0..=100.0).contains(&percent) => {
                Ok(Sample { identity, below: (percent / 100.0 * u64::MAX as f64) as u64, on_invalid, sequence: 0 })
            }
            _ => Err(r#""percent" must be a number from 0 to 100: how many of the records are kept"#.into()),
        }
    }

    fn fields(&self) -> u32 {
        self.identity.fields()
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let rank = match self.identity.compared(r) {
            Err(why) => return self.identity.refuse(why, self.on_invalid, out),
            Ok(Some(part)) => hash(&part),
            Ok(None) => self.rank_without_key(r),
        };
        if rank <= self.below {
            out.keep();
        }
    }
}

impl Sample {
    /// Samples a record individually. A stored record is ranked by its offset, so that every read of a view returns the
    /// same sample. A tombstone is always kept, as its key may have been sampled.
    #[inline(never)]
    fn rank_without_key(&mut self, r: &Record) -> u64 {
        if !matches!(self.identity, Identity::Key) && r.value().is_none() {
            return 0;
        }
        let position = match r.offset() {
            Some(offset) => [offset, r.batch.partition().into()],
            None => {
                self.sequence += 1;
                [self.sequence, r.batch.base_timestamp()]
            }
        };
        hash(position.map(i64::to_le_bytes).as_flattened())
    }
}

/// FNV-1a, whose high bits are mixed once more: they decide.
fn hash(text: &[u8]) -> u64 {
    let h = text.iter().fold(0xcbf2_9ce4_8422_2325_u64, |h, &c| (h ^ u64::from(c)).wrapping_mul(0x0100_0000_01b3));
    let h = (h ^ h >> 33).wrapping_mul(0xff51_afd7_ed55_8ccd);
    (h ^ h >> 33).wrapping_mul(0xc4ce_b9fe_1a85_ec53)
}

wasmill::transform!(Sample);
