//! The bounds of fixed windows, which follow from a timestamp alone.

use crate::calendar::Calendar;
use std::rc::Rc;

/// Tumbling or hopping windows.
#[derive(Clone, Copy)]
pub struct Hops {
    pub size: i64,
    pub advance: i64,
}

#[derive(Clone)]
pub enum Grid {
    Hops(Hops),
    Calendar(Rc<Calendar>),
}

impl Grid {
    pub fn overlaps(&self) -> bool {
        matches!(self, Grid::Hops(hops) if hops.size > hops.advance)
    }

    /// The windows that contain a timestamp.
    pub fn around(&self, at: i64) -> impl Iterator<Item = (i64, i64)> + use<> {
        let (last, Hops { size, advance }) = match self {
            Grid::Hops(hops) => (at - at.rem_euclid(hops.advance), *hops),
            Grid::Calendar(calendar) => {
                let (start, end) = calendar.window(at);
                (start, Hops { size: end - start, advance: end - start })
            }
        };
        let starts = std::iter::successors(Some(last), move |start| Some(start - advance));
        starts.map(move |start| (start, start + size)).take_while(move |&(_, end)| end > at)
    }
}
