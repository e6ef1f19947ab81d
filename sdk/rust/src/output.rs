//! What a transform decides about records.

use crate::arena::{Arena, Draft};
use crate::NULL;
use alloc::vec::Vec;

const ACTION_SIZE: usize = 64;
const OUTPUT_HEADER: usize = 16;

// The kinds of actions, and the offset of their flags.
const KEEP: u32 = 1;
const ROUTE: u32 = 2;
const EMIT: u32 = 3;
const REJECT: u32 = 4;
const FLAGS: usize = 1;

const INHERIT_KEY: u32 = 4;
const INHERIT_VALUE: u32 = 8;
const INHERIT_HEADERS: u32 = 16;
const VALUE_IS_FRAME: u32 = 32;

/// A part of an emitted record.
#[derive(Clone, Copy)]
pub enum Part<'a> {
    /// That of the input record, also when it was not asked for.
    Inherit,
    Null,
    Bytes(&'a [u8]),
}

impl<'a> From<Option<&'a [u8]>> for Part<'a> {
    fn from(bytes: Option<&'a [u8]>) -> Self {
        bytes.map_or(Part::Null, Part::Bytes)
    }
}

/// A record to add. By default it is the input record.
#[derive(Clone, Copy)]
pub struct Emission<'a> {
    /// Empty: the topic being processed.
    pub topic: &'a str,
    /// `None`: the key decides.
    pub partition: Option<i32>,
    pub key: Part<'a>,
    pub value: Part<'a>,
    /// `None`: the headers of the input record.
    pub headers: Option<&'a [(&'a [u8], Option<&'a [u8]>)]>,
    /// `None`: the timestamp of the input record.
    pub timestamp: Option<i64>,
}

impl Default for Emission<'_> {
    fn default() -> Self {
        Emission { topic: "", partition: None, key: Part::Inherit, value: Part::Inherit, headers: None, timestamp: None }
    }
}

/// Takes the decisions about the record that is being processed.
pub struct Output {
    list: Vec<Action>, // the first slot is not an action: it ends in the output's header
    arena: Arena,
    record: u32,
}

impl Output {
    pub(crate) const fn new() -> Self {
        Output { list: Vec::new(), arena: Arena::new(), record: 0 }
    }

    pub(crate) fn start(&mut self) {
        self.arena.reset();
        self.list.clear();
        self.list.push(Action([0; 8]));
    }

    /// What is said from now on is about this record of the batch.
    pub(crate) fn begin(&mut self, record: usize) {
        self.record = record as u32;
    }

    /// An action on the current record, to be filled in and added to the list.
    #[inline(always)]
    fn action(&self, kind: u32) -> Action {
        Action([0; 8]).with(0, kind).with(4, self.record)
    }

    /// Passes the record on in its topic, unchanged. Say it at most once.
    #[inline(always)]
    pub fn keep(&mut self) {
        self.list.push(self.action(KEEP));
    }

    /// Passes the record on with another value.
    #[inline(always)]
    pub fn keep_value(&mut self, value: &[u8]) {
        self.emit(&Emission { value: Part::Bytes(value), ..Default::default() });
    }

