//! Evaluates a fractional `multipleOf` in decimal arithmetic.
//!
//! boon divides binary floats, so 0.07 is not a multiple of 0.01. It has custom formats but no custom keywords. Each
//! fractional `multipleOf` is therefore replaced by a reference to a draft 7 schema with a custom format: that draft
//! always asserts formats, and the reference also works under `not`, `oneOf` and `if`.

use boon::{Compiler, Format};
use serde_json::{json, Map, Number, Value};
use std::cell::RefCell;
use std::error::Error;

/// The prefix of the custom formats' names, which are also the URLs of their schemas.
pub const FORMAT_PREFIX: &str = "urn:wasmill:multiple-of:";

type Check = fn(&Value) -> Result<(), Box<dyn Error>>;

macro_rules! checks {
    ($($index:literal)*) => { &[$(|value| check(value, $index)),*] };
}

/// A format is a function pointer without state, so each distinct divisor needs its own function.
const CHECKS: &[Check] = checks!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31);

thread_local! {
    /// The divisors of this instance's schema, indexed like `CHECKS`.
    static DIVISORS: RefCell<Vec<(Decimal, Number)>> = RefCell::default();
}

/// Rewrites the schema and registers the formats that it then refers to.
pub fn install(schema: &mut Value, compiler: &mut Compiler) -> Result<(), String> {
    let mut divisors = Vec::new();
    rewrite(schema, &mut divisors);
    for (index, &func) in CHECKS[..divisors.len()].iter().enumerate() {
        let name: &str = format!("{FORMAT_PREFIX}{index}").leak();
        compiler.register_format(Format { name, func });
        let resource = json!({"$schema": "http://json-schema.org/draft-07/schema#", "format": name});
        compiler.add_resource(name, resource).map_err(|e| e.to_string())?;
    }
    DIVISORS.set(divisors.into_iter().map(|n| (Decimal::new(&n), n)).collect());
    Ok(())
}

fn rewrite(schema: &mut Value, divisors: &mut Vec<Number>) {
    match schema {
        Value::Array(list) => list.iter_mut().for_each(|s| rewrite(s, divisors)),
        Value::Object(keywords) => {
            for (keyword, value) in keywords.iter_mut() {
                match (keyword.as_str(), value) {
                    ("const" | "enum", _) => (), // data, not schemas
                    (
                        "properties" | "patternProperties" | "dependencies" | "dependentSchemas" | "$defs"
                        | "definitions",
                        Value::Object(named),
                    ) => named.values_mut().for_each(|s| rewrite(s, divisors)),
                    (_, value) => rewrite(value, divisors),
                }
            }
            replace_keyword(keywords, divisors);
        }
        _ => (),
    }
}

/// Leaves invalid keywords in place for the compiler to report, and divisors beyond `CHECKS` for boon to evaluate.
fn replace_keyword(keywords: &mut Map<String, Value>, divisors: &mut Vec<Number>) {
    let Some(Value::Number(divisor)) = keywords.get("multipleOf").cloned() else { return };
    let index = divisors.iter().position(|d| *d == divisor).unwrap_or(divisors.len());
    if index == CHECKS.len() || !divisor.as_f64().is_some_and(|d| d.fract() > 0.0) {
        return;
    }
    let Value::Array(all_of) = keywords.entry("allOf").or_insert(json!([])) else { return };
    if index == divisors.len() {
        divisors.push(divisor);
    }
    all_of.push(json!({"$ref": format!("{FORMAT_PREFIX}{index}")}));
    keywords.remove("multipleOf");
}

#[inline(never)]
fn check(value: &Value, index: usize) -> Result<(), Box<dyn Error>> {
    let Value::Number(number) = value else { return Ok(()) };
    DIVISORS.with_borrow(|divisors| {
        let (divisor, text) = &divisors[index];
        if divisor.divides_short(number) || Decimal::new(number).is_multiple_of(divisor) {
            return Ok(());
        }
        Err(format!("is not multipleOf {text}").into())
    })
}

/// The magnitude `digits * 10^exponent`, without trailing zeros in `digits`.
struct Decimal {
    digits: u64,
    exponent: i32,
}

impl Decimal {
    /// Uses the shortest decimal form of a float, which equals the JSON text up to 15 significant digits.
    fn new(number: &Number) -> Self {
        let text = number.to_string();
        let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let decimals = mantissa.split_once('.').map_or(0, |(_, fraction)| fraction.len() as i32);
        let mut exponent = exponent.parse().unwrap_or(0) - decimals;
        let mut digits = mantissa.bytes().filter(u8::is_ascii_digit).fold(0, |n, c| n * 10 + u64::from(c - b'0'));
        while digits != 0 && digits % 10 == 0 {
            (digits, exponent) = (digits / 10, exponent + 1);
        }
        Decimal { digits, exponent }
    }

    /// Accepts a multiple of up to 15 digits without formatting it. Both operands of the division are exact, so its
    /// result is the float that the multiple's JSON text is parsed to.
    fn divides_short(&self, number: &Number) -> bool {
        let (Some(number), -15..=0) = (number.as_f64().map(f64::abs), self.exponent) else { return false };
        let scale = 10_u64.pow(self.exponent.unsigned_abs()) as f64;
        let units = (number * scale).round_ties_even();
        units < 1e15 && units / scale == number && (units as u64).is_multiple_of(self.digits)
    }

    /// The divisor is a float of at most 17 digits, so ten times a remainder cannot overflow.
    fn is_multiple_of(&self, divisor: &Decimal) -> bool {
        let shifts = divisor.exponent..self.exponent;
        let remainder = shifts.fold(self.digits % divisor.digits, |r, _| r * 10 % divisor.digits);
        self.digits == 0 || self.exponent >= divisor.exponent && remainder == 0
    }
}
