//! Rejects records whose value does not fit a JSON Schema, and says where it does not.

mod check;
mod decimal;
mod exact;
mod patterns;
mod rules;
mod token;

use boon::{Compiler, Draft, ErrorKind, SchemaIndex, Schemas, ValidationError};
use json::{Settings, CODE_NOT_JSON};
use rules::Rules;
use serde_json::Value;
use wasmill::{Output, Record, Transform};

/// The code of rejections for values that do not fit.
const CODE_MISMATCH: u16 = 2;

/// How many mistakes a rejection names.
const MOST_NAMED: usize = 3;

/// What the schema is called, where the user gives it no name. References that begin with # lead into it.
const NAME: &str = "urn:wasmill:schema";

struct Validate {
    schemas: Schemas,
    schema: SchemaIndex,
    /// Accepts most valid values faster than boon does.
    rules: Option<Rules>,
}

impl Transform for Validate {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let schema =
            s.raw("schema").ok_or(r#"there is no "schema", such as {"type": "object", "required": ["id"]}"#)?;
        let formats = s.bool("formats")?.unwrap_or(false);
        s.finish()?;
        let schema: Value = serde_json::from_slice(schema).map_err(|e| format!("\"schema\" {e}"))?;
        let mut compiler = Compiler::new();
        compiler.set_default_draft(Draft::V2020_12);
        if formats {
            compiler.enable_format_assertions();
        }
        let mut rewritten = schema.clone();
        exact::install(&mut rewritten, &mut compiler).map_err(|e| format!("\"schema\": {e}"))?;
        let mut schemas = Schemas::new();
        compiler.add_resource(NAME, rewritten).map_err(|e| format!("\"schema\": {e}"))?;
        let root = compiler.compile(NAME, &mut schemas).map_err(|e| format!("\"schema\": {e:#}"))?;
        let mut subschema = |fragment: &str| compiler.compile(&format!("{NAME}#{fragment}"), &mut schemas).ok();
        let rules = Rules::new(&schema, formats, &mut subschema);
        Ok(Validate { schemas, schema: root, rules })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        match (r.value(), &self.rules) {
            (None, _) => out.keep(),
            (Some(text), Some(rules)) if check::is_valid(text, rules, &self.schemas) => out.keep(),
            (Some(text), _) => self.decide(text, out),
        }
    }
}

impl Validate {
    /// Decodes the value and validates it with boon.
    #[inline(never)]
    fn decide(&self, text: &[u8], out: &mut Output) {
        let value: Value = match serde_json::from_slice(text) {
            Ok(value) => value,
            Err(why) => return out.reject(CODE_NOT_JSON, &format!("the value is not valid JSON: {why}")),
        };
        match self.schemas.validate(&value, self.schema) {
            Ok(()) => out.keep(),
            Err(why) => {
                let mut mistakes = Vec::new();
                name_mistakes(&why, &mut mistakes);
                out.reject(CODE_MISMATCH, &mistakes.join("; "));
            }
        }
    }
}

/// Collects the innermost errors, which say what is wrong; those around them only say that something is.
fn name_mistakes(error: &ValidationError, to: &mut Vec<String>) {
    if to.len() == MOST_NAMED {
        return;
    }
    if error.causes.is_empty() {
        let place = error.instance_location.to_string();
        let reason = match &error.kind {
            ErrorKind::Format { want, err, .. } if want.starts_with(exact::FORMAT_PREFIX) => err.to_string(),
            // The library's messages for these quote the value, and messages reach dead-letter headers.
            ErrorKind::Format { want, .. } => format!("is not valid {want}"),
            ErrorKind::Pattern { want, .. } => format!("does not match pattern '{want}'"),
            ErrorKind::Minimum { want, .. } => format!("must be >={want}"),
            ErrorKind::Maximum { want, .. } => format!("must be <={want}"),
            ErrorKind::ExclusiveMinimum { want, .. } => format!("must be >{want}"),
            ErrorKind::ExclusiveMaximum { want, .. } => format!("must be <{want}"),
            ErrorKind::MultipleOf { want, .. } => format!("is not multipleOf {want}"),
            kind => kind.to_string(),
        };
        to.push(format!("{}: {reason}", if place.is_empty() { "the value" } else { &place }));
    }
    error.causes.iter().for_each(|cause| name_mistakes(cause, to));
}

/// What boon's hash tables take their seeds from.
#[unsafe(no_mangle)]
unsafe extern "Rust" fn __getrandom_v03_custom(to: *mut u8, len: usize) -> Result<(), getrandom::Error> {
    let to = unsafe {
        to.write_bytes(0, len);
        std::slice::from_raw_parts_mut(to, len)
    };
    wasmill::random(to);
    Ok(())
}

wasmill::transform!(Validate);
