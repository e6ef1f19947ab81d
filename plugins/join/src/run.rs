//! A run is one stored value with records that have the same join key and side, and are close in time.

/// A run grows up to this size. A larger record is alone in its run.
pub const RUN_BYTES: usize = 4096;
/// The first byte of a run whose records have headers. Otherwise that byte is the status of the only record.
const SEVERAL: u8 = 2;
/// The status, the position and the length of the value.
const HEADER: usize = 1 + 16 + 4;

/// The place of a record among those with its join key and side.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub at: i64,
    pub offset: i64,
}

impl Position {
    #[inline(always)]
    pub fn write(self, to: &mut Vec<u8>) {
        to.extend_from_slice(&self.at.to_be_bytes());
        to.extend_from_slice(&self.offset.to_be_bytes());
    }

    pub fn read(bytes: &[u8]) -> Self {
        Position { at: integer(bytes), offset: integer(&bytes[8..]) }
    }
}

pub fn integer(bytes: &[u8]) -> i64 {
    i64::from_be_bytes(bytes[..8].try_into().expect("eight bytes"))
}

#[derive(Clone, Copy, PartialEq)]
pub enum Status {
    Unmatched = 0,
    Matched = 1,
    /// It was emitted as unmatched, and has no value any more.
    Reported = 2,
}

impl Status {
    #[inline(always)]
    fn of(byte: u8) -> Self {
        match byte {
            0 => Status::Unmatched,
            1 => Status::Matched,
            2 => Status::Reported,
            _ => panic!("a stored record has an unknown status"),
        }
    }
}

/// A record in a run.
#[derive(Clone, Copy)]
pub struct Member {
    pub status: Status,
    pub position: Position,
    /// The indexes of its status, of its value and of the next record.
    start: usize,
    value: usize,
    end: usize,
}

impl Member {
    /// Reads the record at an index of a run whose records have headers.
    #[inline(always)]
    fn at(several: &[u8], start: usize) -> Option<Self> {
        let header: &[u8; HEADER] = several.get(start..)?.first_chunk()?;
        let length = u32::from_be_bytes(header[HEADER - 4..].try_into().expect("four bytes")) as usize;
        let (position, value) = (Position::read(&header[1..]), start + HEADER);
        Some(Member { status: Status::of(header[0]), position, start, value, end: value + length })
    }

    #[inline(always)]
    fn all_from(first: Option<Self>, run: &[u8]) -> impl Iterator<Item = Self> + '_ {
        std::iter::successors(first, move |member| Member::at(run, member.end))
    }

    #[inline(always)]
    pub fn value(self, run: &[u8]) -> &[u8] {
        &run[self.value..self.end]
    }

    pub fn set_matched(self, run: &mut [u8]) {
        run[self.start] = Status::Matched as u8;
    }
}

/// Records in the order of their arrival.
pub struct Run {
    pub bytes: Vec<u8>,
    /// The position of the first record, which identifies the run.
    pub anchor: Position,
}

impl Run {
    /// The index of the first record that has a header.
    const FIRST: usize = 1;

    /// Writes a run whose records have headers to empty `bytes`.
    pub fn begin(bytes: &mut Vec<u8>, position: Position, status: Status, value: &[u8]) {
        bytes.push(SEVERAL);
        Run::push(bytes, position, status, value);
    }

    /// The bytes of a run for a record that no run `takes`.
    pub fn of_one(status: Status, value: &[u8]) -> Vec<u8> {
        [&[status as u8], value].concat()
    }

    #[inline(always)]
    pub fn anchor_of(several: &[u8]) -> Position {
        Position::read(&several[2..])
    }

    /// Reports whether a run of a size has room for a value.
    pub fn takes(size: usize, value: &[u8]) -> bool {
        size + HEADER + value.len() < RUN_BYTES
    }

    #[inline(always)]
    pub fn push(several: &mut Vec<u8>, position: Position, status: Status, value: &[u8]) {
        let mut header = [status as u8; HEADER];
        header[1..9].copy_from_slice(&position.at.to_be_bytes());
        header[9..17].copy_from_slice(&position.offset.to_be_bytes());
        header[17..].copy_from_slice(&(value.len() as u32).to_be_bytes());
        several.extend_from_slice(&header);
        json::append(value, several);
    }

    #[inline(always)]
    pub fn members(&self) -> impl Iterator<Item = Member> + '_ {
        let first = match self.bytes[0] {
            SEVERAL => Member::at(&self.bytes, Run::FIRST),
            status => {
                let (status, position) = (Status::of(status), self.anchor);
                Some(Member { status, position, start: 0, value: 1, end: self.bytes.len() })
            }
        };
        Member::all_from(first, &self.bytes)
    }

    /// Is `members` for the bytes of an open run, which may be empty.
    #[inline(always)]
    pub fn members_of(several: &[u8]) -> impl Iterator<Item = Member> + '_ {
        Member::all_from(Member::at(several, Run::FIRST), several)
    }

    /// Gives the chosen records the status `Reported`.
    pub fn set_reported(&mut self, chosen: impl Fn(Member) -> bool) {
        let mut new = vec![SEVERAL];
        for member in self.members() {
            if chosen(member) {
                Run::push(&mut new, member.position, Status::Reported, b"");
            } else {
                Run::push(&mut new, member.position, member.status, member.value(&self.bytes));
            }
        }
        self.bytes = new;
    }
}
