# Bidding statistics: the bids, bidders and auctions of each day, in three price ranges.
topics:
  - {name: q15, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q15
    topic: bids
    output: q15
    stages:
      - module: compute
        config:
          key: formatTime(value.date_time, '%Y-%m-%d')
          value:
            bidder: value.bidder
            auction: value.auction
            rank: if(value.price < 10000, 1, value.price < 1000000, 2, 3)
      - module: aggregate
        config:
          distinct: [bidder, auction]
          subtotals: {by: rank, values: [1, 2, 3], distinct: [bidder, auction]}
      - module: compute
        config:
          value:
            day: key
            total_bids: value.count
            rank1_bids: value.subtotals['1'].count
            rank2_bids: value.subtotals['2'].count
            rank3_bids: value.subtotals['3'].count
            total_bidders: value.distinct.bidder
            rank1_bidders: value.subtotals['1'].distinct.bidder
            rank2_bidders: value.subtotals['2'].distinct.bidder
            rank3_bidders: value.subtotals['3'].distinct.bidder
            total_auctions: value.distinct.auction
            rank1_auctions: value.subtotals['1'].distinct.auction
            rank2_auctions: value.subtotals['2'].distinct.auction
            rank3_auctions: value.subtotals['3'].distinct.auction
