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
            rank1: if(value.price < 10000, 1)
            rank2: if(value.price >= 10000 and value.price < 1000000, 1)
            rank3: if(value.price >= 1000000, 1)
      - {module: aggregate, config: {size: 1d, fields: [price, rank1, rank2, rank3]}}
      - module: compute
        config:
          value:
            auction: number(key)
            day: formatTime(value.start, '%Y-%m-%d')
            total_bids: value.count
            rank1_bids: value.fields.rank1.count
            rank2_bids: value.fields.rank2.count
            rank3_bids: value.fields.rank3.count
            min_price: value.fields.price.min
            max_price: value.fields.price.max
            avg_price: floor(value.fields.price.avg)
            sum_price: value.fields.price.sum
