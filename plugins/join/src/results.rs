//! Writes the results of a join.

use crate::input::Input;
use wasmill::{Emission, Output, Part};

pub struct Results {
    /// What precedes the value of each side.
    prefixes: [Vec<u8>; 2],
    buffer: Vec<u8>,
}

impl Results {
    pub fn new(inputs: &[Input; 2]) -> Self {
        let prefix = |separator: u8, input: &Input| {
            let mut prefix = vec![separator];
            json::quote(input.topic.as_bytes(), &mut prefix);
            prefix.push(b':');
            prefix
        };
        Results { prefixes: [prefix(b'{', &inputs[0]), prefix(b',', &inputs[1])], buffer: Vec::new() }
    }

    /// Emits the value of one side and that of the other, in the order of the inputs.
    pub fn emit(&mut self, key: Part, side: usize, own: &[u8], other: &[u8], at: i64, out: &mut Output) {
        let values = if side == 0 { [own, other] } else { [other, own] };
        self.buffer.clear();
        for (prefix, value) in self.prefixes.iter().zip(values) {
            json::append(prefix, &mut self.buffer);
            json::append(trimmed(value), &mut self.buffer);
        }
        self.buffer.push(b'}');
        let (value, headers) = (Part::Bytes(&self.buffer), Some(&[][..]));
        out.emit(&Emission { key, value, headers, timestamp: Some(at), ..Default::default() });
    }
}

/// Removes a byte order mark and white space from valid JSON.
#[inline(always)]
fn trimmed(value: &[u8]) -> &[u8] {
    match value {
        [b'{', .., b'}'] => value,
        _ => value.strip_prefix(b"\xef\xbb\xbf").unwrap_or(value).trim_ascii(),
    }
}
