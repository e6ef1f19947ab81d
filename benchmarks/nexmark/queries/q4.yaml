# Average price for a category: the mean of the winning bids.
topics:
  - {name: q4-auctions, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q4-winners, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}
  - {name: q4, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q4-auctions
    topic: auctions
    output: q4-auctions
    stages:
      - module: compute
        config: {key: value.id, value: {category: value.category, opens: value.date_time, expires: value.expires}}
  - name: q4-winners
    topic: bids
    output: q4-winners
    reads: rows # a bid can arrive before its auction
    stages:
      - {module: compute, config: {value: {auction: value.auction, price: value.price, date_time: value.date_time}}}
      - {module: lookup, config: {table: q4-auctions, key: value.auction, fields: [category, opens, expires], missing: drop}}
      - {module: filter, config: {keep: value.date_time >= value.opens and value.date_time <= value.expires}}
      - {module: compute, config: {key: [value.category, value.auction], value: {price: value.price}}}
      - {module: aggregate, config: {fields: [price]}}
      - module: compute
        config:
          value:
            category: number(splitPart(key, ':', 0))
            price: value.fields.price.max
  - name: q4
    topic: q4-winners
    output: q4
    stages:
      - {module: aggregate, config: {by: value.category, fields: [price], extremes: false}}
      - module: compute
        config:
          value:
            category: number(key)
            price: floor(value.fields.price.avg)
