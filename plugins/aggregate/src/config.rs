//! Reads the settings, and refuses combinations that have no exact result.

use crate::calendar::Calendar;
use crate::grid::{Grid, Hops};
use crate::kept::Kept;
use crate::late::Late;
use crate::layout::Layout;
use json::{Identity, OnInvalid, Settings};
use std::rc::Rc;

/// Windows that one record can be in.
const MAX_OVERLAP: i64 = 1000;
const DEFAULT_MAX_LENGTH: i64 = 86_400_000;
const ONLY_ONE: &str = r#"give only one of "size", "calendar", "gap" and "sliding""#;

pub enum Windows {
    Endless,
    Fixed(Grid),
    Sessions { gap: i64, max_length: i64 },
    Sliding(i64),
}

pub struct Config {
    pub identity: Identity,
    pub layout: Layout,
    pub windows: Windows,
    /// Records can be taken back. Only the broker sets this.
    pub rows: bool,
    pub grace: i64,
    pub kept: Option<Kept>,
    pub updates: bool,
    pub late: Late,
    pub on_invalid: OnInvalid,
}

impl Config {
    pub fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (identity, layout) = (Identity::new(&mut s)?, Layout::new(&mut s, config)?);
        let grace = s.duration("grace")?;
        let windows = windows(&mut s, grace.is_some())?;
        let (rows, kept) = (s.bool("rows")? == Some(true), Kept::new(&mut s)?);
        if rows {
            check_rows(&mut s, &layout, &windows)?;
        } else {
            check(&layout, &windows)?;
            kept.map_or(Ok(()), |_| check_kept(&layout, &windows, grace.is_some()))?;
        }
        let emit: &[_] = match windows {
            _ if rows || kept.is_some() => &[("updates", true)],
            Windows::Endless => &[("updates", true)],
            Windows::Fixed(_) if layout.top_groups.is_none() => &[("final", false), ("updates", true)],
            _ => &[("final", false)],
        };
        let (updates, late) = (s.choice("emit", emit)?, Late::new(&mut s)?);
        let on_invalid = s.choice("on_invalid", &[("reject", OnInvalid::Reject), ("drop", OnInvalid::Drop)])?;
        s.finish()?;
        Ok(Config { identity, layout, windows, rows, grace: grace.unwrap_or(0), kept, updates, late, on_invalid })
    }
}

fn windows(s: &mut Settings, has_grace: bool) -> Result<Windows, String> {
    let (size, advance) = (s.duration("size")?, s.duration("advance")?);
    let (gap, max_length, sliding) = (s.duration("gap")?, s.duration("max_length")?, s.duration("sliding")?);
    let calendar = Calendar::new(s)?;
    if size.is_none() && (advance.is_some() || has_grace && gap.or(sliding).is_none() && calendar.is_none()) {
        return Err(
            r#""advance" and "grace" need "size"; "grace" also works with "calendar", "gap" or "sliding""#.into()
        );
    }
    if max_length.is_some() && gap.is_none() {
        return Err(r#""max_length" needs "gap""#.into());
    }
    match (size, gap, sliding) {
        (None, None, None) => Ok(calendar.map_or(Windows::Endless, |it| Windows::Fixed(Grid::Calendar(Rc::new(it))))),
        _ if calendar.is_some() => Err(ONLY_ONE.into()),
        (Some(size), None, None) => match advance.unwrap_or(size) {
            advance if advance == 0 || advance > size || size / advance > MAX_OVERLAP => {
                Err(format!(r#""size" must be above zero, and 1 to {MAX_OVERLAP} times "advance""#))
            }
            advance => Ok(Windows::Fixed(Grid::Hops(Hops { size, advance }))),
        },
        (None, Some(gap), None) => match max_length.unwrap_or(DEFAULT_MAX_LENGTH) {
            max_length if gap == 0 || gap > max_length => {
                Err(r#""gap" must be above zero and at most "max_length", whose default is "1d""#.into())
            }
            max_length => Ok(Windows::Sessions { gap, max_length }),
        },
        (None, None, Some(0)) => Err(r#""sliding" must be above zero"#.into()),
        (None, None, Some(size)) => Ok(Windows::Sliding(size)),
        _ => Err(ONLY_ONE.into()),
    }
}

fn check_rows(s: &mut Settings, layout: &Layout, windows: &Windows) -> Result<(), String> {
    let setting = match windows {
        _ if layout.threshold.is_some() => r#""threshold""#,
        Windows::Sessions { .. } => r#""gap""#,
        Windows::Sliding(_) => r#""sliding""#,
        _ if s.string("emit")?.is_some_and(|emit| emit == "final") => r#""emit":"final""#,
        _ => return Ok(()),
    };
    Err(format!("{setting} does not work on rows, which can change; remove it, or give the derivation `reads: events`"))
}

fn check_kept(layout: &Layout, windows: &Windows, has_grace: bool) -> Result<(), &'static str> {
    match windows {
        _ if has_grace => Err(r#"give only one of "keep" and "grace""#),
        _ if layout.top_groups.is_some() => {
            Err(r#""keep" does not work with "top_groups"; rank the rows of its output in a second derivation"#)
        }
        Windows::Fixed(_) => Ok(()),
        _ => Err(r#""keep" needs "size" or "calendar""#),
    }
}

fn check(layout: &Layout, windows: &Windows) -> Result<(), &'static str> {
    if layout.threshold.is_some() && !matches!(windows, Windows::Sliding(_)) {
        return Err(r#""threshold" needs "sliding"; for other windows, filter the results"#);
    }
    // These windows merge their lists in timers, which cannot reject the record that makes a list too long.
    let merges = matches!(windows, Windows::Sessions { .. } | Windows::Sliding(_));
    if merges && layout.top_records.as_ref().is_some_and(|top| top.ties) {
        return Err(r#""ties" does not work with "gap" or "sliding""#);
    }
    match windows {
        _ if layout.top_groups.is_none() => Ok(()),
        Windows::Fixed(Grid::Hops(hops)) if hops.size % hops.advance != 0 => {
            Err(r#"with "top_groups", "size" must be a multiple of "advance""#)
        }
        Windows::Fixed(grid) if grid.overlaps() && layout.distinct.len() + layout.picks.len() > 0 => {
            Err(r#"hopping "top_groups" cannot have "distinct", "first" or "last"; rank in a second derivation"#)
        }
        Windows::Fixed(_) => Ok(()),
        _ => Err(r#""top_groups" needs "size" or "calendar""#),
    }
}
