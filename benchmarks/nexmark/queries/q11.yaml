# User sessions: the number of bids in each session of a bidder.
topics:
  - {name: q11, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q11
    topic: bids
    output: q11
    idle_timeout_ms: -1
    stages:
      - {module: compute, config: {key: value.bidder, value: {}}}
      # In Flink, bids that are exactly ten seconds apart share a session.
      - {module: aggregate, config: {gap: 10001ms, grace: 0s}}
      - module: compute
        config:
          value:
            bidder: number(key)
            bid_count: value.count
            starttime: value.start
            endtime: value.end - 1
