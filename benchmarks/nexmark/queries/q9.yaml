# Winning bids: each auction with its highest valid bid, or the earliest of several.
topics:
  - {name: q9-auctions, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q9, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q9-auctions
    topic: auctions
    output: q9-auctions
    stages:
      - {module: rekey, config: {fields: [id]}}
  - name: q9
    topic: bids
    output: q9
    reads: rows # a bid can arrive before its auction
    stages:
      - {module: compute, config: {remove: [channel, url]}}
      - module: lookup
        config: {table: q9-auctions, key: value.auction, fields: {opens: date_time, expires: expires}, missing: drop}
      - {module: filter, config: {keep: value.date_time >= value.opens and value.date_time <= value.expires}}
      - {module: aggregate, config: {by: value.auction, top_records: 1, rank_by: [value.price, timestamp asc]}}
      - {module: split, config: {field: top}}
      - {module: lookup, config: {table: q9-auctions, key: value.auction, into: a, missing: drop}}
      - module: compute
        config:
          value:
            id: value.a.id
            item_name: value.a.item_name
            description: value.a.description
            initial_bid: value.a.initial_bid
            reserve: value.a.reserve
            date_time: value.a.date_time
            expires: value.a.expires
            seller: value.a.seller
            category: value.a.category
            extra: value.a.extra
            auction: value.auction
            bidder: value.bidder
            price: value.price
            bid_date_time: value.date_time
            bid_extra: value.extra
