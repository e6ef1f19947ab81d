//! Declares the functions, and checks their arguments when an expression is read.

use crate::functions::{Clock, Function, Math, Text};
use crate::term::{Case, Term};
use crate::{Expr, Literal, time};
use float::Rounding;
use pattern::Finder;
use std::cmp::Ordering;

const ANY: usize = usize::MAX;

/// Returns the call of a function. The error continues a sentence that begins with the function's name.
#[inline(never)]
pub fn call(name: &str, args: Vec<Term>) -> Result<Term, String> {
    let (least, most, function) = match name {
        "if" => return conditional(args),
        "coalesce" => (2, ANY, Ok(Function::Coalesce)),
        "string" => (1, 1, Ok(Function::String)),
        "json" => (1, 1, Ok(Function::Json)),
        "length" => (1, 1, Ok(Function::Length)),
        "count" => (2, 2, Ok(Function::Count)),
        "number" => (1, 1, Ok(Function::Math(Math::Number))),
        "abs" => (1, 1, Ok(Function::Math(Math::Abs))),
        "round" => (1, 2, Ok(Function::Math(Math::Round(Rounding::Nearest)))),
        "floor" => (1, 2, Ok(Function::Math(Math::Round(Rounding::Down)))),
        "ceil" => (1, 2, Ok(Function::Math(Math::Round(Rounding::Up)))),
        "min" => (2, ANY, Ok(Function::Math(Math::Extreme(Ordering::Less)))),
        "max" => (2, ANY, Ok(Function::Math(Math::Extreme(Ordering::Greater)))),
        "concat" => (2, ANY, Ok(Function::Text(Text::Concat))),
        "lower" => (1, 1, Ok(Function::Text(Text::Lower))),
        "upper" => (1, 1, Ok(Function::Text(Text::Upper))),
        "trim" => (1, 1, Ok(Function::Text(Text::Trim))),
        "substring" => (2, 3, Ok(Function::Text(Text::Substring))),
        "splitPart" => (3, 3, Ok(Function::SplitPart)),
        "replace" => (3, 3, Ok(Function::Text(Text::Replace))),
        "extract" => (2, 3, extract(&args)),
        "replaceRegex" => (3, 3, replace_regex(&args)),
        "year" => (1, 1, Ok(Function::Clock(Clock::Year))),
        "month" => (1, 1, Ok(Function::Clock(Clock::Month))),
        "day" => (1, 1, Ok(Function::Clock(Clock::Day))),
        "weekday" => (1, 1, Ok(Function::Clock(Clock::Weekday))),
        "hour" => (1, 1, Ok(Function::Clock(Clock::Part(3_600_000, 24)))),
        "minute" => (1, 1, Ok(Function::Clock(Clock::Part(60_000, 60)))),
        "second" => (1, 1, Ok(Function::Clock(Clock::Part(1000, 60)))),
        "truncateTime" => (2, 2, period(&args).map(Function::Clock)),
        "parseTime" => (1, 2, format(&args, true).map(Function::ParseTime)),
        "formatTime" => (1, 2, format(&args, false).map(|f| Function::FormatTime(time::Format::new(f)))),
        _ => return Err("is not a function".into()),
    };
    if !(least..=most).contains(&args.len()) {
        return Err(match most {
            ANY => format!("takes at least {least} arguments"),
            1 => "takes 1 argument".into(),
            _ if most == least => format!("takes {least} arguments"),
            _ => format!("takes {least} or {most} arguments"),
        });
    }
    Ok(Term::Call(function?.into(), args))
}

/// Whether a term can only be a number.
pub fn is_numeric(term: &Term) -> bool {
    use Function::{Clock, Count, Length, Math, ParseTime};
    match term {
        Term::Call(function, _) => matches!(**function, Math(_) | Clock(_) | ParseTime(_) | Length | Count),
        _ => matches!(term, Term::Arithmetic(..) | Term::Part(crate::Subject::Timestamp)),
    }
}

