//! Sends a copy of each record to every topic of a list, and keeps it. It reads no part of the records.
//!
//! Configuration: {"topics": ["audit", "search"]}

use wasmill::{json, Output, Record, Transform};

struct Fanout {
    topics: Vec<String>,
}

impl Transform for Fanout {
    const FIELDS: u32 = wasmill::TIMESTAMP;

    fn new(_config: &str) -> Result<Self, String> {
        let list = wasmill::config("topics").ok_or("the configuration needs a list of \"topics\"")?;
        let mut topics = Vec::new();
        json::elements(list.as_bytes(), |at| topics.push(String::from_utf8_lossy(&json::text(list[at].as_bytes())).into_owned()))
            .map_err(|why| format!("\"topics\" is no list: {why}"))?;
        Ok(Fanout { topics })
    }

    fn record(&mut self, _: &Record, out: &mut Output) {
        out.keep();
        for topic in &self.topics {
            out.route(topic);
        }
    }
}

wasmill::transform!(Fanout);
