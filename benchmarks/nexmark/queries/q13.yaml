# Side input join: each bid with a row of a table.
topics:
  - {name: q13, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q13
    topic: bids
    output: q13
    stages:
      - module: compute
        config:
          value:
            auction: value.auction
            bidder: value.bidder
            price: value.price
            date_time: value.date_time
            side: value.auction % 10000
      - {module: lookup, config: {table: side, key: value.side, fields: {side: $.value}, missing: drop}}
