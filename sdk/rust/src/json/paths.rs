//! Finds the values of many fields in one pass over a text.

use super::cache::Cache;
use super::scan::{at, bad, between_strings, checked, closing, colon, end, is_bad, space, string, string_member, value, Invalid, MAX_DEPTH};
use super::text::unquote;
use crate::bytes::equal;
use alloc::{boxed::Box, format, string::String, vec, vec::Vec};
use core::fmt;

/// The keys that lead through nested objects to a field. Arrays on the way are passed through: `items.price` is the price of
/// every element of `items`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Path(pub Vec<Vec<u8>>);

impl Path {
    /// Reads keys with dots between them; a dot or a backslash that belongs to a key has a backslash before it.
    pub fn new(text: &str) -> Result<Self, String> {
        let (mut keys, mut key) = (Vec::new(), Vec::new());
        let mut bytes = text.bytes();
        while let Some(c) = bytes.next() {
            match c {
                b'.' => keys.push(core::mem::take(&mut key)),
                b'\\' => key.push(bytes.next().ok_or_else(|| format!("the field {text:?} ends in a backslash"))?),
                _ => key.push(c),
            }
        }
        keys.push(key);
        if keys.iter().any(Vec::is_empty) {
            return Err(format!("the field {text:?} has an empty key"));
        }
        Ok(Path(keys))
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter) -> fmt::Result {
        let keys: Vec<_> = self.0.iter().map(|k| String::from_utf8_lossy(k).replace('\\', r"\\").replace('.', r"\.")).collect();
        f.write_str(&keys.join("."))
    }
}

/// A field's value in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Found {
    pub path: usize, // its number among those that are searched
    pub key: usize,  // where the member begins; start, when the path is empty
    pub start: usize,
    pub end: usize,
}

/// Fields to search for. It owns the buffers of its searches, and is faster for texts with the shape of an earlier one.
#[derive(Default)]
pub struct Paths {
    nodes: Vec<Node>,
    open: Vec<Open>,
    found: Vec<Found>,
    scratch: Vec<u8>,
    search: u64,
    only_fields: bool, // no path is empty
    caches: Box<[Cache; 2]>, // of find_all and find
}

/// What can follow after some keys.
#[derive(Default)]
struct Node {
    paths: Vec<usize>, // those that end here
    children: Vec<Child>,
    lengths: u64, // the length_bit of each child's key: most other keys need not be compared
}

impl Node {
    /// The place of a key among the children, or NONE.
    #[inline(always)]
    fn child(&self, key: &[u8]) -> usize {
        for (n, c) in self.children.iter().enumerate() {
            if equal(&c.key, key) {
                return n;
            }
        }
        NONE
    }

    /// Reads the key at i, which has escapes or is not valid: its place among the children, or NONE, and where its value begins.
    #[cold]
    #[inline(never)]
    fn escaped_child(&self, b: &[u8], i: usize, scratch: &mut Vec<u8>) -> (usize, usize) {
        let end = string(b, i);
        if is_bad(end) {
            return (NONE, end);
        }
        scratch.clear();
        unquote(&b[i..end], scratch);
        (self.child(scratch), colon(b, end))
    }
}

fn length_bit(length: usize) -> u64 {
    1 << (length % 64)
}

struct Child {
    key: Vec<u8>,
    node: usize,
    path: usize, // the one that ends there, when nothing else is searched for there
    // Where the key was seen last: in which object of which search, at which byte, and how much had been found by then.
    object: u64,
    at: usize,
    found: usize,
}

impl Child {
    fn new(key: &[u8], node: usize) -> Self {
        Child { key: key.into(), node, path: NONE, object: 0, at: 0, found: 0 }
    }

    /// Notes where the key is, and says whether the object has had it before.
    #[inline(always)]
    fn repeated(&mut self, object: u64, at: usize, found: usize) -> bool {
        if self.object == object {
            return true;
        }
        (self.object, self.at, self.found) = (object, at, found);
        false
    }
}

/// A container that is being searched.
#[derive(Clone, Copy)]
struct Open {
    node: usize,
    start: usize,
    object: bool,
}

impl Open {
    /// Tells the container from all others, also from those of other searches.
    fn id(self, search: u64) -> u64 {
        search << 32 | self.start as u64
    }

