# Auction top ten: the ten highest bids of each auction, as one row.
topics:
  - {name: q19, partitions: "${partitions:-1}", config: {cleanup.policy: compact}}

derivations:
  - name: q19
    topic: bids
    output: q19
    stages:
      - module: aggregate
        config: {by: value.auction, top_records: 10, rank_by: [value.price, timestamp asc]}
