//! Turns a row of the table into the members that are added to a value.

use crate::{CODE_ROW, Fault};
use json::{Field, Fields, Kind, Settings, elements, kind, members, quote, repeated, text};
use wasmill::table;

pub struct Join {
    /// The names of the top-level members that the row sets.
    added: Vec<Vec<u8>>,
    /// The quoted "into" and a colon. Empty if the chosen fields become top-level members.
    into: Vec<u8>,
    /// The chosen fields, each with its quoted name and a colon. Empty for the whole row.
    chosen: Vec<(Vec<u8>, Field)>,
    finder: Fields,
    /// Whether rows are text, not JSON.
    is_text: bool,
    row: Vec<u8>,
    members: Vec<u8>,
}

/// The members of an object, if it has any, their names differ, and their values are strings.
pub fn string_pairs(object: &[u8]) -> Option<Vec<(Vec<u8>, String)>> {
    let (mut pairs, mut valid) = (Vec::<(Vec<u8>, String)>::new(), true);
    members(object, |m| {
        let (name, value) = (text(&object[m.key]).into_owned(), &object[m.value]);
        valid &= kind(value) == Kind::String && pairs.iter().all(|(other, _)| *other != name);
        pairs.push((name, String::from_utf8_lossy(&text(value)).into_owned()));
    })
    .ok()?;
    (valid && !pairs.is_empty()).then_some(pairs)
}

/// The keys of a path without its root and brackets.
fn keys(field: &Field) -> &[Vec<u8>] {
    &field.alternative.as_ref().unwrap_or(&field.path).0
}

fn label(name: &[u8]) -> Vec<u8> {
    let mut label = Vec::new();
    quote(name, &mut label);
    label.push(b':');
    label
}

/// Reads "fields": a list of paths, each named by its last key, or an object that maps names to paths.
fn chosen_fields(setting: &[u8]) -> Result<Vec<(Vec<u8>, Field)>, String> {
    const USAGE: &str =
        r#"must be a list of fields, such as ["name"], or map names to fields, such as {"city": "address.city"}"#;
    let parse = |path: &str| Field::new(path).map_err(|e| format!("has a mistake: {e}"));
    if kind(setting) == Kind::Object {
        return string_pairs(setting).ok_or(USAGE)?.into_iter().map(|(name, path)| Ok((name, parse(&path)?))).collect();
    }
    let mut paths = Vec::new();
    if elements(setting, |at| paths.push(&setting[at])).is_err() || paths.is_empty() {
        return Err(USAGE.into());
    }
    let mut chosen = Vec::<(Vec<u8>, Field)>::new();
    for path in paths {
        if kind(path) != Kind::String {
            return Err(USAGE.into());
        }
        let field = parse(&String::from_utf8_lossy(&text(path)))?;
        let name = keys(&field).last().cloned().unwrap_or_default();
        if chosen.iter().any(|(other, _)| *other == name) {
            return Err(format!(
                "has two fields named {:?}; use an object to rename them",
                String::from_utf8_lossy(&name)
            ));
        }
        chosen.push((name, field));
    }
    Ok(chosen)
}

fn member_name(into: &str) -> Result<Vec<u8>, String> {
    match keys(&Field::new(into).map_err(|e| format!("has a mistake: {e}"))?) {
        [name] => Ok(name.clone()),
        _ => Err(format!("is {into:?}, but must be a top-level field; write ['a.b'] for a name with a dot")),
    }
}

impl Join {
    /// Reads "into", "fields" and "rows". Returns `None` if nothing is added.
    pub fn new(s: &mut Settings) -> Result<Option<Self>, String> {
        let into = s.string("into")?.as_deref().map(member_name).transpose().map_err(|why| s.error("into", why))?;
        let chosen = s.raw("fields").map_or(Ok(Vec::new()), chosen_fields).map_err(|why| s.error("fields", why))?;
        let is_text = s.choice("rows", &[("json", false), ("text", true)])?;
        if is_text && !chosen.is_empty() {
            return Err(r#""fields" needs JSON rows; remove "rows""#.into());
        }
        let added =
            into.clone().map_or_else(|| chosen.iter().map(|(name, _)| name.clone()).collect(), |name| vec![name]);
        Ok((!added.is_empty()).then(|| Join {
            added,
            into: into.as_deref().map(label).unwrap_or_default(),
            finder: Fields::new(&Vec::from_iter(chosen.iter().map(|(_, field)| field.clone()))),
            chosen: chosen.into_iter().map(|(name, field)| (label(&name), field)).collect(),
            is_text,
            row: Vec::new(),
            members: Vec::new(),
        }))
    }

    pub fn added(&self) -> &[Vec<u8>] {
        &self.added
    }

    /// Reads the row with a key, and reports whether there is one.
    #[inline(always)]
    pub fn load(&mut self, table: &str, key: &[u8]) -> bool {
        table::get_into(table, key, &mut self.row)
    }

    /// The members for the loaded row, with commas between them. The row is checked, because it could otherwise add
    /// members of its own or break the value.
    #[inline(always)]
    pub fn members(&mut self) -> Result<&[u8], Fault> {
        let (row, to) = (&self.row[..], &mut self.members);
        to.clear();
        to.extend_from_slice(&self.into);
        if self.is_text {
            std::str::from_utf8(row).map_err(|_| fault("is not UTF-8 text"))?;
            quote(row, to);
            return Ok(to);
        }
        let found =
            self.finder.find(row).map_err(|_| fault(r#"is not valid JSON; for plain text, set "rows" to "text""#))?;
        if self.chosen.is_empty() {
            to.extend_from_slice(row.trim_ascii());
            return Ok(to);
        }
        if kind(row.trim_ascii_start()) != Kind::Object {
            return Err(fault(r#"is not a JSON object, so it has no "fields""#));
        }
        if let Some(index) = repeated(found) {
            return Err(fault(&format!("has several fields that match {}", self.chosen[index].1.text)));
        }
        let nested = !self.into.is_empty();
        to.extend(nested.then_some(b'{'));
        let start = to.len();
        for (index, (label, _)) in self.chosen.iter().enumerate() {
            if let Some(f) = found.iter().find(|f| f.path == index) {
                to.extend((to.len() > start).then_some(b','));
                to.extend_from_slice(label);
                to.extend_from_slice(&row[f.start..f.end]);
            }
        }
        to.extend(nested.then_some(b'}'));
        Ok(to)
    }
}

#[cold]
#[inline(never)]
fn fault(why: &str) -> Fault {
    Fault(CODE_ROW, format!("the table's row {why}"))
}
