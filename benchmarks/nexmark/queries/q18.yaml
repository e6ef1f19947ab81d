# Find last bid: the last bid of each bidder for each auction.
topics:
  - {name: q18, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q18
    topic: bids
    output: q18
    idle_timeout_ms: -1
    stages:
      - {module: rekey, config: {fields: [bidder, auction]}}
      - {module: aggregate, config: {size: 7d, grace: 0s, top_records: 1, rank_by: [timestamp, value.price]}}
      - {module: split, config: {field: top}}
