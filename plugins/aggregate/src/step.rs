//! Bounds the work of one timer call. A window with more work continues in further calls.

use crate::keys;
use wasmill::state;

const BYTES: usize = 1 << 20;
/// What an entry counts for besides its bytes.
const ENTRY_BYTES: usize = 2048;

#[derive(Default)]
pub struct Step {
    spent: usize,
}

impl Step {
    /// Counts the work on one entry of the state.
    pub fn spend(&mut self, bytes: usize) {
        self.spent += ENTRY_BYTES + bytes;
    }

    pub fn is_over(&self) -> bool {
        self.spent >= BYTES
    }

    /// Visits the entries whose keys begin with `scope`, and reports whether it has reached the end. `cursor` says
    /// where to continue; it is empty at the start and at the end. `visit` gets the key, its rest after the scope, and
    /// the value.
    pub fn walk(&mut self, scope: &[u8], cursor: &mut Vec<u8>, mut visit: impl FnMut(&[u8], &[u8], Vec<u8>)) -> bool {
        let (from, to) = ([scope, cursor].concat(), keys::behind(scope));
        cursor.clear();
        for (key, value) in state::range(&from, &to) {
            if self.is_over() {
                cursor.extend_from_slice(&key[scope.len()..]);
                return false;
            }
            self.spend(key.len() + value.len());
            visit(&key, &key[scope.len()..], value);
        }
        true
    }
}
