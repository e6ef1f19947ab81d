//! Prints Nexmark's events: `nexmark-events COUNT RATE`.
//!
//! A line has a topic, a timestamp, a key, a JSON value and a kind, separated by tabs. The rows of the side input come
//! first, and the end markers last. The crate seeds each event with its number, so runs repeat.

use std::error::Error;
use std::io::{BufWriter, Write, stdout};

use nexmark::EventGenerator;
use nexmark::config::NexmarkConfig;
use nexmark::event::{Auction, Bid, Event, Person};
use serde_json::to_string;

/// 2025-01-06T23:58:00Z, so that a run of over two minutes has two days.
const BASE_TIME: u64 = 1_736_207_880_000;
const SIDE_ROWS: usize = 10_000;

// End markers close the windows of the events. They are sold auctions, so that they pass the joins. Each week of them
// closes one more window of a chain, and their many ids reach all partitions. result.go ignores their ids and month.
const MARKER_TIME: u64 = 1_740_830_400_000; // 2025-03-01T12:00:00Z
const MARKER_WEEKS: u64 = 4;
const MARKER_IDS: std::ops::Range<usize> = 9_000_000_000_000..9_000_000_000_128;

fn marker(event: Event, id: usize, week: u64) -> Event {
    let date_time = MARKER_TIME + week * 7 * 86_400_000;
    match event {
        Event::Person(person) => Event::Person(Person { id, date_time, ..person }),
        Event::Auction(auction) => {
            Event::Auction(Auction { id, seller: id, category: id, date_time, expires: date_time, ..auction })
        }
        Event::Bid(bid) => Event::Bid(Bid { auction: id, bidder: id, date_time, ..bid }),
    }
}

fn print(out: &mut impl Write, kind: &str, event: &Event) -> Result<(), Box<dyn Error>> {
    let (topic, value) = match event {
        Event::Person(person) => ("persons", to_string(person)?),
        Event::Auction(auction) => ("auctions", to_string(auction)?),
        Event::Bid(bid) => ("bids", to_string(bid)?),
    };
    Ok(writeln!(out, "{topic}\t{}\t\t{value}\t{kind}", event.timestamp())?)
}

fn main() -> Result<(), Box<dyn Error>> {
    let numbers: Vec<usize> = std::env::args().skip(1).map(|text| text.parse()).collect::<Result<_, _>>()?;
    let [count, rate] = numbers[..] else {
        return Err("usage: nexmark-events COUNT RATE".into());
    };
    let config = NexmarkConfig { base_time: BASE_TIME, first_rate: rate, next_rate: rate, ..Default::default() };
    let events = EventGenerator::new(config);

    let mut out = BufWriter::new(stdout().lock());
    for key in 0..SIDE_ROWS {
        writeln!(out, "side\t{BASE_TIME}\t{key}\t{{\"value\":\"row-{key}\"}}\trow")?;
    }
    for event in events.clone().take(count) {
        print(&mut out, "event", &event)?;
    }
    let models: Vec<Event> = [0, 1, 4].into_iter().flat_map(|n| events.clone().nth(n)).collect(); // one of each type
    for week in 0..MARKER_WEEKS {
        for id in MARKER_IDS {
            for model in &models {
                print(&mut out, "marker", &marker(model.clone(), id, week))?;
            }
        }
    }
    Ok(out.flush()?)
}
