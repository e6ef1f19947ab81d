//! Filters and routes records by expressions in the Common Expression Language.

mod compare;
mod condition;
mod direct;
mod needs;
mod patterns;
mod term;
mod variables;

use condition::Condition;
use direct::Direct;
use interpreter::Context;
use json::{OnInvalid, Paths, Settings};
use needs::Needs;
use term::Translator;
use variables::Variables;
use wasmill::{Output, Record, Transform};

const CODE_EVALUATION: u16 = 2;

struct Rules {
    keep: Option<Condition>,
    routes: Vec<(Condition, String)>,
    otherwise: Option<String>,
}

struct Cel {
    root: Context<'static, 'static>,
    rules: Rules,
    /// The members of the value that the conditions' terms read, if any condition uses the value.
    paths: Option<Paths>,
    /// The variables that the conditions use.
    used: Vec<&'static str>,
    variables: Variables,
    evaluate_tombstones: bool,
    on_invalid: OnInvalid,
}

impl Transform for Cel {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let (mut needs, mut translator) = (Needs::new(), Translator::default());
        let mut condition = |text: String| Condition::new(&text, &mut needs, &mut translator);
        let keep = s.string("keep")?.map(&mut condition).transpose().map_err(|e| s.error("keep", e))?;
        let mut routes = Vec::new();
        for mut route in s.objects("routes")? {
            let when = route.string("when")?.ok_or_else(|| route.error("when", "is missing: give a condition"))?;
            let to = route.string("to")?.ok_or_else(|| route.error("to", "is missing: give a topic"))?;
            routes.push((condition(when).map_err(|e| route.error("when", e))?, to));
            route.finish()?;
        }
        let otherwise = s.string("otherwise")?;
        let evaluate_tombstones = s.choice("tombstones", &[("keep", false), ("evaluate", true)])?;
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        if keep.is_none() && routes.is_empty() {
            return Err(r#"give "keep" or "routes", such as {"keep": "value.size >= 1000"}"#.into());
        }
        let conditions = || keep.iter().chain(routes.iter().map(|r| &r.0));
        let used: Vec<_> = variables::NAMES.into_iter().filter(|name| conditions().any(|c| c.uses(name))).collect();
        let paths = used.contains(&"value").then(|| Paths::new(&translator.paths));
        let (root, variables) = (condition::context(), Variables::new(needs));
        Ok(Cel {
            root,
            rules: Rules { keep, routes, otherwise },
            paths,
            used,
            variables,
            evaluate_tombstones,
            on_invalid,
        })
    }

    fn fields(&self) -> u32 {
        let field = |name, bit| if self.used.contains(&name) { bit } else { 0 };
        wasmill::KEY | wasmill::VALUE | field("headers", wasmill::HEADERS) | field("timestamp", wasmill::TIMESTAMP)
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        let tombstone = r.value().is_none() && r.key().is_some() && !self.evaluate_tombstones;
        if !tombstone && self.directly(r, out).is_some() {
            return;
        }
        let mut scope = self.root.new_inner_scope();
        // The value that a tombstone deletes is unknown. CEL ignores the resulting error in `error && false`.
        for &name in self.used.iter().filter(|&&name| !(tombstone && name == "value")) {
            match self.variables.of(r, name) {
                Ok(value) => scope.add_variable_as_val(name, value),
                Err(why) => return self.on_invalid.refuse(json::CODE_NOT_JSON, &why, out),
            }
        }
        let done = if tombstone {
            self.rules.tombstone(r, &scope, out)
        } else {
            self.rules.ordinary(r, |c| c.holds(&scope), out)
        };
        if let Err(why) = done {
            self.on_invalid.refuse(CODE_EVALUATION, &why, out);
        }
    }
}

impl Cel {
    /// Returns `None`, without any action, if the interpreter must decide.
    #[inline(never)]
    fn directly(&mut self, r: &Record, out: &mut Output) -> Option<()> {
        let direct = Direct::new(r, self.paths.as_mut())?;
        self.rules.ordinary(r, |c| c.term.as_ref().and_then(|term| direct.holds(term)).ok_or(()), out).ok()
    }
}

impl Rules {
    fn ordinary<'a, E>(
        &'a self,
        r: &Record,
        holds: impl Fn(&'a Condition) -> Result<bool, E>,
        out: &mut Output,
    ) -> Result<(), E> {
        if !self.keep.as_ref().map_or(Ok(true), &holds)? {
            return Ok(());
        }
        let mut topic = self.otherwise.as_deref();
        for (when, to) in &self.routes {
            if holds(when)? {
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
