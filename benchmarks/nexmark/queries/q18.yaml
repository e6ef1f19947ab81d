# Find last bid: the last bid of each bidder for each auction.
topics:
  - {name: q18, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q18
    topic: bids
    output: q18
    stages:
      - {module: rekey, config: {fields: [bidder, auction]}}
      - {module: aggregate, config: {top_records: 1, rank_by: [timestamp, value.price]}}
      - {module: split, config: {field: top}}
