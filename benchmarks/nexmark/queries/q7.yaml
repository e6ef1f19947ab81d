# Highest bid: the bids with the highest price of each ten seconds. Bids have no key, so they form one group.
topics:
  - {name: q7, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q7
    topic: bids
    output: q7
    idle_timeout_ms: -1
    stages:
      - {module: aggregate, config: {size: 10s, grace: 0s, top_records: 1, ties: true, rank_by: value.price}}
      - {module: split, config: {field: top}}
      - {module: compute, config: {remove: [channel, url]}}
