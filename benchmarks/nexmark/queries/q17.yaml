# Auction statistics: the bids and prices of each auction and day.
topics:
  - {name: q17, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q17
    topic: bids
    output: q17
    stages:
      - module: compute
        config:
          key: [value.auction, "formatTime(value.date_time, '%Y-%m-%d')"]
          value:
            price: value.price
            rank: if(value.price < 10000, 1, value.price < 1000000, 2, 3)
      - {module: aggregate, config: {fields: [price], subtotals: {by: rank, values: [1, 2, 3]}}}
      - module: compute
        config:
          value:
            auction: number(splitPart(key, ':', 0))
            day: splitPart(key, ':', 1)
            total_bids: value.count
            rank1_bids: value.subtotals['1'].count
            rank2_bids: value.subtotals['2'].count
            rank3_bids: value.subtotals['3'].count
            min_price: value.fields.price.min
            max_price: value.fields.price.max
            avg_price: floor(value.fields.price.avg)
            sum_price: value.fields.price.sum
