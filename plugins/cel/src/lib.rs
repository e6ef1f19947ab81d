//! Filters and routes records by expressions in the Common Expression Language.

mod compare;
mod condition;
mod variables;

use condition::Condition;
use interpreter::Context;
use json::{OnInvalid, Settings};
use wasmill::{Output, Record, Transform};

const CODE_EVALUATION: u16 = 2;

struct Cel {
    root: Context<'static, 'static>,
    keep: Option<Condition>,
    routes: Vec<(Condition, String)>,
    otherwise: Option<String>,
    /// The variables that the conditions use.
    used: Vec<&'static str>,
    evaluate_tombstones: bool,
    on_invalid: OnInvalid,
}

impl Transform for Cel {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let keep = s.string("keep")?.map(|text| Condition::new(&text)).transpose().map_err(|e| s.error("keep", e))?;
        let mut routes = Vec::new();
        for mut route in s.objects("routes")? {
            let when = route.string("when")?.ok_or_else(|| route.error("when", "is missing: give a condition"))?;
            let to = route.string("to")?.ok_or_else(|| route.error("to", "is missing: give a topic"))?;
            routes.push((Condition::new(&when).map_err(|e| route.error("when", e))?, to));
            route.finish()?;
        }
        let otherwise = s.string("otherwise")?;
        let evaluate_tombstones = s.choice("tombstones", &[("keep", false), ("evaluate", true)])?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if keep.is_none() && routes.is_empty() {
            return Err(r#"give "keep" or "routes", such as {"keep": "value.size >= 1000"}"#.into());
        }
        let is_used = |name: &&str| keep.iter().chain(routes.iter().map(|r| &r.0)).any(|c| c.uses(name));
        let used = variables::NAMES.into_iter().filter(is_used).collect();
        Ok(Cel { root: condition::context(), keep, routes, otherwise, used, evaluate_tombstones, on_invalid })
    }

    fn fields(&self) -> u32 {
        let field = |name, bit| if self.used.contains(&name) { bit } else { 0 };
        wasmill::KEY | wasmill::VALUE | field("headers", wasmill::HEADERS) | field("timestamp", wasmill::TIMESTAMP)
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let tombstone = r.value().is_none() && r.key().is_some() && !self.evaluate_tombstones;
        let mut scope = self.root.new_inner_scope();
        // The value that a tombstone deletes is unknown. CEL ignores the resulting error in `error && false`.
        for &name in self.used.iter().filter(|&&name| !(tombstone && name == "value")) {
            match variables::of(r, name) {
                Ok(value) => scope.add_variable_as_val(name, value),
                Err(why) => return self.on_invalid.refuse(json::CODE_NOT_JSON, &why, out),
            }
        }
        let done = if tombstone { self.tombstone(r, &scope, out) } else { self.ordinary(r, &scope, out) };
        if let Err(why) = done {
            self.on_invalid.refuse(CODE_EVALUATION, &why, out);
        }
    }
}

impl Cel {
    fn ordinary(&self, r: &Record, scope: &Context, out: &mut Output) -> Result<(), String> {
        if !self.keep.as_ref().map_or(Ok(true), |keep| keep.holds(scope))? {
            return Ok(());
        }
        let mut topic = self.otherwise.as_deref();
        for (when, to) in &self.routes {
            if when.holds(scope)? {
                topic = Some(to);
                break;
            }
        }
        send(r, topic, out);
        Ok(())
    }

    /// Sends a tombstone to every topic that may hold its key.
    fn tombstone(&self, r: &Record, scope: &Context, out: &mut Output) -> Result<(), String> {
        if self.keep.as_ref().is_some_and(|keep| keep.holds(scope) == Ok(false)) {
            return Ok(());
        }
        let (mut topics, mut last) = (Vec::new(), self.otherwise.as_deref());
        for (when, to) in &self.routes {
            match when.holds(scope) {
                Ok(false) => (),
                Err(_) => topics.extend([None, Some(&to[..])]),
                Ok(true) => {
                    last = Some(to);
                    break;
                }
            }
        }
        topics.push(last);
        topics.iter_mut().for_each(|topic| *topic = topic.filter(|topic| topic.as_bytes() != r.batch.topic()));
        topics.sort_unstable();
        topics.dedup();
        topics.into_iter().for_each(|topic| send(r, topic, out));
        Ok(())
    }
}

fn send(r: &Record, topic: Option<&str>, out: &mut Output) {
    match topic {
        Some(topic) if topic.as_bytes() != r.batch.topic() => out.route(topic),
        _ => out.keep(),
    }
}

wasmill::transform!(Cel);
