//! What becomes of a record whose windows are closed.

use crate::CODE_LATE;
use json::Settings;
use wasmill::Output;

pub enum Late {
    Reject,
    Drop,
    Route(String),
}

impl Late {
    pub fn new(s: &mut Settings) -> Result<Self, String> {
        match (s.choice("late", &[("reject", 0), ("drop", 1), ("route", 2)])?, s.string("late_topic")?) {
            (0, None) => Ok(Late::Reject),
            (1, None) => Ok(Late::Drop),
            (2, Some(topic)) if !topic.is_empty() => Ok(Late::Route(topic)),
            _ => Err(r#"give "late":"route" and "late_topic" together"#.into()),
        }
    }

    /// `setting` is the one that decides how long a window takes records.
    #[inline(never)]
    pub fn refuse(&self, end: i64, now: i64, setting: &str, out: &mut Output) {
        wasmill::metric_add("late", 1);
        match self {
            Late::Reject => {
                let why = format!("the record is late: its window ended at {end} and is closed at stream time {now}");
                out.reject(CODE_LATE, &format!(r#"{why}; raise "{setting}" or set "late""#));
            }
            Late::Drop => (),
            Late::Route(topic) => out.route(topic),
        }
    }
}
