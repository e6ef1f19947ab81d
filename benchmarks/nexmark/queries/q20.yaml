# Expand bid with auction: each bid in category 10 with its auction.
topics:
  - {name: q20, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q20
    inputs:
      - {topic: bids, key: value.auction}
      - {topic: auctions, key: value.id}
    output: q20
    idle_timeout_ms: -1
    stages:
      - module: filter
        config:
          keep: topic == 'bids' or value.category == 10
      - {module: join, config: {within: 10s, max_lag: 0s, unique: auctions}}
      - module: compute
        config:
          value:
            auction: value.bids.auction
            bidder: value.bids.bidder
            price: value.bids.price
            channel: value.bids.channel
            url: value.bids.url
            date_time: value.bids.date_time
            extra: value.bids.extra
            item_name: value.auctions.item_name
            description: value.auctions.description
            initial_bid: value.auctions.initial_bid
            reserve: value.auctions.reserve
            auction_date_time: value.auctions.date_time
            expires: value.auctions.expires
            seller: value.auctions.seller
            category: value.auctions.category
            auction_extra: value.auctions.extra
