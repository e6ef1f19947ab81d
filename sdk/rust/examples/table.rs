//! Replaces each record's value with the row that a table has for its key, and drops records without a row.

use wasmill::{Output, Record, Transform, table};

struct Join {
    table: String,
    row: Vec<u8>,
}

impl Transform for Join {
    const FIELDS: u32 = wasmill::KEY;

    fn new(_config: &str) -> Result<Self, String> {
        let table = wasmill::config("table").ok_or("the configuration needs a \"table\"")?;
        Ok(Join { table, row: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if r.key().is_some_and(|key| table::get_into(&self.table, key, &mut self.row)) {
            out.keep_value(&self.row);
        }
    }
}

wasmill::transform!(Join);

#[test]
fn rows_become_values() {
    use wasmill::testing::{Input, Runner};

    let long = "x".repeat(5000);
    let mut runner = Runner::<Join>::new(r#"{"table":"users"}"#).unwrap();
    runner.broker.set_table("users", [("ann", "Paris"), ("bob", &long), ("eve", "")]);
    let got = runner.run(["ann", "nobody", "bob", "eve"].map(|key| Input::new(key, "v")));
    let records: Vec<_> = got.written.into_iter().map(|w| w.record).collect();
    assert_eq!(records, [Input::new("ann", "Paris"), Input::new("bob", long), Input::new("eve", "")]);
}
