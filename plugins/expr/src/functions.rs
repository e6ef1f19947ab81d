//! Evaluates the calls of functions. `calls` has checked their arguments.

use crate::decimal::Decimal;
use crate::numeral;
use crate::scope::Facts;
use crate::term::Term;
use crate::text;
use crate::time::{self, DAY, Date};
use crate::value::Value;
use float::Rounding;
use json::elements;
use pattern::Finder;
use std::cmp::Ordering;
use std::ops::ControlFlow;

#[repr(u32)] // see `Term`
pub enum Function {
    Coalesce,
    String,
    Json,
    Length,
    Math(Math),
    Text(Text),
    SplitPart,
    Count,
    /// An integer that follows from a time.
    Clock(Clock),
    /// Without a format, RFC 3339.
    ParseTime(Option<Vec<u8>>),
    FormatTime(time::Format),
    /// With the number of the group.
    Extract(Box<Finder>, usize),
    /// With the pieces of the replacement: each text is followed by a group.
    ReplaceRegex(Box<Finder>, Vec<(Vec<u8>, Option<usize>)>),
}

impl Function {
    #[inline(always)]
    pub fn returns_text(&self) -> bool {
        use Function::{Extract, FormatTime, ReplaceRegex, SplitPart, Text};
        matches!(self, Text(_) | SplitPart | FormatTime(_) | Extract(..) | ReplaceRegex(..))
    }
}

#[derive(Clone, Copy)]
pub enum Math {
    Number,
    Abs,
    Round(Rounding),
    /// The argument that compares so with the others.
    Extreme(Ordering),
}

#[derive(Clone, Copy)]
pub enum Text {
    Concat,
    Lower,
    Upper,
    Trim,
    Substring,
    Replace,
}

#[derive(Clone, Copy)]
pub enum Clock {
    Year,
    Month,
    Day,
    Weekday,
    /// Units of so many milliseconds, modulo a count.
    Part(i64, i64),
    StartOfYear,
    StartOfMonth,
    StartOfWeek,
    /// The start of a period of so many milliseconds, counted from 1970.
    StartOf(i64),
}

