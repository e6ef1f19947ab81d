//! Masks the email address of an order's customer, and adds the total price of its items.

use std::io::Write;
use wasmill::json::{Path, Paths};
use wasmill::{Output, Record, Transform};

const EMAIL: usize = 0;
const PRICE: usize = 1;

struct Total {
    paths: Paths,
    value: Vec<u8>, // reused for every record
}

impl Total {
    /// Writes the new value. Each item must have a price and a quantity.
    fn rewrite(&mut self, order: &[u8]) -> Option<()> {
        let (mut total, mut done, mut first) = (0.0, 0, None);
        self.value.clear();
        for f in self.paths.find_all(order).ok()? {
            if f.path == EMAIL {
                self.value.extend_from_slice(&order[done..f.start]);
                self.value.extend_from_slice(b"\"***\"");
                done = f.end;
                continue;
            }
            let number: f64 = std::str::from_utf8(&order[f.start..f.end]).ok()?.parse().ok()?;
            match first.take() {
                None => first = Some((f.path == PRICE, number)),
                Some((is_price, other)) if is_price != (f.path == PRICE) => total += number * other,
                Some(_) => return None,
            }
        }
        if done == 0 || first.is_some() {
            return None;
        }
        self.value.extend_from_slice(order[done..].trim_ascii_end().strip_suffix(b"}")?);
        write!(self.value, ",\"total\":{}}}", (total * 100.0).round() / 100.0).ok()
    }
}

impl Transform for Total {
    const FIELDS: u32 = wasmill::VALUE;

    fn new(_config: &str) -> Result<Self, String> {
        let paths = [Path::new("customer.email")?, Path::new("items.price")?, Path::new("items.quantity")?];
        Ok(Total { paths: Paths::new(&paths), value: Vec::new() })
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        match self.rewrite(r.value().unwrap_or_default()) {
            Some(()) => out.keep_value(&self.value),
            None => out.reject(1, "the value is not an order"),
        }
    }
}

wasmill::transform!(Total);
