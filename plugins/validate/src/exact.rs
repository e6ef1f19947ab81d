//! Evaluates the keywords for numbers that boon's binary floats get wrong: 0.07 is not a multiple of 0.01 there, and
//! 2^63 does not exceed 2^63 - 1.
//!
//! boon has custom formats but no custom keywords. Such keywords are therefore replaced by a custom format, or by a
//! reference to a draft 7 schema with that format: that draft always asserts formats, and the reference also works
//! under `not`, `oneOf` and `if`.

use crate::decimal::Decimal;
use boon::{Compiler, Format};
use serde_json::{Map, Number, Value, json};
use std::cell::RefCell;
use std::error::Error;

/// The prefix of the custom formats' names, which are also the URLs of their schemas.
pub const FORMAT_PREFIX: &str = "urn:wasmill:exact:";

/// From this magnitude on, different integers can have the same float.
pub const INEXACT: f64 = (1_u64 << 53) as f64;

/// The most distinct groups of each kind: a fractional divisor, or the other constraints of a subschema.
const MAX_PER_KIND: usize = 32;

type Check = fn(&Value) -> Result<(), Box<dyn Error>>;

macro_rules! checks {
    ($($index:literal)*) => { [$(|value| check(value, 2 * $index), |value| check(value, 2 * $index + 1)),*] };
}

/// A format is a function pointer without state, so each distinct group needs its own function.
const CHECKS: [Check; 2 * MAX_PER_KIND] =
    checks!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31);

thread_local! {
    /// The groups of this instance's schema, indexed like `CHECKS`.
    static GROUPS: RefCell<Vec<Group>> = RefCell::default();
}

#[derive(Clone, Copy, PartialEq)]
enum Relation {
    MultipleOf,
    AtLeast,
    Above,
    AtMost,
    Below,
}

#[derive(PartialEq)]
struct Constraint {
    keyword: &'static str,
    relation: Relation,
    operand: Number,
    decimal: Decimal,
}

/// The constraints that one format checks.
type Group = Vec<Constraint>;

/// How a subschema refers to a format. boon's compile time is quadratic in the number of subschemas, so `allOf`, which
/// adds one, is the last choice.
#[derive(Clone, Copy, PartialEq)]
enum Link {
    /// Up to draft 7, formats are asserted, and `$ref` disables the keywords beside it.
    Format,
    Ref,
    AllOf,
}

/// Rewrites the schema and registers the formats that it then refers to. Every subschema keeps its URL.
pub fn install(schema: &mut Value, compiler: &mut Compiler) -> Result<(), String> {
    let link = match schema.get("$schema").map(|url| url.as_str().unwrap_or_default()) {
        Some(url) if url.contains("//json-schema.org/draft-0") => Link::Format,
        Some(url) if !url.contains("//json-schema.org/draft/20") => Link::AllOf,
        _ => Link::Ref,
    };
    let mut groups = Vec::new();
    rewrite(schema, link, &mut groups);
    for (index, &func) in CHECKS[..groups.len()].iter().enumerate() {
        let name: &str = format!("{FORMAT_PREFIX}{index}").leak();
        compiler.register_format(Format { name, func });
        let resource = json!({"$schema": "http://json-schema.org/draft-07/schema#", "format": name});
        compiler.add_resource(name, resource).map_err(|e| e.to_string())?;
    }
    GROUPS.set(groups);
    Ok(())
}

fn rewrite(schema: &mut Value, link: Link, groups: &mut Vec<Group>) {
    let mut nested = |schema: &mut Value| {
        let link = if schema.get("$schema").is_some() { Link::AllOf } else { link }; // its draft can differ
        rewrite(schema, link, groups);
    };
    match schema {
        Value::Array(list) => list.iter_mut().for_each(nested),
        Value::Object(keywords) => {
            for (keyword, value) in keywords.iter_mut() {
                match (keyword.as_str(), value) {
                    ("const" | "enum", _) => (), // data, not schemas
                    (
                        "properties" | "patternProperties" | "dependencies" | "dependentSchemas" | "$defs"
                        | "definitions",
                        Value::Object(named),
                    ) => named.values_mut().for_each(&mut nested),
                    (_, value) => nested(value),
                }
            }
            let (fractional, others) = inexact_constraints(keywords).partition(Constraint::is_fractional);
            replace(keywords, fractional, link, groups);
            replace(keywords, others, link, groups);
        }
        _ => (),
    }
}

