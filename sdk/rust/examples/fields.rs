//! Changes a field of each type, for the test of declared fields. The key selects what becomes of the record.

use std::collections::BTreeMap;
use wasmill::fields::{Bytes, Decimal, Json, Origin, Time};
use wasmill::{Each, EachOutput, Emission, Fields, Part};

#[derive(Fields)]
#[wasmill(rename_all = "camelCase")]
pub struct All {
    /// A comment, with a comma.
    pub is_new: bool,
    pub(crate) id: u64,
    r#type: i8,
    #[wasmill(rename = "the ratio")]
    ratio: f32,
    text: std::string::String,
    price: Decimal,
    raw: Json,
    data: Bytes,
    #[wasmill(unit = "ms")]
    times: Vec<Time>,
    counts: BTreeMap<String, Vec<Option<i32>>>,
    nulled: Option<u8>,
    #[wasmill(omit)]
    removed: Option<u8>,
    added: Option<Item>,
    items: Vec<Item>,
}

#[derive(Fields)]
struct Item {
    origin: Origin,
    n: i64,
}

struct Change;

impl Each for Change {
    type Value = All;

    fn new(_config: &str) -> Result<Self, String> {
        Ok(Change)
    }

    fn each(&mut self, v: &mut All, out: &mut EachOutput<All>) {
        if out.record.key() == Some(b"keep") {
            return out.keep(v);
        }
        (v.is_new, v.id, v.r#type, v.ratio) = (!v.is_new, v.id + 1, v.r#type - 1, v.ratio / 2.0);
        v.text = v.text.to_uppercase();
        v.price.0.push('1');
        v.raw.0 = format!("[{}]", v.raw.0);
        v.data.0.reverse();
        v.times.iter_mut().for_each(|time| time.seconds += 60);
        v.counts.insert("new".into(), vec![None, Some(-1)]);
        v.added = Some(Item { origin: Origin::default(), n: 0 });
        (v.nulled, v.removed) = (None, None);
        v.items.retain(|item| item.n > 0);
        v.items.sort_by_key(|item| item.n);
        out.route(v, "other");
        out.emit(v, &Emission { value: Part::Bytes(b"whole"), ..Default::default() });
    }
}

wasmill::each!(Change);
