//! Compiles a schema into rules that can be checked while a value is read.
//!
//! A subschema becomes a rule only if all of its keywords are known here. Any other subschema is left to boon.

use crate::patterns::LazyPattern;
use boon::SchemaIndex;
use serde_json::{Map, Value};
use std::collections::HashMap;
use std::rc::Rc;

// The JSON Schema types, as bits of `Rule::types`.
pub const NULL: u8 = 1;
pub const BOOLEAN: u8 = 2;
pub const INTEGER: u8 = 4;
pub const FRACTION: u8 = 8;
pub const STRING: u8 = 16;
pub const ARRAY: u8 = 32;
pub const OBJECT: u8 = 64;

/// The index of the rule that every value satisfies.
pub const ANY: usize = 0;

/// Subschemas that are reached through more subschemas and references than this are left to boon.
const MAX_DEPTH: usize = 64;

/// The constraints on one value. Other rules are referred to by their index.
pub struct Rule {
    pub types: u8,
    /// Set if the value's text must be examined: by `range`, `length`, `pattern`, `choices` or `library`.
    pub examine: bool,
    /// The inclusive bounds of a number.
    pub range: Option<(f64, f64)>,
    /// The inclusive bounds of the number of characters of a string.
    pub length: Option<(usize, usize)>,
    /// With the subschema, for the strings on which only boon can decide.
    pub pattern: Option<(Rc<LazyPattern>, SchemaIndex)>,
    /// The allowed values, as JSON texts.
    pub choices: Option<Vec<Vec<u8>>>,
    /// The subschema against which boon validates the value.
    pub library: Option<SchemaIndex>,
    /// Sorted by the length of the name, then by the name.
    pub properties: Vec<Property>,
    /// The union of the properties' `required` bits.
    pub required: u64,
    pub other_properties: usize,
    pub items: usize,
    /// The inclusive bounds of the length of an array.
    pub item_count: (usize, usize),
}

pub struct Property {
    pub name: Vec<u8>,
    pub rule: usize,
    /// A bit of its own, or 0 for an optional property.
    pub required: u64,
}

impl Rule {
    fn any() -> Self {
        Rule {
            types: u8::MAX,
            examine: false,
            range: None,
            length: None,
            pattern: None,
            choices: None,
            library: None,
            properties: Vec::new(),
            required: 0,
            other_properties: ANY,
            items: ANY,
            item_count: (0, usize::MAX),
        }
    }
}

/// The rules of a schema.
pub struct Rules {
    pub all: Vec<Rule>,
    pub root: usize,
}

impl Rules {
    /// Compiles a schema that boon has accepted. `library` compiles the subschema at a URL fragment with boon. Returns
    /// `None` if only boon can evaluate the schema.
    pub fn new(schema: &Value, formats: bool, library: &mut dyn FnMut(&str) -> Option<SchemaIndex>) -> Option<Self> {
        if uses_dynamic_scope(schema) {
            return None;
        }
        let recent = |url: &Value| url == "https://json-schema.org/draft/2020-12/schema";
        let ignore_formats = !formats && schema.get("$schema").is_none_or(recent);
        let mut builder = Builder {
            schema,
            ignore_formats,
            library,
            all: vec![Rule::any()],
            known: HashMap::new(),
            patterns: HashMap::new(),
        };
        let root = builder.subschema(schema, String::new(), 0)?;
        builder.all[root].library.is_none().then_some(Rules { all: builder.all, root })
    }
}

/// Whether the meaning of a subschema can depend on the path by which it is reached.
fn uses_dynamic_scope(schema: &Value) -> bool {
    let dynamic = |key: &str| key.starts_with("$dynamic") || key.starts_with("$recursive");
    match schema {
        Value::Array(list) => list.iter().any(uses_dynamic_scope),
        Value::Object(members) => members.iter().any(|(key, value)| dynamic(key) || uses_dynamic_scope(value)),
        _ => false,
    }
}

struct Builder<'a> {
    schema: &'a Value,
    ignore_formats: bool,
    library: &'a mut dyn FnMut(&str) -> Option<SchemaIndex>,
    all: Vec<Rule>,
    /// The rule for each URL fragment, including unfinished rules, to which recursive schemas refer.
    known: HashMap<String, usize>,
    patterns: HashMap<String, Rc<LazyPattern>>,
}

impl<'a> Builder<'a> {
    /// Returns the index of the rule for the subschema at a URL fragment.
    fn subschema(&mut self, schema: &Value, fragment: String, depth: usize) -> Option<usize> {
        if let Some(&index) = self.known.get(&fragment) {
            return Some(index);
        }
        if let Some((target, fragment)) = self.reference(schema, &fragment).filter(|_| depth < MAX_DEPTH) {
            return self.subschema(target, fragment, depth + 1);
        }
        let index = self.all.len();
        self.all.push(Rule::any());
        self.known.insert(fragment.clone(), index);
        let own = match schema {
            Value::Bool(true) => Some(Rule::any()),
            Value::Bool(false) => Some(Rule { types: 0, ..Rule::any() }),
            Value::Object(keywords) if depth < MAX_DEPTH => self.rule(keywords, &fragment, depth + 1),
            _ => None,
        };
        self.all[index] = match own {
            Some(rule) => rule,
            None => Rule { examine: true, library: Some((self.library)(&fragment)?), ..Rule::any() },
        };
        Some(index)
    }

    /// The target of a subschema that is only a reference to the root or to one of the root's definitions.
    fn reference(&self, schema: &Value, fragment: &str) -> Option<(&'a Value, String)> {
        let target = schema.get("$ref")?.as_str()?.strip_prefix('#')?;
        let name = target.strip_prefix("/$defs/").or(target.strip_prefix("/definitions/"));
        let simple = target.is_empty() || name.is_some_and(|name| name == escape(name));
        let alone = schema.as_object()?.keys().all(|key| key == "$ref" || self.is_annotation(key, fragment));
        Some((self.schema.pointer(target).filter(|_| simple && alone)?, target.into()))
    }

