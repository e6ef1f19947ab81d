//! Finds matches and their groups. Two automata find the ends of a match, so that the slower engines read only that part.

use crate::starts::Starts;
use crate::{Automaton, MAX_STATE_BYTES, TOO_LARGE, compile, syntax};
use regex_automata::dfa::onepass;
use regex_automata::hybrid::dfa::Config;
use regex_automata::nfa::thompson::backtrack::{self, BoundedBacktracker};
use regex_automata::nfa::thompson::pikevm::{self, PikeVM};
use regex_automata::nfa::thompson::{self, NFA, WhichCaptures};
use regex_automata::util::primitives::NonMaxUsize;
use regex_automata::{Anchored, Input, MatchKind};
use std::cell::RefCell;

/// The backtracker has a bit for each state and position. Longer matches are left to the Pike VM.
const MAX_VISITED_BYTES: usize = 64 << 10;
/// In a text up to this length, the one-pass engine tries the first possible start before the automata search.
const MAX_SHORT_BYTES: usize = 256;

pub struct Finder {
    starts: Option<Starts>,
    forward: Automaton,
    /// `None` if every match begins at the start of the text.
    backward: Option<Automaton>,
    groups: RefCell<Groups>,
    /// The start and the end of each group in the last match.
    slots: RefCell<Vec<Option<NonMaxUsize>>>,
}

/// The fastest engine that can find the groups of a pattern.
enum Groups {
    None,
    OnePass(Box<(onepass::DFA, onepass::Cache)>),
    Ambiguous(Box<(BoundedBacktracker, backtrack::Cache, PikeVM, pikevm::Cache)>),
}

impl Finder {
    #[inline(never)]
    pub fn new(text: &str) -> Result<Box<Self>, String> {
        let (hir, count) = syntax::parse(text)?;
        let program = compile(&hir, thompson::Config::new())?;
        let mut backward = None;
        if !program.is_always_start_anchored() {
            let reversed = compile(&hir, thompson::Config::new().which_captures(WhichCaptures::None).reverse(true))?;
            backward = Some(Automaton::new(reversed, Config::new().match_kind(MatchKind::All))?);
        }
        let slots = vec![None; 2 * count + 2].into();
        let groups = Groups::new(&program).ok_or(TOO_LARGE)?.into();
        let starts = Starts::new(&program);
        Ok(Box::new(Finder { starts, forward: Automaton::forward(&hir, program)?, backward, groups, slots }))
    }

    /// The number of the last group.
    pub fn groups(&self) -> usize {
        self.slots.borrow().len() / 2 - 1
    }

    /// Returns the start and end of the first match from a character on. With `groups`, it also finds those.
    #[inline(never)]
    pub fn search(&self, text: &str, from: usize, groups: bool) -> Option<(usize, usize)> {
        let (mut slots, mut engine) = (self.slots.borrow_mut(), self.groups.borrow_mut());
        let from = self.starts.as_ref().map_or(Some(from), |starts| starts.next(text.as_bytes(), from))?;
        let mut input = Input::new(text).range(from..);
        let anchored = self.backward.is_none();
        if matches!(*engine, Groups::OnePass(_)) && (anchored || text.len() <= MAX_SHORT_BYTES) {
            if engine.find(&input.clone().anchored(Anchored::Yes), &mut slots).is_some() {
                return Some((slots[0]?.get(), slots[1]?.get()));
            } else if anchored {
                return None;
            }
        }
        input.set_end(self.forward.end(&input)?);
        input.set_anchored(Anchored::Yes);
        if let Some(Automaton { dfa, states }) = &self.backward {
            input.set_start(dfa.try_search_rev(&mut states.borrow_mut(), &input).ok()??.offset());
        }
        (slots[0], slots[1]) = (NonMaxUsize::new(input.start()), NonMaxUsize::new(input.end()));
        if groups {
            engine.find(&input, &mut slots)?;
        }
        Some((slots[0]?.get(), slots[1]?.get()))
    }

    /// A group of the last match in the text.
    pub fn group<'a>(&self, text: &'a str, number: usize) -> Option<&'a [u8]> {
        let slots = self.slots.borrow();
        text.as_bytes().get(slots[2 * number]?.get()..slots[2 * number + 1]?.get())
    }
}

impl Groups {
    #[inline(never)]
    fn new(program: &NFA) -> Option<Self> {
        if program.group_info().explicit_slot_len() == 0 {
            return Some(Groups::None);
        }
        let config = onepass::Config::new().size_limit(Some(MAX_STATE_BYTES));
        if let Ok(dfa) = onepass::Builder::new().configure(config).build_from_nfa(program.clone()) {
            let cache = dfa.create_cache();
            return Some(Groups::OnePass(Box::new((dfa, cache))));
        }
        let config = backtrack::Config::new().visited_capacity(MAX_VISITED_BYTES);
        let short = backtrack::Builder::new().configure(config).build_from_nfa(program.clone()).ok()?;
        let long = PikeVM::new_from_nfa(program.clone()).ok()?;
        let caches = (short.create_cache(), long.create_cache());
        Some(Groups::Ambiguous(Box::new((short, caches.0, long, caches.1))))
    }

    /// Fills the slots for the match at the start of the input.
    #[inline(never)]
    fn find(&mut self, input: &Input, slots: &mut [Option<NonMaxUsize>]) -> Option<()> {
        let found = match self {
            Groups::None => return Some(()),
            Groups::OnePass(engine) => engine.0.try_search_slots(&mut engine.1, input, slots).ok()?,
            Groups::Ambiguous(engines) => {
                let (short, short_cache, long, long_cache) = &mut **engines;
                let result = short.try_search_slots(short_cache, input, slots);
                result.unwrap_or_else(|_| long.search_slots(long_cache, input, slots))
            }
        };
        found.map(|_| ())
    }
}
