//! Writes the new value.

use crate::setting::{Refusal, Setting};
use expr::{CODE_FAULT, Facts, MAX_BYTES, Scope, TOO_LARGE};
use json::{Found, Kind, Settings, append, append_start, kind, quote};

pub enum Shape {
    Unchanged,
    /// The result of one expression.
    Whole(Setting),
    Object(Vec<Member>),
    Edited(Edits),
}

pub struct Member {
    /// A comma, the quoted name and a colon.
    prefix: Vec<u8>,
    /// The start of `prefix`, padded. A copy of a fixed size takes no call.
    padded: [u8; 16],
    setting: Setting,
}

/// Changes to the top-level members of an object. All other bytes are preserved.
pub struct Edits {
    /// With the numbers of their fields.
    set: Vec<(usize, Member)>,
    /// By the number of the field. It can be shorter than the list of fields.
    actions: Vec<Action>,
}

#[derive(Clone, Copy)]
enum Action {
    Keep,
    Remove,
    /// With the index in `Edits::set`.
    Set(usize),
}

impl Shape {
    pub fn new(s: &mut Settings, scope: &mut Scope) -> Result<Self, String> {
        let (set, remove) = (Setting::map(s, "set", scope)?, s.strings("remove")?);
        let edits = !set.is_empty() || !remove.is_empty();
        match s.raw("value") {
            Some(_) if edits => Err(r#""value" replaces the whole value, so omit "set" and "remove""#.into()),
            Some(json) if kind(json) == Kind::Object => {
                Ok(Shape::Object(Setting::map(s, "value", scope)?.into_iter().map(Member::new).collect()))
            }
            Some(json) => Setting::not_null("value".into(), json, scope).map(Shape::Whole),
            None if edits => Edits::new(set, remove, scope).map(Shape::Edited),
            None => Ok(Shape::Unchanged),
        }
    }

    pub fn parts(&self) -> u32 {
        let parts = |all, member: &Member| all | member.setting.expression.reads.parts;
        match self {
            Shape::Unchanged => 0,
            Shape::Whole(setting) => setting.expression.reads.parts,
            Shape::Object(members) => members.iter().fold(0, parts),
            Shape::Edited(edits) => edits.set.iter().map(|(_, member)| member).fold(0, parts),
        }
    }

    /// Returns the new value, which is written to `to`, or `None` if it is unchanged.
    #[inline(always)]
    pub fn write<'a>(
        &'a self,
        facts: &Facts<'a>,
        (old, matches): (&[u8], &[Found]),
        to: &'a mut Vec<u8>,
    ) -> Result<Option<&'a [u8]>, Refusal> {
        to.clear();
        let limit = old.len() + MAX_BYTES;
        match self {
            Shape::Unchanged => return Ok(None),
            Shape::Whole(setting) => {
                let written = facts.write(&setting.expression, to);
                setting.required(written.map(|()| (to != b"null").then_some(())))?
            }
            Shape::Object(members) if members.is_empty() => to.extend_from_slice(b"{}"),
            Shape::Object(members) => write_object(members, facts, limit, to)?,
            Shape::Edited(edits) => edits.write(facts, old, matches, limit, to)?,
        }
        Ok(Some(to))
    }
}

#[inline(never)]
fn write_object<'a>(members: &'a [Member], facts: &Facts<'a>, limit: usize, to: &mut Vec<u8>) -> Result<(), Refusal> {
    for member in members {
        member.write_prefix(to);
        member.write(facts, limit, to)?;
    }
    to[0] = b'{'; // the first comma
    to.push(b'}');
    Ok(())
}

impl Member {
    fn new((name, setting): (String, Setting)) -> Self {
        let mut prefix = vec![b','];
        quote(name.as_bytes(), &mut prefix);
        prefix.push(b':');
        Member { padded: std::array::from_fn(|i| prefix.get(i).copied().unwrap_or(0)), prefix, setting }
    }

    #[inline(always)]
    fn write_prefix(&self, to: &mut Vec<u8>) {
        if self.prefix.len() > self.padded.len() {
            return append(&self.prefix, to);
        }
        append_start(&self.padded, self.prefix.len(), to);
    }

    #[inline(always)]
    fn write<'a>(&'a self, facts: &Facts<'a>, limit: usize, to: &mut Vec<u8>) -> Result<(), Refusal> {
        match facts.write(&self.setting.expression, to) {
            Ok(()) if to.len() <= limit => Ok(()),
            result => Err(self.setting.fault(result.err().unwrap_or(TOO_LARGE))),
        }
    }
}

impl Edits {
    fn new(set: Vec<(String, Setting)>, remove: Vec<String>, scope: &mut Scope) -> Result<Self, String> {
        let mut edits = Edits { set: Vec::new(), actions: Vec::new() };
        for (name, setting) in set {
            let field = edits.add("set", &name, Action::Set(edits.set.len()), scope)?;
            edits.set.push((field, Member::new((name, setting))));
        }
        for name in remove {
            edits.add("remove", &name, Action::Remove, scope)?;
        }
        Ok(edits)
    }

    fn add(&mut self, key: &str, name: &str, action: Action, scope: &mut Scope) -> Result<usize, String> {
        if name.is_empty() || name.contains(['.', '[']) {
            // Taken as a name, a path would silently leave its field as it is.
            return Err(format!("\"{key}\" has {name:?}; it takes the names of top-level fields, not paths"));
        }
        let field = scope.add_member(name);
        self.actions.resize(self.actions.len().max(field + 1), Action::Keep);
        match std::mem::replace(&mut self.actions[field], action) {
            Action::Set(_) => Err(format!("{name:?} is in both \"set\" and \"remove\"")),
            _ => Ok(field),
        }
    }

    #[inline(never)]
    fn write<'a>(
        &'a self,
        facts: &Facts<'a>,
        old: &[u8],
        matches: &[Found],
        limit: usize,
        to: &mut Vec<u8>,
    ) -> Result<(), Refusal> {
        let [members @ .., b'}'] = old.trim_ascii_end() else {
            return Err(Refusal::Reason(CODE_FAULT, "the value is not a JSON object".into()));
        };
        let (end, mut done) = (members.trim_ascii_end().len(), 0);
        for f in matches {
            match self.actions.get(f.path) {
                _ if f.start < done => (), // it lies in a member that is gone
                Some(&Action::Set(index)) => {
                    append(&old[done..f.start], to);
                    self.set[index].1.write(facts, limit, to)?;
                    done = f.end;
                }
                Some(Action::Remove) => {
                    if done < f.key {
                        append(&old[done..f.key], to);
                    }
                    if old[f.end..].first_chunk() == Some(b",\"") {
                        done = f.end + 1;
                    } else if let [b',', rest @ ..] = old[f.end..].trim_ascii_start() {
                        done = old.len() - rest.trim_ascii_start().len();
                    } else {
                        let kept = to.trim_ascii_end();
                        to.truncate(kept.strip_suffix(b",").unwrap_or(kept).len());
                        done = f.end;
                    }
                }
                _ => (),
            }
        }
        append(&old[done..end], to);
        for (_, member) in self.set.iter().filter(|(field, _)| !facts.has(*field)) {
            let is_first = to.last() == Some(&b'{');
            append(&member.prefix[usize::from(is_first)..], to);
            member.write(facts, limit, to)?;
        }
        match &old[end..] {
            b"}" => to.push(b'}'),
            rest => append(rest, to),
        }
        Ok(())
    }
}
