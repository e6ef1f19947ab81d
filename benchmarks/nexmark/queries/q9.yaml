# Winning bids: each auction with its highest valid bid, or the earliest of several.
topics:
  - {name: q9, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q9
    inputs:
      - {topic: auctions, key: value.id}
      - {topic: bids, key: value.auction}
    output: q9
    idle_timeout_ms: -1
    stages:
      - {module: compute, config: {remove: [channel, url]}}
      - {module: join, config: {after: 20s, max_lag: 0s, unique: auctions}}
      - module: filter
        config:
          keep: timestamp <= value.auctions.expires
      # The bids of an auction are less than 20 seconds apart, so they form one session.
      - {module: aggregate, config: {gap: 20s, grace: 0s, top_records: 1, rank_by: [value.bids.price, timestamp asc]}}
      - {module: split, config: {field: top}}
      - module: compute
        config:
          value:
            id: value.auctions.id
            item_name: value.auctions.item_name
            description: value.auctions.description
            initial_bid: value.auctions.initial_bid
            reserve: value.auctions.reserve
            date_time: value.auctions.date_time
            expires: value.auctions.expires
            seller: value.auctions.seller
            category: value.auctions.category
            extra: value.auctions.extra
            auction: value.bids.auction
            bidder: value.bids.bidder
            price: value.bids.price
            bid_date_time: value.bids.date_time
            bid_extra: value.bids.extra
