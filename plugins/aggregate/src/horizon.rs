//! Follows the changes of the grace period, for all windows but fixed ones.

use crate::keys;
use crate::wire::{Reader, Writer};
use wasmill::state;

pub struct Horizon {
    pub grace: i64,
    /// The longest grace period so far. If it is not the current one, timers may be out of order.
    pub longest: i64,
    /// Windows that end at this time or earlier are closed. A longer grace period does not open them again.
    closed: i64,
}

impl Horizon {
    /// Notes the current grace period.
    pub fn load(grace: i64, now: i64) -> Self {
        let (mut key, mut value) = (Vec::with_capacity(8), Vec::new());
        let found = state::get_into(keys::begin(b'h', &mut key), &mut value);
        let mut r = Reader(&value);
        let (earlier, mut longest, mut floor) =
            if found { (r.time(), r.time(), r.time()) } else { (grace, grace, i64::MIN) };
        if earlier != grace {
            (longest, floor) = (longest.max(grace), floor.max(now.saturating_sub(earlier)));
        }
        if earlier != grace || !found {
            value.clear();
            state::put(&key, value.time(grace).time(longest).time(floor));
        }
        Horizon { grace, longest, closed: floor.max(now.saturating_sub(grace)) }
    }
}

/// The `Horizon` of a call's records, which is loaded for the first one.
pub struct Closed {
    pub grace: i64,
    first: Option<i64>,
}

impl Closed {
    pub fn new(grace: i64) -> Self {
        Closed { grace, first: None }
    }

    /// `Horizon::closed` at a stream time.
    #[inline(always)]
    pub fn at(&mut self, now: i64) -> i64 {
        let first = *self.first.get_or_insert_with(|| Horizon::load(self.grace, now).closed);
        first.max(now.saturating_sub(self.grace))
    }

    /// Must precede the next call, which may be for another partition.
    pub fn forget(&mut self) {
        self.first = None;
    }
}
