//! Renames fields of JSON values and preserves all other bytes.

use json::{Field, Fields, Found, OnInvalid, Path, Settings, quote};
use wasmill::{Output, Record, Transform};

const CODE_NAME_TAKEN: u16 = 2;

struct Rename {
    /// The fields to rename, then for each of them the sibling that has its new name.
    fields: Fields,
    /// The new names, quoted.
    names: Vec<Vec<u8>>,
    /// Whether several fields get the same name.
    names_repeat: bool,
    on_invalid: OnInvalid,
    members: Vec<Found>,
    value: Vec<u8>,
}

impl Transform for Rename {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (mut paths, plain) = s.path_pairs("fields")?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if paths.is_empty() {
            return Err(r#"give "fields", such as {"user.mail": "email"}"#.into());
        }
        let mut names = Vec::new();
        for (index, name) in plain.iter().enumerate() {
            let old = &paths[index];
            if old.text.rsplit_once('.').is_some_and(|(parent, _)| name.starts_with(&format!("{parent}."))) {
                return Err(format!("the new name {name:?} looks like a path; give only the last key"));
            }
            let sibling = |path: &Path| Path([&path.0[..path.0.len() - 1], &[name.clone().into_bytes()]].concat());
            let alternative = old.alternative.as_ref().map(sibling);
            paths.push(Field { text: name.clone(), path: sibling(&old.path), alternative });
            names.push(Vec::new());
            quote(name.as_bytes(), &mut names[index]);
        }
        let names_repeat = names.iter().enumerate().any(|(index, name)| names[..index].contains(name));
        let fields = Fields::new(&paths);
        Ok(Rename { fields, names, names_repeat, on_invalid, members: Vec::new(), value: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let Some(value) = r.value() else { return out.keep() };
        self.members.clear();
        match self.fields.find_all(value) {
            Ok(found) => self.members.extend(found.iter().filter(|f| f.key < f.start)), // not array elements
            Err(why) => return self.on_invalid.settle(why, out),
        }
        let found = &self.members;
        if (self.names_repeat || found.iter().any(|f| f.path >= self.names.len()))
            && let Some(name) = collision(value, found, &self.names)
        {
            let message = format!("an object would have the field {} twice", String::from_utf8_lossy(name));
            return self.on_invalid.refuse(CODE_NAME_TAKEN, &message, out);
        }
        self.value.clear();
        let mut done = 0;
        for f in found.iter().filter(|f| f.path < self.names.len()) {
            if f.key >= done {
                self.value.extend_from_slice(&value[done..f.key]);
                self.value.extend_from_slice(&self.names[f.path]);
                done = string_end(value, f.key);
            }
        }
        if done == 0 {
            return out.keep();
        }
        self.value.extend_from_slice(&value[done..]);
        out.keep_value(&self.value);
    }
}

/// Returns the position after the valid string that begins at `start`.
fn string_end(text: &[u8], start: usize) -> usize {
    let mut at = start + 1;
    while text[at] != b'"' {
        at += 1 + usize::from(text[at] == b'\\');
    }
    at + 1
}

/// Returns a name that two different members of one object would have. Most parsers would drop one of them.
#[inline(never)]
fn collision<'a>(text: &[u8], found: &[Found], names: &'a [Vec<u8>]) -> Option<&'a [u8]> {
    let (mut open, mut at, mut members) = (Vec::new(), 0, Vec::new());
    for matches in found.chunk_by(|a, b| a.key == b.key) {
        while at < matches[0].key {
            match text[at] {
                b'"' => at = string_end(text, at) - 1,
                b'{' => open.push(at),
                b'}' => drop(open.pop()),
                _ => (),
            }
            at += 1;
        }
        // A member that is renamed gives up its old name, so two fields can swap names.
        let path = matches.iter().map(|f| f.path).min()?;
        members.push((open.last().copied(), &names[path % names.len()][..], path));
    }
    members.sort_unstable();
    let collide = |pair: &&[(_, _, usize)]| (pair[0].0, pair[0].1) == (pair[1].0, pair[1].1) && pair[0].2 != pair[1].2;
    members.windows(2).find(collide).map(|pair| pair[0].1)
}

wasmill::transform!(Rename);
