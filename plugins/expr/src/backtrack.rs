//! Matches simple regular expressions in ASCII text by backtracking, which is many times faster than the library. It gives up
//! after a number of steps for each byte, so a search stays linear.

/// Bounds the depth of the recursion.
const MAX_NODES: usize = 64;
const MAX_STEPS: isize = 1024;
/// The slot of a group that is not part of the match.
pub const UNSET: usize = usize::MAX;

/// Has a bit for each ASCII character.
type Class = u128;

enum Node {
    Text(Vec<u8>),
    /// Greedy, between a least and a greatest number of times.
    Repeat(Box<[bool; 128]>, usize, usize),
    Start,
    End,
    /// Notes the position in a slot. Each group has one for its start and one for its end.
    Save(usize),
    /// Continues at an index if the following nodes do not match.
    Choice(usize),
    Jump(usize),
}

pub struct Program(Vec<Node>);

pub enum Outcome {
    Found,
    Absent,
    /// No match begins before this position.
    Unknown(usize),
}

impl Program {
    /// Takes a pattern that the library accepts. It returns `None` for syntax that it does not know.
    #[inline(never)]
    pub fn new(pattern: &[u8]) -> Option<Self> {
        let mut parser = Parser { rest: pattern.is_ascii().then_some(pattern)?, nodes: Vec::new(), groups: 0 };
        parser.alternatives()?;
        (parser.rest.is_empty() && parser.nodes.len() <= MAX_NODES).then_some(Program(parser.nodes))
    }

    /// Finds the first match from a position on, and fills the slots.
    #[inline(never)]
    pub fn search(&self, text: &[u8], from: usize, slots: &mut [usize]) -> Outcome {
        slots.fill(UNSET);
        let mut search = Search { nodes: &self.0, text, slots, steps: MAX_STEPS };
        let anchored = matches!(self.0[..], [Node::Jump(_), Node::Start, ..]);
        for start in from..=if anchored { from } else { text.len() } {
            search.slots[0] = start;
            search.steps += self.0.len() as isize;
            let matches = text.get(start).is_none_or(u8::is_ascii).then(|| search.matches(0, start));
            match matches.flatten() {
                None => return Outcome::Unknown(start),
                Some(true) => return Outcome::Found,
                Some(false) => (),
            }
        }
        Outcome::Absent
    }
}

struct Search<'a> {
    nodes: &'a [Node],
    text: &'a [u8],
    slots: &'a mut [usize],
    steps: isize,
}

impl Search<'_> {
    /// Whether the nodes from an index on match at a position. `None` gives up.
    fn matches(&mut self, mut index: usize, mut at: usize) -> Option<bool> {
        while let Some(node) = self.nodes.get(index) {
            (index, self.steps) = (index + 1, (self.steps > 0).then_some(self.steps - 1)?);
            match node {
                Node::Text(text) if wasmill::bytes::starts_with(&self.text[at..], text) => at += text.len(),
                Node::Repeat(class, least, most) => {
                    let count = self.count(class, at, *most)?;
                    for length in (*least..=count).rev() {
                        if self.matches(index, at + length)? {
                            return Some(true);
                        }
                    }
                    return Some(false);
                }
                Node::Start if at == 0 => (),
                Node::End if at == self.text.len() => (),
                Node::Save(slot) => {
                    let matches = self.matches(index, at)?;
                    if matches {
                        self.slots[*slot] = at;
                    }
                    return Some(matches);
                }
                Node::Choice(_) if self.matches(index, at)? => return Some(true),
                Node::Choice(next) | Node::Jump(next) => index = *next,
                Node::Text(_) | Node::Start | Node::End => return Some(false),
            }
        }
        self.slots[1] = at;
        Some(true)
    }

    /// Counts the characters of a class at a position. It gives up at one that is not ASCII.
    #[inline(always)]
    fn count(&mut self, class: &[bool; 128], at: usize, most: usize) -> Option<usize> {
        let mut count = 0;
        for &c in self.text[at..].iter().take(most) {
            if !*class.get(usize::from(c))? {
                break;
            }
            count += 1;
        }
        self.steps -= count as isize;
        Some(count)
    }
}

struct Parser<'a> {
    rest: &'a [u8],
    nodes: Vec<Node>,
    groups: usize,
}

