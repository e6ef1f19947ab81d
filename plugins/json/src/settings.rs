//! Reads a plugin's configuration, such that whoever wrote it is told what is wrong with it.

use crate::Field;
use wasmill::json::{elements, kind, members, text, Kind};

/// The members of a JSON object. Each is asked for by name; `finish` refuses those that nobody asked for.
pub struct Settings<'a> {
    place: String, // where the object stands in the configuration: empty, or such as "routes[2]."
    members: Vec<(String, &'a [u8], bool)>,
    known: Vec<&'static str>,
}

fn string(value: &[u8]) -> String {
    String::from_utf8_lossy(&text(value)).into_owned()
}

impl<'a> Settings<'a> {
    pub fn new(config: &'a str) -> Result<Self, String> {
        Self::at(String::new(), config.as_bytes())
    }

    fn at(place: String, object: &'a [u8]) -> Result<Self, String> {
        let mut all = Vec::new();
        members(object, |m| all.push((string(&object[m.key]), &object[m.value], false)))
            .map_err(|e| format!("{} must be a JSON object: {e}", if place.is_empty() { "the configuration" } else { place.trim_end_matches('.') }))?;
        for (i, (key, ..)) in all.iter().enumerate() {
            if all[..i].iter().any(|(other, ..)| other == key) {
                return Err(format!("\"{place}{key}\" is there twice"));
            }
        }
        Ok(Settings { place, members: all, known: Vec::new() })
    }

    /// The value of a key as it stands; `None` when it is not there.
    pub fn raw(&mut self, key: &'static str) -> Option<&'a [u8]> {
        self.known.push(key);
        let (_, value, used) = self.members.iter_mut().find(|(name, ..)| name == key)?;
        *used = true;
        Some(value)
    }

    /// What an error says about a key.
    pub fn error(&self, key: &str, what: impl std::fmt::Display) -> String {
        format!("\"{}{key}\" {what}", self.place)
    }

    fn of_kind(&mut self, key: &'static str, wanted: Kind, name: &str) -> Result<Option<&'a [u8]>, String> {
        match self.raw(key) {
            Some(value) if kind(value) != wanted => {
                Err(self.error(key, format!("must be {name}, and is {}", String::from_utf8_lossy(value))))
            }
            value => Ok(value),
        }
    }

    pub fn string(&mut self, key: &'static str) -> Result<Option<String>, String> {
        Ok(self.of_kind(key, Kind::String, "a string")?.map(string))
    }

    pub fn bool(&mut self, key: &'static str) -> Result<Option<bool>, String> {
        Ok(self.of_kind(key, Kind::Bool, "true or false")?.map(|v| v == b"true"))
    }

    pub fn number(&mut self, key: &'static str) -> Result<Option<f64>, String> {
        let value = self.of_kind(key, Kind::Number, "a number")?;
        Ok(value.and_then(|v| std::str::from_utf8(v).ok()?.parse().ok()))
    }

    /// A whole number from 0 on.
    pub fn count(&mut self, key: &'static str) -> Result<Option<usize>, String> {
        let value = self.of_kind(key, Kind::Number, "a number")?.map(String::from_utf8_lossy);
        value.map(|v| v.parse().map_err(|_| self.error(key, format!("must be a whole number from 0 on, and is {v}")))).transpose()
    }

    /// A duration such as "90s" or "7d", in milliseconds.
    pub fn duration(&mut self, key: &'static str) -> Result<Option<i64>, String> {
        const UNITS: [(&str, i64); 5] = [("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)];
        let Some(text) = self.string(key)? else { return Ok(None) };
        let ms = UNITS.iter().find_map(|(unit, ms)| Some(i64::from(text.strip_suffix(unit)?.parse::<u32>().ok()?) * ms));
        ms.map(Some).ok_or_else(|| self.error(key, format!("is {text:?}; use a whole number and ms, s, m, h or d, such as \"90s\"")))
    }

    /// One of several words; the first when there is none.
    pub fn choice<T: Copy>(&mut self, key: &'static str, words: &[(&str, T)]) -> Result<T, String> {
        let Some(word) = self.string(key)? else { return Ok(words[0].1) };
        words.iter().find(|(w, _)| *w == word).map(|w| w.1).ok_or_else(|| {
            let all: Vec<_> = words.iter().map(|(w, _)| format!("{w:?}")).collect();
            self.error(key, format!("is {word:?}; it can be {}", all.join(", ")))
        })
    }

    /// The elements of an array, none when it is not there.
    pub fn list(&mut self, key: &'static str) -> Result<Vec<&'a [u8]>, String> {
        let mut all = Vec::new();
        if let Some(array) = self.of_kind(key, Kind::Array, "an array")? {
            elements(array, |at| all.push(&array[at])).map_err(|e| self.error(key, e))?;
        }
        Ok(all)
    }

    pub fn strings(&mut self, key: &'static str) -> Result<Vec<String>, String> {
        self.list(key)?
            .into_iter()
            .map(|v| match kind(v) {
                Kind::String => Ok(string(v)),
                _ => Err(self.error(key, format!("must hold strings, and has {}", String::from_utf8_lossy(v)))),
            })
            .collect()
    }

    /// Fields in an array of strings.
    pub fn paths(&mut self, key: &'static str) -> Result<Vec<Field>, String> {
        self.strings(key)?.iter().map(|s| Field::new(s).map_err(|e| self.error(key, format!("has a mistake: {e}")))).collect()
    }

    /// An object that maps fields to strings. Two spellings of one field are refused.
    pub fn path_pairs(&mut self, key: &'static str) -> Result<(Vec<Field>, Vec<String>), String> {
        let (mut fields, mut texts) = (Vec::<Field>::new(), Vec::new());
        for (path, value) in self.pairs(key)? {
            let field = Field::new(&path).map_err(|e| self.error(key, format!("has a mistake: {e}")))?;
            let usual = |f: &Field| f.alternative.clone().unwrap_or_else(|| f.path.clone());
            if fields.iter().any(|other| usual(other) == usual(&field)) {
                return Err(self.error(key, format!("has the field {path:?} twice")));
            }
            if kind(value) != Kind::String {
                return Err(self.error(key, format!("must hold strings, and has {}", String::from_utf8_lossy(value))));
            }
            fields.push(field);
            texts.push(string(value));
        }
        Ok((fields, texts))
    }

    /// An object with its own keys.
    pub fn object(&mut self, key: &'static str) -> Result<Option<Settings<'a>>, String> {
        self.of_kind(key, Kind::Object, "an object")?.map(|v| Settings::at(format!("{}{key}.", self.place), v)).transpose()
    }

    /// Objects in an array, each with its own keys.
    pub fn objects(&mut self, key: &'static str) -> Result<Vec<Settings<'a>>, String> {
        let list = self.list(key)?;
        list.into_iter().enumerate().map(|(i, v)| Settings::at(format!("{}{key}[{i}].", self.place), v)).collect()
    }

    /// The members of an object whose keys are the user's own.
    pub fn pairs(&mut self, key: &'static str) -> Result<Vec<(String, &'a [u8])>, String> {
        Ok(self.object(key)?.map_or_else(Vec::new, |object| object.members.into_iter().map(|m| (m.0, m.1)).collect()))
    }

    /// Refuses keys that nobody has asked for.
    pub fn finish(self) -> Result<(), String> {
        match self.members.iter().find(|(.., used)| !used) {
            None => Ok(()),
            Some((key, ..)) => {
                let known: Vec<_> = self.known.iter().map(|k| format!("{k:?}")).collect();
                Err(self.error(key, format!("is not known; there are {}", known.join(", "))))
            }
        }
    }
}
