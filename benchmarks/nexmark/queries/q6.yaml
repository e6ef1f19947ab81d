# Average selling price by seller: the mean of the winning bids of each seller's last ten auctions.
topics:
  - {name: q6-winners, partitions: "${partitions:-1}", config: {retention.ms: -1}}
  - {name: q6, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q6-winners
    inputs:
      - {topic: auctions, key: value.id}
      - {topic: bids, key: value.auction}
    output: q6-winners
    idle_timeout_ms: -1
    stages:
      - {module: compute, config: {remove: [item_name, description, initial_bid, reserve, category, bidder, channel, url, date_time, extra]}}
      - {module: join, config: {after: 20s, max_lag: 0s, unique: auctions}}
      - module: filter
        config:
          keep: timestamp <= value.auctions.expires
      - module: compute
        config:
          value:
            id: value.auctions.id
            seller: value.auctions.seller
            price: value.bids.price
            time: timestamp
      # The bids of an auction are less than 20 seconds apart, so they form one session.
      - {module: aggregate, config: {gap: 20s, grace: 0s, top_records: 1, rank_by: [value.price, timestamp asc]}}
      - {module: split, config: {field: top}}
  - name: q6
    topic: q6-winners
    output: q6
    idle_timeout_ms: -1
    stages:
      - {module: aggregate, config: {by: value.seller, size: 7d, grace: 0s, top_records: 10, rank_by: [value.time, value.id]}}
      - {module: split, config: {field: top}}
      - {module: aggregate, config: {by: value.seller, size: 7d, grace: 0s, fields: [price]}}
      - module: compute
        config:
          value:
            seller: number(key)
            price: floor(value.fields.price.avg)
