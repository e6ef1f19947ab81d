# Currency conversion: each bid with its price in euros.
topics:
  - {name: q1, partitions: "${partitions:-1}", config: {retention.ms: -1}}

derivations:
  - name: q1
    topic: bids
    output: q1
    stages:
      - {module: compute, config: {set: {price: 0.908 * value.price}, remove: [channel, url]}}
