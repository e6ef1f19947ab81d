//! Runs the command in each record's value on the store, and emits the result. Timers emit "timer" and their time.
//!
//! The commands are `get`, `put VALUE`, `expire TTL`, `delete`, `range TO`, `time`, `set AT` and `unset AT`. They apply
//! to the record's key.

use wasmill::{Output, Record, Transform, state};

struct Commands;

impl Transform for Commands {
    fn new(_config: &str) -> Result<Self, String> {
        Ok(Commands)
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.is_timer() {
            return out.keep_value(format!("timer {}", r.timestamp()).as_bytes());
        }
        let key = r.key().unwrap_or_default();
        let text = String::from_utf8_lossy(r.value().unwrap_or_default());
        let (command, argument) = text.split_once(' ').unwrap_or((&text, ""));
        let number = || argument.parse().expect("a number");
        match command {
            "get" => out.keep_value(&state::get(key).unwrap_or(b"none".to_vec())),
            "put" => state::put(key, argument.as_bytes()),
            "expire" => state::put_expiring(key, b"expiring", number()),
            "delete" => state::delete(key),
            "range" => {
                for (key, value) in state::range(key, argument.as_bytes()) {
                    out.keep_value(&[key, value].join(&b'='));
                }
            }
            "time" => out.keep_value(state::time().to_string().as_bytes()),
            "set" => state::set_timer(key, number()),
            "unset" => state::delete_timer(key, number()),
            _ => {
                state::put(key, b"undone");
                if command != "reject" {
                    panic!("unknown command");
                }
                out.reject(1, "rejected");
            }
        }
    }
}

wasmill::transform!(Commands);

#[test]
fn values_expire_and_timers_fire() {
    use wasmill::testing::{Input, Runner};

    let at = |timestamp, command| Input { timestamp, ..Input::new("k", command) };
    let mut runner = Runner::<Commands>::new("{}").unwrap();
    let got = runner.run_stateful([at(1, "expire 5"), at(2, "set 6"), at(3, "reject"), at(5, "get"), at(6, "get")]);
    let values: Vec<_> = got.into_iter().map(|w| String::from_utf8(w.record.value.unwrap()).unwrap()).collect();
    assert_eq!(values, ["expiring", "none", "timer 6"]);
}
