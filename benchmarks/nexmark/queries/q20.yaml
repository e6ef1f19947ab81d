# Expand bid with auction: each bid in category 10 with its auction.
topics:
  - {name: q20-auctions, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q20, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q20-auctions
    topic: auctions
    output: q20-auctions
    stages:
      - {module: filter, config: {keep: value.category == 10}}
      - {module: rekey, config: {fields: [id]}}
  - name: q20
    topic: bids
    output: q20
    reads: rows # a bid can precede its auction
    stages:
      - {module: lookup, config: {table: q20-auctions, key: value.auction, into: a, missing: drop}}
      - module: compute
        config:
          value:
            auction: value.auction
            bidder: value.bidder
            price: value.price
            channel: value.channel
            url: value.url
            date_time: value.date_time
            extra: value.extra
            item_name: value.a.item_name
            description: value.a.description
            initial_bid: value.a.initial_bid
            reserve: value.a.reserve
            auction_date_time: value.a.date_time
            expires: value.a.expires
            seller: value.a.seller
            category: value.a.category
            auction_extra: value.a.extra