/// Skips invalid keywords, which the compiler reports.
fn inexact_constraints(keywords: &Map<String, Value>) -> impl Iterator<Item = Constraint> + '_ {
    let flag = |name| keywords.get(name) == Some(&Value::Bool(true)); // draft 4
    [
        ("multipleOf", Relation::MultipleOf),
        ("minimum", if flag("exclusiveMinimum") { Relation::Above } else { Relation::AtLeast }),
        ("maximum", if flag("exclusiveMaximum") { Relation::Below } else { Relation::AtMost }),
        ("exclusiveMinimum", Relation::Above),
        ("exclusiveMaximum", Relation::Below),
    ]
    .into_iter()
    .filter_map(|(keyword, relation)| {
        let operand = keywords.get(keyword)?.as_number()?;
        let inexact = match (relation, float(operand)) {
            (Relation::MultipleOf, divisor) => divisor > 0.0,
            (_, bound) => (INEXACT..=u64::MAX as f64).contains(&bound.abs()),
        };
        inexact.then(|| Constraint { keyword, relation, decimal: Decimal::new(operand), operand: operand.clone() })
    })
}

/// Leaves groups beyond `MAX_PER_KIND` for boon to evaluate.
fn replace(keywords: &mut Map<String, Value>, group: Group, link: Link, groups: &mut Vec<Group>) {
    let Some(first) = group.first() else { return };
    let index = groups.iter().position(|g| *g == group).unwrap_or(groups.len());
    let same_kind = groups.iter().filter(|g| g[0].is_fractional() == first.is_fractional()).count();
    if index == groups.len() && same_kind == MAX_PER_KIND || !attach(keywords, link, index) {
        return;
    }
    // A bound becomes vacuous instead of disappearing, so that the metaschema still checks its keyword.
    for Constraint { keyword, relation, .. } in &group {
        match relation {
            Relation::MultipleOf => keywords.remove(*keyword),
            Relation::AtLeast | Relation::Above => keywords.insert((*keyword).into(), f64::MIN.into()),
            Relation::AtMost | Relation::Below => keywords.insert((*keyword).into(), f64::MAX.into()),
        };
    }
    if index == groups.len() {
        groups.push(group);
    }
}

/// Returns false if the subschema has an invalid `allOf`.
fn attach(keywords: &mut Map<String, Value>, link: Link, index: usize) -> bool {
    let name = Value::from(format!("{FORMAT_PREFIX}{index}"));
    let unchecked = |format: &Value| ["int32", "int64", "uint32", "uint64"].iter().any(|openapi| format == openapi);
    let keyword = match link {
        Link::Format if keywords.get("format").is_none_or(unchecked) => "format",
        Link::Ref if !keywords.contains_key("$ref") => "$ref",
        _ if keywords.get("allOf") == Some(&json!([])) => return false,
        _ => {
            let all_of = keywords.entry("allOf").or_insert(json!([])).as_array_mut();
            return all_of.map(|all_of| all_of.push(json!({"$ref": name}))).is_some();
        }
    };
    keywords.insert(keyword.into(), name);
    true
}

impl Constraint {
    fn is_fractional(&self) -> bool {
        float(&self.operand).fract() != 0.0
    }

    fn check(&self, number: &Number) -> Result<(), Box<dyn Error>> {
        let order = || integer(number).cmp(&integer(&self.operand));
        let (holds, message) = match self.relation {
            Relation::MultipleOf => (self.decimal.divides(number), "is not multipleOf "),
            Relation::AtLeast => (order().is_ge(), "must be >="),
            Relation::Above => (order().is_gt(), "must be >"),
            Relation::AtMost => (order().is_le(), "must be <="),
            Relation::Below => (order().is_lt(), "must be <"),
        };
        if holds {
            return Ok(());
        }
        Err(format!("{message}{}", self.operand).into())
    }
}

#[inline(never)]
fn check(value: &Value, index: usize) -> Result<(), Box<dyn Error>> {
    let Value::Number(number) = value else { return Ok(()) };
    GROUPS.with_borrow(|groups| groups[index].iter().try_for_each(|constraint| constraint.check(number)))
}

fn float(number: &Number) -> f64 {
    number.as_f64().unwrap_or_default()
}

/// The number for a comparison with a bound of at least `INEXACT`, for which a lost fraction does not matter.
fn integer(number: &Number) -> i128 {
    // The integers just below the range of i64 are parsed to this float; the least i64 itself is not parsed to a float.
    let below_i64 = || i128::from(float(number) == i64::MIN as f64);
    number.as_i128().unwrap_or_else(|| float(number) as i128 - below_i64())
}