    /// Goes on with the member or element at i.
    fn item(self, i: usize) -> (usize, Next) {
        (i, if self.object { Next::Member(self) } else { Next::Value { node: self.node, key: i } })
    }
}

/// What is read next.
enum Next {
    Value { node: usize, key: usize },
    Member(Open),
    Child { child: usize, key: usize }, // the value of a child of the innermost object's node
    After,
}

/// In place of a path or a child: there is none.
const NONE: usize = usize::MAX;

impl Paths {
    /// The paths are known by their place in the list.
    pub fn new<'a>(paths: impl IntoIterator<Item = &'a Path>) -> Self {
        let mut nodes = vec![Node::default()];
        for (number, path) in paths.into_iter().enumerate() {
            let mut node = 0;
            for key in &path.0 {
                node = match nodes[node].children.iter().find(|c| c.key == *key) {
                    Some(child) => child.node,
                    None => {
                        let new = nodes.len();
                        nodes[node].children.push(Child::new(key, new));
                        nodes[node].lengths |= length_bit(key.len());
                        nodes.push(Node::default());
                        new
                    }
                };
            }
            nodes[node].paths.push(number);
        }
        for node in 0..nodes.len() {
            for child in 0..nodes[node].children.len() {
                let target = &nodes[nodes[node].children[child].node];
                if let (&[path], []) = (&target.paths[..], &target.children[..]) {
                    nodes[node].children[child].path = path;
                }
            }
        }
        Paths { only_fields: nodes[0].paths.is_empty(), nodes, ..Default::default() }
    }

    /// Finds the values that count, in the order of the text: of several equal keys of an object, the last.
    pub fn find(&mut self, text: &[u8]) -> Result<&[Found], Invalid> {
        checked(self.run(text, true))?;
        Ok(&self.found)
    }

    /// Finds every value, also those of repeated keys.
    pub fn find_all(&mut self, text: &[u8]) -> Result<&[Found], Invalid> {
        checked(self.run(text, false))?;
        Ok(&self.found)
    }

    /// Appends the text with another value, JSON too, in the place of each that `find_all` finds. It returns how many there are.
    /// Of values that lie in each other only the outer one is replaced.
    pub fn replace(&mut self, text: &[u8], with: &[u8], to: &mut Vec<u8>) -> Result<usize, Invalid> {
        let (mut done, mut count) = (0, 0);
        for f in self.find_all(text)?.iter() {
            if f.start >= done {
                to.extend_from_slice(&text[done..f.start]);
                to.extend_from_slice(with);
                (done, count) = (f.end, count + 1);
            }
        }
        to.extend_from_slice(&text[done..]);
        Ok(count)
    }

    #[inline(always)]
    fn run(&mut self, b: &[u8], last: bool) -> usize {
        self.found.clear();
        if self.caches[usize::from(last)].search(b, &mut self.found) {
            return b.len();
        }
        self.miss(b, last)
    }

    /// Searches a text of an unknown shape.
    #[inline(never)]
    fn miss(&mut self, b: &[u8], last: bool) -> usize {
        let end = self.parse(b, last);
        if !is_bad(end) {
            self.caches[usize::from(last)].missed(b, &self.found);
        }
        end
    }

    #[inline(always)]
    fn parse(&mut self, b: &[u8], last: bool) -> usize {
        self.search += 1;
        if !self.only_fields || b.first_chunk() != Some(b"{\"") {
            let i = space(b, 0);
            return self.walk(b, i, None, Next::Value { node: 0, key: i }, last);
        }
        // The usual text is an object whose own members are searched for, which takes no stack of open containers.
        let root = Open { node: 0, start: 0, object: true };
        match self.members(b, 1, root, 1, last) {
            (i, Next::After) if at(b, i) == b'}' => end(b, i + 1),
            (i, next) => self.walk(b, i, Some(root), next, last),
        }
    }

    /// Reads the rest of a text from i on, which may lie in its outermost object.
    #[inline(never)]
    fn walk(&mut self, b: &[u8], mut i: usize, root: Option<Open>, mut next: Next, last: bool) -> usize {
        self.open.clear();
        self.open.extend(root);
        let mut overruled = false;
        while !is_bad(i) {
            (i, next) = match next {
                Next::Value { node, key } => self.value(b, i, node, key),
                Next::Member(_) if at(b, i) != b'"' => return bad(i),
                Next::Member(open) => self.inner_members(b, i, open, last),
                Next::Child { child, key } => {
                    let open = self.open[self.open.len() - 1];
                    if last && self.nodes[open.node].children[child].repeated(open.id(self.search), key, self.found.len()) {
                        overruled = true;
                        self.overrule(b, child, open, key);
                    }
                    self.value(b, i, self.nodes[open.node].children[child].node, key)
                }
                Next::After if self.open.is_empty() => break,
                Next::After => self.after(b, space(b, i)),
            };
        }
        if overruled {
            self.found.retain(|f| f.path != NONE);
        }
        end(b, i)
    }

    /// Reads the comma or the bracket at i, which follows a value in a container.
    fn after(&mut self, b: &[u8], i: usize) -> (usize, Next) {
        let open = self.open[self.open.len() - 1];
        match (at(b, i), open.object) {
            (b',', _) => open.item(space(b, i + 1)),
            (b'}', true) | (b']', false) => {
                self.open.pop();
                (i + 1, Next::After)
            }
            _ => (bad(i), Next::After),
        }
    }

    /// Reads the value at i, or enters it when something is searched for in it.
    #[inline(always)]
    fn value(&mut self, b: &[u8], start: usize, node: usize, key: usize) -> (usize, Next) {
        let n = &self.nodes[node];
        let c = at(b, start);
        let enter = !n.children.is_empty() && matches!(c, b'{' | b'[');
        if !enter || !n.paths.is_empty() {
            let end = value(b, start, self.open.len());
            self.found.extend(n.paths.iter().map(|&path| Found { path, key, start, end }));
            if !enter || is_bad(end) {
                return (end, Next::After);
            }
        }
        let first = space(b, start + 1);
        if at(b, first) == c + 2 {
            return (first + 1, Next::After); // it is empty
        }
        let open = Open { node, start, object: c == b'{' };
        self.open.push(open);
        open.item(if self.open.len() <= MAX_DEPTH { first } else { bad(start) })
    }

    /// `members` of the innermost object. Not inlined, as a round of a loop is charged for all that stands in it.
    #[inline(never)]
    fn inner_members(&mut self, b: &[u8], key: usize, open: Open, last: bool) -> (usize, Next) {
        self.members(b, key, open, self.open.len(), last)
    }

    /// Reads members, from the one whose opening quote is at `key` on, in an object `depth` levels deep. Values of fields in
    /// which nothing further is searched for are noted. It stops at the value of any other field that is searched for, or behind
    /// a member that no comma follows at once.
    #[inline(always)]
    fn members(&mut self, b: &[u8], mut key: usize, open: Open, depth: usize, last: bool) -> (usize, Next) {
        let node = &mut self.nodes[open.node];
        let lengths = node.lengths;
        loop {
            let quote = closing(b, key + 1);
            let is_string = between_strings(b, quote + 1, b':');
            let (child, start) = if is_string || at(b, quote) == b'"' {
                let child = if lengths & length_bit(quote - key - 1) == 0 { NONE } else { node.child(&b[key + 1..quote]) };
                (child, if is_string { quote + 2 } else { colon(b, quote + 1) })
            } else {
                node.escaped_child(b, key, &mut self.scratch)
            };
            if is_bad(start) {
                return (start, Next::After);
            }
            let mut path = NONE;
            if child != NONE {
                let c = &mut node.children[child];
                path = c.path;
                if path == NONE || last && c.repeated(open.id(self.search), key, self.found.len()) {
                    return (start, Next::Child { child, key });
                }
            }
            let (end, key_follows) = if is_string { string_member(b, start) } else { (value(b, start, depth), false) };
            if path != NONE {
                self.found.push(Found { path, key, start, end });
            }
            key = end + 1;
            if !key_follows {
                if at(b, end) != b',' {
                    return (end, Next::After);
                }
                key = space(b, key);
                if at(b, key) != b'"' {
                    return (bad(key), Next::After);
                }
            }
        }
    }

    /// Takes back what was found at a key that the object has again.
    #[inline(never)]
    fn overrule(&mut self, b: &[u8], child: usize, open: Open, key: usize) {
        let c = &mut self.nodes[open.node].children[child];
        let (before, from) = (c.at, c.found);
        (c.at, c.found) = (key, self.found.len());
        let end = value(b, colon(b, string(b, before)), self.open.len());
        self.found[from..].iter_mut().take_while(|f| f.start < end).for_each(|f| f.path = NONE);
    }
}
