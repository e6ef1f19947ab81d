//! Reads and writes times, which are milliseconds since 1970 in UTC.

use json::digits;
use std::cell::{Cell, Ref, RefCell};

pub const DAY: i64 = 86_400_000;

/// The years 1 to 9999.
pub const RANGE: std::ops::Range<i64> = -719_162 * DAY..2_932_897 * DAY;

const RFC_3339: &[u8] = b"%Y-%m-%dT%H:%M:%S.%fZ";

const MONTHS: &[u8] = b"JanFebMarAprMayJunJulAugSepOctNovDec";

/// The days from 0000-03-01 to 1970. Calculations use years that begin in March, so that a leap day is the last.
const EPOCH: u32 = 719_468;

#[derive(Clone, Copy, PartialEq)]
pub struct Date {
    pub year: u32,
    pub month: u32,
    pub day: u32,
}

fn days_before(year: u32) -> u32 {
    365 * year + year / 4 - year / 100 + year / 400
}

impl Date {
    /// The time must be in `RANGE`.
    pub fn of(time: i64) -> Self {
        let days = (time.div_euclid(DAY) + i64::from(EPOCH)) as u32;
        let estimate = (days + 2) * 400 / 146_097;
        let year = estimate - u32::from(days_before(estimate) > days);
        let in_year = days - days_before(year);
        let month = (5 * in_year + 2) / 153;
        Date { year: year + month / 10, month: (month + 2) % 12 + 1, day: in_year - (153 * month + 2) / 5 + 1 }
    }

    /// The time at which the day begins. No part may be zero.
    pub fn start(self) -> i64 {
        let (year, month) = if self.month > 2 { (self.year, self.month - 3) } else { (self.year - 1, self.month + 9) };
        (i64::from(days_before(year) + (153 * month + 2) / 5 + self.day - 1) - i64::from(EPOCH)) * DAY
    }
}

/// 1 for Monday to 7 for Sunday.
pub fn weekday(time: i64) -> i64 {
    (time.div_euclid(DAY) + 3).rem_euclid(7) + 1
}

/// Returns what is wrong with a format.
pub fn check_format(format: &[u8], parses: bool) -> Result<(), &'static str> {
    let (mut directives, mut rest) = (Vec::new(), format.iter());
    while rest.any(|&c| c == b'%') {
        let known = rest.next().filter(|c| b"YmdHMSfbz%".contains(c));
        directives.push(*known.ok_or("can have only %Y, %m, %b, %d, %H, %M, %S, %f, %z and %%")?);
    }
    match directives[..] {
        [] => Err("needs directives, as in '%Y-%m-%d %H:%M:%S'"),
        _ if parses && !directives.contains(&b'Y') => Err("needs the year, %Y"),
        _ => Ok(()),
    }
}

/// A checked format for writing. It keeps its last result, which the next record usually shares.
pub struct Format {
    directives: Vec<u8>,
    /// The milliseconds during which a result stays the same.
    period: i64,
    /// The start of the period of `last`.
    start: Cell<i64>,
    last: RefCell<Vec<u8>>,
}

impl Format {
    /// The default is RFC 3339.
    pub fn new(directives: Option<Vec<u8>>) -> Self {
        let directives = directives.unwrap_or(RFC_3339.into());
        let periods = [(b"%f", 1), (b"%S", 1000), (b"%M", 60_000), (b"%H", 3_600_000)];
        let finest = periods.into_iter().find(|(directive, _)| json::contains(&directives, *directive));
        let period = finest.map_or(DAY, |(_, period)| period);
        Format { directives, period, start: RANGE.end.into(), last: RefCell::default() }
    }

    /// The time must be in `RANGE`.
    #[inline(always)]
    pub fn text(&self, time: i64) -> Ref<'_, Vec<u8>> {
        if !(0..self.period).contains(&(time - self.start.get())) {
            self.start.set(time - time.rem_euclid(self.period));
            write(time, &self.directives, &mut self.last.borrow_mut());
        }
        self.last.borrow()
    }
}

/// Replaces the content of `to`.
#[inline(never)]
fn write(time: i64, format: &[u8], to: &mut Vec<u8>) {
    to.clear();
    let (date, clock) = (Date::of(time), time.rem_euclid(DAY) as u32);
    let mut format = format.iter();
    while let Some(&c) = format.next() {
        let (n, width) = match if c == b'%' { format.next() } else { None } {
            Some(b'Y') => (date.year, 4),
            Some(b'm') => (date.month, 2),
            Some(b'd') => (date.day, 2),
            Some(b'H') => (clock / 3_600_000, 2),
            Some(b'M') => (clock / 60_000 % 60, 2),
            Some(b'S') => (clock / 1000 % 60, 2),
            Some(b'f') => (clock % 1000, 3),
            Some(b'z') => {
                to.push(b'+');
                (0, 4)
            }
            Some(b'b') => {
                to.extend_from_slice(&MONTHS[date.month as usize * 3 - 3..][..3]);
                continue;
            }
            _ => {
                to.push(c);
                continue;
            }
        };
        digits::write_padded(n.into(), width, to);
    }
}

