//! Sends records to topics by conditions.

use expr::{Conditions, Truth};
use json::{OnInvalid, Settings};
use wasmill::{Output, Record, Transform};

struct Route {
    conditions: Conditions,
    topics: Vec<String>, // where a record goes for which a condition holds
    otherwise: Option<String>,
    copy: bool,
    on_invalid: OnInvalid,
}

impl Transform for Route {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (mut conditions, mut topics) = (Conditions::new(&mut s)?, Vec::new());
        for mut route in s.objects("routes")? {
            let (when, to) = (route.string("when")?, route.string("to")?);
            let when = when.ok_or_else(|| route.error("when", r#"is missing: a condition, such as "value.land == 'fr'""#))?;
            conditions.add(&when).map_err(|e| route.error("when", e))?;
            topics.push(to.ok_or_else(|| route.error("to", "is missing: the name of a topic"))?);
            route.finish()?;
        }
        let (otherwise, copy) = (s.string("otherwise")?, s.bool("copy")?.unwrap_or(false));
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if topics.is_empty() {
            return Err(r#"there are no "routes": give a list such as [{"when": "value.land == 'fr'", "to": "orders-fr"}]"#.into());
        }
        Ok(Route { conditions, topics, otherwise, copy, on_invalid })
    }

    fn fields(&self) -> u32 {
        self.conditions.fields() | wasmill::KEY
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if self.conditions.is_tombstone(r) && self.broadcast(r, out) {
            return;
        }
        let topic = match self.conditions.first(r) {
            Err(why) => return why.settle(self.on_invalid, out),
            Ok(Some(route)) => Some(&self.topics[route]),
            Ok(None) => self.otherwise.as_ref(),
        };
        match topic {
            Some(topic) if topic.as_bytes() != r.batch.topic() => {
                if self.copy {
                    out.keep();
                }
                out.route(topic);
            }
            _ => out.keep(),
        }
    }
}

impl Route {
    /// Keeps a tombstone and copies it to every topic that may hold its key. Returns false, without any action, if the
    /// record has no key or the conditions select a single destination.
    #[cold]
    #[inline(never)]
    fn broadcast(&mut self, r: &Record, out: &mut Output) -> bool {
        let (mut topics, mut last) = (Vec::new(), self.otherwise.as_ref());
        for (index, topic) in self.topics.iter().enumerate() {
            match self.conditions.for_tombstone(index, r) {
                Truth::False => (),
                Truth::Unknown if topics.contains(&topic) => (),
                Truth::Unknown => topics.push(topic),
                Truth::True => {
                    last = Some(topic);
                    break;
                }
            }
        }
        if topics.is_empty() || r.key().is_none() {
            return false;
        }
        topics.extend(last.filter(|topic| !topics.contains(topic)));
        topics.retain(|topic| topic.as_bytes() != r.batch.topic());
        out.keep();
        topics.into_iter().for_each(|topic| out.route(topic));
        true
    }
}

wasmill::transform!(Route);
