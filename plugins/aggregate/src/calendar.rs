//! Windows that are days, weeks, months, quarters or years in a time zone.

use json::Settings;
use std::cell::Cell;
use tz::{DateTime, TimeZone, UtcDateTime};

/// The end of the year 9999.
pub const MAX_TIME: u64 = 253_402_300_799_999;
const IN_RANGE: &str = "timestamps are at most MAX_TIME";
const DAY_SECONDS: i64 = 86_400;
/// The days from a Monday to January 1, 1970.
const EPOCH_WEEKDAY: i64 = 3;

#[derive(Clone, Copy)]
enum Unit {
    Days(i64),
    Months(i64),
}

const UNITS: [(&str, Unit); 5] = [
    ("day", Unit::Days(1)),
    ("week", Unit::Days(7)),
    ("month", Unit::Months(1)),
    ("quarter", Unit::Months(3)),
    ("year", Unit::Months(12)),
];

pub struct Calendar {
    /// The unit and the zone.
    pub name: String,
    unit: Unit,
    zone: TimeZone,
    /// The last result of `window`.
    last: Cell<(i64, i64)>,
}

impl Calendar {
    pub fn new(s: &mut Settings) -> Result<Option<Self>, String> {
        // The broker adds the zone's TZif file. With the import `time_zone`, release 0.5.0 could not load this plugin.
        let (unit, zone, rules) = (s.string("calendar")?, s.string("time_zone")?, s.string("zone_rules")?);
        let Some(unit) = unit else {
            return zone.map_or(Ok(None), |_| Err(r#""time_zone" needs "calendar", such as "day""#.into()));
        };
        let name = format!("{unit} in {}", zone.as_deref().unwrap_or("UTC"));
        let zone = zone.map_or(Ok(TimeZone::utc()), |zone| {
            let known = rules.as_deref().and_then(from_hex).and_then(|file| TimeZone::from_tz_data(&file).ok());
            known.ok_or_else(|| {
                s.error("time_zone", format!(r#"is {zone:?}; use an IANA name such as "Europe/Berlin""#))
            })
        })?;
        Ok(Some(Calendar { name, unit: s.choice("calendar", &UNITS)?, zone, last: Cell::new((0, 0)) }))
    }

    /// The start and the end of the window that contains a timestamp.
    #[inline(always)]
    pub fn window(&self, at: i64) -> (i64, i64) {
        let (start, end) = self.last.get();
        if !(start..end).contains(&at) {
            self.last.set(self.find(at));
        }
        self.last.get()
    }

    /// It numbers the windows, and searches from the one that has the timestamp in UTC.
    #[inline(never)]
    fn find(&self, at: i64) -> (i64, i64) {
        let seconds = at.div_euclid(1000);
        let mut number = match self.unit {
            Unit::Days(n) => (seconds.div_euclid(DAY_SECONDS) + EPOCH_WEEKDAY).div_euclid(n),
            Unit::Months(n) => {
                let date = UtcDateTime::from_timespec(seconds, 0).expect(IN_RANGE);
                (i64::from(date.year()) * 12 + i64::from(date.month() - 1)).div_euclid(n)
            }
        };
        loop {
            match (self.start_of(number), self.start_of(number + 1)) {
                (start, _) if at < start => number -= 1,
                (_, end) if at >= end => number += 1,
                bounds => return bounds,
            }
        }
    }

    /// The first instant of a window. The clocks may skip its midnight, or reach it twice.
    fn start_of(&self, number: i64) -> i64 {
        let (year, month, day) = match self.unit {
            Unit::Days(n) => {
                let date = UtcDateTime::from_timespec((number * n - EPOCH_WEEKDAY) * DAY_SECONDS, 0).expect(IN_RANGE);
                (date.year(), date.month(), date.month_day())
            }
            Unit::Months(n) => ((number * n).div_euclid(12) as i32, (number * n).rem_euclid(12) as u8 + 1, 1),
        };
        let midnights = DateTime::find(year, month, day, 0, 0, 0, 0, self.zone.as_ref()).ok();
        midnights.and_then(|all| all.earliest()).expect(IN_RANGE).unix_time() * 1000
    }
}

fn from_hex(text: &str) -> Option<Vec<u8>> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(text.get(at..at + 2)?, 16).ok()).collect()
}
