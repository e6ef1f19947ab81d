//! Keeps every record. A stage that only converts between schemas needs a module that changes nothing.

use json::Settings;
use wasmill::{Output, Record, Transform};

struct Pass;

impl Transform for Pass {
    const FIELDS: u32 = 0;

    fn new(config: &str) -> Result<Self, String> {
        Settings::new(config)?
            .finish()
            .map_err(|_| "pass has no settings; decode and encode are options of the stage")?;
        Ok(Pass)
    }

    fn record(&mut self, _: &Record, out: &mut Output) {
        out.keep();
    }
}

wasmill::transform!(Pass);