/// Reads a text in a checked format.
pub fn parse(text: &[u8], format: &[u8]) -> Option<i64> {
    let mut reader = Reader::new(text);
    reader.read(format)?;
    reader.finish()
}

/// Reads RFC 3339. The zone, or all but the date, may be left out.
pub fn parse_standard(text: &[u8]) -> Option<i64> {
    let mut reader = Reader::new(text);
    reader.read(b"%Y-%m-%d")?;
    if let [b'T' | b't' | b' ', clock @ ..] = reader.rest {
        reader.rest = clock;
        reader.read(b"%H:%M:%S")?;
        if reader.rest.starts_with(b".") {
            reader.read(b".%f")?;
        }
        if !reader.rest.is_empty() {
            reader.read(b"%z")?;
        }
    }
    reader.finish()
}

struct Reader<'a> {
    rest: &'a [u8],
    date: Date,
    clock: i64, // since the date's midnight in UTC
}

impl<'a> Reader<'a> {
    fn new(text: &'a [u8]) -> Self {
        Reader { rest: text, date: Date { year: 1970, month: 1, day: 1 }, clock: 0 }
    }

    #[inline(never)]
    fn read(&mut self, format: &[u8]) -> Option<()> {
        let mut format = format.iter();
        while let Some(&c) = format.next() {
            match if c == b'%' { format.next() } else { None } {
                Some(b'Y') => self.date.year = self.number(4, 4, 9999)?,
                Some(b'm') => self.date.month = self.number(1, 2, 12)?,
                Some(b'd') => self.date.day = self.number(1, 2, 31)?,
                Some(b'H') => self.clock += i64::from(self.number(1, 2, 23)?) * 3_600_000,
                Some(b'M') => self.clock += i64::from(self.number(2, 2, 59)?) * 60_000,
                Some(b'S') => self.clock += i64::from(self.number(2, 2, 60)?) * 1000,
                Some(b'f') => self.clock += self.fraction()?,
                Some(b'z') => self.clock -= self.offset()?,
                Some(b'b') => {
                    let name = self.rest.split_off(..3)?;
                    self.date.month = MONTHS.chunks(3).position(|m| m.eq_ignore_ascii_case(name))? as u32 + 1;
                }
                _ => self.rest = self.rest.strip_prefix(&[c])?,
            }
        }
        Some(())
    }

    #[inline(never)]
    fn number(&mut self, least_digits: usize, most_digits: usize, max: u32) -> Option<u32> {
        let digits = self.rest.iter().take(most_digits).take_while(|c| c.is_ascii_digit());
        let (n, count) = digits.fold((0, 0), |(n, count), c| (n * 10 + u32::from(c - b'0'), count + 1));
        self.rest = &self.rest[count..];
        (count >= least_digits && n <= max).then_some(n)
    }

    /// Digits beyond milliseconds are discarded.
    fn fraction(&mut self) -> Option<i64> {
        let digits = self.rest.split_off(..self.rest.iter().take_while(|c| c.is_ascii_digit()).count())?;
        (!digits.is_empty()).then(|| digits.iter().zip([100, 10, 1]).map(|(c, ms)| i64::from(c - b'0') * ms).sum())
    }

    /// Reads Z, +02, +0200 or +02:00.
    fn offset(&mut self) -> Option<i64> {
        let sign = match self.rest.split_off_first()? {
            b'Z' | b'z' => return Some(0),
            b'+' => 1,
            b'-' => -1,
            _ => return None,
        };
        let mut minutes = self.number(2, 2, 23)? * 60;
        if let [b':' | b'0'..=b'9', ..] = self.rest {
            self.rest = self.rest.strip_prefix(b":").unwrap_or(self.rest);
            minutes += self.number(2, 2, 59)?;
        }
        Some(sign * i64::from(minutes) * 60_000)
    }

    fn finish(self) -> Option<i64> {
        let Date { year: 1.., month: 1.., day: 1.. } = self.date else { return None };
        let start = self.date.start();
        let exists = self.date.day <= 28 || Date::of(start) == self.date;
        Some(start + self.clock).filter(|time| exists && self.rest.is_empty() && RANGE.contains(time))
    }
}
