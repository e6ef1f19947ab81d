# Hot items: the auctions with the most bids in the last ten seconds, every two seconds.
topics:
  - {name: q5, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q5
    topic: bids
    output: q5
    idle_timeout_ms: -1
    stages:
      - {module: compute, config: {key: value.auction, value: {}}}
      - {module: aggregate, config: {size: 10s, grace: 0s, advance: 2s, top_groups: 1, ties: true}}
      - module: compute
        config:
          value:
            auction: number(key)
            num: value.count
