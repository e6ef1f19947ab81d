# Auction statistics: the bids and prices of each auction and day.
topics:
  - {name: q17, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q17
    topic: bids
    output: q17
    idle_timeout_ms: -1
    stages:
      - module: compute
        config:
          key: value.auction
          value:
            price: value.price
            rank: if(value.price < 10000, 1, value.price < 1000000, 2, 3)
      - {module: aggregate, config: {size: 1d, grace: 0s, fields: [price], subtotals: {by: rank, values: [1, 2, 3]}}}
      - module: compute
        config:
          value:
            auction: number(key)
            day: formatTime(value.start, '%Y-%m-%d')
            total_bids: value.count
            rank1_bids: value.subtotals['1'].count
            rank2_bids: value.subtotals['2'].count
            rank3_bids: value.subtotals['3'].count
            min_price: value.fields.price.min
            max_price: value.fields.price.max
            avg_price: floor(value.fields.price.avg)
            sum_price: value.fields.price.sum
