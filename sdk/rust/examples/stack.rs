//! A guest that takes 70 kB of its stack for each byte of the value, and prints their number.

use std::hint::black_box;

#[inline(never)]
fn descend(levels: usize) -> usize {
    let frame = [1u8; 70_000];
    black_box(&frame);
    levels.checked_sub(1).map_or(0, |rest| descend(rest) + usize::from(black_box(&frame)[levels]))
}

struct Stack;

impl wasmill::Transform for Stack {
    fn new(_config: &str) -> Result<Self, String> {
        Ok(Stack)
    }

    fn record(&mut self, r: &wasmill::Record, out: &mut wasmill::Output) {
        println!("{} levels", descend(r.value().unwrap_or_default().len()));
        out.keep();
    }
}

wasmill::transform!(Stack);
