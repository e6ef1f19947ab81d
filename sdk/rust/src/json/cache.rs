//! Decides when a search uses known shapes. Texts whose shapes do not repeat must cost little more than parsing them.

use super::paths::Found;
use super::shapes::Shapes;
use alloc::vec::Vec;

/// The excess of misses over hits at which all shapes are discarded.
const MAX_DEBT: u32 = 128;

/// How many texts are then parsed before shapes are tried again.
const PAUSE: u32 = 8192;

pub(super) struct Cache {
    shapes: Shapes,
    debt: u32,
    pause: u32, // how many more misses are not learned
}

impl Default for Cache {
    /// The first text is not learned, because some callers search only one.
    fn default() -> Self {
        Cache { shapes: Shapes::default(), debt: 0, pause: 1 }
    }
}

impl Cache {
    /// Appends the result for a text, if it is known.
    #[inline(always)]
    pub fn search(&mut self, text: &[u8], found: &mut Vec<Found>) -> bool {
        let hit = Shapes::accepts(text) && self.shapes.search(text, found);
        if hit && self.debt > 0 {
            self.debt -= 1;
        }
        hit
    }

    /// Notes a valid text that had to be parsed, and its result.
    #[inline(always)]
    pub fn missed(&mut self, text: &[u8], found: &[Found]) {
        if self.pause > 0 {
            self.pause -= 1;
        } else if Shapes::accepts(text) {
            self.learn(text, found);
        }
    }

    #[inline(never)]
    fn learn(&mut self, text: &[u8], found: &[Found]) {
        self.debt += 1;
        if self.debt < MAX_DEBT {
            self.shapes.learn(text, found);
        } else {
            *self = Cache { pause: PAUSE, ..Default::default() };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;

    /// Searches texts as `Paths` does, and returns the number of hits.
    fn hits(cache: &mut Cache, keys: impl Iterator<Item = u32>) -> usize {
        let hit = |key: &u32| {
            let text = format!(r#"{{"{key}":1}}"#).into_bytes();
            let hit = cache.search(&text, &mut Vec::new());
            if !hit {
                cache.missed(&text, &[]);
            }
            hit
        };
        keys.filter(hit).count()
    }

    #[test]
    fn occasional_misses_keep_the_shapes() {
        let keys = (0..30_000).map(|n| if n % 3 == 2 { n } else { 0 });
        assert_eq!(hits(&mut Cache::default(), keys), 20_000 - 2);
    }

    #[test]
    fn pauses_while_shapes_do_not_repeat() {
        let mut cache = Cache::default();
        assert_eq!(hits(&mut cache, 0..=MAX_DEBT), 0);
        assert_eq!(hits(&mut cache, (0..=PAUSE).map(|_| 1)), 0);
        assert_eq!(hits(&mut cache, (0..10).map(|_| 1)), 10);
    }
}