    fn is_annotation(&self, keyword: &str, fragment: &str) -> bool {
        match keyword {
            "title" | "description" | "default" | "examples" | "deprecated" | "readOnly" | "writeOnly" => true,
            "$comment" | "$defs" | "definitions" => true,
            // Below the root, these change the draft or the base of references.
            "$schema" | "$id" | "id" => fragment.is_empty(),
            "format" => self.ignore_formats,
            _ => keyword.starts_with("x-"),
        }
    }

    /// Returns `None` if a keyword, or its form, is not supported.
    fn rule(&mut self, keywords: &Map<String, Value>, fragment: &str, depth: usize) -> Option<Rule> {
        let mut rule = Rule::any();
        for (keyword, value) in keywords {
            match keyword.as_str() {
                _ if self.is_annotation(keyword, fragment) => (),
                "properties" | "required" | "additionalProperties" | "items" => (),
                "pattern" => {
                    let text = value.as_str()?;
                    let pattern = self.patterns.entry(text.into()).or_insert_with(|| LazyPattern::new(text).into());
                    rule.pattern = Some((pattern.clone(), (self.library)(fragment)?));
                }
                _ => constrain(&mut rule, keyword, value)?,
            }
        }
        rule.examine =
            rule.range.is_some() || rule.length.is_some() || rule.pattern.is_some() || rule.choices.is_some();
        let mut child = |schema: &Value, place: &str| {
            (!schema.is_array()).then(|| self.subschema(schema, format!("{fragment}/{place}"), depth))?
        };
        let mut optional = |keyword| keywords.get(keyword).map_or(Some(ANY), |schema| child(schema, keyword));
        (rule.items, rule.other_properties) = (optional("items")?, optional("additionalProperties")?);
        if let Some(properties) = keywords.get("properties") {
            for (name, schema) in properties.as_object()? {
                let index = child(schema, &format!("properties/{}", escape(name)))?;
                rule.properties.push(Property { name: name.clone().into(), rule: index, required: 0 });
            }
        }
        if let Some(names) = keywords.get("required") {
            require(&mut rule, names.as_array()?)?;
        }
        rule.properties.sort_by(|a, b| (a.name.len(), &a.name).cmp(&(b.name.len(), &b.name)));
        Some(rule)
    }
}

/// Adds a keyword that has no subschema. Returns `None` if it is not supported.
fn constrain(rule: &mut Rule, keyword: &str, value: &Value) -> Option<()> {
    let count = || usize::try_from(value.as_u64()?).ok();
    let (least, most) = rule.range.unwrap_or((f64::MIN, f64::MAX));
    let (shortest, longest) = rule.length.unwrap_or((0, usize::MAX));
    match (keyword, value) {
        ("type", Value::Array(names)) => rule.types = names.iter().try_fold(0, |all, name| Some(all | types(name)?))?,
        ("type", name) => rule.types = types(name)?,
        ("minimum", _) => rule.range = Some((least.max(value.as_f64()?), most)),
        ("maximum", _) => rule.range = Some((least, most.min(value.as_f64()?))),
        ("exclusiveMinimum", _) => rule.range = Some((least.max(value.as_f64()?.next_up()), most)),
        ("exclusiveMaximum", _) => rule.range = Some((least, most.min(value.as_f64()?.next_down()))),
        ("minLength", _) => rule.length = Some((count()?, longest)),
        ("maxLength", _) => rule.length = Some((shortest, count()?)),
        ("minItems", _) => rule.item_count.0 = count()?,
        ("maxItems", _) => rule.item_count.1 = count()?,
        ("const", _) if rule.choices.is_none() => rule.choices = Some(vec![choice(value)?]),
        ("enum", Value::Array(list)) if rule.choices.is_none() => {
            rule.choices = Some(list.iter().map(choice).collect::<Option<_>>()?);
        }
        _ => return None,
    }
    Some(())
}

fn types(name: &Value) -> Option<u8> {
    Some(match name.as_str()? {
        "null" => NULL,
        "boolean" => BOOLEAN,
        "integer" => INTEGER,
        "number" => INTEGER | FRACTION,
        "string" => STRING,
        "array" => ARRAY,
        "object" => OBJECT,
        _ => return None,
    })
}

/// The usual JSON text of a value. Containers and floats have no usual text.
fn choice(value: &Value) -> Option<Vec<u8>> {
    (!value.is_array() && !value.is_object() && !value.is_f64()).then(|| value.to_string().into())
}

/// Returns `None` if there are more names than bits.
fn require(rule: &mut Rule, names: &[Value]) -> Option<()> {
    for (position, name) in names.iter().enumerate() {
        let (name, required) = (name.as_str()?.as_bytes(), 1_u64.checked_shl(position as u32)?);
        rule.required |= required;
        match rule.properties.iter_mut().find(|p| p.name == name) {
            Some(property) => property.required |= required,
            None => rule.properties.push(Property { name: name.into(), rule: rule.other_properties, required }),
        }
    }
    Some(())
}

/// Encodes a name as a token of a JSON pointer in a URL fragment.
fn escape(name: &str) -> String {
    let encode = |c: u8| match c {
        b'~' => "~0".into(),
        b'/' => "~1".into(),
        _ if c.is_ascii_alphanumeric() || matches!(c, b'_' | b'-' | b'.') => char::from(c).to_string(),
        _ => format!("%{c:02X}"),
    };
    name.bytes().map(encode).collect()
}
