//! Compares searches by shape with the parser, which a new `Paths` uses for its first text.

use super::*;
use crate::json::{Path, Paths, is_number};
use alloc::{format, string::String};

struct Random(u64);

impl Random {
    fn below(&mut self, n: usize) -> usize {
        self.0 = self.0.wrapping_mul(6364136223846793005).wrapping_add(1442695040888963407);
        (self.0 >> 33) as usize % n
    }

    fn pick<'a>(&mut self, from: &[&'a str]) -> &'a str {
        from[self.below(from.len())]
    }

    /// A text with a question mark in place of each primitive.
    fn shape(&mut self, depth: usize) -> String {
        let kind = if depth < 4 { self.below(4) } else { 0 };
        let items: Vec<_> = (0..if kind == 0 { 0 } else { self.below(4) })
            .map(|_| {
                let key =
                    self.pick(&["a", "a", "b", r"\u0061", "", "twelve-bytes", "a-key-of-more-than-32-bytes-length"]);
                let key =
                    if kind == 1 { String::new() } else { format!(r#""{key}"{}"#, self.pick(&[":", ": ", " :"])) };
                key + &self.shape(depth + 1)
            })
            .collect();
        let items = items.join(self.pick(&[",", ",", ", ", "\n,"]));
        match kind {
            0 => format!("?{}", self.pick(&["", "", "", " "])),
            1 => format!("[{items}]"),
            _ => format!("{{{items}}}"),
        }
    }

    fn text(&mut self, shape: &str) -> Vec<u8> {
        let fill = |c: char| match (c, self.below(3)) {
            ('?', 0) => format!(r#""{}{}""#, "x".repeat(self.below(70)), self.pick(&["", "", r#"\""#, r"\\", "é"])),
            ('?', 1) => format!("1{}{}", "0".repeat(self.below(18)), self.pick(&["", "", ".5", ".25", "e3"])),
            ('?', _) => self.pick(&["0", "0.5", "-1", "7", "true", "false", "null", r#""""#]).into(),
            _ => c.into(),
        };
        shape.chars().map(fill).collect::<String>().into()
    }

    fn damage(&mut self, text: &mut Vec<u8>) {
        const BYTES: &[u8] = b"\"\\{}[]:,01-.e a\n\0\x1f";
        let (at, byte) = (self.below(text.len()), BYTES[self.below(BYTES.len())]);
        match self.below(5) {
            0 => text[at] = byte,
            1 => text.insert(at, byte),
            2 => drop(text.remove(at)),
            3 => text.truncate(at),
            _ => text.push(byte),
        }
    }
}

fn parse(text: &[u8], last: bool) -> Option<Vec<Found>> {
    let mut paths: Vec<_> = ["a", "a.b", "b.a", "twelve-bytes"].map(|p| Path::new(p).unwrap()).into();
    paths.push(Path(Vec::new()));
    let mut paths = Paths::new(&paths);
    if last { paths.find(text) } else { paths.find_all(text) }.ok().map(Vec::from)
}

fn search(shapes: &mut Shapes, text: &[u8]) -> Option<Vec<Found>> {
    let mut found = Vec::new();
    shapes.search(text, &mut found).then_some(found)
}

#[test]
fn known_shapes_give_the_results_of_the_parser() {
    let mut random = Random(1);
    for round in 0..100 {
        let (mut shapes, last) = (Shapes::default(), round % 2 == 0);
        let known = [(); 5].map(|()| random.shape(0));
        for shape in &known {
            let text = random.text(shape);
            shapes.learn(&text, &parse(&text, last).unwrap());
        }
        for shape in known.iter().cycle().take(200) {
            let mut text = random.text(shape);
            assert_eq!(search(&mut shapes, &text), parse(&text, last), "{}", text.escape_ascii());
            random.damage(&mut text);
            if let found @ Some(_) = search(&mut shapes, &text) {
                assert_eq!(found, parse(&text, last), "{}", text.escape_ascii());
            }
        }
    }
}

#[test]
fn the_longest_text_fits() {
    let text = |size: usize| format!(r#"{{"a":"{}","twelve-bytes":1}}"#, "x".repeat(size - 25)).into_bytes();
    let (mut shapes, longest) = (Shapes::default(), text(SPAN - BEFORE - 1));
    assert!(Shapes::accepts(&longest) && !Shapes::accepts(&text(SPAN - BEFORE)));
    shapes.learn(&text(30), &parse(&text(30), true).unwrap());
    assert_eq!(search(&mut shapes, &longest), parse(&longest, true));
}

#[test]
fn memory_is_bounded() {
    for (element, count) in [("1", MAX_STEPS), (r#"{"a":1,"a":1}"#, 20)] {
        let mut shapes = Shapes::default();
        for size in 1..=40 {
            let text = format!("[{}]", vec![element; count * size / 20 + 1].join(",") + &" ".repeat(size % 16));
            shapes.learn(text.as_bytes(), &parse(text.as_bytes(), false).unwrap());
        }
        assert!(shapes.full && shapes.steps.len() <= MAX_STEPS && shapes.fields <= MAX_FIELDS);
    }
}

#[test]
fn short_numbers_follow_the_grammar() {
    for length in 0..=7 {
        for digits in 0..4_usize.pow(length) {
            let number: Vec<u8> = (0..length).map(|place| b"01.-"[digits >> (2 * place) & 3]).collect();
            let mut block = [b','; 16];
            block[..number.len()].copy_from_slice(&number);
            let want = (is_number(&number) && number[0] != b'-').then_some(number.len());
            assert_eq!(short_number(Block::load(&block)), want, "{}", number.escape_ascii());
        }
    }
}

#[test]
fn a_literal_does_not_hide_its_prefix() {
    let (long, short) = (br#"{"twelve-bytes":{"a":1}}"#, br#"{"twelve-bytes":1}"#);
    let mut shapes = Shapes::default();
    shapes.learn(long, &parse(long, true).unwrap());
    shapes.learn(short, &parse(short, true).unwrap());
    assert_eq!(search(&mut shapes, short), parse(short, true));
}
