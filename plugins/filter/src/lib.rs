//! Keeps the records for which a condition holds, and drops the others.

use expr::{Conditions, Truth};
use json::{OnInvalid, Settings};
use wasmill::{Output, Record, Transform};

struct Filter {
    conditions: Conditions, // one
    on_invalid: OnInvalid,
}

impl Transform for Filter {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let condition = s.string("keep")?;
        let on_invalid = OnInvalid::new(&mut s)?;
        let mut conditions = Conditions::new(&mut s)?;
        s.finish()?;
        let condition = condition.ok_or(r#"there is no condition: "keep" needs one, such as "value.size >= 1000""#)?;
        conditions.add(&condition).map_err(|e| format!("\"keep\": {e}"))?;
        Ok(Filter { conditions, on_invalid })
    }

    fn fields(&self) -> u32 {
        self.conditions.fields()
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        match self.conditions.first(r) {
            Err(why) => why.settle(self.on_invalid, out),
            Ok(Some(_)) => out.keep(),
            Ok(None) => {
                if self.conditions.is_tombstone(r) && self.conditions.for_tombstone(0, r) != Truth::False {
                    out.keep()
                }
            }
        }
    }
}

wasmill::transform!(Filter);
