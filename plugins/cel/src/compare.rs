//! Compares text with a number by value, as `filter` does. In standard CEL, `"1" == 1` is false without an error.

use interpreter::common::ast::operators::{EQUALS, GREATER, GREATER_EQUALS, IN, LESS, LESS_EQUALS, NOT_EQUALS};
use interpreter::common::ast::{CallExpr, EntryExpr, Expr, IdedExpr, LiteralValue};
use interpreter::common::functions::Function;
use interpreter::common::types::{CelBool, CelDouble, CelInt, CelList, CelString, CelUInt, DYN_TYPE, Kind};
use interpreter::common::value::{CowVal, Val};
use interpreter::{Env, ExecutionError};
use std::cmp::Ordering;

/// The function in the error for text that is not a number.
pub const BY_VALUE: &str = "by value";

/// Each operator, and the function that replaces it. No expression can spell these names.
const OPERATORS: [(&str, &str, Function); 7] = [
    (EQUALS, "==", |args| answer(equal(&*args[0], &*args[1])?)),
    (NOT_EQUALS, "!=", |args| answer(!equal(&*args[0], &*args[1])?)),
    (LESS, "<", |args| answer(order(&*args[0], &*args[1])?.is_lt())),
    (LESS_EQUALS, "<=", |args| answer(order(&*args[0], &*args[1])?.is_le())),
    (GREATER, ">", |args| answer(order(&*args[0], &*args[1])?.is_gt())),
    (GREATER_EQUALS, ">=", |args| answer(order(&*args[0], &*args[1])?.is_ge())),
    (IN, "in", |args| answer(is_in(&*args[0], &*args[1])?)),
];

pub fn declare(env: &mut Env) {
    for (_, name, function) in OPERATORS {
        env.add_overload(name, name, vec![DYN_TYPE, DYN_TYPE], function).expect("the library has no such function");
    }
}

/// Replaces the comparisons in an expression, because the library's operators cannot be overloaded.
pub fn rewrite(e: &mut IdedExpr) {
    match &mut e.expr {
        Expr::Call(call) => {
            if let Some((_, name, _)) = OPERATORS.iter().find(|o| o.0 == call.func_name && !tests_for_words(call)) {
                call.func_name = (*name).into();
            }
            call.target.as_deref_mut().into_iter().chain(&mut call.args).for_each(rewrite);
        }
        Expr::Comprehension(c) => [&mut c.iter_range, &mut c.loop_step].into_iter().for_each(rewrite),
        Expr::List(list) => list.elements.iter_mut().for_each(rewrite),
        Expr::Select(select) => rewrite(&mut select.operand),
        Expr::Map(map) => {
            for entry in &mut map.entries {
                if let EntryExpr::MapEntry(entry) = &mut entry.expr {
                    [&mut entry.key, &mut entry.value].into_iter().for_each(rewrite);
                }
            }
        }
        _ => (),
    }
}

/// Whether a call tests for equality with literal text that is not a number. Every number is known to differ from it, so
/// that `value.total != 'n/a'` can guard a comparison.
fn tests_for_words(call: &CallExpr) -> bool {
    fn is_words(e: &IdedExpr) -> bool {
        match &e.expr {
            Expr::Literal(LiteralValue::String(text)) => number(text).is_none(),
            Expr::List(list) => list.elements.iter().all(is_words),
            _ => false,
        }
    }
    [EQUALS, NOT_EQUALS, IN].contains(&&call.func_name[..]) && call.args.iter().any(is_words)
}

/// Integers become `int`, or `uint` if they are too large, so that 64-bit ids stay exact.
pub fn number(text: &str) -> Option<Box<dyn Val>> {
    let text = text.trim_ascii();
    Some(if let Ok(int) = text.parse::<i64>() {
        Box::new(CelInt::from(int))
    } else if let Ok(uint) = text.parse::<u64>() {
        Box::new(CelUInt::from(uint))
    } else if text.ends_with(|c: char| c.is_ascii_digit()) {
        Box::new(CelDouble::from(text.parse::<f64>().ok()?)) // neither "inf" nor "nan"
    } else {
        return None;
    })
}

fn answer<'b, 'v>(holds: bool) -> Result<CowVal<'b, 'v>, ExecutionError> {
    Ok(CowVal::owned(CelBool::from(holds)))
}

fn is_number(value: &dyn Val) -> bool {
    matches!(value.get_type().kind(), Kind::Int | Kind::UInt | Kind::Double)
}

/// Returns the number in `value` if that is text and `other` is a number.
fn converted(value: &dyn Val, other: &dyn Val) -> Result<Option<Box<dyn Val>>, ExecutionError> {
    match value.downcast_ref::<CelString>() {
        Some(text) if is_number(other) => {
            number(text).map(Some).ok_or_else(|| ExecutionError::function_error(BY_VALUE, ""))
        }
        _ => Ok(None),
    }
}

fn equal(a: &dyn Val, b: &dyn Val) -> Result<bool, ExecutionError> {
    let (x, y) = (converted(a, b)?, converted(b, a)?);
    Ok(x.as_deref().unwrap_or(a).equals(y.as_deref().unwrap_or(b)))
}

fn order(a: &dyn Val, b: &dyn Val) -> Result<Ordering, ExecutionError> {
    let (x, y) = (converted(a, b)?, converted(b, a)?);
    x.as_deref().unwrap_or(a).as_comparer().ok_or_else(|| wrong_type(a))?.compare(y.as_deref().unwrap_or(b))
}

/// A list that has an element of the value's type may also have others. A map needs a type that a key can have.
fn is_in(value: &dyn Val, container: &dyn Val) -> Result<bool, ExecutionError> {
    let Some(list) = container.downcast_ref::<CelList>() else {
        if !is_number(value) && !matches!(value.get_type().kind(), Kind::String | Kind::Boolean) {
            return Err(wrong_type(value));
        }
        return container.as_container().ok_or_else(|| wrong_type(container))?.contains(value);
    };
    let mut result = Ok(false);
    for element in list.iter() {
        match equal(value, &**element) {
            Ok(true) => return Ok(true),
            Ok(false) => (),
            failed => result = failed,
        }
    }
    let is_alike = |other: &dyn Val| other.get_type() == value.get_type() || is_number(other) && is_number(value);
    result.or_else(|e| list.iter().any(|element| is_alike(&**element)).then_some(false).ok_or(e))
}

fn wrong_type(value: &dyn Val) -> ExecutionError {
    ExecutionError::UnexpectedType { got: value.get_type().name().into(), want: String::new() }
}
