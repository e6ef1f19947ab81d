//! Follows the changes of the grace period, for all windows but fixed ones.

use crate::keys;
use crate::wire::{Reader, Writer};
use wasmill::state;

pub struct Horizon {
    pub grace: i64,
    /// The longest grace period so far. If it is not the current one, timers may be out of order.
    pub longest: i64,
    /// Windows that end at this time or earlier are closed. A longer grace period does not open them again.
    pub closed: i64,
}

impl Horizon {
    /// Notes the current grace period. The buffers' contents are replaced.
    #[inline(always)]
    pub fn load(grace: i64, key: &mut Vec<u8>, value: &mut Vec<u8>) -> Self {
        let (now, found) = (state::time(), state::get_into(keys::begin(b'h', key), value));
        let mut r = Reader(value);
        let (earlier, mut longest, mut floor) =
            if found { (r.time(), r.time(), r.time()) } else { (grace, grace, i64::MIN) };
        if earlier != grace {
            (longest, floor) = (longest.max(grace), floor.max(now.saturating_sub(earlier)));
        }
        if earlier != grace || !found {
            value.clear();
            state::put(key, value.time(grace).time(longest).time(floor));
        }
        Horizon { grace, longest, closed: floor.max(now.saturating_sub(grace)) }
    }
}
