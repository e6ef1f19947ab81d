//! Regular expressions, on the engines of the `regex` crate. That crate itself would triple the size of a module, and
//! with it the time to compile one.

mod finder;
mod starts;
mod syntax;

pub use finder::Finder;

use regex_automata::hybrid::dfa::{Cache, Config, DFA};
use regex_automata::nfa::thompson::{self, NFA, WhichCaptures};
use regex_automata::util::prefilter::Prefilter;
use regex_automata::{Input, MatchKind};
use regex_syntax::hir::Hir;
use std::cell::RefCell;

/// Compiling a larger program could exhaust the fuel of a start.
const MAX_PROGRAM_BYTES: usize = 2 << 20;
/// An automaton that has built this much of its states discards them.
const MAX_STATE_BYTES: usize = 1 << 20;
const TOO_LARGE: &str = "it is too large; lower its repetition counts";

/// Tests whether a text has a match.
pub struct Pattern(Automaton);

impl Pattern {
    #[inline(never)]
    pub fn new(text: &str) -> Result<Box<Self>, String> {
        let (hir, _) = syntax::parse(text)?;
        let program = compile(&hir, thompson::Config::new().which_captures(WhichCaptures::None))?;
        Ok(Box::new(Pattern(Automaton::forward(&hir, program)?)))
    }

    /// A byte that is not part of valid UTF-8 counts as U+FFFD.
    #[inline(never)]
    pub fn is_match(&self, text: &[u8]) -> bool {
        if is_ascii(text) || std::str::from_utf8(text).is_ok() {
            return self.0.end(&Input::new(text).earliest(true)).is_some();
        }
        self.is_match(String::from_utf8_lossy(text).as_bytes())
    }

    /// The memory that the pattern holds now.
    pub fn bytes(&self) -> usize {
        self.0.dfa.get_nfa().memory_usage() + self.0.states.borrow().memory_usage()
    }
}

#[inline(never)]
pub fn is_ascii(text: &[u8]) -> bool {
    wasmill::bytes::find(text, 0, [(0x80, 0xff)]) == text.len()
}

#[inline(never)]
fn compile(hir: &Hir, config: thompson::Config) -> Result<NFA, &'static str> {
    let config = config.nfa_size_limit(Some(MAX_PROGRAM_BYTES));
    thompson::Compiler::new().configure(config).build_from_hir(hir).map_err(|_| TOO_LARGE)
}

/// A deterministic automaton whose states are built when a text needs them. It is configured never to give up.
struct Automaton {
    dfa: DFA,
    states: RefCell<Cache>,
}

impl Automaton {
    #[inline(never)]
    fn new(program: NFA, config: Config) -> Result<Self, &'static str> {
        let config = config.cache_capacity(MAX_STATE_BYTES).skip_cache_capacity_check(true);
        let dfa = DFA::builder().configure(config).build_from_nfa(program).map_err(|_| TOO_LARGE)?;
        Ok(Automaton { states: dfa.create_cache().into(), dfa })
    }

    /// It skips to the literal with which every match begins, if there is one.
    #[inline(never)]
    fn forward(hir: &Hir, program: NFA) -> Result<Self, &'static str> {
        let literal = Prefilter::from_hir_prefix(MatchKind::LeftmostFirst, hir);
        let literal = literal.filter(|literal| literal.is_fast() && !program.is_always_start_anchored());
        Self::new(program, Config::new().prefilter(literal))
    }

    /// The end of the first match.
    #[inline(never)]
    fn end(&self, input: &Input) -> Option<usize> {
        self.dfa.try_search_fwd(&mut self.states.borrow_mut(), input).ok()?.map(|end| end.offset())
    }
}
