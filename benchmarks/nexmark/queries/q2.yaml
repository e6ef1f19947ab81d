# Selection: the bids for certain auctions.
topics:
  - {name: q2, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q2
    topic: bids
    output: q2
    stages:
      - module: filter
        config:
          keep: value.auction % 123 == 0
      - module: compute
        config:
          value:
            auction: value.auction
            price: value.price
