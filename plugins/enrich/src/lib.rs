//! Adds to JSON values, or to headers, what a table says about one of their fields.

mod member;

use json::{plain_value, text, Identity, OnInvalid, Settings, Spelled, Spelling, Unusable};
use member::Member;
use std::collections::HashMap;
use wasmill::{Emission, Output, Record, Transform};

struct Enrich {
    identity: Identity,
    table: HashMap<Vec<u8>, Vec<u8>>, // to JSON
    otherwise: Option<Vec<u8>>,
    target: Target,
    on_invalid: OnInvalid,
}

enum Target {
    Field(Box<Member>),
    Header(Vec<u8>),
}

impl Transform for Enrich {
    fn new(config: &str) -> Result<Self, String> {
        let mut s = Settings::new(config)?;
        let identity = Identity::new(&mut s)?;
        let table: HashMap<_, _> =
            s.pairs("table")?.into_iter().map(|(key, value)| (key.into_bytes(), value.to_vec())).collect();
        let otherwise = s.raw("otherwise").map(<[u8]>::to_vec);
        let (field, header) = (s.string("field")?, s.string("header")?);
        let on_invalid = OnInvalid::new(&mut s)?;
        s.finish()?;
        let lookup = if let Identity::Field(_, field) = &identity { Some(field.clone()) } else { None };
        let target = match (field, header) {
            (Some(field), None) => Target::Field(Member::new(field, lookup).into()),
            (None, Some(header)) => Target::Header(header.into_bytes()),
            _ => return Err(r#"give either "field" or "header": the name of what is added"#.into()),
        };
        if table.is_empty() {
            return Err(r#"there is no "table", such as {"fr": "Europe", "jp": "Asia"}"#.into());
        }
        Ok(Enrich { identity, table, otherwise, target, on_invalid })
    }

    fn fields(&self) -> u32 {
        let target = if let Target::Field(_) = self.target { wasmill::VALUE } else { wasmill::HEADERS };
        self.identity.fields() | target
    }

    fn record(&mut self, r: &Record, out: &mut Output) {
        if let Err(why) = self.enrich(r, out) {
            self.identity.refuse(why, self.on_invalid, out);
        }
    }
}

impl Enrich {
    fn enrich(&mut self, r: &Record, out: &mut Output) -> Result<(), Unusable> {
        let look_up = |part: Option<Spelled>| {
            let found = match part {
                Some((plain, Spelling::Respelled(own))) => self.table.get(own).or_else(|| self.table.get(&*plain)),
                Some((text, _)) => self.table.get(&*text),
                None => self.table.get(&b""[..]),
            };
            found.or(self.otherwise.as_ref())
        };
        match (&mut self.target, &mut self.identity, r.value()) {
            (Target::Field(_), _, None) => out.keep(),
            (Target::Field(member), Identity::Field(..), Some(value)) => {
                let places = member.find(value)?;
                match look_up(places.lookup.map(|at| plain_value(&value[at]))) {
                    Some(new) => member.set(value, places.member, new, out),
                    None => out.keep(),
                }
            }
            (Target::Field(member), identity, Some(value)) => match look_up(identity.of(r)?) {
                Some(new) => {
                    let old = member.find(value)?.member;
                    member.set(value, old, new, out);
                }
                None => out.keep(),
            },
            (Target::Header(name), identity, _) => match look_up(identity.of(r)?) {
                Some(new) => set_header(r, name, &text(new), out),
                None => out.keep(),
            },
        }
        Ok(())
    }
}

fn set_header(r: &Record, name: &[u8], value: &[u8], out: &mut Output) {
    let mut headers: Vec<_> = r.headers().filter(|(key, _)| *key != name).collect();
    headers.push((name, Some(value)));
    out.emit(&Emission { headers: Some(&headers), ..Default::default() });
}

wasmill::transform!(Enrich);
