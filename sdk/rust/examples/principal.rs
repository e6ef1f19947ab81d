//! Replaces each record's key with its authenticated producer, and rejects anonymous records.

use wasmill::{Emission, Output, Part, Record, Transform};

struct KeyByPrincipal;

impl Transform for KeyByPrincipal {
    const FIELDS: u32 = 0;

    fn new(_config: &str) -> Result<Self, String> {
        Ok(KeyByPrincipal)
    }

    fn record(&mut self, _: &Record, out: &mut Output) {
        match wasmill::principal() {
            Some(name) => out.emit(&Emission { key: Part::Bytes(name.as_bytes()), ..Default::default() }),
            None => out.reject(1, "the producer is anonymous"),
        }
    }
}

wasmill::transform!(KeyByPrincipal);

#[test]
fn the_principal_becomes_the_key() {
    use wasmill::testing::{Input, Runner, Verdict};

    let mut runner = Runner::<KeyByPrincipal>::new("{}").unwrap();
    assert!(matches!(runner.run([Input::value("v")]).verdicts[0], Verdict::Rejected { .. }));
    runner.broker.principal = "User:alice".into();
    assert_eq!(runner.run([Input::value("v")]).written[0].record, Input::new("User:alice", "v"));
}
