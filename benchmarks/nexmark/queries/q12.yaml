# Windows: the number of bids of each bidder in each ten seconds.
topics:
  - {name: q12, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q12
    topic: bids
    output: q12
    idle_timeout_ms: -1
    stages:
      - {module: compute, config: {key: value.bidder, value: {}}}
      - {module: aggregate, config: {size: 10s, grace: 0s}}
      - module: compute
        config:
          value:
            bidder: number(key)
            bid_count: value.count
            starttime: value.start
            endtime: value.end
