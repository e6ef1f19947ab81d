//! Compiles and evaluates expressions.

use crate::{compare, variables};
use interpreter::common::types::{CelBool, CelString};
use interpreter::parser::Parser;
use interpreter::{add_member_overload, add_overload, Context, Env, ExecutionError, IdedExpr, Value};
use regex_lite::Regex;
use std::cell::RefCell;
use std::sync::Arc;

/// Names that CEL defines.
const TYPES: [&str; 11] =
    ["bool", "bytes", "double", "int", "list", "map", "null_type", "optional", "string", "type", "uint"];

/// Patterns can come from records, so the cache is bounded.
const MAX_PATTERNS: usize = 32;

thread_local! {
    static PATTERNS: RefCell<Vec<Regex>> = const { RefCell::new(Vec::new()) };
}

pub struct Condition(IdedExpr);

impl Condition {
    pub fn new(text: &str) -> Result<Self, String> {
        let mut program = Parser::default().parse(text).map_err(|e| {
            let first = e.errors.first().map(|e| format!("at line {}, column {}: {}", e.pos.0, e.pos.1, e.msg));
            format!("is not valid CEL {}", first.unwrap_or_default())
        })?;
        let references = program.references();
        // Macros such as exists(x, ...) declare variables, which the library lists with the others.
        let compact: String = text.split_whitespace().collect();
        let known = |name: &&str| {
            variables::NAMES.contains(name) || TYPES.contains(name) || compact.contains(&format!("({name},"))
        };
        if let Some(name) = references.variables().into_iter().find(|name| !known(name)) {
            return Err(format!("has the unknown variable {name}; use {}", variables::NAMES.join(", ")));
        }
        if references.has_function("timestamp") || references.has_function("duration") {
            return Err("uses timestamp() or duration(), which are not supported; compare milliseconds".into());
        }
        compare::rewrite(&mut program);
        Ok(Condition(program))
    }

    pub fn uses(&self, variable: &str) -> bool {
        self.0.references().has_variable(variable)
    }

    /// The error does not quote the record, unlike most of the library's messages: it reaches dead-letter headers.
    pub fn holds(&self, scope: &Context) -> Result<bool, String> {
        let why = match scope.resolve(&self.0) {
            Ok(Value::Bool(result)) => return Ok(result),
            Ok(_) => "the result is not a boolean".into(),
            Err(ExecutionError::NoSuchKey(_)) => "a field is missing; test it with has()".into(),
            Err(e @ (ExecutionError::NoSuchOverload(_) | ExecutionError::UndeclaredReference(_))) => e.to_string(),
            Err(ExecutionError::FunctionError { function, .. }) if function == compare::BY_VALUE => {
                "a number is compared with text that is not a number; compare texts with string()".into()
            }
            Err(ExecutionError::FunctionError { function, .. }) => format!("an argument of {function} is invalid"),
            Err(ExecutionError::DivisionByZero(_) | ExecutionError::RemainderByZero(_)) => "division by zero".into(),
            Err(ExecutionError::Overflow(..)) => "integer overflow".into(),
            Err(ExecutionError::IndexOutOfBounds(_)) => "an index is out of bounds".into(),
            Err(_) => "an operand has the wrong type; convert it with int(), double() or string()".into(),
        };
        Err(format!("the condition failed: {why}"))
    }
}

/// The standard library, with a `matches` that compiles each pattern once, and with comparisons by value.
pub fn context() -> Context<'static, 'static> {
    let mut env = Env::stdlib();
    add_overload!(env, fn matches: (CelString, CelString) -> Result<CelBool>, id = "matches")
        .and(add_member_overload!(env, fn matches: (CelString, CelString) -> Result<CelBool>))
        .expect("the library declares matches only with its regex feature");
    compare::declare(&mut env);
    Context::with_env(Arc::new(env))
}

fn matches(text: &CelString, pattern: &CelString) -> Result<CelBool, ExecutionError> {
    PATTERNS.with_borrow_mut(|patterns| {
        if let Some(regex) = patterns.iter().find(|regex| regex.as_str() == pattern.inner()) {
            return Ok(regex.is_match(text.inner()).into());
        }
        let regex = Regex::new(pattern.inner()).map_err(|e| ExecutionError::function_error("matches", e))?;
        let found = regex.is_match(text.inner());
        patterns.truncate(MAX_PATTERNS - 1);
        patterns.push(regex);
        Ok(found.into())
    })
}
