# Average price for a category: the mean of the winning bids.
topics:
  - {name: q4-winners, partitions: "${partitions:-1}", config: {retention.ms: -1}}
  - {name: q4, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q4-winners
    inputs:
      - {topic: auctions, key: value.id}
      - {topic: bids, key: value.auction}
    output: q4-winners
    idle_timeout_ms: -1
    stages:
      - {module: compute, config: {remove: [item_name, description, initial_bid, reserve, seller, bidder, channel, url, date_time, extra]}}
      - {module: join, config: {after: 20s, max_lag: 0s, unique: auctions}}
      - module: filter
        config:
          keep: timestamp <= value.auctions.expires
      # The bids of an auction are less than 20 seconds apart, so they form one session.
      - {module: aggregate, config: {gap: 20s, grace: 0s, fields: [bids.price], first: [auctions.category]}}
      - module: compute
        config:
          value:
            category: value.first['auctions.category']
            price: value.fields['bids.price'].max
  - name: q4
    topic: q4-winners
    output: q4
    idle_timeout_ms: -1
    stages:
      - {module: aggregate, config: {by: value.category, size: 7d, grace: 0s, fields: [price]}}
      - module: compute
        config:
          value:
            category: number(key)
            price: floor(value.fields.price.avg)
