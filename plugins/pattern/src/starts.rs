//! Finds the first position at which a match could begin, which is much faster than running an automaton up to there.

use regex_automata::nfa::thompson::{NFA, State};
use regex_automata::util::look::Look;
use wasmill::bytes::find;

/// The lowest and the highest byte with which a match can begin.
pub struct Starts {
    at_start: (u8, u8),
    elsewhere: (u8, u8),
}

impl Starts {
    /// Returns `None` if a match can be empty, or can only begin at the start of the text.
    #[inline(never)]
    pub fn new(program: &NFA) -> Option<Self> {
        Some(Starts { at_start: first_bytes(program, true)?, elsewhere: first_bytes(program, false)? })
    }

    pub fn next(&self, text: &[u8], from: usize) -> Option<usize> {
        if from == 0 && (self.at_start.0..=self.at_start.1).contains(text.first()?) {
            return Some(0);
        }
        Some(find(text, from, [self.elsewhere])).filter(|&at| at < text.len())
    }
}

#[inline(never)]
fn first_bytes(program: &NFA, at_start: bool) -> Option<(u8, u8)> {
    let (mut low, mut high) = (u8::MAX, u8::MIN);
    let mut add = |first: u8, last: u8| (low, high) = (low.min(first), high.max(last));
    let (mut pending, mut seen) = (vec![program.start_anchored()], vec![false; program.states().len()]);
    while let Some(id) = pending.pop() {
        if std::mem::replace(&mut seen[id.as_usize()], true) {
            continue;
        }
        match program.state(id) {
            State::ByteRange { trans } => add(trans.start, trans.end),
            State::Sparse(sparse) => sparse.transitions.iter().for_each(|trans| add(trans.start, trans.end)),
            State::Look { look: Look::Start, .. } if !at_start => (),
            State::Look { next, .. } | State::Capture { next, .. } => pending.push(*next),
            State::Union { alternates } => pending.extend_from_slice(alternates),
            State::BinaryUnion { alt1, alt2 } => pending.extend([*alt1, *alt2]),
            State::Fail => (),
            State::Dense(_) | State::Match { .. } => return None,
        }
    }
    (low <= high).then_some((low, high))
}
