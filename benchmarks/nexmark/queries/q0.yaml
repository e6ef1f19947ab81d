# Pass through: the cost of reading and writing bids.
topics:
  - {name: q0, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q0
    topic: bids
    output: q0
    stages:
      - {module: compute, config: {remove: [channel, url]}}
