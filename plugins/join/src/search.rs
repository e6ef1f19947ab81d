//! Finds the stored partners of a record, in steps of a bounded size.

use crate::config::Interval;
use crate::run::{Member, Position, RUN_BYTES, Run, Status};
use crate::store::{Id, Layout, Newest, Store, Stored};

/// One step visits at most this many records, and ends after reading or emitting this many bytes.
const STEP_RECORDS: usize = 256;
const STEP_BYTES: usize = 2 << 20;

/// How far the search for a record's partners has come.
#[derive(Clone, Copy)]
pub struct Cursor {
    /// The first run that it has not finished.
    pub next: Position,
    /// The records of that run that it has visited.
    pub skip: u8,
    pub matches: u64,
}

/// The result of one step. Its lists are empty before the step.
#[derive(Default)]
pub struct Found {
    pub runs: Vec<Stored>,
    /// In the order of their positions, each with the index of its run.
    pub partners: Vec<(Member, usize)>,
    /// Of all steps so far.
    pub matches: u64,
    /// Where the next step begins.
    pub rest: Option<Cursor>,
}

/// The search for the partners of one record.
pub struct Search<'a> {
    id: Id<'a>,
    /// What each pair adds to its partner's value.
    own_bytes: usize,
    earliest: i64,
    latest: i64,
    layout: Layout,
}

impl<'a> Search<'a> {
    #[inline(always)]
    pub fn new(id: Id<'a>, value: &[u8], interval: Interval, store: &mut Store) -> Self {
        let (earliest, latest) = interval.partners(id.side, id.position.at);
        let layout = store.layout(interval.spread());
        Search { id, own_bytes: 2 * id.key.len() + value.len(), earliest, latest, layout }
    }

    /// Lists the partners, in the order of their positions, if the other side has at most an open run. It then returns that run.
    #[inline(always)]
    pub fn in_open_run<'s>(&self, store: &'s mut Store, partners: &mut Vec<Member>) -> Option<&'s mut Newest> {
        let newest = store.newest(self.id.opposite(0));
        if newest.sealed > 0 || self.layout.uncounted || !newest.bytes.is_empty() && self.own_bytes > RUN_BYTES {
            return None;
        }
        partners.clear();
        for member in Run::members_of(&newest.bytes) {
            if self.is_partner(member) {
                partners.push(member);
            }
        }
        if partners.len() > 1 {
            sort(partners);
        }
        Some(newest)
    }

    /// Takes the first step of any other search.
    pub fn begin(&self, store: &mut Store, found: &mut Found) {
        let from = self.id.opposite((self.earliest - self.layout.spread).max(0));
        store.seal(from); // later, it could be sealed behind the cursor
        self.step(Cursor { next: from.position, skip: 0, matches: 0 }, store, found);
    }

    /// Takes a step through the sealed runs.
    #[inline(never)]
    pub fn step(&self, mut cursor: Cursor, store: &mut Store, found: &mut Found) {
        let (mut visited, mut bytes) = (0, 0);
        found.rest = None;
        let (other, last) = (self.id.opposite(0), self.latest + self.layout.spread);
        while let Some(stored) = found.rest.is_none().then(|| store.first(other.with(cursor.next), last)).flatten() {
            let anchor = stored.run.anchor;
            for (index, member) in stored.run.members().enumerate().skip(cursor.skip.into()) {
                if visited == STEP_RECORDS || bytes >= STEP_BYTES {
                    found.rest = Some(Cursor { next: anchor, skip: index as u8, ..cursor });
                    break;
                }
                (visited, bytes) = (visited + 1, bytes + self.own_bytes + member.value(&stored.run.bytes).len());
                if self.is_partner(member) {
                    cursor.matches += 1;
                    found.partners.push((member, found.runs.len()));
                }
            }
            (cursor.next, cursor.skip) = (Position { offset: anchor.offset + 1, ..anchor }, 0);
            found.runs.push(stored);
        }
        found.partners.sort_unstable_by_key(|(member, _)| member.position);
        found.matches = cursor.matches;
    }

    #[inline(always)]
    fn is_partner(&self, member: Member) -> bool {
        member.status != Status::Reported
            && member.position.offset < self.id.position.offset
            && (self.earliest..=self.latest).contains(&member.position.at)
    }
}

/// Reports whether a stored record of the same join key and side could share a partner with a new one.
#[inline(never)]
pub fn is_repeated(id: Id, interval: Interval, store: &mut Store) -> bool {
    let (at, layout) = (id.position.at, store.layout(interval.spread()));
    let is_near = |member: Member| (member.position.at - at).abs() <= interval.length();
    let newest = store.newest(id);
    if Run::members_of(&newest.bytes).any(is_near) {
        return true;
    }
    if newest.sealed == 0 && !layout.uncounted {
        return false;
    }
    let distance = interval.length() + layout.spread;
    let mut next = Position { at: (at - distance).max(0), offset: 0 };
    while let Some(Stored { run, .. }) = store.first(id.with(next), at + distance) {
        if run.members().any(is_near) {
            return true;
        }
        next = Position { offset: run.anchor.offset + 1, ..run.anchor };
    }
    false
}

#[inline(never)]
fn sort(partners: &mut [Member]) {
    partners.sort_unstable_by_key(|member| member.position);
}
