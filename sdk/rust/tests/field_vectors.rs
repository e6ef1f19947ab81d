//! Decodes and encodes the typed frames of sdk/spec/field-vectors.json, with one vector for each kind of slot.

use std::collections::BTreeMap;
use std::fmt::Debug;
use wasmill::fields::{Bytes, Decimal, Field, Fields, Json, Origin, Time};
use wasmill::testing::Input;
use wasmill::{Fields, json};

const VECTORS: &[u8] = include_bytes!("../../spec/field-vectors.json");

/// The text of a member of an object.
fn member(object: &[u8], name: &str) -> Vec<u8> {
    let mut found = Vec::new();
    json::members(object, |m| {
        if json::text(&object[m.key]) == name.as_bytes() {
            found = json::text(&object[m.value]).into_owned();
        }
    })
    .unwrap();
    found
}

/// The content of a vector's `frame` or `output`.
fn decode<T: Fields>(name: &str, frame: &str) -> T {
    let mut hex = Vec::new();
    json::elements(VECTORS, |range| {
        if member(&VECTORS[range.clone()], "name") == name.as_bytes() {
            hex = member(&VECTORS[range], frame);
        }
    })
    .unwrap();
    let byte = |digits| u8::from_str_radix(std::str::from_utf8(digits).unwrap(), 16).unwrap();
    let bytes: Vec<u8> = hex.chunks(2).map(byte).collect();
    assert!(bytes.len() >= <T as Field>::SIZE, "{name} has no {frame}");
    Input::value(bytes).to_fields()
}

/// Checks that the input decodes to a value, and that its change encodes to an equivalent of the output.
fn check<T: Fields + Debug + PartialEq>(name: &str, mut value: T, change: impl FnOnce(&mut T)) {
    assert_eq!(decode::<T>(name, "frame"), value);
    change(&mut value);
    assert_eq!(Input::fields(&value).to_fields::<T>(), decode(name, "output"));
}

/// Declares the struct `Value`.
macro_rules! value {
    ($($name:ident: $t:ty),*) => {
        #[derive(Debug, PartialEq, Fields)]
        struct Value { $($name: $t),* }
    };
}

#[test]
fn optional() {
    value!(a: Option<i64>, b: Option<String>, c: Option<bool>, d: Option<i64>);
    let value = Value { a: Some(1), b: Some("x".into()), c: None, d: Some(4) };
    check("typed optional", value, |v| *v = Value { a: None, b: None, c: Some(false), d: None });
}

#[test]
fn integers() {
    value!(a: i64, b: u64, c: i8, d: f32);
    let value = Value { a: i64::MIN, b: u64::MAX, c: i8::MIN, d: 0.5 };
    check("typed integers", value, |v| (v.a, v.b, v.d) = (9007199254740993, u64::MAX - 1, 0.1));
}

#[test]
fn escapes() {
    value!(a: String, e: String, b: Bytes);
    let value = Value { a: "é😀\u{FFFD}/".into(), e: "x".into(), b: Bytes(b"hi".into()) };
    check("typed escapes", value, |v| (v.e, v.b.0) = ("\"\\\n\u{1}é".into(), b"ho".into()));
}

#[test]
fn decimals_and_json() {
    value!(a: Decimal, b: Decimal, c: Json, d: Json);
    let (a, b) = (Decimal("12.30".into()), Decimal("0.10".into()));
    let value = Value { a, b, c: Json(r#"{ "x": 1 }"#.into()), d: Json("[1]".into()) };
    check("typed decimals and JSON", value, |v| {
        (v.a.0, v.b.0, v.d.0) = ("12345678901234567890.10".into(), "0.20".into(), r#""new""#.into())
    });
}

#[test]
fn times() {
    value!(a: Time, b: Time, c: Time, d: Option<Time>);
    let time = |seconds, nanoseconds, offset_seconds| Time { seconds, nanoseconds, offset_seconds };
    let value =
        Value { a: time(1704161045, 500_000_000, 3600), b: time(-1, 999_000_000, 0), c: time(1, 0, 0), d: None };
    check("typed times", value, |v| {
        (v.a.seconds, v.b.nanoseconds, v.d) = (1704161046, 998_000_000, Some(time(5, 0, 0)))
    });
}

#[test]
fn map_and_nested_arrays() {
    value!(m: BTreeMap<String, f64>, n: Vec<Vec<String>>);
    let map = |pairs: [(&str, f64); 3]| pairs.map(|(key, n)| (key.to_string(), n)).into();
    let value = Value { m: map([("a", 2.0), ("b", 1.0), ("c", 3.0)]), n: vec![vec!["x".into()], vec![]] };
    check("typed map and nested arrays", value, |v| {
        v.m = map([("a", 2.0), ("b", 5.0), ("d", 0.0)]);
        v.n = vec![vec!["x".into(), "y".into()], vec!["z".into()]];
    });
}

#[test]
fn origins() {
    #[derive(Debug, PartialEq, Fields)]
    struct Item {
        price: f64,
        quantity: i32,
        origin: Origin,
    }
    value!(items: Vec<Item>);
    let value: Value = decode("typed origins", "frame");
    assert_eq!(value.items.iter().map(|item| (item.price, item.quantity)).collect::<Vec<_>>(), [(1.5, 2), (20.0, 1)]);
    check("typed origins", value, |v| {
        v.items[0].quantity = 9;
        v.items.insert(1, Item { price: 1.0, quantity: 1, origin: Origin::default() });
        v.items.reverse();
    });
}