#[inline(never)]
fn conditional(args: Vec<Term>) -> Result<Term, String> {
    if args.len() < 2 {
        return Err("takes at least 2 arguments".into());
    }
    let (mut args, mut cases) = (args.into_iter(), Vec::new());
    while let Some(first) = args.next() {
        let (conditions, result) = match (first, args.next()) {
            (otherwise, None) => (Vec::new(), otherwise),
            (Term::Condition(condition), Some(result)) => match *condition {
                Expr::All(list) => (list, result),
                one => (vec![one], result),
            },
            _ => {
                return Err(format!(
                    "needs a condition as argument {}, such as value.paid == true",
                    2 * cases.len() + 1
                ));
            }
        };
        cases.push(Case { conditions, result });
    }
    Ok(Term::If(cases))
}

fn quoted<'a>(arg: Option<&'a Term>, what: &str) -> Result<&'a [u8], String> {
    match arg {
        Some(Term::Literal(Literal::String(text))) => Ok(text),
        _ => Err(format!("needs {what} in quotes")),
    }
}

fn whole(arg: &Term) -> Option<i64> {
    let Term::Number(n, _) = arg else { return None };
    Some(n.floor()).filter(|&floor| n.compare(floor.into()).is_eq())
}

fn pattern(args: &[Term]) -> Result<Box<Finder>, String> {
    let text = String::from_utf8_lossy(quoted(args.get(1), "a regular expression")?);
    Finder::new(&text).map_err(|e| format!("has a wrong regular expression: {e}"))
}

fn group(pattern: &Finder, number: Option<i64>) -> Result<usize, String> {
    let number = number.and_then(|n| usize::try_from(n).ok()).filter(|&n| n <= pattern.groups());
    number.ok_or_else(|| format!("needs the number of a group, from 0 to {}", pattern.groups()))
}

fn extract(args: &[Term]) -> Result<Function, String> {
    let pattern = pattern(args)?;
    let number = args.get(2).map_or(Ok(pattern.groups().min(1)), |arg| group(&pattern, whole(arg)))?;
    Ok(Function::Extract(pattern, number))
}

fn replace_regex(args: &[Term]) -> Result<Function, String> {
    let (pattern, mut rest) = (pattern(args)?, quoted(args.get(2), "a replacement")?.iter());
    let (mut pieces, mut plain) = (Vec::new(), Vec::new());
    while let Some(&c) = rest.next() {
        match (c == b'$').then(|| rest.next()) {
            None | Some(Some(b'$')) => plain.push(c),
            Some(Some(digit @ b'0'..=b'9')) => {
                pieces.push((std::mem::take(&mut plain), Some(group(&pattern, Some((digit - b'0').into()))?)))
            }
            _ => return Err("needs a digit after $ in its replacement; write $$ for a dollar sign".into()),
        }
    }
    pieces.push((plain, None));
    Ok(Function::ReplaceRegex(pattern, pieces))
}

fn period(args: &[Term]) -> Result<Clock, String> {
    match (args.get(1).and_then(whole), quoted(args.get(1), "").unwrap_or_default()) {
        (Some(ms @ 1..), _) => Ok(Clock::StartOf(ms)),
        (_, b"week") => Ok(Clock::StartOfWeek),
        (_, b"month") => Ok(Clock::StartOfMonth),
        (_, b"year") => Ok(Clock::StartOfYear),
        _ => Err("needs a duration such as 1h, or 'week', 'month' or 'year'".into()),
    }
}

fn format(args: &[Term], parses: bool) -> Result<Option<Vec<u8>>, String> {
    if args.len() < 2 {
        return Ok(None);
    }
    let text = quoted(args.get(1), "a format")?;
    time::check_format(text, parses).map_err(|why| format!("has a wrong format: it {why}"))?;
    Ok(Some(text.into()))
}
