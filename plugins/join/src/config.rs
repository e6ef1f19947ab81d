//! The settings of a join.

use crate::input::Input;
use json::{OnInvalid, Settings};

const DEFAULT_MAX_MATCHES: usize = 10_000;

pub enum Late {
    Reject,
    Drop,
    Route(String),
}

/// The interval, in milliseconds. Sides are the indexes of the inputs.
#[derive(Clone, Copy)]
pub struct Interval {
    /// How much later than a record of each side its partners can be.
    pub reach: [i64; 2],
    pub grace: i64,
    /// How far a record can be behind stream time.
    pub max_lag: Option<i64>,
    /// The side that has one record per key within the `length`. A record of the other side has at most one partner.
    pub unique: Option<usize>,
}

impl Interval {
    /// Reads the last settings. An unknown one is reported first, because it may be a misspelled interval.
    fn new(mut s: Settings, unique: Option<usize>) -> Result<Self, String> {
        let (within, before, after) = (s.duration("within")?, s.duration("before")?, s.duration("after")?);
        let (grace, max_lag) = (s.duration("grace")?.unwrap_or(0), s.duration("max_lag")?);
        s.finish()?;
        let reach = match (within, before.or(after)) {
            (Some(within), None) => [within; 2],
            (None, Some(_)) => [after.unwrap_or(0), before.unwrap_or(0)],
            _ => return Err(r#"give the interval as "within", or as "before" and "after""#.into()),
        };
        if max_lag.is_some_and(|lag| lag < grace) {
            return Err(r#""max_lag" must not be shorter than "grace""#.into());
        }
        Ok(Interval { reach, grace, max_lag, unique })
    }

    /// How far apart two records of one side can be if they share a partner.
    pub fn length(self) -> i64 {
        self.reach[0] + self.reach[1]
    }

    /// The earliest and the latest timestamp of a record's partners.
    pub fn partners(self, side: usize, at: i64) -> (i64, i64) {
        ((at - self.reach[1 - side]).max(0), at + self.reach[side])
    }

    /// The stream time from which a record is late, or is reported as unmatched.
    pub fn closes(self, side: usize, at: i64) -> i64 {
        at + self.reach[side] + self.grace + 1
    }

    /// The stream time from which all partners and repetitions of a record are late, so that it is no longer needed.
    pub fn expires(self, side: usize, at: i64) -> i64 {
        let (reach, other) =
            if self.unique == Some(side) { (self.length(), side) } else { (self.reach[side], 1 - side) };
        let lag = self.reach[other] + self.grace;
        at + reach + self.max_lag.map_or(lag, |max| max.min(lag)) + 1
    }

    /// How far a record can be from the first one of its run. A run is removed as a whole, which keeps a record for up
    /// to twice this time after it expires. A search extends by this time in both directions, so it must not grow with
    /// the grace period alone.
    pub fn spread(self) -> i64 {
        ((self.length() + self.grace) / 16).min(self.length())
    }
}

pub struct Config {
    pub inputs: [Input; 2],
    /// Whether the unmatched records of each side are emitted.
    pub outer: [bool; 2],
    pub interval: Interval,
    pub max_matches: u64,
    pub late: Late,
    pub on_invalid: OnInvalid,
    pub on_missing: OnInvalid,
}

impl Config {
    pub fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let types =
            [("inner", [false, false]), ("left", [true, false]), ("right", [false, true]), ("full", [true, true])];
        let outer = s.choice("type", &types)?;
        let max_matches = s.count("max_matches")?.unwrap_or(DEFAULT_MAX_MATCHES) as u64;
        if max_matches == 0 {
            return Err(s.error("max_matches", "must be at least 1"));
        }
        let late = match (s.choice("late", &[("reject", 0), ("drop", 1), ("route", 2)])?, s.string("late_topic")?) {
            (0, None) => Late::Reject,
            (1, None) => Late::Drop,
            (2, Some(topic)) if !topic.is_empty() => Late::Route(topic),
            _ => return Err(r#"give "late":"route" and "late_topic" together"#.into()),
        };
        let on_invalid = s.choice("on_invalid", &[("reject", OnInvalid::Reject), ("drop", OnInvalid::Drop)])?;
        let on_missing = OnInvalid::named(&mut s, "on_missing")?;
        let inputs = s.objects("inputs")?.into_iter().map(Input::new).collect::<Result<Vec<_>, _>>()?;
        let unique = unique_side(&mut s, &inputs)?;
        let interval = Interval::new(s, unique)?;
        let inputs = inputs.try_into().map_err(|_| "join needs a derivation with two inputs")?;
        Ok(Config { inputs, outer, interval, max_matches, late, on_invalid, on_missing })
    }
}

fn unique_side(s: &mut Settings, inputs: &[Input]) -> Result<Option<usize>, String> {
    let Some(topic) = s.string("unique")? else { return Ok(None) };
    match inputs.iter().position(|input| input.topic == topic) {
        None if !inputs.is_empty() => Err(s.error("unique", format!("is {topic:?}; it must be the topic of an input"))),
        side => Ok(side),
    }
}