impl<'a> Facts<'a> {
    #[inline(never)]
    pub(crate) fn call(&self, function: &'a Function, args: &'a [Term]) -> Option<Value<'a>> {
        match function {
            Function::Coalesce => args.iter().find_map(|term| self.any_of(term)),
            Function::String => match self.any_of(&args[0])? {
                Value::Json(json @ [b'{' | b'[', ..]) => Some(Value::Text(json)),
                value => self.to_text(&value).map(Value::Text),
            },
            Function::Json => self.parse_json(self.text_of(&args[0])?),
            Function::Length => Value::integer(self.length(&self.any_of(&args[0])?)? as i64),
            Function::Math(function) => self.math(*function, args).map(Value::Number),
            Function::Count => Value::integer(text::count(self.text_of(&args[0])?, self.separator(&args[1])?)),
            Function::Clock(function) => Value::integer(clock(*function, self.time_of(&args[0])?)),
            Function::ParseTime(None) => Value::integer(self.time_of(&args[0])?),
            Function::ParseTime(Some(format)) => match time::parse(self.text_of(&args[0])?, format) {
                Some(time) => Value::integer(time),
                None => self.scratch.fail("a text is not a valid time in the format of parseTime"),
            },
            _ => self.call_for_text(function, args).map(Value::Text),
        }
    }

    /// Is `call` for a function that `returns_text`.
    #[inline(never)]
    pub(crate) fn call_for_text(&self, function: &'a Function, args: &'a [Term]) -> Option<&'a [u8]> {
        if let Function::FormatTime(format) = function {
            let time = self.time_of(&args[0])?;
            return self.scratch.copy(&format.text(time));
        }
        let text = self.text_of(&args[0])?;
        match function {
            Function::SplitPart => text::piece(text, self.separator(&args[1])?, self.index(&args[2])?),
            Function::Text(function) => self.edit(*function, text, args),
            Function::Extract(pattern, group) => {
                let text = self.to_unicode(text)?;
                pattern.search(text, 0, *group > 0)?;
                pattern.group(text, *group)
            }
            Function::ReplaceRegex(pattern, pieces) => self.replace_matches(self.to_unicode(text)?, pattern, pieces),
            _ => unreachable!("the function returns no text"),
        }
    }

    #[inline(never)]
    fn parse_json(&self, text: &'a [u8]) -> Option<Value<'a>> {
        match json::leaves(text, |_| ()) {
            Ok(()) => Value::of_json(text.trim_ascii()),
            Err(_) => self.scratch.fail("the argument of json is not valid JSON"),
        }
    }

    #[inline(never)]
    fn length(&self, value: &Value<'a>) -> Option<usize> {
        let Value::Json(array @ [b'[', ..]) = value else { return self.to_text(value).map(text::length) };
        let mut count = 0;
        elements(array, |_| count += 1).ok().map(|()| count)
    }

    #[inline(never)]
    fn math(&self, function: Math, args: &'a [Term]) -> Option<Decimal> {
        match function {
            Math::Number => match self.any_of(&args[0])? {
                value if value.is_text() => self.parse_number(self.to_text(&value)?),
                Value::Bool(b) => Some(i64::from(b).into()),
                value => self.to_number(&value),
            },
            Math::Abs => Some(self.number_of(&args[0])?.abs()),
            Math::Round(rounding) => {
                let number = self.number_of(&args[0])?;
                let places = args.get(1).map_or(Some(0), |term| self.index(term))?;
                Some(number.rounded(places as u32, rounding))
            }
            Math::Extreme(wanted) => args[1..].iter().try_fold(self.number_of(&args[0])?, |best, term| {
                self.number_of(term).map(|n| if n.compare(best) == wanted { n } else { best })
            }),
        }
    }

    #[inline(never)]
    fn parse_number(&self, text: &[u8]) -> Option<Decimal> {
        let number = numeral::parse(text).or_else(|| self.scratch.fail("the argument of number is not a number"))?;
        self.to_number(&Value::Json(&number))
    }

    /// A literal takes no call.
    #[inline(always)]
    fn index(&self, term: &'a Term) -> Option<usize> {
        let literal = if let Term::Number(_, Some(n)) = term { n.integer() } else { None };
        literal.and_then(|n| n.try_into().ok()).or_else(|| self.compute_index(term))
    }

    #[inline(never)]
    fn compute_index(&self, term: &'a Term) -> Option<usize> {
        let number = self.number_of(term)?;
        match number.floor() {
            n @ 0.. if n == i64::MAX || number.compare(n.into()).is_eq() => {
                Some(usize::try_from(n).unwrap_or(usize::MAX))
            }
            _ => self.scratch.fail("an index, length or number of places is not a whole number from 0 on"),
        }
    }

    #[inline(always)]
    fn separator(&self, term: &'a Term) -> Option<&'a [u8]> {
        match self.text_of(term)? {
            [] => self.scratch.fail("the text to search for is empty"),
            text => Some(text),
        }
    }

    #[inline(never)]
    fn edit(&self, function: Text, text: &'a [u8], args: &'a [Term]) -> Option<&'a [u8]> {
        let scratch = self.scratch;
        match function {
            Text::Concat => scratch.build(|| {
                scratch.append(text)?;
                args[1..].iter().try_for_each(|term| scratch.append(self.text_of(term)?))
            }),
            Text::Lower if text::is_ascii(text) => {
                scratch.written(|to| to.extend(text.iter().map(u8::to_ascii_lowercase)))
            }
            Text::Upper if text::is_ascii(text) => {
                scratch.written(|to| to.extend(text.iter().map(u8::to_ascii_uppercase)))
            }
            Text::Lower | Text::Upper => {
                let text = self.to_unicode(text)?;
                scratch.written(|to| text::change_case(text, matches!(function, Text::Upper), to))
            }
            Text::Trim => Some(text.trim_ascii()),
            Text::Substring => {
                let rest = &text[text::skip(text, self.index(&args[1])?)..];
                let Some(length) = args.get(2) else { return Some(rest) };
                Some(&rest[..text::skip(rest, self.index(length)?)])
            }
            Text::Replace => {
                let (old, new, mut before) = (self.separator(&args[1])?, self.text_of(&args[2])?, &[][..]);
                let append = |piece| {
                    let appended =
                        scratch.append(std::mem::replace(&mut before, new)).and_then(|()| scratch.append(piece));
                    appended.map_or(ControlFlow::Break(()), ControlFlow::Continue)
                };
                scratch.build(|| text::split(text, old, append).continue_value())
            }
        }
    }

    #[inline(never)]
    fn replace_matches(&self, text: &str, pattern: &Finder, pieces: &[(Vec<u8>, Option<usize>)]) -> Option<&'a [u8]> {
        let (scratch, groups) = (self.scratch, pieces.iter().any(|piece| piece.1 > Some(0)));
        scratch.build(|| {
            let (mut done, mut from) = (None, 0); // the end of the last match; the start of the next search
            while let Some((start, end)) = (from <= text.len()).then(|| pattern.search(text, from, groups)).flatten() {
                // An empty match directly after another does not count.
                if done != Some(end) {
                    scratch.append(&text.as_bytes()[done.unwrap_or(0)..start])?;
                    for (plain, group) in pieces {
                        scratch.append(plain)?;
                        scratch.append(group.and_then(|group| pattern.group(text, group)).unwrap_or_default())?;
                    }
                    done = Some(end);
                }
                from = if start < end { end } else { end + text[end..].chars().next().map_or(1, char::len_utf8) };
            }
            scratch.append(&text.as_bytes()[done.unwrap_or(0)..])
        })
    }
}

#[inline(never)]
pub fn clock(function: Clock, time: i64) -> i64 {
    match function {
        Clock::Year => Date::of(time).year.into(),
        Clock::Month => Date::of(time).month.into(),
        Clock::Day => Date::of(time).day.into(),
        Clock::Weekday => time::weekday(time),
        Clock::Part(unit, count) => time.div_euclid(unit).rem_euclid(count),
        Clock::StartOfYear => Date { month: 1, day: 1, ..Date::of(time) }.start(),
        Clock::StartOfMonth => Date { day: 1, ..Date::of(time) }.start(),
        Clock::StartOfWeek => (time.div_euclid(DAY) - time::weekday(time) + 1) * DAY,
        Clock::StartOf(period) => time - time.rem_euclid(period),
    }
}
