# Channel statistics: the bids, bidders and auctions of each channel and day, in three price ranges.
topics:
  - {name: q16, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q16
    topic: bids
    output: q16
    idle_timeout_ms: -1
    stages:
      - module: compute
        config:
          key: value.channel
          value:
            date_time: value.date_time
            bidder: value.bidder
            bidder1: if(value.price < 10000, value.bidder)
            bidder2: if(value.price >= 10000 and value.price < 1000000, value.bidder)
            bidder3: if(value.price >= 1000000, value.bidder)
            auction: value.auction
            auction1: if(value.price < 10000, value.auction)
            auction2: if(value.price >= 10000 and value.price < 1000000, value.auction)
            auction3: if(value.price >= 1000000, value.auction)
      - module: aggregate
        config:
          size: 1d
          fields: [bidder1, bidder2, bidder3]
          distinct: [bidder, bidder1, bidder2, bidder3, auction, auction1, auction2, auction3]
          last: [date_time]
      - module: compute
        config:
          value:
            channel: key
            day: formatTime(value.start, '%Y-%m-%d')
            minute: formatTime(value.last.date_time, '%H:%M')
            total_bids: value.count
            rank1_bids: coalesce(value.fields.bidder1.count, 0)
            rank2_bids: coalesce(value.fields.bidder2.count, 0)
            rank3_bids: coalesce(value.fields.bidder3.count, 0)
            total_bidders: value.distinct.bidder
            rank1_bidders: value.distinct.bidder1
            rank2_bidders: value.distinct.bidder2
            rank3_bidders: value.distinct.bidder3
            total_auctions: value.distinct.auction
            rank1_auctions: value.distinct.auction1
            rank2_auctions: value.distinct.auction2
            rank3_auctions: value.distinct.auction3
