//! Compiles and evaluates expressions.

use crate::needs::Needs;
use crate::term::{Term, Translator};
use crate::{compare, patterns, variables};
use interpreter::common::types::{CelBool, CelString};
use interpreter::parser::Parser;
use interpreter::{Context, Env, ExecutionError, IdedExpr, Value, add_member_overload, add_overload};
use std::sync::Arc;

/// Names that CEL defines.
const TYPES: [&str; 11] =
    ["bool", "bytes", "double", "int", "list", "map", "null_type", "optional", "string", "type", "uint"];

pub struct Condition {
    program: IdedExpr,
    /// `None` if only the interpreter can evaluate it.
    pub term: Option<Term>,
}

impl Condition {
    /// Adds what the condition reads of the value to `needs`.
    pub fn new(text: &str, needs: &mut Needs, translator: &mut Translator) -> Result<Self, String> {
        let mut program = Parser::default().parse(text).map_err(|e| {
            let first = e.errors.first().map(|e| format!("at line {}, column {}: {}", e.pos.0, e.pos.1, e.msg));
            format!("is not valid CEL {}", first.unwrap_or_default())
        })?;
        needs.add(&program);
        let references = program.references();
        let known = |name: &&str| variables::NAMES.contains(name) || TYPES.contains(name);
        if let Some(name) = references.variables().into_iter().find(|name| !known(name)).or(needs.absolute.as_deref()) {
            return Err(format!("has the unknown variable {name}; use {}", variables::NAMES.join(", ")));
        }
        if references.has_function("timestamp") || references.has_function("duration") {
            return Err("uses timestamp() or duration(), which are not supported; compare milliseconds".into());
        }
        let term = translator.term(&program);
        compare::rewrite(&mut program);
        Ok(Condition { program, term })
    }

    pub fn uses(&self, variable: &str) -> bool {
        self.program.references().has_variable(variable)
    }

    /// The error does not quote the record, unlike most of the library's messages: it reaches dead-letter headers.
    pub fn holds(&self, scope: &Context) -> Result<bool, String> {
        let why = match scope.resolve(&self.program) {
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
    let found = patterns::is_match(text.as_bytes(), pattern.as_bytes());
    found.map(CelBool::from).map_err(|e| ExecutionError::function_error("matches", e))
}
