# Auction top ten: the ten highest bids of each auction.
topics:
  - {name: q19, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q19
    topic: bids
    output: q19
    idle_timeout_ms: -1
    stages:
      - module: aggregate
        config: {by: value.auction, size: 7d, grace: 0s, top_records: 10, rank_by: [value.price, timestamp asc]}
      - {module: split, config: {field: top}}