impl Parser<'_> {
    fn skip(&mut self, prefix: &[u8]) -> bool {
        self.rest.strip_prefix(prefix).inspect(|rest| self.rest = rest).is_some()
    }

    fn next(&mut self) -> Option<u8> {
        self.rest.split_off_first().copied()
    }

    fn add(&mut self, node: Node) -> usize {
        self.nodes.push(node);
        self.nodes.len() - 1
    }

    fn alternatives(&mut self) -> Option<()> {
        let first = self.nodes.len();
        self.add(Node::Jump(first + 1));
        let mut after_text = false;
        while !matches!(self.rest, [] | [b'|' | b')', ..]) {
            after_text = (self.nodes.len() <= MAX_NODES).then(|| self.item(after_text))??;
        }
        if self.skip(b"|") {
            let jump = self.add(Node::End);
            self.nodes[first] = Node::Choice(jump + 1);
            (jump <= MAX_NODES).then(|| self.alternatives())??;
            self.nodes[jump] = Node::Jump(self.nodes.len());
        }
        Some(())
    }

    /// Reads an item, and reports whether it is a single character, which the next one can join.
    fn item(&mut self, after_text: bool) -> Option<bool> {
        let first = self.next()?;
        let class = match first {
            b'(' => return self.group().map(|()| false),
            c @ (b'^' | b'$') => {
                self.add(if c == b'^' { Node::Start } else { Node::End });
                return Some(false);
            }
            b'[' => self.class()?,
            b'.' => !of(b'\n'),
            b'\\' => self.escape()?,
            b'*' | b'+' | b'?' | b'{' | b'}' | b']' => return None, // such as a lazy repetition, or that of a group
            c => of(c),
        };
        let (least, most) = self.repetition()?;
        if (least, most, class.count_ones()) != (1, 1, 1) || first == b'[' {
            self.add(Node::Repeat(Box::new(std::array::from_fn(|c| class >> c & 1 != 0)), least, most));
            return Some(false);
        }
        match (self.nodes.last_mut(), class.trailing_zeros() as u8) {
            (Some(Node::Text(text)), c) if after_text => text.push(c),
            (_, c) => _ = self.add(Node::Text(vec![c])),
        }
        Some(true)
    }

    fn group(&mut self) -> Option<()> {
        let slot = (!self.skip(b"?:")).then(|| {
            self.groups += 1;
            2 * self.groups
        });
        self.nodes.extend(slot.map(Node::Save));
        self.alternatives()?;
        self.nodes.extend(slot.map(|start| Node::Save(start + 1)));
        self.skip(b")").then_some(())
    }

    fn class(&mut self) -> Option<Class> {
        let (negated, mut class) = (self.skip(b"^"), 0);
        while class == 0 || !self.skip(b"]") {
            class |= match (self.next()?, self.rest) {
                (b'\\', _) => self.escape()?,
                (b'-', [b']', ..]) => of(b'-'),
                (b'[' | b']' | b'-', _) => return None,
                (first, &[b'-', last, ..]) if last.is_ascii_alphanumeric() => {
                    self.rest = &self.rest[2..];
                    between(first, last)
                }
                (c, _) => of(c),
            };
        }
        Some(if negated { !class } else { class })
    }

    fn escape(&mut self) -> Option<Class> {
        let (c, digits) = (self.next()?, between(b'0', b'9'));
        let class = match c.to_ascii_lowercase() {
            b'd' => digits,
            b'w' => digits | between(b'a', b'z') | between(b'A', b'Z') | of(b'_'),
            b's' => between(b'\t', b'\r') | of(b' '),
            _ => return (c.is_ascii_punctuation() && !b"<>".contains(&c)).then(|| of(c)),
        };
        Some(if c.is_ascii_uppercase() { !class } else { class })
    }

    /// Returns the least and the greatest number of times.
    fn repetition(&mut self) -> Option<(usize, usize)> {
        for (mark, times) in [(b"*", (0, usize::MAX)), (b"+", (1, usize::MAX)), (b"?", (0, 1))] {
            if self.skip(mark) {
                return Some(times);
            }
        }
        if !self.skip(b"{") {
            return Some((1, 1));
        }
        let least = self.number()?;
        let most = if self.skip(b",") { self.number().unwrap_or(usize::MAX) } else { least };
        self.skip(b"}").then_some((least, most))
    }

    fn number(&mut self) -> Option<usize> {
        let digits = self.rest.split_off(..self.rest.iter().take_while(|c| c.is_ascii_digit()).count())?;
        std::str::from_utf8(digits).ok()?.parse().ok()
    }
}

fn of(c: u8) -> Class {
    1 << c
}

fn between(first: u8, last: u8) -> Class {
    (first..=last).fold(0, |class, c| class | of(c))
}