    /// Starts a value that is written in pieces, directly to the output. This saves the copy that `keep_value` makes.
    #[inline(always)]
    pub fn new_value(&mut self) -> NewValue<'_> {
        let action = self.action(EMIT).with(FLAGS, INHERIT_KEY | INHERIT_HEADERS);
        NewValue { draft: self.arena.draft(), list: &mut self.list, action }
    }

    /// Refuses the record with a code of the module's own and a message, which the producer
    /// is told. Say nothing else about the record.
    pub fn reject(&mut self, code: u16, message: &str) {
        let message = self.arena.copy(message.as_bytes());
        self.list.push(self.action(REJECT).with(2, code.into()).with_bytes(56, message));
    }

    /// Passes the record on, unchanged, to another topic, where its key decides the partition.
    pub fn route(&mut self, topic: &str) {
        let topic = self.arena.copy(topic.as_bytes());
        self.list.push(self.action(ROUTE).with_bytes(8, topic));
    }

    /// `route` to a given partition.
    pub fn route_to(&mut self, topic: &str, partition: i32) {
        let topic = self.arena.copy(topic.as_bytes());
        self.list.push(self.action(ROUTE).with_bytes(8, topic).with_partition(partition));
    }

    /// Adds a record. In the topic being processed, the first one stands in the place of the
    /// input record unless that is kept.
    #[inline(always)]
    pub fn emit(&mut self, e: &Emission) {
        self.add_emission(self.action(EMIT), e);
    }

    /// `emit` for a value that is a frame of declared fields.
    #[inline(always)]
    pub(crate) fn emit_frame(&mut self, e: &Emission) {
        self.add_emission(self.action(EMIT).with(FLAGS, VALUE_IS_FRAME), e);
    }

    #[inline(always)]
    fn add_emission(&mut self, action: Action, e: &Emission) {
        let mut action = action.with_bytes(8, self.arena.copy(e.topic.as_bytes()));
        if let Some(partition) = e.partition {
            action = action.with_partition(partition);
        }
        if let Some(timestamp) = e.timestamp {
            action = action.with(FLAGS, 2).with(48, timestamp as u32).with(52, (timestamp >> 32) as u32);
        }
        action = self.place(e.key).map_or(action.with(FLAGS, INHERIT_KEY), |key| action.with_bytes(20, key));
        action = self.place(e.value).map_or(action.with(FLAGS, INHERIT_VALUE), |value| action.with_bytes(28, value));
        self.list.push(match e.headers {
            Some(list) => action.with_bytes(36, self.arena.headers(list)).with(44, list.len() as u32),
            None => action.with(FLAGS, INHERIT_HEADERS),
        });
    }

    /// The address and length of a part, or `None` when it is inherited.
    #[inline(always)]
    fn place(&mut self, part: Part) -> Option<(u32, u32)> {
        match part {
            Part::Inherit => None,
            Part::Null => Some((0, NULL)),
            Part::Bytes(b) => Some(self.arena.copy(b)),
        }
    }

    /// The actions so far, of 64 bytes each.
    #[cfg(not(target_arch = "wasm32"))]
    pub(crate) fn actions(&self) -> impl Iterator<Item = Vec<u8>> + '_ {
        self.list[1..].iter().map(|a| a.0.map(u64::to_le_bytes).concat())
    }

    #[cfg(not(target_arch = "wasm32"))]
    pub(crate) fn bytes_at(&self, address: u32, len: u32) -> &[u8] {
        self.arena.bytes_at(address, len)
    }

    pub(crate) fn finish(&mut self) -> u64 {
        const HEADER: usize = ACTION_SIZE - OUTPUT_HEADER;
        let count = self.list.len() - 1;
        self.list[0] = Action([0; 8]).with(HEADER, OUTPUT_HEADER as u32).with(HEADER + 4, ACTION_SIZE as u32).with(HEADER + 8, count as u32);
        ((self.list.as_ptr() as usize + HEADER) as u64) << 32 | (OUTPUT_HEADER + count * ACTION_SIZE) as u64
    }
}

/// A replacement for the value of the current record. It has no effect unless `keep` is called.
#[must_use]
pub struct NewValue<'a> {
    draft: Draft<'a>,
    list: &'a mut Vec<Action>,
    action: Action,
}

impl NewValue<'_> {
    #[inline(always)]
    pub fn append(&mut self, bytes: &[u8]) {
        self.draft.append(bytes);
    }

    /// The bytes written so far.
    #[inline(always)]
    pub fn bytes(&self) -> &[u8] {
        self.draft.bytes()
    }

    /// Discards all but the first `len` bytes.
    #[inline(always)]
    pub fn truncate(&mut self, len: usize) {
        self.draft.truncate(len);
    }

    /// Passes the record on with this value.
    #[inline(always)]
    pub fn keep(self) {
        self.list.push(self.action.with_bytes(28, self.draft.finish()));
    }
}

/// An action as the ABI lays it out. It is put together in registers and stored once.
#[derive(Clone, Copy)]
#[repr(transparent)]
struct Action([u64; ACTION_SIZE / 8]);

impl Action {
    /// Sets bits of the field at a byte offset.
    #[inline(always)]
    fn with(mut self, at: usize, bits: u32) -> Self {
        self.0[at / 8] |= u64::from(bits) << (at % 8 * 8);
        self
    }

    #[inline(always)]
    fn with_bytes(self, at: usize, (address, len): (u32, u32)) -> Self {
        self.with(at, address).with(at + 4, len)
    }

    #[inline(always)]
    fn with_partition(self, partition: i32) -> Self {
        self.with(FLAGS, 1).with(16, partition as u32)
    }
}
