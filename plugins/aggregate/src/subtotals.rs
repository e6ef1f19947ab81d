//! Further totals for the records in which a field has one of some values. Their columns follow those of the whole group,
//! so all kinds of windows store and merge them alike.

use crate::layout::Column;
use json::{Field, Kind, Settings, kind, plain_value, quote};
use wasmill::bytes::equal;

const MAX_VALUES: usize = 32;
const MAX_FIELDS: usize = 16;

/// The value that selects the records of one subtotal.
pub struct Value {
    /// As it is configured.
    json: Vec<u8>,
    plain: Vec<u8>,
    /// The plain form as a JSON string.
    pub name: Vec<u8>,
}

pub struct Subtotals {
    pub by: Field,
    pub values: Vec<Value>,
    /// Of each subtotal.
    pub fields: Vec<Column>,
    pub distinct: Vec<Column>,
}

impl Subtotals {
    pub fn new(s: &mut Settings) -> Result<Option<Self>, String> {
        let Some(mut s) = s.object("subtotals")? else {
            return Ok(None);
        };
        let (by, list) = (s.string("by")?, s.list("values")?);
        let (fields, distinct) = (Column::of_fields(&mut s, "fields")?, Column::of_fields(&mut s, "distinct")?);
        s.finish()?;
        let by = by.ok_or(r#""subtotals" needs "by", a field such as "status""#)?;
        // For the group, these words stand for parts of the record.
        if let word @ ("key" | "value") = &*by {
            return Err(only_fields("by", word));
        }
        if distinct.iter().any(|column| column.text == "value") {
            return Err(only_fields("distinct", "value"));
        }
        let by = Field::new(&by).map_err(|why| format!(r#""subtotals.by" has a mistake: {why}"#))?;
        if !(1..=MAX_VALUES).contains(&list.len()) {
            return Err(format!(r#""subtotals" needs 1 to {MAX_VALUES} "values""#));
        }
        if fields.len() > MAX_FIELDS {
            return Err(format!(r#""subtotals.fields" takes {MAX_FIELDS} fields"#));
        }
        let mut values = Vec::new();
        for json in list {
            values.push(Value::new(json, &values)?);
        }
        Ok(Some(Subtotals { by, values, fields, distinct }))
    }

    /// Returns the index of the subtotal for the JSON of a field.
    #[inline(always)]
    pub fn index_of(&self, json: &[u8]) -> Option<usize> {
        self.values.iter().position(|value| equal(&value.json, json)).or_else(|| self.index_of_any(json))
    }

    #[inline(never)]
    fn index_of_any(&self, json: &[u8]) -> Option<usize> {
        let plain = plain_value(json).0;
        self.values.iter().position(|value| equal(&value.plain, &plain))
    }

    /// The columns of all subtotals that stand for some configured ones. Their names are unique, but are not for results.
    pub fn expand<'a>(&'a self, columns: &'a [Column]) -> impl Iterator<Item = Column> + 'a {
        self.counts()
            .flat_map(move |count| columns.iter().map(move |c| Column::named([&count.name, &c.name[..]].concat())))
    }

    /// A column for the count of each subtotal.
    pub fn counts(&self) -> impl Iterator<Item = Column> + '_ {
        self.values.iter().map(|value| {
            let mut name = value.name.clone();
            quote(self.by.text.as_bytes(), &mut name);
            Column::named(name)
        })
    }
}

fn only_fields(setting: &str, word: &str) -> String {
    format!(r#""subtotals.{setting}" takes only fields of the value; for a field named {word}, write "value.{word}""#)
}

impl Value {
    fn new(json: &[u8], earlier: &[Value]) -> Result<Self, String> {
        let (plain, mut name) = (plain_value(json).0.into_owned(), Vec::new());
        let why = match kind(json) {
            _ if earlier.iter().any(|other| other.plain == plain) => "twice",
            Kind::String | Kind::Number | Kind::Bool => {
                quote(&plain, &mut name);
                return Ok(Value { json: json.into(), plain, name });
            }
            _ => "in place of a string, a number or a boolean",
        };
        Err(format!(r#""subtotals.values" has {} {why}"#, String::from_utf8_lossy(json)))
    }
}
